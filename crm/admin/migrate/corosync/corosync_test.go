package corosync

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"
)

const version3 = `# Two rings, one of them by host names.
totem {
	version: 2
	cluster_name: billing
	token: 10000
	ip_version: ipv6-4
	interface {
		linknumber: 1
		mcastport: 5415
	}
}
nodelist {
	node {
		ring1_addr: fd00::1
		ring0_addr: alpha.example.org
		name: alpha
		nodeid: 7
	}
	# The other one.
	node{
		ring0_addr : beta.example.org
		ring1_addr: fd00::2
		name: beta
		nodeid: 5
		quorum_votes: 2
	}
}
quorum {
	provider: corosync_votequorum
	device {
		model: net
		net {
			host: 192.0.2.9
		}
	}
}
logging {
	logfile: /var/log/{odd}/corosync.log
}
`

const version2 = "totem {\r\n transport: udpu\r\n rrp_mode: passive\r\n}\r\nnodelist {\r\n node {\r\n  ring0_addr: alpha\r\n }\r\n}\r\n" +
	"quorum {\r\n two_node: 1\r\n device {\r\n }\r\n}"

func TestParse(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]*Config{
		version3: {Name: "billing", IPVersion: "ipv6-4", Token: 10 * time.Second, Ports: []int{5415},
			Nodes: []Node{
				{Line: 13, Name: "alpha", ID: 7, Votes: 1, Links: []Link{{0, "alpha.example.org"}, {1, "fd00::1"}}},
				{Line: 20, Name: "beta", ID: 5, Votes: 2, Links: []Link{{0, "beta.example.org"}, {1, "fd00::2"}}}}},
		"\ufeff" + version2: {IPVersion: "ipv4-6",
			Nodes: []Node{{Line: 6, Votes: 1, Links: []Link{{0, "alpha"}}}}},
		"# caf\xe9\ntotem {\ninterface {\nbindnetaddr: 192.0.2.0\nmcastaddr: 239.255.1.1\n}\n}\n": {IPVersion: "ipv4-6"},
	} {
		got, err := Parse([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if host := got.Get("quorum.device.net.host"); text == version3 && (len(got.Settings) != 19 || host != Setting{33, "quorum.device.net.host", "192.0.2.9"}) {
			t.Errorf("Settings = %+v", got.Settings)
		}
		if got.Settings = nil; !reflect.DeepEqual(got, want) {
			t.Errorf("Parse(%.30q) = %+v, want %+v", text, got, want)
		}
	}
}

func TestParse_Refusals(t *testing.T) {
	t.Parallel()
	with := func(old, replacement string) string { return strings.Replace(version3, old, replacement, 1) }
	for _, c := range []struct{ text, want string }{
		{"", "no totem section"},
		{"totem {\n", "line 1: the section totem is not closed"},
		{"}\n", "line 1: this } closes no section"},
		{"totem { version: 2 }\n", "line 1: expected"},
		{"t\x00o\x00", "line 1: this is no text"},
		{strings.Repeat("a {\n", 99), "line 17: sections are nested"},
		{strings.Repeat("#", MaxSize+1), "more than"},
		{with("token: 10000", "token: 10s"), "line 5: totem.token is"},
		{with("ipv6-4", "6"), "line 6: ip_version is"},
		{with("nodeid: 5", "nodeid: 07"), "line 24: nodeid 07 is that of another node, on line 17"},
		{with("nodeid: 5", "nodeid: 0"), "line 24: nodeid is"},
		{with("name: beta", "name: Alpha"), "line 23: name Alpha is that of another node"},
		{with("name: beta", "name: beta # old"), "line 23: name is"},
		{with("name: beta", "nodeid: 9"), "line 24: this node has nodeid twice"},
		{with("ring1_addr", "ring8_addr"), "line 14: ring8_addr is none"},
		{"totem {\n}\nnodelist {\nnode {\nname: a\n}\n}\n", "line 4: this node has no address"},
	} {
		if _, err := Parse([]byte(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("Parse(%.30q) = %v, want an error with %q", c.text, err, c.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(version3))
	f.Add([]byte(version2))
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := Parse(data)
		if err != nil {
			if e, ok := errors.AsType[*Error](err); !ok || e.Line > strings.Count(string(data), "\n")+1 {
				t.Fatalf("Parse() = %v, want an *Error on a line of the file", err)
			}
			return
		}
		ids := map[uint32]bool{}
		for _, n := range c.Nodes {
			if len(n.Links) == 0 || len(n.Links) > maxLinks || n.ID != 0 && ids[n.ID] {
				t.Fatalf("Parse() has taken the node %+v", n)
			}
			ids[n.ID] = true
		}
		// Comments and line ends mean nothing.
		again, err := Parse([]byte(strings.ReplaceAll(string(data), "\n", "\r\n") + "\n# end\n"))
		if len(data) < MaxSize/4 && (err != nil || !reflect.DeepEqual(again, c)) {
			t.Fatalf("with other line ends Parse() = %+v, %v, want %+v", again, err, c)
		}
	})
}
