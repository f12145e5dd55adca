package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/daemon/messages"
	"github.com/quorate/quorate/membership"
)

// busMembers are the other members, those that are online and the names of those that are not.
func (d *instance) busMembers() (online []messages.Member, down []string) {
	s, err := d.loop.State(context.Background(), false)
	if err != nil {
		return nil, nil
	}
	for i := range s.Members {
		switch m := &s.Members[i]; {
		case m.Removed || m.Name == d.name:
		case m.Online:
			online = append(online, messages.Member{ID: membership.NodeID(m.NodeID), Name: m.Name})
		default:
			down = append(down, m.Name)
		}
	}
	return online, down
}

// linksTime is how often the links are looked at for those who follow events.
const linksTime = 100 * time.Millisecond

// links tells clients of links that died or are up again, as long as there are clients.
type links struct {
	d      *instance
	mu     sync.Mutex // guards what follows
	before []api.Row  // nil = nobody followed
}

func (l *links) Run(ctx context.Context) {
	for {
		var round <-chan time.Time
		signed := l.d.bus.SignedOn()
		if len(l.d.bus.Own()) > 0 { // an idle node is not woken
			round, signed = time.After(linksTime), nil
		} else {
			l.look() // which forgets
		}
		select {
		case <-ctx.Done():
			return
		case <-signed:
		case <-round:
		}
		l.look()
	}
}

// look compares the links with those of the last time. It is also done before nodes are told to have come or gone, since that
// follows from their links.
func (l *links) look() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.d.bus.Own()) == 0 {
		l.before = nil
		return
	}
	rows := make(chan []api.Row, 1)
	if !l.d.loop.post(func() { _, matrix := l.d.loop.n.Peers(); rows <- matrix }) {
		return
	}
	select {
	case now := <-rows:
		if l.before != nil {
			l.d.events.now(linkEvents(l.before, now))
		}
		l.before = append([]api.Row{}, now...)
	case <-l.d.loop.quit:
	}
}

// linkEvents says what changed in who hears whom.
func linkEvents(before, after []api.Row) (out []api.Event) {
	heard := func(rows []api.Row, node string) []string {
		if i := slices.IndexFunc(rows, func(r api.Row) bool { return r.Node == node }); i >= 0 {
			return rows[i].Hears
		}
		return nil
	}
	tell := func(node, link, what string) {
		peer, name, _ := strings.Cut(link, "/")
		out = append(out, api.Event{Kind: api.EventLink, Node: node, Target: peer, Name: name, State: what, Text: fmt.Sprintf("link %s to %s is %s", link, node, what)})
	}
	var nodes []string
	for _, rows := range [][]api.Row{before, after} {
		for _, r := range rows {
			if !slices.Contains(nodes, r.Node) {
				nodes = append(nodes, r.Node)
			}
		}
	}
	for _, node := range nodes {
		old, new := heard(before, node), heard(after, node)
		for _, link := range old {
			if !slices.Contains(new, link) {
				tell(node, link, "dead")
			}
		}
		for _, link := range new {
			if !slices.Contains(old, link) {
				tell(node, link, "up")
			}
		}
	}
	return out
}
