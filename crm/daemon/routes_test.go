package daemon

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
)

func TestRoutes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ purpose, address, bind, want string }{
		{cib.LinkFencing, "127.0.0.1", "", "[]"},
		{cib.LinkFencing, "127.0.0.9", "", "fence device pdu (127.0.0.1) is reached from 127.0.0.1, not over"},
		{cib.LinkCluster, "127.0.0.9", "", "[]"},
		{cib.LinkFencing, "127.0.0.9", "127.0.0.1", "[]"},
		{cib.LinkFencing, "127.0.0.9", "lo", "[]"},
		{cib.LinkCluster, "127.0.0.9", "no-such", "neither an address nor an interface"},
	} {
		config := &cib.Configuration{Nodes: []cib.Node{{Name: "a", Links: []cib.NodeLink{{Link: "bmc", Address: c.address}}}},
			Cluster:   cib.ClusterSettings{Links: []cib.LinkSettings{{Name: "bmc", Purpose: c.purpose}}},
			Resources: []*cib.Resource{{ID: "pdu", Class: "stonith", Params: []cib.AttributeSet{{Pairs: []cib.NVPair{{Name: "ip", Value: "127.0.0.1"}}}}}}}
		d := &instance{name: "a", config: &Config{Bind: map[string]string{"bmc": c.bind}}}
		out := &api.Local{Peers: []api.Peer{{Links: []api.PeerLink{{Address: "127.0.0.2"}}}}}
		if d.routes(out, config); !strings.Contains(fmt.Sprint(out.Warnings), c.want) || out.Peers[0].Links[0].MTU < 1280 {
			t.Errorf("%+v: %q, %+v", c, out.Warnings, out.Peers)
		}
	}
}
