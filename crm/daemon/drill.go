package daemon

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/membership"
)

// Bounds of live drills.
const (
	// drillSoon is when links are pulled after a node has agreed: its answer needs them.
	drillSoon = 300 * time.Millisecond
	// drillLongest ends a drill whose end nobody orders.
	drillLongest = 10 * time.Minute
	// drillCalls is how often a node is told the end, as datagrams may be lost, and drillPause the time between two calls.
	drillCalls, drillPause = 5, 50 * time.Millisecond
)

// drillFile is touched when a drill is started from this node.
func (p Paths) drillFile() string { return filepath.Join(p.nodeDir(), "drill-started") }

// drillEnds is what a node whose links are pulled is told in place of a heartbeat: these alone still reach it, sealed as ever.
var drillEnds = []byte("drill ends")

// drillAsked asks a member to pull its links.
type drillAsked struct {
	Links []string      `cbor:"1,keyasint,omitempty"` // none = all
	Time  time.Duration `cbor:"2,keyasint"`
	Actor string        `cbor:"3,keyasint"`
	Disk  bool          `cbor:"4,keyasint,omitempty"` // it is full, and the links stay
}

// drill has nodes pull their links for a time, all at the same moment, or with no time put them back.
func (p *peerRequests) drill(ctx context.Context, r api.DrillRequest, actor string) (api.DrillReply, error) {
	s, err := p.d.loop.State(ctx, false)
	if err != nil {
		return api.DrillReply{}, err
	}
	ids := map[string]membership.NodeID{}
	for _, name := range r.Nodes {
		m := s.Member(name)
		if m == nil {
			return api.DrillReply{}, &server.StateError{Message: fmt.Sprintf("no member of the cluster is called %q", name), Hint: "\"crm node show\" lists them"}
		}
		ids[name] = membership.NodeID(m.NodeID)
	}
	if r.Time <= 0 {
		p.endDrill(ctx, ids)
		return api.DrillReply{}, nil
	}
	if r.Time > drillLongest {
		return api.DrillReply{}, &server.StateError{Message: fmt.Sprintf("a drill of %v is too long: at most %v", r.Time, drillLongest)}
	}
	if r.Disk && (len(ids) != 1 || len(r.Links) > 0) {
		return api.DrillReply{}, &server.StateError{Message: "a full disk is a drill for one node, and for no links"}
	}
	ask := drillAsked{Links: r.Links, Time: r.Time, Actor: short(actor), Disk: r.Disk}
	var group sync.WaitGroup
	var mu sync.Mutex
	var refused []string
	for name, id := range ids {
		if name == p.d.name {
			continue
		}
		group.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			if answer := p.askOnce(ctx, id, peerRequest{Drill: &ask}); string(answer) != "yes" {
				mu.Lock()
				defer mu.Unlock()
				refused = append(refused, name)
			}
		})
	}
	group.Wait()
	if len(refused) > 0 {
		p.endDrill(ctx, ids)
		slices.Sort(refused)
		return api.DrillReply{}, &server.StateError{Message: fmt.Sprintf("%s did not agree to the drill: nothing was done", strings.Join(refused, ", ")), Hint: "quorated must be as new there as here"}
	}
	if _, own := ids[p.d.name]; own {
		err = p.begin(&ask)
	}
	if err == nil {
		_ = os.WriteFile(p.d.paths.drillFile(), []byte("\n"), 0o600) // only displays read it
	}
	return api.DrillReply{Begins: time.Now().Add(drillSoon)}, err
}

// begin takes this node's links or disk away soon.
func (p *peerRequests) begin(ask *drillAsked) error {
	if ask.Disk {
		return p.d.fillDisk(ask)
	}
	links, all := p.d.net.addresses(ask.Links)
	p.d.note("drill", map[string]any{"actor": ask.Actor, "links": strings.Join(ask.Links, " "), "time_ms": ask.Time.Milliseconds()})
	p.d.log.Warn("links are pulled for a drill", "by", ask.Actor, "links", strings.Join(ask.Links, " "), "for", ask.Time)
	p.d.net.cable.pull(links, all, drillSoon, min(ask.Time, drillLongest))
	return nil
}

// endDrill has nodes put their links back.
func (p *peerRequests) endDrill(ctx context.Context, ids map[string]membership.NodeID) {
	p.d.net.cable.mend()
	for range drillCalls {
		for name, id := range ids {
			for link := range membership.LinkID(membership.MaxLinks) {
				if name != p.d.name {
					_ = p.d.net.hub.Send(id, link, drillEnds) // it has no such link, or is not there
				}
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(drillPause):
		}
	}
}

// addresses are those of this node on links, and whether no other link is left.
func (n *network) addresses(names []string) (links map[membership.LinkID]netip.Addr, all bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	links, all = map[membership.LinkID]netip.Addr{}, true
	for _, m := range n.layout.members {
		if m.Node != n.d.id.ID {
			continue
		}
		for _, l := range m.Links {
			at := slices.Index(n.layout.links, l.Link)
			if at < 0 || len(names) > 0 && !slices.Contains(names, l.Link) {
				all = false
				continue
			}
			if a, _ := n.d.config.bound(l); a.IsValid() {
				links[membership.LinkID(at)] = a.Unmap().WithZone("")
			}
		}
	}
	return links, all
}

// drilled takes a datagram that came on a pulled link; all but the end of the drill are lost.
func (n *network) drilled(payload []byte) {
	if bytes.Equal(payload, drillEnds) {
		n.cable.mend()
	}
}

// drillText says that this node is cut off for a drill, and until when; "" = it is not.
func (n *network) drillText() string {
	until := n.cable.drilled()
	if until.IsZero() {
		return ""
	}
	return fmt.Sprintf("this node is cut off for a drill, until %s at most: nothing is to be done", until.Local().Format(time.TimeOnly))
}

// spared reports whether a request is not to be carried out since this node is alone for a drill: it must not fence those who are well.
func (n *network) spared(req *agents.Request) bool {
	return req.Agent.Class == agents.ClassFence && n.cable.alone() && slices.Contains([]agents.Operation{agents.OpOff, agents.OpReboot}, req.Operation)
}
