package early

// change has the fields of a command.Attribute that usual calls set.
type change struct {
	node, name, value string // node "" = that of the daemon
	delayMS           uint32
	setDelay, private bool
}

// parse reads the arguments of a call that sets a value, with each option spelled out in a word of its own.
func parse(args []string) (c change, usual bool) {
	var valued, delayed bool
	for len(args) > 0 {
		option := args[0]
		if args = args[1:]; option == "-p" || option == "--private" {
			c.private = true
			continue
		}
		if option == "-q" || option == "--quiet" {
			continue
		}
		if len(args) == 0 {
			return c, false
		}
		value := args[0]
		switch args = args[1:]; option {
		case "-n", "--name":
			c.name = value
		case "-N", "--node":
			c.node = value
		case "-U", "-v", "--update":
			c.value, c.setDelay, valued = value, false, true
		case "-B", "--update-both":
			c.value, c.setDelay, valued = value, true, true
		case "-d", "--delay":
			seconds, ok := wholeSeconds(value)
			if !ok || delayed {
				return c, false
			}
			c.delayMS, delayed = seconds*1000, true
		default:
			return c, false
		}
	}
	return c, valued && c.name != "" && (delayed || !c.setDelay)
}

// wholeSeconds reads a number of up to five digits without leading zeros, with or without "s".
func wholeSeconds(text string) (seconds uint32, ok bool) {
	if last := len(text) - 1; last > 0 && text[last] == 's' {
		text = text[:last]
	}
	for i := range len(text) {
		if text[i] < '0' || text[i] > '9' {
			return 0, false
		}
		seconds = 10*seconds + uint32(text[i]-'0')
	}
	return seconds, len(text) == 1 || len(text) > 1 && len(text) <= 5 && text[0] != '0'
}

const (
	// head comes before the body of a request. The digits of its length are filled in; leading zeros are allowed (RFC 9110, 8.6).
	head       = headToType + "application/cbor\r\nConnection: close\r\nContent-Length: 000\r\n\r\n"
	headToType = "POST /v1/propose?unless=same&node=own HTTP/1.1\r\nHost: quorate\r\nAccept: application/cbor\r\nContent-Type: "
	maxText    = 0xff
	maxRequest = len(head) + 999 // three texts, and 25 bytes around them
)

// request writes into room what client.SetAttribute sends; nil = a text is too long for this.
func (c *change) request(room *[maxRequest]byte) []byte {
	// Initial bytes of CBOR (RFC 8949, appendix B); numbers below 24 stand for themselves.
	const number32, text8, list, object, no, yes = 0x1a, 0x78, 0x80, 0xa0, 0xf4, 0xf5
	const keyKind, kindAttributes, keyAttributes = 1, 10, 19 // of a command.Entry
	truth := func(is bool) byte {
		if is {
			return yes
		}
		return no
	}
	r := append(append(room[:0], head...), object+2, keyKind, kindAttributes, keyAttributes, list+1, object+6)
	if c.node == "" {
		// A daemon of the first release does not fill in its own node, and all nodes would warn of the entry. It stops at the capital.
		r[len(headToType)] = 'A'
	}
	for i, text := range [...]string{c.node, c.name, c.value} {
		if len(text) > maxText {
			return nil
		}
		r = append(append(r, byte(1+i), text8, byte(len(text))), text...)
	}
	r = append(r, 5, number32, byte(c.delayMS>>24), byte(c.delayMS>>16), byte(c.delayMS>>8), byte(c.delayMS), 6, truth(c.setDelay), 8, truth(c.private))
	for at, length := len(head)-len("0\r\n\r\n"), len(r)-len(head); length > 0; at, length = at-1, length/10 {
		r[at] = byte('0' + length%10)
	}
	return r
}
