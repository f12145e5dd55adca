package daemon

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/atomicfile"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing/watchdog"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/quorum"
	"github.com/quorate/quorate/transport"
	"github.com/quorate/quorate/transport/stream"
)

// A node that was removed from its cluster keeps what it had stored and takes part in nothing: it stops what it runs, tells who asks, and
// can join a cluster again.

// exitRemoved ends a node process that has learned that its node was removed while it was away. The runner stops what runs, and starts the next
// process, which is in no cluster.
const exitRemoved = 81

var (
	// errRemoved ends the loop of a node that has seen its own removal.
	errRemoved = errors.New("this node was removed from the cluster; to join again, start quorated and use a new join token (crm cluster join TOKEN)")
	// errDismissed ends the loop of a node that the members do not take back.
	errDismissed = errors.New("this node was removed from the cluster while it was offline: it stops what it runs")
)

// removal is what a node keeps about its removal.
type removal struct {
	Cluster string    `json:"cluster"`
	Node    string    `json:"node"`
	Noticed time.Time `json:"noticed"`
}

// oldDir has what was stored of the cluster from which the node was removed, once it has tried to join one again.
func (p Paths) oldDir() string { return filepath.Join(p.nodeDir(), "before-removal") }

// removalFile stands beside a raft log that is of a node which was removed. It moves with the log.
const removalFile = "removed"

// removal returns what is known of the node's removal; nil = it was not removed, or is in a cluster again.
func (p Paths) removal() (*removal, error) {
	dir := p.logDir()
	if in, err := p.configured(); err != nil {
		return nil, err
	} else if !in {
		dir = filepath.Join(p.oldDir(), filepath.Base(dir))
	}
	name := filepath.Join(dir, removalFile)
	data, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	r := &removal{}
	if err := json.Unmarshal(data, r); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return r, nil
}

// wasRemoved keeps that the node was removed.
func (p Paths) wasRemoved(r removal) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return atomicfile.WriteDurably(filepath.Join(p.logDir(), removalFile), 0o600, data)
}

// setAside moves what is stored of the cluster before out of the way, so that the node can join one. It takes the place of what was set aside before.
func (p Paths) setAside() error {
	if in, err := p.configured(); err != nil || !in {
		return err
	}
	if err := errors.Join(os.RemoveAll(p.oldDir()), os.Mkdir(p.oldDir(), 0o700)); err != nil {
		return err
	}
	// The log goes last: with it the node counts as configured.
	for _, name := range []string{p.peersFile(), p.decisionDir(), p.incidentsFile(), p.keyDir(), p.logDir()} {
		if err := os.Rename(name, filepath.Join(p.oldDir(), filepath.Base(name))); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// notMember is what a client is told who asks a node in no cluster for one.
func (p Paths) notMember() *server.StateError {
	if r, err := p.removal(); r != nil && err == nil {
		return r.problem()
	}
	return &server.StateError{Message: errNotMember.Error(), Hint: `make a cluster with "crm cluster init" or join one with "crm cluster join TOKEN"`}
}

// problem is what a client is told who asks for the cluster.
func (r *removal) problem() *server.StateError {
	cluster := "its cluster" // a node that had only just joined knows no name yet
	if r.Cluster != "" {
		cluster = "the cluster " + r.Cluster
	}
	return &server.StateError{Message: fmt.Sprintf("%s was removed from %s, and is in none now (noticed %s)", r.Node, cluster, r.Noticed.Local().Format(time.DateTime)),
		Hint: fmt.Sprintf("to take it back: crm cluster token create %s on a node of the cluster, and here: crm cluster join TOKEN", r.Node)}
}

// stopRemoved stops what still runs on a node that was removed. It returns after the given time at the latest, and the stops continue.
func stopRemoved(ctx context.Context, p Paths, run *runner.Runner, keeper *watchdog.Keeper, timeout time.Duration, log hclog.Logger) {
	if r, err := p.removal(); r == nil || err != nil {
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := run.StopAll(ctx, fencedStop); err != nil {
			log.Error("this node was removed from the cluster, and services may still run here", "error", err)
			return
		}
		if keeper != nil {
			if err := keeper.Disarm(); err != nil {
				log.Error("the watchdog stays armed", "error", err)
			}
		}
	}()
	select {
	case <-done:
	case <-time.After(timeout):
	}
}

// removedStopTimeout is how long the next node process waits for services to stop. Clients and agents' tools get no answer meanwhile.
const removedStopTimeout = 2 * time.Second

// voteTime bounds how long a node that is to be removed may take to give up its vote.
const voteTime = 10 * time.Second

// takeVote has a node give up its vote before it is removed, where the others could not take it afterwards: of two voters one cannot
// decide on anything, and a removed node decides on nothing any more. giveBack is for a removal that comes to nothing.
func (d *instance) takeVote(ctx context.Context, e *command.Entry) (giveBack func(), err error) {
	giveBack = func() {}
	if e.Kind != command.KindMemberRemove || e.MemberRemove == nil {
		return giveBack, nil
	}
	name := e.MemberRemove.Name
	s, err := d.loop.State(ctx, true)
	if err != nil {
		return giveBack, err
	}
	if m := s.Member(name); m == nil || !m.Online {
		return giveBack, nil
	}
	present := func(l *api.Local) (others int) {
		for _, v := range l.Voters {
			if v != name && (v == d.name || slices.ContainsFunc(l.Peers, func(p api.Peer) bool { return p.Node == v && p.State == membership.Reachable.String() })) {
				others++
			}
		}
		return others
	}
	l := d.local()
	if !slices.Contains(l.Voters, name) || present(&l) >= quorum.Needed(len(l.Voters)) {
		return giveBack, nil
	}
	data, err := e.Encode()
	if err != nil {
		return giveBack, err
	}
	if _, out := command.Apply(s, s.Index+1, s.Term, data); out.Err != nil {
		return giveBack, nil // it is refused anyway, and whoever applies it says so
	}
	found, ok := cib.FindObject(&s.Document.Config, cib.KindNode, name)
	if !ok {
		return giveBack, nil
	}
	vote := func(ctx context.Context, to string) error {
		node := found.Clone()
		node.Node.Voter = to
		_, out, err := d.loop.Propose(ctx, &command.Entry{Kind: command.KindConfig, Actor: "cluster", Time: time.Now().UnixMilli(), Config: &command.Config{
			Force: true, Message: name + " is to be removed", Changes: []cib.Change{{Kind: cib.KindNode, ID: name, Object: &node}}}})
		return cmp.Or(err, out.Err)
	}
	giveBack = func() {
		if err := vote(context.WithoutCancel(ctx), found.Node.Voter); err != nil {
			d.log.Warn("the vote of a node that was not removed", "node", name, "error", err)
		}
	}
	err = vote(ctx, "no") // a leader hands over at once, and its answer may be lost with that
	for began := time.Now(); slices.Contains(l.Voters, name); l = d.local() {
		if time.Since(began) > voteTime || ctx.Err() != nil {
			return giveBack, &server.RefusedError{Err: errors.Join(fmt.Errorf("%s does not give up its vote: is the cluster well? (crm cluster status)", name), err)}
		}
		time.Sleep(20 * time.Millisecond)
	}
	return giveBack, d.loop.awaitQuorum(ctx)
}

const (
	// askFirst is when a node that starts asks the members that do not connect to it: before it votes without them (replica.Config.SettleTime).
	askFirst = time.Second
	// askAfter is how often it does so from then on.
	askAfter = 5 * time.Second
	// askAtOnce bounds how many it asks at a time.
	askAtOnce = 8
)

// ask asks the members which this node does not dial, and which are not connected: they may not have it among them any more.
func (n *network) ask(ctx context.Context) {
	round := time.NewTimer(askFirst)
	defer round.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-round.C:
			round.Reset(askAfter)
		}
		var list []membership.NodeID
		n.mu.Lock()
		for _, m := range n.layout.members {
			if !n.up[m.Node] && (m.Node < n.d.id.ID || m.Node > n.d.id.ID && n.moved()) && !n.gone[m.Node] {
				list = append(list, m.Node)
			}
		}
		n.mu.Unlock()
		places := make(chan struct{}, askAtOnce)
		var group sync.WaitGroup
		for _, id := range list {
			places <- struct{}{}
			group.Go(func() {
				err := n.stream.Ask(ctx, id)
				n.dismissed(id, err, errDismissed)
				n.endIfTwin(err)
				<-places
			})
		}
		group.Wait()
	}
}

// moved reports whether none of the addresses of this node could be opened, so that it dials nobody. The caller holds mu.
func (n *network) moved() bool { return n.failure != "" && len(n.sockets) == 0 }

// dismissed looks whether a member refuses this node since it was removed. One alone could lie; when more than half of the
// others say so, the node ends with why; until then it does not go on without them.
func (n *network) dismissed(by membership.NodeID, err, why error) {
	var refused *stream.RefusedError
	if !errors.As(err, &refused) || !refused.ByPeer || refused.Refusal != stream.RefusedRemoved {
		return
	}
	n.mu.Lock()
	news := !n.gone[by]
	n.gone[by] = true
	sure := removedBy(n.layout.members, n.d.id.ID, n.gone)
	n.mu.Unlock()
	if news {
		n.d.log.Warn("a member says that this node was removed from the cluster", "peer", int(by))
	}
	switch {
	case n.divergedFrom(by):
		n.d.loop.fail(errDismissed) // an administrator has chosen the other history, and what runs here must stop
	case sure:
		n.d.loop.fail(why)
	default:
		n.d.loop.post(func() { n.d.loop.n.Dismissed() })
	}
}

// divergedFrom reports whether the state says that a member has another history.
func (n *network) divergedFrom(id membership.NodeID) bool {
	s, err := n.d.loop.State(context.Background(), false)
	if err != nil {
		return false
	}
	m := s.MemberByID(uint16(id))
	return m != nil && m.Diverged
}

// removedBy reports whether more than half of the other members say that a node was removed.
func removedBy(members []node.Known, self membership.NodeID, say map[membership.NodeID]bool) bool {
	others, said := 0, 0
	for _, m := range members {
		if m.Node == self {
			continue
		}
		others++
		if say[m.Node] {
			said++
		}
	}
	return 2*said > others
}

// dismissedBy names the other members that say that this node was removed, and those that do not. The caller holds mu.
func (n *network) dismissedBy() (say, silent []string) {
	for _, m := range n.layout.members {
		switch {
		case m.Node == n.d.id.ID:
		case n.gone[m.Node]:
			say = append(say, m.Name)
		default:
			silent = append(silent, m.Name)
		}
	}
	return say, silent
}

// doubts says which members have dismissed this node while the others have not answered; "" = none. The caller holds mu.
func (n *network) doubts() string {
	say, silent := n.dismissedBy()
	if len(say) == 0 {
		return ""
	}
	return fmt.Sprintf("%s was removed from the cluster, says %s; it waits for the word of %s. If that is so, \"crm cluster leave\" here, and join again with a new token",
		n.d.name, strings.Join(say, ", "), strings.Join(silent, ", "))
}

// acceptsRemoval ends the doubts of a node without quorum when an administrator has it leave: that word takes the place of those that
// are missing. So it does in a split brain, where the node gives up its history. It reports whether the entry was such a word.
func (d *instance) acceptsRemoval(e *command.Entry) bool {
	if e.Kind != command.KindMemberRemove || e.MemberRemove == nil || e.MemberRemove.Name != d.name {
		return false
	}
	d.net.mu.Lock()
	doubts, alone := d.net.doubts(), len(d.net.layout.members) == 1
	d.net.mu.Unlock()
	if doubts == "" && d.net.rivals.warning() == "" && (!alone || !d.net.rivals.any()) {
		return false
	}
	d.note("stop", addWho(map[string]any{"actor": e.Actor, "name": d.name}, e.Who))
	d.loop.fail(errDismissed)
	return true
}

// formerPeers are those that were removed, as the streams want to know them.
func formerPeers(l *layout) (list []stream.Peer) {
	for _, m := range l.former {
		p := stream.Peer{Node: m.Node, Name: membership.NodeName(m.Name), Key: transport.KeyHash(sha256.Sum256(m.Key))}
		for _, link := range m.Links {
			at := slices.Index(l.links, link.Link)
			if a, err := netip.ParseAddr(link.Address); err == nil && at >= 0 && at < membership.MaxLinks {
				p.Addresses[at] = netip.AddrPortFrom(a, l.stream)
			}
		}
		list = append(list, p)
	}
	return list
}

// formerName is the name that a node had before it was removed; "" = it is not known.
func formerName(s *command.State, id membership.NodeID) string {
	at := slices.IndexFunc(s.Members, func(m command.Member) bool { return m.NodeID == uint16(id) })
	if at < 0 {
		return ""
	}
	return s.Members[at].Name
}
