// Package auditcopy replicates audit logs: it sends the records of this node to the members that keep a copy of them,
// keeps the copies of others, and answers queries from those. The files are package audit's.
package auditcopy

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

const (
	// keepers is how many other members have a copy of a node's audit log.
	keepers = 2
	// copyPause lies between two sendings, which bounds what copying costs a busy node. It is longer than a record takes to reach the disk.
	copyPause = 250 * time.Millisecond
	// sendTimeout bounds one sending to all keepers.
	sendTimeout = 3 * time.Second
)

// Offer carries records of the sender's audit log. It is answered with the number of the record that is wanted next.
type Offer struct {
	Seq   uint64 `cbor:"1,keyasint"` // of the newest record on the sender's disk
	Hash  string `cbor:"2,keyasint"`
	From  uint64 `cbor:"3,keyasint,omitempty"` // the record that the sender takes to be wanted; 0 = it does not know
	Lines []byte `cbor:"4,keyasint,omitempty"`
}

// copiesAsked asks the copies that a member keeps. It is answered with a list of audit.Answer.
type copiesAsked struct {
	Query   audit.Query
	Present []string // members that have answered for themselves, from a whole log
}

// Source is the audit log of this node; *runner.Client is one.
type Source interface {
	Head(ctx context.Context) (runner.Head, error)
	Lines(ctx context.Context, from uint64) ([]byte, error)
}

// Peers sends requests to other members.
type Peers interface {
	// OfferRecords returns what Take gives on that member; nil = no answer came.
	OfferRecords(ctx context.Context, to membership.NodeID, o *Offer) []byte
	// AskCopies returns what Ask gives on each member that answers.
	AskCopies(ctx context.Context, question []byte) [][]byte
}

// Config of a Replicator.
type Config struct {
	Node   string // the name of this one
	Kept   *audit.Copies
	Source Source
	Peers  Peers
	Log    hclog.Logger
	// State returns the newest state that this node has applied.
	State func(ctx context.Context, linear bool) (*command.State, error)
	// HasRoom reports whether the disk can take more copies.
	HasRoom func() bool
	// Contradicted raises the alarm that the log of a member does not continue what it sent before.
	Contradicted func(s *command.State, member membership.NodeID, reason string) error
}

// Replicator has this node's audit log kept by others, and keeps theirs. Several goroutines may use it.
type Replicator struct {
	cfg  Config
	more chan struct{}
}

// New returns a replicator, which sends nothing before Run.
func New(cfg Config) *Replicator { return &Replicator{cfg: cfg, more: make(chan struct{}, 1)} }

// Wake says that the log may have grown.
func (c *Replicator) Wake() {
	select {
	case c.more <- struct{}{}:
	default:
	}
}

// keepersOf returns who keeps the log of a node now: those that are online of the members that follow it in the list, or else the next one that is.
func keepersOf(s *command.State, node string) (out []membership.NodeID) {
	at := slices.IndexFunc(s.Members, func(m command.Member) bool { return m.Name == node && !m.Removed })
	for i, passed := 1, 0; at >= 0 && i < len(s.Members) && (passed < keepers || len(out) == 0); i++ {
		m := &s.Members[(at+i)%len(s.Members)]
		if m.Removed {
			continue
		}
		if passed++; m.Online && m.Feature >= command.Level2 {
			out = append(out, membership.NodeID(m.NodeID))
		}
	}
	return out
}

// Run sends what is new in the log until ctx ends.
func (c *Replicator) Run(ctx context.Context) {
	defer func() {
		if err := c.cfg.Kept.Settle(); err != nil {
			c.cfg.Log.Warn("copy of an audit log", "error", err)
		}
	}()
	wanted := map[membership.NodeID]uint64{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.more:
		}
		// The second look is for the record that woke it, which may not have been on the disk at the first.
		for look := 0; c.send(ctx, wanted) || look == 0; look++ {
			select {
			case <-ctx.Done():
				return
			case <-time.After(copyPause):
			}
		}
	}
}

// Flush has all records copied at once, as far as that is possible before ctx ends.
func (c *Replicator) Flush(ctx context.Context) {
	for wanted := (map[membership.NodeID]uint64{}); ctx.Err() == nil && c.send(ctx, wanted); {
	}
}

// send gives each keeper the next records that it wants, and reports whether one has got further.
func (c *Replicator) send(ctx context.Context, wanted map[membership.NodeID]uint64) (further bool) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	s, err := c.cfg.State(ctx, false)
	if err != nil {
		return false
	}
	to := keepersOf(s, c.cfg.Node)
	if len(to) == 0 {
		return false
	}
	head, err := c.cfg.Source.Head(ctx)
	if err != nil {
		return false
	}
	var group sync.WaitGroup
	next, lines := make([]uint64, len(to)), map[uint64][]byte{0: nil}
	for i, id := range to {
		from := wanted[id]
		if from == head.Seq+1 {
			continue
		}
		if _, read := lines[from]; !read {
			if lines[from], err = c.cfg.Source.Lines(ctx, from); err != nil {
				c.cfg.Log.Debug("copy of the audit log", "error", err)
			}
		}
		offer := &Offer{Seq: head.Seq, Hash: head.Hash, From: from, Lines: lines[from]}
		group.Go(func() { next[i], _ = binary.Uvarint(c.cfg.Peers.OfferRecords(ctx, id, offer)) })
	}
	group.Wait()
	for i, id := range to {
		if next[i] > 0 && next[i] != wanted[id] {
			wanted[id], further = next[i], true
		}
	}
	return further
}

// Take keeps what a member sends of its log, and raises an alarm if that contradicts what it sent before.
func (c *Replicator) Take(ctx context.Context, from membership.NodeID, o *Offer) []byte {
	if !c.cfg.HasRoom() {
		return nil
	}
	head := audit.Head{Seq: o.Seq, Hash: o.Hash}
	next, contradiction, err := c.cfg.Kept.Add(uint16(from), head, nil, time.Now())
	if err == nil && contradiction == "" && o.From <= next { // else a crash took records from the copy, which come first
		next, contradiction, err = c.cfg.Kept.Add(uint16(from), head, o.Lines, time.Now())
	}
	if s, _ := c.cfg.State(ctx, false); s != nil && contradiction != "" {
		err = errors.Join(err, c.cfg.Contradicted(s, from, contradiction))
	}
	if err != nil {
		c.cfg.Log.Warn("copy of an audit log", "peer", int(from), "error", err)
		return nil
	}
	return binary.AppendUvarint(nil, next)
}

// Ask answers from the copies. All are verified; records come from those that have what their node cannot or does not tell.
func (c *Replicator) Ask(ctx context.Context, question []byte) ([]byte, error) {
	var asked copiesAsked
	if err := json.Unmarshal(question, &asked); err != nil {
		return nil, err
	}
	s, err := c.cfg.State(ctx, false)
	if err != nil {
		return nil, err
	}
	list, err := c.cfg.Kept.List()
	if err != nil {
		return nil, err
	}
	var out []*audit.Answer
	for _, x := range list {
		at := slices.IndexFunc(s.Members, func(m command.Member) bool { return m.NodeID == x.Member })
		if at < 0 {
			continue
		}
		m, q, contradiction := &s.Members[at], asked.Query, x.Contradiction()
		contradicts := fmt.Sprintf("in the log of %s, %s; what it had before is in %s", m.Name, contradiction, x.Dir)
		if q.Newest {
			if m.Name == q.Node && !m.Removed && contradiction != "" {
				out = append(out, &audit.Answer{Node: m.Name, Keeper: c.cfg.Node, Bad: contradicts})
			}
			continue
		}
		if !q.Verify && len(q.Records) == 0 && !m.Removed && contradiction == "" && slices.Contains(asked.Present, m.Name) {
			continue
		}
		if q.Node, q.Known = m.Name, (audit.Head{}); !m.Removed && contradiction == "" {
			q.Known = audit.Head{Seq: s.AuditHeads[m.Name].Seq, Hash: s.AuditHeads[m.Name].Hash}
		}
		a, err := x.Ask(q)
		if err != nil {
			a = &audit.Answer{Node: m.Name, Error: err.Error()}
		}
		if a.Keeper = c.cfg.Node; q.Verify && a.Bad == "" && contradiction != "" && !m.Removed {
			a.Bad = contradicts
		}
		if m.Removed && slices.ContainsFunc(s.Members, func(o command.Member) bool { return o.Name == m.Name && o.Joined > m.Joined }) {
			a.Former = m.NodeID
		}
		out = append(out, a)
	}
	for {
		data, err := peer.Pack(out)
		if err != nil || len(data) <= peer.MaxPacked || !slices.ContainsFunc(out, func(a *audit.Answer) bool { return len(a.Lines) > 0 }) {
			return data, err
		}
		for _, a := range out {
			a.Halve()
		}
	}
}

// AskAll asks the copies on all members. own are the answers that members gave for themselves.
func (c *Replicator) AskAll(ctx context.Context, q audit.Query, own []audit.Answer) (out []audit.Answer, err error) {
	asked := copiesAsked{Query: q}
	for _, a := range own {
		if a.Error == "" && a.Bad == "" {
			asked.Present = append(asked.Present, a.Node)
		}
	}
	question, err := json.Marshal(asked)
	if err != nil {
		return nil, err
	}
	here, err := c.Ask(ctx, question)
	if err != nil {
		return nil, err
	}
	for _, data := range append(c.cfg.Peers.AskCopies(ctx, question), here) {
		var list []audit.Answer
		if err := peer.Unpack(data, &list); err != nil {
			c.cfg.Log.Warn("copies of audit logs on a member", "error", err)
		}
		out = append(out, list...)
	}
	return out, nil
}
