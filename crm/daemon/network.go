package daemon

import (
	"bytes"
	"cmp"
	"context"
	"crypto/fips140"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/fxamacker/cbor/v2"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/daemon/authority"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
	"github.com/quorate/quorate/transport/datagram"
	"github.com/quorate/quorate/transport/keyring"
	"github.com/quorate/quorate/transport/stream"
)

// maxSnapshot bounds a snapshot that comes from a peer, in bytes.
const maxSnapshot = 1 << 30

// snapshotHeader describes a bulk transfer that carries a raft snapshot message.
var snapshotHeader = []byte("raft snapshot 1")

// network joins streams and datagrams to the node.
type network struct {
	d      *instance
	rivals rivals
	cable  linkCut
	stream *stream.Endpoint
	hub    *datagram.Hub
	judged map[membership.NodeID]membership.Incarnation // whose hello was found good; only the loop touches it
	moving bool                                         // a move waits for its time; only the loop touches it

	applying sync.Mutex // held by apply, so that an older layout never follows a newer one

	mu      sync.Mutex // guards what follows
	ids     map[membership.RaftID]membership.NodeID
	raft    map[membership.NodeID]membership.RaftID
	seen    map[membership.NodeID]membership.Incarnation
	trust   keyring.Trust
	cas     uint64        // counts the changes of trust.CAs
	former  keyring.Trust // says who those are that were removed
	shown   stream.Credentials
	alarms  map[membership.NodeID][]string // about the certificates that connected peers showed
	up      map[membership.NodeID]bool     // connected peers
	refused map[netip.Addr]refused
	gone    map[membership.NodeID]bool // members that said that this node was removed
	layout  layout
	sockets map[membership.LinkID]openSocket
	group   sync.WaitGroup
	ctx     context.Context
	failure string // why some socket could not be opened; "" = all are open

	dialFaults map[netip.Addr]string // why the last connection with an address of a member has failed
	watch      *addressWatch         // is set by Run before apply is called
}

// layout is where everybody is.
type layout struct {
	links   []string
	members []node.Known
	former  []node.Known // were removed, with the addresses that they had
	stream  uint16
	dgram   uint16
}

type openSocket struct {
	at   netip.AddrPort
	stop context.CancelFunc
	done chan struct{}
}

func newNetwork(d *instance, known layout) (*network, error) {
	n := &network{d: d, ids: map[membership.RaftID]membership.NodeID{}, raft: map[membership.NodeID]membership.RaftID{},
		seen: map[membership.NodeID]membership.Incarnation{}, judged: map[membership.NodeID]membership.Incarnation{}, alarms: map[membership.NodeID][]string{}, up: map[membership.NodeID]bool{}, gone: map[membership.NodeID]bool{}, refused: map[netip.Addr]refused{}, sockets: map[membership.LinkID]openSocket{}}
	n.dialFaults = map[netip.Addr]string{}
	var err error
	if n.shown, err = authority.Credentials(d.id); err != nil {
		return nil, err
	}
	if n.hub, err = datagram.NewHub(datagram.HubConfig{Local: d.id.ID, Now: d.loop.now, Receive: n.receive}); err != nil {
		return nil, err
	}
	boot := bootID()
	n.stream, err = stream.New(stream.Config{
		Cluster: d.id.Cluster, Node: d.id.ID,
		Hello: func() stream.Hello {
			d.loop.mu.Lock()
			h := d.loop.hello
			d.loop.mu.Unlock()
			return stream.Hello{Name: membership.NodeName(d.name), RaftID: h.ID, Incarnation: d.loop.incarnation, Term: h.Term, Index: h.Last, Feature: command.FeatureLevel, Boot: boot, FIPS: fips140.Enforced()}
		},
		Credentials: func() stream.Credentials {
			n.mu.Lock()
			defer n.mu.Unlock()
			return n.shown
		},
		Verify: func(chain [][]byte, role transport.Role) (transport.Identity, error) {
			n.mu.Lock()
			t, former := n.trust, n.former
			n.mu.Unlock()
			id, err := t.Verify(chain, role, time.Now())
			if errors.Is(err, keyring.ErrNotMember) && role == transport.RoleClient {
				if was, unknown := former.Verify(chain, role, time.Now()); unknown == nil {
					return was, nil // the endpoint tells it, and no more
				}
			}
			return id, err
		},
		Trust: func() uint64 {
			n.mu.Lock()
			defer n.mu.Unlock()
			return n.cas
		},
		RenamesFrom: command.Level2,
		CheckHello:  n.checkHello,
		Event:       n.event,
		Bulk:        n.bulk,
		Join:        joins{d},
		Through:     n.cable.wire,
	})
	if err != nil {
		return nil, err
	}
	l := known
	if s := d.loop.state; len(s.Members) > 0 {
		l = layoutOf(s)
	}
	if err := n.trustIn(l, d.id.CAs); err != nil {
		return nil, err
	}
	n.layout = l
	return n, nil
}

func layoutOf(s *command.State) layout {
	l := layout{links: s.Links, stream: streamPort(s), dgram: datagramPort(s)}
	for i := range s.Members {
		m := &s.Members[i]
		k := node.Known{Name: m.Name, Node: membership.NodeID(m.NodeID), Raft: membership.RaftID(m.RaftID), Key: m.Key, Links: m.Links}
		if m.Removed {
			l.former = append(l.former, k)
			continue
		}
		k.Links = linksOf(s, m.Name)
		l.members = append(l.members, k)
	}
	return l
}

// knownPeers reads what a joining node was told; it counts until the node has the document.
func (d *instance) knownPeers() (layout, error) {
	l := layout{stream: transport.StreamPort, dgram: transport.DatagramPort}
	data, err := os.ReadFile(d.paths.peersFile())
	if errors.Is(err, os.ErrNotExist) {
		return l, nil
	}
	if err != nil {
		return l, err
	}
	var r joinReply
	if err := cbor.Unmarshal(data, &r); err != nil {
		return l, fmt.Errorf("%s: %w", d.paths.peersFile(), err)
	}
	if r.Stream > 0 {
		l.stream = r.Stream
	}
	if r.Dgram > 0 {
		l.dgram = r.Dgram
	}
	l.links = r.Links
	for _, m := range r.Members {
		l.members = append(l.members, node.Known{Name: m.Name, Node: membership.NodeID(m.Node), Raft: membership.RaftID(m.Raft), Key: m.Key, Links: m.Links})
	}
	return l, nil
}

// trustIn takes over whom to believe.
func (n *network) trustIn(l layout, cas [][]byte) error {
	certs, err := keyring.ParseCAs(cas)
	if err != nil {
		return err
	}
	t := keyring.Trust{Cluster: n.d.id.Cluster, CAs: certs, Members: map[membership.NodeID]transport.KeyHash{}}
	ids := map[membership.RaftID]membership.NodeID{}
	raft := map[membership.NodeID]membership.RaftID{}
	for _, m := range l.members {
		t.Members[m.Node] = transport.KeyHash(sha256.Sum256(m.Key))
		ids[m.Raft], raft[m.Node] = m.Node, m.Raft
	}
	former := keyring.Trust{Cluster: t.Cluster, CAs: certs, Members: map[membership.NodeID]transport.KeyHash{}}
	for _, m := range l.former {
		former.Members[m.Node] = transport.KeyHash(sha256.Sum256(m.Key))
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.EqualFunc(n.trust.CAs, certs, (*x509.Certificate).Equal) {
		n.cas++
	}
	n.trust, n.former, n.ids, n.raft = t, former, ids, raft
	return nil
}

// Run works until ctx ends.
func (n *network) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watch := watchAddresses(n.d.log)
	defer watch.close()
	n.mu.Lock()
	n.ctx, n.watch = ctx, watch
	n.mu.Unlock()
	ran := make(chan error, 1)
	go func() { ran <- n.stream.Run(ctx) }()
	if err := n.apply(true); err != nil {
		cancel()
		<-ran
		n.group.Wait()
		return err
	}
	n.group.Go(func() { n.followAddresses(ctx, watch) })
	n.group.Go(func() { n.ask(ctx) })
	n.group.Go(func() { n.watchRivals(ctx) })
	err := <-ran
	cancel()
	n.group.Wait()
	return err
}

// apply opens this node's sockets and tells streams and datagrams where the peers are. Only the first call
// fails, for a port that is taken: later a link that cannot be opened is a warning, since the others go on, and so
// is an address that the machine does not have, since at boot it may come later.
//
// Datagrams know of a peer before streams do: the keys come with its first stream.
func (n *network) apply(first bool) error {
	n.applying.Lock()
	defer n.applying.Unlock()
	n.mu.Lock()
	l := n.layout
	n.mu.Unlock()
	var errs, unbound []error
	var local []stream.LocalLink
	sockets := map[membership.LinkID]netip.AddrPort{}
	var peers []stream.Peer
	var dpeers []datagram.Peer
	for _, m := range l.members {
		p := stream.Peer{Node: m.Node, Name: membership.NodeName(m.Name), Key: transport.KeyHash(sha256.Sum256(m.Key))}
		dp := datagram.Peer{Node: m.Node}
		for _, link := range m.Links {
			at := slices.Index(l.links, link.Link)
			if at < 0 || at >= membership.MaxLinks {
				continue
			}
			a, err := netip.ParseAddr(link.Address)
			if err != nil {
				n.d.log.Warn("address of a node is not usable", "peer", m.Name, "link", link.Link, "address", link.Address)
				continue
			}
			p.Addresses[at] = netip.AddrPortFrom(a, l.stream)
			dp.Addresses[at] = netip.AddrPortFrom(a, l.dgram)
			if m.Node == n.d.id.ID {
				if a, err = n.d.config.bound(link); err != nil {
					unbound = append(unbound, err)
				} else if a != p.Addresses[at].Addr() && first {
					n.d.log.Info("bind names another address than the one that the others use", "link", link.Link, "bound", a, "address", link.Address)
				}
				local = append(local, stream.LocalLink{Link: membership.LinkID(at), Address: netip.AddrPortFrom(a, l.stream)})
				sockets[membership.LinkID(at)] = netip.AddrPortFrom(a, l.dgram)
			}
		}
		if m.Node != n.d.id.ID {
			peers = append(peers, p)
			dpeers = append(dpeers, dp)
		}
	}
	if err := n.stream.SetLinks(local); err != nil {
		errs = append(errs, err)
	}
	if err := n.listen(sockets); err != nil {
		errs = append(errs, err)
	}
	if err := n.hub.SetPeers(dpeers); err != nil {
		errs = append(errs, err)
	}
	if err := n.stream.SetPeers(peers); err != nil {
		errs = append(errs, err)
	}
	n.stream.SetFormer(formerPeers(&l))
	err := errors.Join(errs...)
	if err != nil && first && !errors.Is(err, syscall.EADDRNOTAVAIL) {
		return &ConfigError{portError(err)}
	}
	n.noteFailure(errors.Join(append(unbound, portError(err))...))
	return nil
}

// noteFailure keeps what is wrong with the sockets, and logs it when it is news.
func (n *network) noteFailure(err error) {
	failure := ""
	if err != nil {
		failure = err.Error()
	}
	n.mu.Lock()
	before := n.failure
	n.failure = failure
	n.mu.Unlock()
	switch {
	case failure == before:
	case err == nil:
		n.d.log.Info("the sockets of all links are open")
	default:
		n.d.log.Warn("network settings", "error", err)
		n.watch.wake() // followAddresses begins to try again
	}
}

// portError says what to do about a socket that cannot be opened.
func portError(err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w: another program has the port; \"ss -lntup\" shows which one", err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w: no interface of this machine has the address (yet); \"ip address\" shows those that it has", err)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w: ports below 1024 are for root alone; set another one in [cluster.ports]", err)
	}
	return err
}

// listen opens the datagram sockets of the links and closes those that are not wanted any more.
func (n *network) listen(want map[membership.LinkID]netip.AddrPort) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for link, s := range n.sockets {
		if want[link] != s.at {
			s.stop()
			<-s.done
			delete(n.sockets, link)
		}
	}
	var errs []error
	for _, link := range slices.Sorted(maps.Keys(want)) { // so that the same errors give the same text
		at := want[link]
		if _, open := n.sockets[link]; open {
			continue
		}
		socket, err := n.hub.Listen(link, at)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		ctx, stop := context.WithCancel(n.ctx)
		s := openSocket{at: at, stop: stop, done: make(chan struct{})}
		n.sockets[link] = s
		n.group.Go(func() {
			defer close(s.done)
			if err := socket.Run(ctx); err != nil {
				n.d.log.Warn("datagram socket", "address", at, "error", err)
			}
		})
	}
	return errors.Join(errs...)
}

// event takes an event of the streams.
func (n *network) event(e stream.Event) {
	d := n.d
	switch e := e.(type) {
	case stream.PeerUp:
		n.mu.Lock()
		fresh := n.seen[e.Node] != e.Hello.Incarnation
		n.seen[e.Node] = e.Hello.Incarnation
		n.up[e.Node], n.alarms[e.Node] = true, e.Alarms
		delete(n.gone, e.Node)
		n.accepted(e.Node)
		n.forgetDialFault(e)
		n.mu.Unlock()
		if fresh {
			d.authority.Met(e.Node)
		}
		d.wakeRounds()
		if err := n.hub.Install(e.Node, datagram.Chain{Secret: e.DatagramSecret, Seq: e.Hello.Seq, Fresh: fresh, FIPS: fipsHeartbeats(e.Hello)}); err != nil {
			d.log.Warn("datagram keys", "peer", string(e.Hello.Name), "error", err)
		}
		for _, alarm := range e.Alarms {
			d.log.Warn("certificate of a peer", "peer", string(e.Hello.Name), "alarm", alarm)
		}
		d.log.Debug("stream is up", "peer", string(e.Hello.Name), "link", int(e.Link))
		d.loop.post(func() {
			// One process loses nothing while it runs; and hellos of its connections may overtake one another, so
			// that a later one shows less.
			if n.judged[e.Node] != e.Hello.Incarnation {
				if err := d.loop.n.Observe(replica.Hello{ID: e.Hello.RaftID, Term: e.Hello.Term, Last: e.Hello.Index}); err != nil {
					d.log.Error("peer is refused", "peer", string(e.Hello.Name), "error", err)
				} else {
					n.judged[e.Node] = e.Hello.Incarnation
				}
			}
			d.loop.n.Runs(e.Node, max(e.Hello.Feature, command.Level1))
			d.loop.n.StreamUp(d.loop.now(), e.Node, e.Link)
		})
	case stream.PeerDown:
		n.dismissed(e.Node, e.Err, errRemoved)
		n.endIfTwin(e.Err)
		if e.Last {
			n.mu.Lock()
			delete(n.up, e.Node)
			delete(n.alarms, e.Node)
			n.mu.Unlock()
			d.peers.Disconnected(e.Node)
		}
		d.log.Debug("stream is down", "peer", int(e.Node), "link", int(e.Link), "error", e.Err)
		d.loop.post(func() {
			d.loop.n.StreamAborted(e.Node, errors.Is(e.Err, syscall.ECONNRESET) || errors.Is(e.Err, syscall.EPIPE))
			d.loop.n.StreamDown(d.loop.now(), e.Node, e.Link, closedByPeer(e.Err))
			if e.Last {
				if id := n.raftOf(e.Node); id != 0 {
					d.loop.n.Unreachable(d.loop.now(), id)
				}
			}
		})
	case stream.Message:
		if e.Class == transport.ClassClient {
			d.trace.came(e.Node, "notice", len(e.Payload), func() string { return peer.KindOf(e.Payload).String() })
			d.peers.Receive(n.ctx, e.Node, e.Payload)
			return
		}
		d.trace.came(e.Node, "raft", len(e.Payload), func() string { return describeRaft(e.Payload) })
		m := &raftpb.Message{}
		if err := proto.Unmarshal(e.Payload, m); err != nil {
			d.log.Warn("malformed raft message", "peer", int(e.Node), "error", err)
			return
		}
		n.step(e.Node, m, nil)
	case stream.Answered:
		d.loop.post(func() { d.loop.n.StreamAnswered(d.loop.now(), e.Node, e.Link) })
	case stream.Report:
		n.noteDialFault(e)
		d.log.Debug("no connection", "remote", e.Remote, "peer", int(e.Node), "error", e.Err, "suppressed", e.Suppressed)
		n.dismissed(e.Node, e.Err, errDismissed)
		n.endIfTwin(e.Err)
		if why := refusal(e); why != "" && n.refuses(e.Remote.Addr(), why, time.Now()) {
			d.log.Warn("connection refused", "remote", e.Remote, "peer", int(e.Node), "reason", why)
		}
	}
}

// refused is the newest reason for which a machine was not talked to, or did not talk to this node.
type refused struct {
	text                string
	first, seen, logged time.Time
}

// fresh reports whether it was told, and still holds.
func (r *refused) fresh() bool { return !r.logged.IsZero() && time.Since(r.seen) < refusedFresh }

// addressOf reports whether one of the links has the address.
func addressOf(links []cib.NodeLink, addr netip.Addr) bool {
	return slices.ContainsFunc(links, func(l cib.NodeLink) bool {
		a, err := netip.ParseAddr(l.Address)
		return err == nil && a == addr
	})
}

// sharesAddress reports whether two lists of links have an address in common.
func sharesAddress(a, b []cib.NodeLink) bool {
	return slices.ContainsFunc(a, func(l cib.NodeLink) bool {
		addr, err := netip.ParseAddr(l.Address)
		return err == nil && addressOf(b, addr)
	})
}

// Bounds of what is told of refused connections.
const (
	maxRefused   = 64               // machines
	refusedAgain = 10 * time.Minute // after which the same reason is logged again
	refusedFresh = 30 * time.Second // for which it counts as a present fault
	refusedAfter = 5 * time.Second  // for which a reason must hold: while a member starts, it takes no connections for a moment
)

// refusal says why the other machine is not who it must be; "" where it may just be away.
func refusal(e stream.Report) string {
	var r *stream.RefusedError
	if errors.As(e.Err, &r) {
		switch r.Refusal {
		case stream.RefusedStale, stream.RefusedBusy:
			return "" // these pass by themselves
		case stream.RefusedDirection, stream.RefusedRemoved:
			return "" // it asked, and has its answer
		}
		return e.Err.Error()
	}
	for _, known := range []error{keyring.ErrChain, keyring.ErrForm, keyring.ErrRole, keyring.ErrCluster, keyring.ErrNotMember, keyring.ErrKey, keyring.ErrRevoked} {
		if errors.Is(e.Err, known) {
			return e.Err.Error()
		}
	}
	if e.Node != 0 && closedByPeer(e.Err) {
		// That is all that a machine says to an address that is not in its list of members.
		return "it takes no connection from this node: it is of another cluster, or does not have this node and its address among its members; a node that was removed is notified while a join token is open"
	}
	return ""
}

// accepted forgets why a member was refused before. The caller holds mu.
func (n *network) accepted(id membership.NodeID) {
	for _, m := range n.layout.members {
		if m.Node == id {
			maps.DeleteFunc(n.refused, func(a netip.Addr, _ refused) bool { return addressOf(m.Links, a) })
		}
	}
}

// refuses notes why a machine is refused, and reports whether that is news: a machine tries again every second.
func (n *network) refuses(from netip.Addr, text string, now time.Time) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	r, known := n.refused[from]
	if !known && len(n.refused) >= maxRefused {
		for addr, old := range n.refused {
			if now.Sub(old.seen) > refusedFresh {
				delete(n.refused, addr)
			}
		}
		if len(n.refused) >= maxRefused {
			return false
		}
	}
	if r.text != text || now.Sub(r.seen) > refusedFresh {
		r = refused{text: text, first: now}
	}
	news := now.Sub(r.first) >= refusedAfter && now.Sub(r.logged) > refusedAgain
	if news {
		r.logged = now
	}
	r.seen = now
	n.refused[from] = r
	return news
}

// closedByPeer reports whether the peer's machine closed the connection, as it does when the process ends.
func closedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// step hands a raft message to the node if its sender is who it says, with the state of the snapshot in it.
func (n *network) step(from membership.NodeID, m *raftpb.Message, state *command.State) {
	if id := n.raftOf(from); id == 0 || uint64(id) != m.GetFrom() {
		n.d.log.Debug("raft message of another identity", "peer", int(from), "from", m.GetFrom())
		return
	}
	n.d.loop.post(func() {
		l := n.d.loop
		var err error
		if state == nil {
			err = l.n.Raft(l.now(), time.Now(), m)
		} else {
			err = l.n.RaftSnapshot(l.now(), time.Now(), m, state)
		}
		if err != nil {
			l.hc.Debug("raft message", "peer", int(from), "error", err)
		}
	})
}

func (n *network) raftOf(id membership.NodeID) membership.RaftID {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.raft[id]
}

// admits notes a datagram, and reports whether it is a heartbeat for the node.
func (n *network) admits(from membership.NodeID, link membership.LinkID, payload []byte) bool {
	if n.cable.dead(link) || bytes.Equal(payload, drillEnds) {
		n.drilled(payload)
		return false
	}
	n.d.timings.heard(from)
	n.d.trace.came(from, "heartbeat", len(payload), func() string { return membership.Describe(payload) })
	return true
}

// receive takes a heartbeat; payload is valid only during the call.
func (n *network) receive(from membership.NodeID, link membership.LinkID, payload []byte) {
	if !n.admits(from, link, payload) {
		return
	}
	data := bytes.Clone(payload)
	l := n.d.loop
	select {
	case l.in <- func() { l.heartbeat(from, link, data) }:
	default: // the loop is behind: a heartbeat more or less does not matter
	}
}

// bulk takes a snapshot.
func (n *network) bulk(_ context.Context, from membership.NodeID, header []byte, r io.Reader) error {
	if !bytes.Equal(header, snapshotHeader) {
		return errors.New("unknown kind of bulk transfer")
	}
	data, err := io.ReadAll(io.LimitReader(r, maxSnapshot+1))
	if err != nil {
		return err
	}
	if len(data) > maxSnapshot {
		return fmt.Errorf("the snapshot has more than %d bytes", maxSnapshot)
	}
	m := &raftpb.Message{}
	if err := proto.Unmarshal(data, m); err != nil {
		return err
	}
	var state *command.State
	if s := m.GetSnapshot(); s != nil {
		state, err = command.DecodeState(s.GetData())
		if err != nil {
			n.d.log.Error("snapshot of a peer", "peer", int(from), "error", err)
		}
	}
	n.step(from, m, state)
	return nil
}

// Raft sends a raft message.
func (n *network) Raft(m *raftpb.Message) error {
	n.mu.Lock()
	to, ok := n.ids[membership.RaftID(m.GetTo())]
	n.mu.Unlock()
	if !ok {
		return stream.ErrNoPeer
	}
	data, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return n.stream.Send(to, transport.ClassRaft, data)
}

// Snapshot sends the newest stored snapshot over a connection of its own.
func (n *network) Snapshot(ctx context.Context, m replica.SnapshotMessage, done func(ok bool)) {
	n.mu.Lock()
	to, ok := n.ids[m.To]
	n.mu.Unlock()
	if !ok {
		go done(false)
		return
	}
	n.group.Go(func() {
		snap, err := n.d.loop.log.ReadSnapshot()
		if err == nil {
			var data []byte
			if data, err = proto.Marshal(m.With(snap)); err == nil {
				err = n.stream.SendBulk(ctx, to, snapshotHeader, bytes.NewReader(data))
			}
		}
		if err != nil {
			n.d.log.Warn("send snapshot", "peer", int(to), "error", err)
		}
		done(err == nil)
	})
}

// show makes new connections show the node's new certificates.
func (n *network) show(id *keyring.Node) {
	shown, err := authority.Credentials(id)
	if err != nil {
		n.d.log.Error("show new certificates", "error", err)
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.shown = shown
}

// connected lists the members that a stream is up to, in order.
func (n *network) connected() []membership.NodeID {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Sorted(maps.Keys(n.up))
}

// refresh makes new connections, and with them new datagram keys, to the peers that this node dials.
func (n *network) refresh() {
	for _, id := range n.connected() {
		n.Renew(id)
	}
}

// Renew makes new connections to a peer if this node is the one that dials it.
func (n *network) Renew(id membership.NodeID) {
	if id > n.d.id.ID {
		if err := n.stream.Renew(id); err != nil {
			n.d.log.Debug("renew connections", "peer", int(id), "error", err)
		}
	}
}

// Ping finds out whether the streams to a peer are dead.
func (n *network) Ping(id membership.NodeID) { n.stream.Ping(id) }

// Route has messages to a member take the best link. What was on a dead one is sent again.
func (n *network) Route(r node.Route) {
	for link := range membership.LinkID(membership.MaxLinks) {
		score := 0
		if link == r.Best {
			score = 1
		}
		if err := n.stream.SetLink(r.Node, link, score, r.Dead[link]); err != nil {
			n.d.log.Debug("best link", "peer", int(r.Node), "error", err) // it was removed
			return
		}
	}
}

// Probe asks a peer for an answer on the stream of one link.
func (n *network) Probe(p membership.Probe) { n.stream.Probe(p.Node, p.Link) }

// Heartbeat sends a heartbeat.
func (n *network) Heartbeat(h node.Heartbeat) {
	if n.cable.dead(h.Link) {
		return
	}
	if err := n.hub.Send(h.To, h.Link, h.Payload); err != nil && !errors.Is(err, datagram.ErrNoKey) {
		n.d.log.Trace("send heartbeat", "peer", int(h.To), "link", int(h.Link), "error", err)
	}
}

// MembersChanged takes over new members, addresses and keys.
func (n *network) MembersChanged(s *command.State) {
	if len(s.Members) == 0 {
		return
	}
	n.take(n.afterMove(layoutOf(s)), s)
}

// take takes over a layout, and the authorities of a state.
func (n *network) take(l layout, s *command.State) {
	n.d.wakeRounds() // other voters, perhaps
	n.mu.Lock()
	ctx := n.ctx
	// That a member came or went changes nothing here, and to check the certificate of each connection again would hold up a failover.
	same := reflect.DeepEqual(n.layout, l) && slices.EqualFunc(n.trust.CAs, s.CAs, func(c *x509.Certificate, der []byte) bool { return bytes.Equal(c.Raw, der) })
	n.layout = l
	n.mu.Unlock()
	if same {
		return
	}
	if err := n.trustIn(l, s.CAs); err != nil {
		n.d.log.Error("trusted CAs of the document", "error", err)
		return
	}
	if ctx == nil || ctx.Err() != nil {
		return
	}
	if err := n.apply(false); err != nil {
		n.d.log.Error("network settings", "error", err)
	}
}

// describe fills in the addresses of links for status output.
func (n *network) describe(out *api.Local) {
	clocks := n.d.authority.Clocks() // before the lock: the authority calls show while it holds its own
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, addr := range slices.SortedFunc(maps.Keys(n.refused), netip.Addr.Compare) {
		if r := n.refused[addr]; r.fresh() {
			out.Warnings = append(out.Warnings, fmt.Sprintf("no connection with %v: %s", addr, r.text))
		}
	}
	if n.moved() && out.Waits != "" {
		out.Waits = fmt.Sprintf("this machine has none of the addresses of %s, and members answer no other: give it one of them. "+
			"If it was removed, it is notified as soon as a join token is open (\"crm cluster token create\" on a member)", n.d.name)
	}
	if text := n.doubts(); text != "" && !out.Quorate {
		out.Waits = text // to recover without the others would be wrong
	}
	for i := range out.Peers {
		for _, m := range n.layout.members {
			if m.Name != out.Peers[i].Node {
				continue
			}
			if why := n.why(m.Node); why != "" && !out.Peers[i].Connected {
				out.Peers[i].Cause = why
			}
			if ahead, known := clocks[m.Node]; known && out.Peers[i].Connected {
				out.Peers[i].ClockAhead = &ahead
			}
			out.Warnings = append(out.Warnings, n.certificateAlarms(m.Node, out.Peers[i].ClockAhead)...)
			for j := range out.Peers[i].Links {
				k := &out.Peers[i].Links[j]
				if at := slices.IndexFunc(m.Links, func(l cib.NodeLink) bool { return l.Link == k.Link }); at >= 0 {
					k.Address = m.Links[at].Address
				}
				if k.NoTCP != "" {
					k.NoTCP = cmp.Or(n.dialFaultOf(k.Address), k.NoTCP)
				}
			}
		}
	}
}
