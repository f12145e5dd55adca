// Package corosync reads the corosync.conf of corosync 2 and 3, as corosync.conf(5) and votequorum(5) describe it.
//
// It interprets what a move to Quorate needs, and lists all settings. It resolves no host name.
package corosync

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits of a file.
const (
	MaxSize  = 1 << 20
	maxDepth = 16
	maxLinks = 8 // ring0_addr to ring7_addr
)

// Config is a corosync.conf.
type Config struct {
	// Name is cluster_name, and may be empty.
	Name string
	// Nodes are in the order of the file. A cluster that finds its nodes by multicast may have none.
	Nodes []Node
	// IPVersion is ipv4, ipv6, ipv4-6 or ipv6-4: the addresses that host names stand for, in order of preference.
	IPVersion string
	// Token is the timeout that follows from token and token_coefficient, or 0 if the file leaves it to the defaults.
	Token time.Duration
	// Ports are the UDP ports that the file names.
	Ports []int
	// Priorities are those of knet_link_priority, by the number of the link.
	Priorities [maxLinks]int
	// Settings are all lines in the order of the file, with their sections before the key, as in "totem.token".
	Settings []Setting
}

// Get returns the setting that counts for a key such as "totem.token", which is the last. Its Line is 0 if there is none.
func (c *Config) Get(key string) Setting {
	for _, s := range slices.Backward(c.Settings) {
		if s.Key == key {
			return s
		}
	}
	return Setting{}
}

// Node is one node of the nodelist.
type Node struct {
	Line int
	// Name is empty if the file gives none.
	Name string
	// ID is 0 if the file gives none. corosync 2 then derives it from the first address.
	ID    uint32
	Votes int
	// Links are in order of their numbers.
	Links []Link
}

// Link is the address or host name of a node on one ring.
type Link struct {
	Number  int
	Address string
}

// Setting is one line of the form "key: value".
type Setting struct {
	Line       int
	Key, Value string
}

// Error says why a file cannot be read.
type Error struct {
	// Line counts from 1; 0 = the file as a whole.
	Line  int
	Cause string
}

// Error implements error.
func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Cause
	}
	return fmt.Sprintf("line %d: %s", e.Line, e.Cause)
}

func errorf(line int, format string, args ...any) error {
	return &Error{Line: line, Cause: fmt.Sprintf(format, args...)}
}

type section struct {
	line     int
	name     string
	settings []Setting
	sections []*section
}

// Parse reads a file. Its error is an *Error.
func Parse(data []byte) (*Config, error) {
	top, err := parseSections(data)
	if err != nil {
		return nil, err
	}
	if len(top.named("totem")) == 0 {
		return nil, errorf(0, "there is no totem section")
	}
	c := &Config{Settings: top.all("")}
	slices.SortFunc(c.Settings, func(a, b Setting) int { return a.Line - b.Line })
	for _, totem := range top.named("totem") {
		if err := c.readTotem(totem); err != nil {
			return nil, err
		}
	}
	taken := map[string]int{}
	for _, nodelist := range top.named("nodelist") {
		for _, s := range nodelist.named("node") {
			n, err := readNode(s, taken)
			if err != nil {
				return nil, err
			}
			c.Nodes = append(c.Nodes, n)
		}
	}
	if err := c.readToken(); err != nil {
		return nil, err
	}
	return c, nil
}

// Defaults of corosync 3, in milliseconds.
const (
	defaultToken       = 3000
	defaultCoefficient = 650
)

// readToken adds the coefficient to the token for each node after the second.
func (c *Config) readToken() error {
	token, coefficient, chosen := uint64(defaultToken), uint64(defaultCoefficient), false
	more := uint64(max(len(c.Nodes)-2, 0))
	if s := c.Get("totem.token"); s.Line != 0 {
		ms, err := s.number(0, 1<<32-1)
		if err != nil {
			return err
		}
		token, chosen = cmp.Or(ms, token), ms > 0
	}
	if s := c.Get("totem.token_coefficient"); s.Line != 0 {
		var err error
		if coefficient, err = s.number(0, 1<<32-1); err != nil {
			return err
		}
		chosen = chosen || more > 0
	}
	if chosen {
		c.Token = time.Duration(min(token+more*coefficient, 1<<32-1)) * time.Millisecond
	}
	return nil
}

// all lists the settings of a section and of those in it, with the prefix and their sections before their keys.
func (s *section) all(prefix string) (list []Setting) {
	for _, x := range s.settings {
		list = append(list, Setting{x.Line, prefix + x.Key, x.Value})
	}
	for _, inner := range s.sections {
		list = append(list, inner.all(prefix+inner.name+".")...)
	}
	return list
}

func parseSections(data []byte) (*section, error) {
	if len(data) > MaxSize {
		return nil, errorf(0, "the file has more than %d bytes", MaxSize)
	}
	open := []*section{{}}
	number := 0
	for line := range strings.Lines(strings.TrimPrefix(string(data), "\ufeff")) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if !utf8.ValidString(line) || strings.ContainsFunc(line, func(r rune) bool { return unicode.IsControl(r) && r != '\t' }) {
			return nil, errorf(number, "this is no text in ASCII or UTF-8")
		}
		inner := open[len(open)-1]
		name, rest, opens := strings.Cut(line, "{")
		name = strings.TrimSpace(name)
		key, value, sets := strings.Cut(line, ":")
		key = strings.TrimSpace(key)
		switch {
		case line == "}":
			if len(open) == 1 {
				return nil, errorf(number, "this } closes no section")
			}
			open = open[:len(open)-1]
		case opens && isWord(name) && rest == "":
			if len(open) > maxDepth {
				return nil, errorf(number, "sections are nested more than %d deep", maxDepth)
			}
			s := &section{line: number, name: name}
			inner.sections = append(inner.sections, s)
			open = append(open, s)
		case sets && isWord(key):
			inner.settings = append(inner.settings, Setting{number, key, strings.TrimSpace(value)})
		default:
			return nil, errorf(number, `expected "name {", "key: value" or "}", each on a line of its own`)
		}
	}
	if inner := open[len(open)-1]; len(open) > 1 {
		return nil, errorf(inner.line, "the section %s is not closed", inner.name)
	}
	return open[0], nil
}

func isWord(text string) bool { return text != "" && !strings.ContainsAny(text, " \t{}:#") }

func (s *section) named(name string) []*section {
	return slices.DeleteFunc(slices.Clone(s.sections), func(x *section) bool { return x.name != name })
}

// number reads the value of a setting as a number from low to high.
func (s Setting) number(low, high uint64) (uint64, error) {
	n, err := strconv.ParseUint(s.Value, 10, 64)
	if err != nil || n < low || n > high {
		return 0, errorf(s.Line, "%s is %.40q, expected a number from %d to %d", s.Key, s.Value, low, high)
	}
	return n, nil
}

func (c *Config) readTotem(totem *section) error {
	for _, s := range totem.settings {
		switch s.Key {
		case "cluster_name":
			c.Name = s.Value
		case "ip_version":
			if !slices.Contains([]string{"ipv4", "ipv6", "ipv4-6", "ipv6-4"}, s.Value) {
				return errorf(s.Line, "ip_version is %.40q, expected ipv4, ipv6, ipv4-6 or ipv6-4", s.Value)
			}
			c.IPVersion = s.Value
		}
	}
	if c.IPVersion == "" {
		c.IPVersion = "ipv4-6" // Any family that all nodes have will do, and few names lack an address of IPv4.
	}
	for _, card := range totem.named("interface") {
		if err := c.readInterface(card); err != nil {
			return err
		}
	}
	return nil
}

func (c *Config) readInterface(card *section) error {
	var link, priority, port uint64
	for _, s := range card.settings {
		var err error
		switch s.Key {
		case "linknumber", "ringnumber":
			link, err = s.number(0, maxLinks-1)
		case "knet_link_priority":
			priority, err = s.number(0, 255)
		case "mcastport":
			port, err = s.number(0, 1<<16-1)
			c.Ports = append(c.Ports, int(port))
		}
		if err != nil {
			return err
		}
	}
	c.Priorities[link] = int(priority)
	return nil
}

// readNode reads a node. taken has the lines of the names, ids and addresses of earlier nodes.
func readNode(s *section, taken map[string]int) (Node, error) {
	n := Node{Line: s.line, Votes: 1}
	own := map[string]bool{}
	for _, x := range s.settings {
		if own[x.Key] {
			return n, errorf(x.Line, "this node has %s twice", x.Key)
		}
		own[x.Key] = true
		ring, isRing := strings.CutPrefix(x.Key, "ring")
		ring, isAddress := strings.CutSuffix(ring, "_addr")
		unique := x.Key + " " + strings.ToLower(x.Value)
		switch {
		case x.Key == "quorum_votes":
			votes, err := x.number(0, 1<<16)
			if err != nil {
				return n, err
			}
			n.Votes = int(votes)
			continue
		case x.Key == "nodeid":
			id, err := x.number(1, 1<<32-1)
			if err != nil {
				return n, err
			}
			n.ID, unique = uint32(id), fmt.Sprint("nodeid ", id)
		case x.Key == "name":
			n.Name = x.Value
		case isRing && isAddress:
			number, err := strconv.Atoi(ring)
			if err != nil || number < 0 || number >= maxLinks || strconv.Itoa(number) != ring {
				return n, errorf(x.Line, "%.40s is none of ring0_addr to ring%d_addr", x.Key, maxLinks-1)
			}
			n.Links = append(n.Links, Link{number, x.Value})
		default:
			continue
		}
		if x.Value == "" || strings.ContainsAny(x.Value, " \t#") {
			return n, errorf(x.Line, "%s is %.40q, expected one word; a comment needs a line of its own", x.Key, x.Value)
		}
		if line := taken[unique]; line != 0 {
			return n, errorf(x.Line, "%s %.40s is that of another node, on line %d", x.Key, x.Value, line)
		}
		taken[unique] = x.Line
	}
	if len(n.Links) == 0 {
		return n, errorf(s.line, "this node has no address, such as ring0_addr")
	}
	slices.SortFunc(n.Links, func(a, b Link) int { return a.Number - b.Number })
	return n, nil
}
