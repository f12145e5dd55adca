package daemon

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
)

const (
	// keepers is how many other members have a copy of a node's audit log.
	keepers = 2
	// copyPause lies between two sendings, which bounds what copying costs a busy node. It is longer than a record takes to reach the disk.
	copyPause = 250 * time.Millisecond
	// copyRoom is the free disk below which nothing is copied: the raft log needs it more.
	copyRoom = 2 * lowDisk
)

// copyOffer carries records of the sender's audit log. It is answered with the number of the record that is wanted next.
type copyOffer struct {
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

// auditCopies has this node's audit log kept by others, and keeps theirs.
type auditCopies struct {
	d    *instance
	kept audit.Copies
	more chan struct{}
}

func newAuditCopies(d *instance) *auditCopies {
	return &auditCopies{d: d, more: make(chan struct{}, 1),
		kept: audit.Copies{Dir: filepath.Join(d.paths.nodeDir(), "audit-copies"), MaxSize: d.config.Audit.size, MaxAge: d.config.Audit.age}}
}

// wake says that the log may have grown.
func (c *auditCopies) wake() {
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
		if passed++; m.Online && m.Feature >= pastLevel {
			out = append(out, membership.NodeID(m.NodeID))
		}
	}
	return out
}

// Run sends what is new in the log until ctx ends.
func (c *auditCopies) Run(ctx context.Context) {
	defer func() {
		if err := c.kept.Settle(); err != nil {
			c.d.log.Warn("copy of an audit log", "error", err)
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

// last writes a record and has it copied at once, for a node that is about to leave: else nobody could tell who stopped it while it is off. A disk or a
// keeper that hangs holds it up for a second at most.
func (c *auditCopies) last(ctx context.Context, event string, data map[string]any) {
	ctx, cancel := context.WithTimeout(ctx, 2*audit.Patience)
	defer cancel()
	if _, err := c.d.client.Audit(ctx, event, data, true); err != nil {
		c.d.log.Warn("audit log", "event", event, "error", err)
	}
	for wanted := (map[membership.NodeID]uint64{}); ctx.Err() == nil && c.send(ctx, wanted); {
	}
}

// send gives each keeper the next records that it wants, and reports whether one has got further.
func (c *auditCopies) send(ctx context.Context, wanted map[membership.NodeID]uint64) (further bool) {
	ctx, cancel := context.WithTimeout(ctx, pastTime)
	defer cancel()
	s, err := c.d.loop.State(ctx, false)
	if err != nil {
		return false
	}
	to := keepersOf(s, c.d.name)
	if len(to) == 0 {
		return false
	}
	head, err := c.d.client.Head(ctx)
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
			if lines[from], err = c.d.client.Lines(ctx, from); err != nil {
				c.d.log.Debug("copy of the audit log", "error", err)
			}
		}
		offer := &copyOffer{Seq: head.Seq, Hash: head.Hash, From: from, Lines: lines[from]}
		group.Go(func() { next[i], _ = binary.Uvarint(c.d.past.one(ctx, id, pastNotice{Copy: offer})) })
	}
	group.Wait()
	for i, id := range to {
		if next[i] > 0 && next[i] != wanted[id] {
			wanted[id], further = next[i], true
		}
	}
	return further
}

// take keeps what a member sends of its log, and raises an alarm if that contradicts what it sent before.
func (c *auditCopies) take(ctx context.Context, from membership.NodeID, o *copyOffer) []byte {
	if free, err := freeSpace(c.d.paths.nodeDir()); err != nil || free < copyRoom {
		return nil
	}
	head := audit.Head{Seq: o.Seq, Hash: o.Hash}
	next, contradiction, err := c.kept.Add(uint16(from), head, nil, time.Now())
	if err == nil && contradiction == "" && o.From <= next { // else a crash took records from the copy, which come first
		next, contradiction, err = c.kept.Add(uint16(from), head, o.Lines, time.Now())
	}
	if s, _ := c.d.loop.State(ctx, false); s != nil && contradiction != "" {
		name := nameOf(s, nil, uint16(from))
		c.d.note(audit.EventLost, map[string]any{"name": name, "node_id": int(from), "reason": contradiction})
		err = errors.Join(err, c.d.paths.keepChanged([]string{fmt.Sprintf("the audit log of %s was changed or cut: %s", name, contradiction)}))
	}
	if err != nil {
		c.d.log.Warn("copy of an audit log", "peer", int(from), "error", err)
		return nil
	}
	return binary.AppendUvarint(nil, next)
}

// ask answers from the copies. All are verified; records come from those that have what their node cannot or does not tell.
func (c *auditCopies) ask(ctx context.Context, question []byte) ([]byte, error) {
	var asked copiesAsked
	if err := json.Unmarshal(question, &asked); err != nil {
		return nil, err
	}
	s, err := c.d.loop.State(ctx, false)
	if err != nil {
		return nil, err
	}
	list, err := c.kept.List()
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
				out = append(out, &audit.Answer{Node: m.Name, Keeper: c.d.name, Bad: contradicts})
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
		if a.Keeper = c.d.name; q.Verify && a.Bad == "" && contradiction != "" && !m.Removed {
			a.Bad = contradicts
		}
		if m.Removed && slices.ContainsFunc(s.Members, func(o command.Member) bool { return o.Name == m.Name && o.Joined > m.Joined }) {
			a.Former = m.NodeID
		}
		out = append(out, a)
	}
	for {
		data, err := pack(out)
		if err != nil || len(data) <= transport.MaxClient-1024 || !slices.ContainsFunc(out, func(a *audit.Answer) bool { return len(a.Lines) > 0 }) {
			return data, err
		}
		for _, a := range out {
			a.Halve()
		}
	}
}

// askAll asks the copies on all members. own are the answers that members gave for themselves.
func (c *auditCopies) askAll(ctx context.Context, q audit.Query, own []audit.Answer) (out []audit.Answer, err error) {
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
	here, err := c.ask(ctx, question)
	if err != nil {
		return nil, err
	}
	for _, data := range append(c.d.past.ask(ctx, pastNotice{Copies: question}), here) {
		var list []audit.Answer
		if err := unpack(data, &list); err != nil {
			c.d.log.Warn("copies of audit logs on a member", "error", err)
		}
		out = append(out, list...)
	}
	return out, nil
}
