package early

import "strconv"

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
			if last := len(value) - 1; last > 0 && value[last] == 's' {
				value = value[:last]
			}
			seconds, err := strconv.ParseUint(value, 10, 16)
			if err != nil || delayed || value != strconv.FormatUint(seconds, 10) {
				return c, false
			}
			c.delayMS, delayed = uint32(seconds)*1000, true
		default:
			return c, false
		}
	}
	return c, valued && c.name != "" && (delayed || !c.setDelay)
}

// request is what client.SetAttribute sends; nil = a text is too long for this.
func (c *change) request() []byte {
	// Initial bytes of CBOR (RFC 8949, appendix B); numbers below 24 stand for themselves.
	const number32, text8, list, object, no, yes = 0x1a, 0x78, 0x80, 0xa0, 0xf4, 0xf5
	const keyKind, kindAttributes, keyAttributes = 1, 10, 19 // of a command.Entry
	truth := func(is bool) byte {
		if is {
			return yes
		}
		return no
	}
	body := append(make([]byte, 0, 256), object+2, keyKind, kindAttributes, keyAttributes, list+1, object+6)
	for i, text := range [...]string{c.node, c.name, c.value} {
		if len(text) > 0xff {
			return nil
		}
		body = append(append(body, byte(1+i), text8, byte(len(text))), text...)
	}
	body = append(body, 5, number32, byte(c.delayMS>>24), byte(c.delayMS>>16), byte(c.delayMS>>8), byte(c.delayMS), 6, truth(c.setDelay), 8, truth(c.private))
	return []byte("POST /v1/propose?unless=same&node=own HTTP/1.1\r\nHost: quorate\r\nAccept: application/cbor\r\nContent-Type: application/cbor\r\n" +
		"Connection: close\r\nContent-Length: " + strconv.Itoa(len(body)) + "\r\n\r\n" + string(body))
}
