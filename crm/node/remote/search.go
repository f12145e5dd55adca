package remote

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

const (
	// firstPause and lastPause bound the time between two attempts to reach a node. It doubles in between.
	firstPause = 50 * time.Millisecond
	lastPause  = time.Second
	// attemptTime is how long an attempt may hang, on a fast network.
	attemptTime = 3 * time.Second
	// maxAsked is how many other members look for a node.
	maxAsked = 8
)

// search is the attempt of the other members to reach a node that this one does not hear.
type search struct {
	number    uint64
	began     membership.Instant
	open      []string // members that have not answered
	reachedBy []string
	reachedAt membership.Instant
}

// probe is an attempt to reach a node for another member.
type probe struct {
	stream Stream
	asker  string // "" = this member asks itself
	query  Query
	until  membership.Instant
}

// Query takes a query of another member, or an answer.
func (r *Relay) Query(w World, from string, q Query) {
	r.dirty = true
	if !q.Answered {
		r.probes = append(r.probes, &probe{stream: r.dial(q.Target), asker: from, query: q, until: w.Now.Add(w.window())})
		return
	}
	c := r.connection(q.Target.Node)
	if c == nil || c.search == nil || c.search.number != q.Number || !slices.Contains(c.search.open, from) {
		return
	}
	s := c.search
	s.open = slices.DeleteFunc(s.open, func(member string) bool { return member == from })
	if !q.Reached {
		return
	}
	if len(s.reachedBy) == 0 {
		// The node may have come back this moment, so this member gets one more attempt.
		s.reachedAt, c.attempts = w.Now, 0
		r.close(&c.attempt)
	}
	s.reachedBy = append(s.reachedBy, from)
}

func (r *Relay) endProbe(id Stream, reached bool) {
	at := slices.IndexFunc(r.probes, func(p *probe) bool { return p.stream == id })
	if at < 0 {
		return
	}
	p := r.probes[at]
	r.probes = slices.Delete(r.probes, at, at+1)
	r.close(&p.stream)
	if p.asker != "" {
		p.query.Answered, p.query.Reached = true, reached
		r.member.Ask(p.asker, p.query)
		return
	}
	for _, u := range r.unreached {
		if u.target == p.query.Target {
			u.reached, r.dirty = reached, true
		}
	}
}

// unreached is a node that this member has failed to reach. It goes on trying, since it may hold the connection again then.
type unreached struct {
	target  Target
	next    membership.Instant
	pause   time.Duration
	reached bool

	revision uint64 // of the configuration from which the target is
}

// The time between two such attempts doubles from the first of these to the second.
const firstUnreachedPause, lastUnreachedPause = time.Second, 15 * time.Second

// keepLooking is called when a connection has ended. lookForUnreached finds out whether there is a reason to.
func (r *Relay) keepLooking(target Target) {
	r.unreached = slices.DeleteFunc(r.unreached, func(u *unreached) bool { return u.target.Node == target.Node })
	r.unreached = append(r.unreached, &unreached{target: target, next: r.w.Now.Add(firstUnreachedPause), pause: firstUnreachedPause})
}

func (r *Relay) lookForUnreached() (reports []command.ConnectionReport) {
	w := &r.w
	r.unreached = slices.DeleteFunc(r.unreached, func(u *unreached) bool {
		known := w.State.Remote(u.target.Node)
		return known == nil || !slices.Contains(known.Unreached, r.name)
	})
	for _, u := range r.unreached {
		if u.reached && w.Quorate {
			reports = append(reports, command.ConnectionReport{Node: u.target.Node, Event: command.ConnectionReachable})
		}
		if u.reached = false; r.wake(u.next) {
			u.pause = min(2*u.pause, lastUnreachedPause)
			if w.State.Remote(u.target.Node).Left {
				u.pause = firstUnreachedPause // it has to be connected before its maintenance ends, or it is fenced
			}
			u.next = w.Now.Add(u.pause + w.window())
			r.correct(u)
			r.probes = append(r.probes, &probe{stream: r.dial(u.target), query: Query{Target: u.target}, until: w.Now.Add(w.window())})
			r.wake(w.Now.Add(w.window()))
		}
	}
	return reports
}

// correct takes the address from the configuration, where it may have been corrected since it was tried.
func (r *Relay) correct(u *unreached) {
	s := r.w.State
	if u.revision == s.Revision || u.target.Container {
		return
	}
	u.revision = s.Revision
	if found, ok := policy.ConnectionOn(s.Document, u.target.Node, r.name, r.w.Wall); ok {
		u.target = targetOf(u.target.Node, found.Params)
	}
}

// unmanaged reports whether no decision would stop a connection. The answer is kept for a second, since many nodes may leave together.
func (r *Relay) unmanaged(c *connection) bool {
	w, last := &r.w, &c.asked
	if last.revision != w.State.Revision || w.Now >= last.until {
		found, _ := policy.ConnectionOn(w.State.Document, c.target.Node, r.name, w.Wall)
		last.unmanaged, last.revision, last.until = found.Unmanaged, w.State.Revision, w.Now.Add(time.Second)
	}
	r.wake(last.until)
	return last.unmanaged || w.State.Held()
}

func (r *Relay) expireProbes() {
	for _, p := range slices.Clone(r.probes) {
		if r.wake(p.until) {
			r.endProbe(p.stream, false)
		}
	}
}

// reportOn returns what the cluster has to be told of a connection now, or nil.
func (r *Relay) reportOn(c *connection) *command.ConnectionReport {
	if c.stopped {
		return nil
	}
	w := &r.w
	if c.launcher != "" && r.pending.migrating[c.launcher] && c.stream != 0 {
		c.heard, c.search = w.Now, nil // a live migration stops the guest for a while
	}
	report := r.judge(c)
	if report.Event == 0 || !w.Quorate {
		c.reported = 0
		return nil
	}
	if report.Event == c.reported && !r.wake(c.reportedAt.Add(w.resend())) {
		return nil
	}
	c.reported, c.reportedAt = report.Event, w.Now
	r.wake(w.Now.Add(w.resend()))
	report.Node, report.Connection, report.CallID = c.target.Node, c.number, r.member.NextCall()
	return &report
}

// judge compares what is heard of a node with what the state says. Without a difference the report has no event.
func (r *Relay) judge(c *connection) (report command.ConnectionReport) {
	w := &r.w
	known := w.State.Remote(c.target.Node)
	if c.stream != 0 && known != nil && known.Node.Fenced == c.hello.Incarnation && c.problem != stillThere {
		r.send(c, ToNode{Fenced: true})
		c.problem = stillThere
	}
	if c.opening != nil && r.wake(c.timeout) {
		return r.failure(c, nil)
	}
	if c.stream == 0 || r.wake(c.heard.Add(w.Dead/2)) {
		r.redial(c)
		return r.judgeSilence(c, known)
	}
	switch {
	case c.problem == stillThere && c.opening == nil && !known.Absent:
		return r.failure(c, nil)
	case c.problem == stillThere, r.pending.fencing[c.target.Node] && !r.admitted(w.State, c):
	case !r.admitted(w.State, c):
		return command.ConnectionReport{Event: command.ConnectionUp, Incarnation: c.hello.Incarnation, Boot: c.hello.Boot}
	case c.leaving && w.Quorate && r.unmanaged(c):
		if w.State.Feature >= command.Level5 && !known.Left && !c.target.Container {
			report.Event = command.ConnectionReleased // so that its silence is not taken for a loss
			break
		}
		r.send(c, ToNode{Released: true}) // nothing would stop the connection
	case c.leaving && !w.State.TransientValue(c.target.Node, "shutdown").Set:
		report.Event = command.ConnectionLeaving
	}
	return report
}

// stillThere is the problem of a connection to a process that the cluster takes for fenced.
const stillThere = "it was fenced and still answers"

// redial makes the next attempt to reach a node when it is due. A stream that has fallen silent stays open meanwhile.
func (r *Relay) redial(c *connection) {
	w := &r.w
	wait := min(firstPause<<min(c.attempts, 8), lastPause)
	if c.attempt != 0 {
		wait = attemptTime + 4*w.Exchange
	}
	if c.attempts > 0 && !r.wake(c.attemptAt.Add(wait)) {
		return
	}
	r.close(&c.attempt)
	c.attempt, c.attemptAt = r.dial(c.target), w.Now
	c.attempts++
	r.byStream[c.attempt] = c
	r.wake(w.Now.Add(attemptTime + 4*w.Exchange))
}

// judgeSilence says what follows from a node that does not answer.
func (r *Relay) judgeSilence(c *connection, known *command.RemoteNode) (report command.ConnectionReport) {
	w := &r.w
	guest := c.launcher != ""
	switch {
	case known != nil && known.Absent, c.opening != nil && guest:
		return report // an opening goes on until its timeout
	case c.opening != nil && known.Vacant():
		if r.wake(c.heard.Add(w.Dead)) && known != nil {
			report.Event = command.ConnectionWaits
		}
		return report
	}
	limit := w.Dead
	if guest && c.stream != 0 {
		limit = max(limit, timing.GuestSilence)
	}
	from := max(c.heard.Add(limit-w.Dead/2), w.Returning)
	if c.opening != nil { // the other members must have answered before the operation times out
		from = max(from, min(w.Booting, c.timeout.Add(-4*w.window())))
	}
	if !w.Quorate || !r.wake(from) {
		return report
	}
	if c.search == nil {
		r.beginSearch(c)
	}
	s := c.search
	switch {
	case len(s.reachedBy) > 0:
		if r.wake(s.reachedAt.Add(w.window())) {
			return r.failure(c, s.reachedBy)
		}
	case c.opening != nil && !r.wake(w.Booting): // it may still come
	case r.wake(s.began.Add(w.window())) && (len(s.open) == 0 || r.wake(s.began.Add(3*w.window()))):
		return r.failure(c, nil)
	}
	return report
}

// beginSearch asks the other members. The connection of a guest belongs on its host, so nobody is asked for that.
func (r *Relay) beginSearch(c *connection) {
	r.numbers++
	c.search = &search{number: r.numbers, began: r.w.Now}
	if c.launcher != "" {
		return
	}
	others := r.member.Others()
	c.search.open = others[:min(len(others), maxAsked)]
	for _, member := range c.search.open {
		r.member.Ask(member, Query{Number: c.search.number, Target: c.target})
	}
}

func (r *Relay) failure(c *connection, reachedBy []string) command.ConnectionReport {
	where := c.target.Host + " port " + c.target.Port
	if c.target.Container {
		where = "its container"
	}
	reason := fmt.Sprintf("no connection to %s: %s", where, cmp.Or(c.problem, "it does not answer"))
	if len(reachedBy) > 0 {
		reason += "; it is reached by " + strings.Join(reachedBy, ", ")
	}
	return command.ConnectionReport{Event: command.ConnectionFailed, Reason: agents.CleanLine(reason, agents.MaxReason), ReachedBy: reachedBy}
}
