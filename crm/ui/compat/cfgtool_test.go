package compat

import (
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
)

// TestCfgTool: each link with its address, and the state towards each member by its number.
func TestCfgTool(t *testing.T) {
	l := &api.Local{Node: "n1", Peers: []api.Peer{
		{Node: "n2", Links: []api.PeerLink{{Link: "lan", State: "up"}, {Link: "backup", State: "dead"}}},
		{Node: "n3", Links: []api.PeerLink{{Link: "lan", State: "dead"}, {Link: "backup", State: "degraded"}}}}}
	got := linkText(l, []cib.NodeLink{{Link: "lan", Address: "10.0.0.1"}, {Link: "backup", Address: "10.1.0.1"}}, map[string]uint16{"n1": 1, "n3": 4, "n2": 2})
	want := "Local node ID 1, transport quorate\n" +
		"LINK ID 0 udp\n\taddr\t= 10.0.0.1\n\tstatus:\n\t\tnodeid:          1:\tlocalhost\n\t\tnodeid:          2:\tconnected\n\t\tnodeid:          4:\tdisconnected\n" +
		"LINK ID 1 udp\n\taddr\t= 10.1.0.1\n\tstatus:\n\t\tnodeid:          1:\tlocalhost\n\t\tnodeid:          2:\tdisconnected\n\t\tnodeid:          4:\tconnected\n"
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
