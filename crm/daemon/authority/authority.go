// Package authority takes care of a node's certificates and of the cluster's CA key: it gives the key to the voters,
// renews certificates, and replaces the CA. Since certificates go by the time, it also compares the members' clocks.
// It works in rounds that its owner calls, and sends only notices that a later round would send again.
package authority

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport/keyring"
)

// notice is a message between two members about clocks, keys and certificates. It goes over a stream, so the
// sender is known and nobody else reads it. None is needed for anything else to go on: what gets lost is sent
// again by a later round.
type notice struct {
	Kind        peer.Kind `cbor:"1,keyasint"`
	Wall        int64     `cbor:"2,keyasint,omitempty"` // milliseconds since 1970
	Certificate []byte    `cbor:"3,keyasint,omitempty"` // DER
	Key         []byte    `cbor:"4,keyasint,omitempty"` // PKCS #8
	Server      []byte    `cbor:"5,keyasint,omitempty"` // DER
	Client      []byte    `cbor:"6,keyasint,omitempty"`
}

// Rounds of the authority.
const (
	// RoundTime is the time between two rounds.
	RoundTime = time.Minute
	// keepTime is how long a node without a vote keeps the CA key. One that is stopped, or was started just now, has no vote either, and will vote
	// again: were all nodes restarted at once and each left the key to the others, nobody would have it in the end.
	keepTime = 10 * time.Minute
	// ClockAlarm is the difference of two clocks from which on it is called an alarm. Rules with dates, times of
	// the history and of tokens go by these clocks.
	ClockAlarm = 2 * time.Second
)

// Peers is what the authority needs to know of the others in one round.
type Peers struct {
	Voters    []membership.NodeID
	Keys      map[membership.NodeID][]byte // public keys of the members (SubjectPublicKeyInfo)
	Connected []membership.NodeID          // in order
	CAs       [][]byte                     // that the cluster trusts, newest first; none = not known
	Rotation  *command.Rotation            // the newest wish for new keys
	// Renewal is what the cluster has recorded of this node's certificates. Records is false while its feature level keeps no such record.
	Renewal command.Renewal
	Records bool
}

// Authority takes care of this node's certificates and of the cluster's CA key: a holder of the key gives it to
// each voter, and issues new certificates for keys in the member list to members that ask. Its methods may be
// called by several goroutines.
type Authority struct {
	self membership.NodeID
	keys *keyring.Folder
	log  hclog.Logger
	// send, show and note are called while mu is held, so they must not call back.
	send func(to membership.NodeID, n *notice) error
	show func(*keyring.Node) // new certificates are to be shown from now on
	note func(event string, data map[string]any)
	// propose tells the cluster of a new CA.
	propose func(*command.Authority)
	report  func(command.Renewal)

	mu       sync.Mutex // guards what follows
	id       keyring.Node
	ca       *keyring.CA // nil = this node does not have the key
	known    Peers
	has      map[membership.NodeID]bool      // members that said that they have the key
	next     int                             // whom to ask for certificates
	shown    map[membership.NodeID]time.Time // when a member was told this node's clock
	offsets  map[membership.NodeID]time.Duration
	alarmed  map[membership.NodeID]bool // clocks that were logged as far off
	offered  uint64                     // index of the rotation for which this node told the cluster of a new CA last
	proposed time.Time                  // when it did so
	renewed  uint64                     // index of the newest rotation for which this process has got new certificates
	problem  string                     // why certificates could not be renewed
	mute     time.Time                  // since when this node has no vote; zero = it votes
	lacking  time.Time                  // since when it votes without the CA key; zero = it does not
}

// Config of an Authority. Its functions are called while a lock is held, so they must not call back.
type Config struct {
	Node  *keyring.Node
	Keys  *keyring.Folder
	Peers *peer.Endpoint
	Log   hclog.Logger
	// Show has new connections show these certificates.
	Show func(*keyring.Node)
	// Note writes an audit record.
	Note func(event string, data map[string]any)
	// Propose tells the cluster of a new CA, without waiting.
	Propose func(*command.Authority)
	// Report has the cluster record that this node has followed a rotation, without waiting.
	Report func(command.Renewal)
}

// New loads the CA key if this node has it, and takes the notices of other members from now on.
func New(cfg Config) (*Authority, error) {
	a := &Authority{self: cfg.Node.ID, keys: cfg.Keys, log: cfg.Log, id: *cfg.Node, has: map[membership.NodeID]bool{},
		shown: map[membership.NodeID]time.Time{}, offsets: map[membership.NodeID]time.Duration{}, alarmed: map[membership.NodeID]bool{},
		note: cfg.Note, show: cfg.Show, propose: cfg.Propose, report: cfg.Report}
	a.send = func(to membership.NodeID, n *notice) error { return cfg.Peers.Notify(to, n) }
	var err error
	if a.ca, err = cfg.Keys.LoadCA(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	take := func(_ context.Context, from membership.NodeID, n *notice) { a.take(from, n, time.Now()) }
	peer.Handle(cfg.Peers, peer.MaxNotice, take,
		peer.KindClock, peer.KindAuthority, peer.KindHave, peer.KindRenew, peer.KindCertificates, peer.KindNext)
	return a, nil
}

// Identity returns the CA, nil where this node does not have its key, and the node's keys and certificates of now.
func (a *Authority) Identity() (*keyring.CA, keyring.Node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.ca, a.id
}

// CA returns the CA, nil where this node does not have its key.
func (a *Authority) CA() *keyring.CA {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.ca
}

// Round does what is due at now.
func (a *Authority) Round(now time.Time, p Peers) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.known = p
	for id := range a.has {
		if !slices.Contains(p.Connected, id) || !slices.Contains(p.Voters, id) {
			delete(a.has, id) // it may come back with an empty disk, or give the key away
		}
	}
	a.follow(p)
	a.replace(now, p)
	a.spread(now, p)
	a.confirm()
	a.renew(now, p)
	a.showClock(now, p)
}

// showClock tells members what this node's clock shows: new ones at once, and others with the regular rounds. Each member that comes or goes
// asks for a round on all nodes, and a notice from each to each would hold up the failover.
func (a *Authority) showClock(now time.Time, p Peers) {
	for _, id := range p.Connected {
		if now.Sub(a.shown[id]).Abs() >= RoundTime/2 && a.send(id, &notice{Kind: peer.KindClock, Wall: now.UnixMilli()}) == nil {
			a.shown[id] = now
		}
	}
}

// ClockSet says that this node's clock was set forward by some time, or back. The others are notified in the next round.
func (a *Authority) ClockSet(by time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.shown)
	for id := range a.offsets {
		a.offsets[id] -= by
	}
}

// Met says that a member has a new process, which knows nothing of this node's clock.
func (a *Authority) Met(id membership.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.shown, id)
}

// since returns now when something begins to be so, and the zero time while it is not.
func since(began time.Time, so bool, now time.Time) time.Time {
	if !so {
		return time.Time{}
	}
	if began.IsZero() {
		return now
	}
	return began
}

// spread gives the CA key to voters that do not have it. A node that does not vote any more gives it away and keeps
// none, once a voter has said that it is on its disk, and a while has passed.
func (a *Authority) spread(now time.Time, p Peers) {
	votes := slices.Contains(p.Voters, a.self)
	a.mute = since(a.mute, len(p.Voters) > 0 && !votes, now)
	a.lacking = since(a.lacking, votes && a.ca == nil, now)
	if a.ca == nil || !a.newest() {
		return
	}
	safe := false
	for _, id := range p.Voters {
		if id == a.self || !slices.Contains(p.Connected, id) {
			continue
		}
		if a.has[id] {
			safe = true
			continue
		}
		key, err := x509.MarshalPKCS8PrivateKey(a.ca.Key())
		if err != nil {
			a.log.Error("encode the CA key", "error", err)
			return
		}
		a.tell(id, &notice{Kind: peer.KindAuthority, Certificate: a.ca.Certificate(), Key: key})
		clear(key)
	}
	if safe && !a.mute.IsZero() && now.Sub(a.mute) >= keepTime {
		if err := a.keys.Remove(keyring.FileCAKey); err != nil {
			a.log.Error("remove the CA key of a node that does not vote", "error", err)
			return
		}
		a.ca = nil
		a.log.Info("the CA key was handed to the voters and removed here: this node does not vote any more")
		a.note("key-dropped", map[string]any{"key": "ca"})
	}
}

// renew gets new certificates when two thirds of the life of the present ones are over.
func (a *Authority) renew(now time.Time, p Peers) {
	at, err := renewAt(&a.id)
	if err != nil || now.Before(at) && !a.outdated() {
		a.problem = ""
		return
	}
	if a.ca != nil && a.newest() {
		certs, err := a.ca.Issue(keyring.Issue{Node: a.self, Key: &a.id.Key.PublicKey, Now: a.issueTime(now)}, rand.Reader)
		if err == nil {
			err = a.install(certs)
		}
		a.problem = ""
		if err != nil {
			a.problem = err.Error()
			a.log.Error("renew certificates", "error", err)
		}
		return
	}
	var voters []membership.NodeID
	for _, id := range p.Voters {
		if slices.Contains(p.Connected, id) {
			voters = append(voters, id)
		}
	}
	if len(voters) == 0 {
		a.problem = "no voter is connected that could issue new certificates"
		return
	}
	// One after the other: some voter may not have the key yet.
	to := voters[a.next%len(voters)]
	a.next++
	a.problem = "new certificates were asked for and have not come yet"
	a.tell(to, &notice{Kind: peer.KindRenew})
}

// renewAt is when the first of a node's certificates is to be renewed.
func renewAt(id *keyring.Node) (time.Time, error) {
	var at time.Time
	for _, der := range [][]byte{id.Server, id.Client} {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return at, err
		}
		if t := keyring.RenewAt(cert); at.IsZero() || t.Before(at) {
			at = t
		}
	}
	return at, nil
}

// install saves and shows new certificates of this node. The caller holds mu.
func (a *Authority) install(certs keyring.Certificates) error {
	next := a.id
	next.Certificates = certs
	if err := next.Check(); err != nil {
		return err
	}
	old, err := renewAt(&a.id)
	if err != nil {
		return err
	}
	fresh, err := renewAt(&next)
	if err != nil {
		return err
	}
	// What a rotation asks for is taken whatever its dates, since the present certificates may be from a clock that was ahead.
	rotated := a.outdated() && a.signedByNewest(&next)
	if !rotated && (!fresh.After(old) || a.signedByNewest(&a.id) && !a.signedByNewest(&next)) {
		return nil // an older answer
	}
	if err := a.keys.SaveNode(&next); err != nil {
		return err
	}
	a.id, a.problem = next, ""
	a.show(&next)
	if rotated {
		a.renewed = a.known.Rotation.Index
		a.confirm()
	}
	a.log.Info("certificates renewed", "next", fresh.UTC().Format(time.RFC3339))
	a.note("certificate-renewed", map[string]any{"renew_at": fresh.UTC().Format(time.RFC3339)})
	return nil
}

// tell sends a notice; what cannot be sent is sent by a later round.
func (a *Authority) tell(to membership.NodeID, n *notice) {
	if err := a.send(to, n); err != nil {
		a.log.Debug("notice to a member", "peer", int(to), "kind", int(n.Kind), "error", err)
	}
}

// take handles a notice that came from a member at now.
func (a *Authority) take(from membership.NodeID, n *notice, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var err error
	switch n.Kind {
	case peer.KindClock:
		a.clock(from, time.UnixMilli(n.Wall).Sub(now))
	case peer.KindNext:
		err = a.keep(n)
	case peer.KindAuthority:
		if err = a.receive(n); err == nil {
			a.tell(from, &notice{Kind: peer.KindHave})
		}
	case peer.KindHave:
		a.has[from] = true
	case peer.KindRenew:
		err = a.issue(from, now)
	case peer.KindCertificates:
		err = a.install(keyring.Certificates{Server: n.Server, Client: n.Client})
	default:
		// New asks for no other kind.
	}
	if err != nil {
		a.log.Warn("notice of a member", "peer", int(from), "kind", int(n.Kind), "error", err)
	}
}

// clock remembers how far a peer's clock is ahead of this one. The way of the notice counts as well, which is
// milliseconds.
func (a *Authority) clock(from membership.NodeID, ahead time.Duration) {
	a.offsets[from] = ahead
	far := ahead.Abs() >= ClockAlarm
	if far && !a.alarmed[from] {
		a.log.Warn("the clocks of two nodes differ: set them by the network (chronyd or systemd-timesyncd)", "peer", int(from), "ahead", ahead.Round(time.Millisecond))
	}
	a.alarmed[from] = far
}

// receive takes the CA key of the cluster from another member.
func (a *Authority) receive(n *notice) error {
	parsed, err := x509.ParsePKCS8PrivateKey(n.Key)
	clear(n.Key)
	key, ok := parsed.(*ecdsa.PrivateKey)
	if err != nil || !ok {
		return errors.New("the CA key that a member sent is not readable")
	}
	if !slices.ContainsFunc(a.id.CAs, func(der []byte) bool { return bytes.Equal(der, n.Certificate) }) {
		return errors.New("the CA that a member sent is not one that this node trusts")
	}
	ca, err := keyring.ParseCA(n.Certificate, key)
	if err != nil {
		return err
	}
	if a.ca != nil && (bytes.Equal(a.ca.Certificate(), ca.Certificate()) || a.newest()) {
		return nil
	}
	if err := a.adopt(ca); err != nil {
		return err
	}
	a.log.Info("received the CA key: this node issues certificates and answers joins now")
	a.note("key-received", map[string]any{"key": "ca"})
	return nil
}

// issue makes new certificates for a member's key as the member list has it.
func (a *Authority) issue(to membership.NodeID, now time.Time) error {
	if a.ca == nil || !a.newest() {
		return nil // the asker tries the next voter
	}
	spki, ok := a.known.Keys[to]
	if !ok {
		return fmt.Errorf("node %d asks for certificates but is no member", to)
	}
	pub, err := x509.ParsePKIXPublicKey(spki)
	if err != nil {
		return err
	}
	key, ok := pub.(*ecdsa.PublicKey)
	if !ok {
		return fmt.Errorf("the key of node %d is not ECDSA", to)
	}
	certs, err := a.ca.Issue(keyring.Issue{Node: to, Key: key, Now: a.issueTime(now)}, rand.Reader)
	if err != nil {
		return err
	}
	a.note("certificate-issued", map[string]any{"node_id": int(to)})
	a.tell(to, &notice{Kind: peer.KindCertificates, Server: certs.Server, Client: certs.Client})
	return nil
}

// Validity tells of this node's certificates: when they end and are to be renewed, and what keeps them from it.
func (a *Authority) Validity() (ends, renew time.Time, problem string, holder bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, der := range [][]byte{a.id.Server, a.id.Client} {
		if cert, err := x509.ParseCertificate(der); err == nil && (ends.IsZero() || cert.NotAfter.Before(ends)) {
			ends = cert.NotAfter
		}
	}
	renew, _ = renewAt(&a.id)
	return ends, renew, a.problem, a.ca != nil
}

// Keyless reports whether this node votes and nobody has given it the CA key for some rounds: perhaps nobody has it.
func (a *Authority) Keyless(now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.wants(now)
}

// wants is Keyless for those that hold mu.
func (a *Authority) wants(now time.Time) bool {
	return !a.lacking.IsZero() && now.Sub(a.lacking) > 3*RoundTime
}

// Clocks says how far the clocks of peers are ahead, of those that have told.
func (a *Authority) Clocks() map[membership.NodeID]time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.offsets)
}
