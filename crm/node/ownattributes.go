package node

import (
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node/attribute"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
)

// ownAttributes joins the backlog of attribute writes to the node: it proposes them, answers their authors, and keeps
// results and promotions from overtaking them.
type ownAttributes struct {
	n       *Node
	backlog *attribute.Backlog
	// requests are those whose authors wait for an answer, by the ID of the write.
	requests map[uint64]replica.RequestID
	// proposals are those that raft has not answered. newest is the last one made, and again is when another may follow it.
	proposals map[replica.RequestID]attribute.Proposal
	newest    attribute.Proposal
	again     membership.Instant

	// resultsAfter is the mark in the backlog for which results wait, or 0.
	resultsAfter uint64
	// decisive is the index of the newest state that brought a decisive write. outdated are the promotions of this node
	// that were decided on an older state.
	decisive uint64
	outdated []command.ActionID
	// held are promotions that wait for the backlog up to heldAfter.
	held      []command.Pending
	heldAfter uint64
}

// ErrNotOwn says that an entry is no write that this node may accept without the log.
var ErrNotOwn = errors.New("the change needs a leader")

// never is an instant that does not come.
const never = membership.Instant(1<<63 - 1)

func (o *ownAttributes) init(n *Node) {
	o.n, o.requests, o.proposals = n, map[uint64]replica.RequestID{}, map[replica.RequestID]attribute.Proposal{}
	o.backlog = attribute.NewBacklog(attribute.BacklogConfig{
		Node: n.cfg.Name, Boot: n.cfg.Boot, Incarnation: uint64(n.cfg.Incarnation), Inherited: n.cfg.Backlog,
	})
}

// View is the state as agents' tools see it: with the attribute writes that this node has accepted and the log lacks.
func (n *Node) View() *command.State { return n.own.backlog.View(n.con.state) }

// Backlog returns the attribute writes that this node has accepted and the log lacks. See Output.BacklogChanged.
func (n *Node) Backlog() []attribute.Write { return n.own.backlog.Accepted() }

// LeaderAnswers reports whether a request is worth waiting for. Unlike Quorate it does not wait out the dead time.
func (n *Node) LeaderAnswers() bool {
	if !n.leaderHeard() {
		return false
	}
	if n.con.role.State == replica.Leader {
		return n.mem.followed(n.mem.limits.LeaderAnswers)
	}
	return !n.mem.part.silent(n.con.role.Leader, n.now, n.mem.limits.LeaderAnswers)
}

// WriteOwn is Propose for a tool's change of one of this node's attributes (see attribute.OwnWrite); for other entries
// it returns ErrNotOwn. The reply comes within timing.ToolWait. Its index is 0 if the write was accepted but not committed.
func (n *Node) WriteOwn(now membership.Instant, wall time.Time, e *command.Entry) (replica.RequestID, error) {
	n.at(now, wall)
	view := n.con.state
	if e.Kind == command.KindConfig {
		view = n.View()
	}
	w, ok := attribute.OwnWrite(view, n.cfg.Name, e)
	if !ok || n.gone {
		return replica.RequestID{}, ErrNotOwn
	}
	id, err := n.own.backlog.Add(w, time.Duration(now)+timing.ToolWait)
	if err != nil {
		return replica.RequestID{}, err
	}
	request := n.con.id()
	n.own.requests[id] = request
	n.own.work()
	return request, nil
}

// admitted reports whether the cluster counts on this process.
func (o *ownAttributes) admitted() bool {
	m := o.n.con.state.Member(o.n.cfg.Name)
	return m != nil && m.Incarnation == uint64(o.n.cfg.Incarnation)
}

// mayPropose reports whether writes wait and can be proposed once their time has come.
func (o *ownAttributes) mayPropose() bool {
	return !o.backlog.Empty() && o.n.con.fresh && o.admitted()
}

// work accepts and proposes what is due.
func (o *ownAttributes) work() {
	if !o.backlog.Empty() {
		o.backlog.Tick(o.n.con.state, time.Duration(o.n.now), o.n.LeaderAnswers())
		o.propose()
	}
	o.output()
	o.releasePromotions()
}

func (o *ownAttributes) propose() {
	n := o.n
	if !o.mayPropose() || o.backlog.Waits(o.newest) && n.now < o.again {
		return
	}
	e, p := o.backlog.Next(n.con.state)
	if e == nil {
		return
	}
	e.Time = wallMS(n.wall)
	o.newest, o.again = p, n.now.Add(retryAfter)
	id, err := n.con.propose(n.now, e)
	if err != nil {
		return
	}
	o.proposals[id], o.again = p, never
	if e.Guard != nil { // raft does not tell at once that a forwarded proposal was lost, and a second copy does no harm
		o.again = n.now.Add(n.mem.limits.LeaderAnswers)
	}
}

// nextTick is when work has something to do by itself.
func (o *ownAttributes) nextTick() membership.Instant {
	next := never
	if at, ok := o.backlog.Deadline(); ok {
		next = membership.Instant(at)
	}
	if o.mayPropose() && o.backlog.Waits(o.newest) {
		next = min(next, o.again)
	}
	return next
}

// answered takes a reply of raft, and reports whether it belongs to a proposal of the backlog.
func (o *ownAttributes) answered(r Reply) bool {
	p, ok := o.proposals[r.Request]
	if !ok {
		return false
	}
	delete(o.proposals, r.Request)
	if r.Err == nil {
		o.backlog.Outcome(p, r.Index, r.Outcome.Err)
	}
	if p == o.newest {
		o.again = o.n.now.Add(retryAfter)
	}
	return true
}

// applied takes what was applied, and removes the replies that belong to the backlog.
func (o *ownAttributes) applied(a *applied) {
	for _, s := range a.states {
		o.backlog.Applied(s)
	}
	a.replies = slices.DeleteFunc(a.replies, o.answered)
	o.output()
	for i := range a.outcomes {
		out := &a.outcomes[i]
		if len(out.Dispatched) == 0 || out.Entry.Dispatch == nil || out.Entry.Dispatch.BaseIndex >= o.decisive {
			continue
		}
		for j := range out.Dispatched {
			if p := &out.Dispatched[j]; p.Task == cib.OpPromote && p.Node == o.n.cfg.Name {
				o.outdated = append(o.outdated, p.ID)
			}
		}
	}
}

// output passes on what has happened in the backlog.
func (o *ownAttributes) output() {
	n, out := o.n, o.backlog.Take()
	n.out.BacklogChanged = n.out.BacklogChanged || out.Changed
	o.decisive = max(o.decisive, out.Decisive)
	for _, a := range out.Answers {
		n.out.Replies = append(n.out.Replies, Reply{Request: o.requests[a.ID], Index: a.Index, Outcome: command.Outcome{Err: a.Err}})
		delete(o.requests, a.ID)
	}
	for _, a := range out.Dropped {
		n.note(Warn, "an attribute write that was accepted without a leader is dropped", "attribute", a.Name, "error", a.Err)
	}
}

// leave drops the backlog when the node ends in order.
func (o *ownAttributes) leave() {
	o.backlog.Leave()
	o.output()
}

// holdsResults reports whether results must wait. What follows an operation, on any node, may rely on the attributes
// that its agent has written. Writes that are accepted later do not prolong the wait.
func (o *ownAttributes) holdsResults() bool {
	if o.resultsAfter == 0 && o.n.member.Outbox() > 0 {
		o.resultsAfter = o.backlog.Mark()
	}
	if o.backlog.Holds(o.resultsAfter) && o.admitted() {
		return true
	}
	o.resultsAfter = 0
	return false
}

// holdsPromotion takes a promotion that must not begin now, and reports whether it did. One that was decided without a
// decisive write is cancelled, so that the leader decides again. Any other waits for the accepted writes.
func (o *ownAttributes) holdsPromotion(p *command.Pending) bool {
	if p.Task != cib.OpPromote {
		return false
	}
	if slices.Contains(o.outdated, p.ID) || p.Index <= o.decisive || o.backlog.HoldsDecisive() {
		o.outdated = slices.DeleteFunc(o.outdated, func(id command.ActionID) bool { return id == p.ID })
		o.cancel(p)
		return true
	}
	mark := o.backlog.Mark()
	if mark == 0 {
		return false
	}
	o.held, o.heldAfter = append(o.held, *p), mark
	return true
}

// releasePromotions begins the held promotions when the log has the writes, or cancels them if their leader is gone.
func (o *ownAttributes) releasePromotions() {
	n := o.n
	if len(o.held) == 0 {
		return
	}
	leads := n.con.fresh && n.leaderHeard()
	if leads && o.backlog.Holds(o.heldAfter) {
		return
	}
	for i := range o.held {
		if p := &o.held[i]; leads && p.ID.Term == n.con.role.Term && p.Index > o.decisive {
			n.do(*p)
		} else {
			o.cancel(p)
		}
	}
	o.held = nil
}

func (o *ownAttributes) cancel(p *command.Pending) {
	o.n.note(Info, "a promotion was decided without the newest attributes of this node, and is decided again", "resource", p.Resource)
	o.n.member.Finished(p.ID, command.Result{Status: command.StatusCancelled})
}
