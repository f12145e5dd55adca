package daemon

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
)

// apiPause lies between two looks at the configuration, so that a busy log does not wake this for each entry.
const apiPause = time.Second

// serveOthers serves clients on other machines, until ctx ends: on the addresses that the settings of this node name, and on its links for the API.
func (d *instance) serveOthers(ctx context.Context, srv *server.Server) {
	var group sync.WaitGroup
	defer group.Wait()
	served := map[netip.AddrPort]context.CancelFunc{}
	for s, err := d.loop.State(ctx, false); err == nil; s, err = d.loop.Wait(ctx, s.Index) {
		wanted := d.apiAddresses(s)
		for at, stop := range served {
			if !slices.Contains(wanted, at) {
				stop()
				delete(served, at)
			}
		}
		for _, at := range wanted {
			if served[at] == nil {
				ctx, stop := context.WithCancel(ctx)
				served[at] = stop
				group.Go(func() { d.serveAt(ctx, srv, at) })
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(apiPause):
		}
	}
}

func (d *instance) apiAddresses(s *command.State) []netip.AddrPort {
	list := slices.Clone(d.config.listen)
	if s.Document == nil || s.Document.Config.Node(d.name) == nil {
		return list
	}
	for _, l := range s.Document.Config.Node(d.name).Links {
		a, _ := d.config.bound(l) // crm cluster health tells
		if link := s.Document.Config.Cluster.Link(l.Link); a.IsValid() && !a.Unmap().IsUnspecified() && link.Purpose == cib.LinkAPI && !link.Disabled {
			list = append(list, netip.AddrPortFrom(a, api.RemotePort))
		}
	}
	return list
}
