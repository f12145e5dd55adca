package daemon

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
)

// What is given up stays for a while; what is new, and who is a member, counts at once.
func TestLayout_PlacedAs(t *testing.T) {
	t.Parallel()
	lan, san, other := cib.NodeLink{Link: "lan", Address: "10.0.0.1"}, cib.NodeLink{Link: "san", Address: "10.1.0.1"}, cib.NodeLink{Link: "lan", Address: "10.0.0.9"}
	of := func(port uint16, links ...cib.NodeLink) layout {
		return layout{stream: port, dgram: 5405, members: []node.Known{{Raft: 1, Links: links}}}
	}
	old := of(5404, lan)
	for name, c := range map[string]struct {
		next, want layout
		moves      bool
	}{
		"a port":        {of(6404, lan, san), of(5404, lan, san), true},
		"an address":    {of(5404, other), old, true},
		"a second link": {of(5404, lan, san), of(5404, lan, san), false},
		"a removal":     {layout{stream: 5404, dgram: 5405}, layout{stream: 5404, dgram: 5405}, false},
	} {
		if got, moves := c.next.placedAs(&old); moves != c.moves || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, moves %v; want %+v, %v", name, got, moves, c.want, c.moves)
		}
	}
}
