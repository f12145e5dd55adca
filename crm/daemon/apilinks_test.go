package daemon

import (
	"net"
	"net/netip"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport"
)

// A link has the ports of its purpose and no others, from the moment that it gets it.
func TestLive_LinkPurposes(t *testing.T) {
	t.Parallel()
	m, office := newMachine(t), newMachine(t).address
	m.configure("")
	d := m.runs()
	must(t, m.client().Init(t.Context(), api.InitRequest{Cluster: "test", Node: "alpha", Links: append(m.links(), api.Link{Name: "office", Address: office.String()})}))
	open := func(a netip.Addr, port uint16) bool {
		conn, err := net.Dial("tcp", netip.AddrPortFrom(a, port).String())
		return err == nil && conn.Close() == nil
	}
	for _, c := range []struct {
		link             cib.LinkSettings
		cluster, clients bool
	}{{cib.LinkSettings{Purpose: cib.LinkAPI}, false, true}, {cib.LinkSettings{Purpose: cib.LinkHeartbeat}, true, false},
		{cib.LinkSettings{Purpose: cib.LinkFencing}, false, false}, {cib.LinkSettings{}, true, false}, {cib.LinkSettings{Disabled: true}, false, false}} {
		c.link.Name = "office"
		change := cib.Change{Kind: cib.KindCluster, Object: &cib.Object{Cluster: &cib.ClusterSettings{Links: []cib.LinkSettings{c.link}}}}
		_, err := m.client().Propose(t.Context(), &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: []cib.Change{change}, Force: true}})
		must(t, err)
		m.wait(d, func(*api.Local) bool {
			return open(office, transport.StreamPort) == c.cluster && open(office, api.RemotePort) == c.clients && !open(m.address, api.RemotePort)
		})
	}
}
