package simtest

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/store/command"
)

// service is what an agent manages on one machine: it exists from the first start that the agent accepted.
type service struct {
	name    string
	where   string // its place by the parameters of its start
	active  bool   // may touch data: from the acceptance of a start to the end of a stop
	leads   bool   // is promoted: from the acceptance of a promotion to the end of a demotion or stop
	broken  bool   // has died by itself
	noStop  bool   // the next stop fails
	noStart bool   // the next start fails
	settled bool   // its start has ended well, and no stop has begun since
	stops   int
	// unseen says that no monitor finds the service yet, unseenRole that none finds it promoted yet: another program is at work on it.
	unseen, unseenRole bool

	stopFailed  bool // a stop has failed: only fencing ends it
	startFailed bool // the last start has failed, and no stop has followed
}

// run is one operation of an agent that the runner carries out.
type run struct {
	id     string
	req    agents.Request
	began  time.Duration
	owner  *process // who asked
	output string   // of the agent
	ran    *agents.Definition
	result *agents.Result
	gone   bool // the machine lost power, or the result was acknowledged
	killed bool // cancelled or timed out
	// outlives is called when the agent is killed with its runner; nil = nothing goes on then.
	outlives func()
}

// ledger says what really happened to every exclusive resource, whatever the cluster believes.
type ledger struct {
	w     *world
	order []string
	rows  map[string]*row
}

// givenUp reports whether the log on this machine has another one as lost. What is under way there ends by its fencing, and nothing waits for it.
func (m *machine) givenUp(other string) bool {
	var s *command.State
	switch {
	case m.remote != nil:
		s = m.w.newestState()
	case m.proc != nil:
		s = m.proc.n.State()
	}
	if s == nil {
		return m.remote != nil
	}
	member := s.Node(other)
	return member == nil || !member.Online
}

// row is the ledger of one exclusive resource.
type row struct {
	sentTo string          // the target of the last live migration that has begun since the last start
	active map[string]bool // by machine: between the acceptance of a start and its end
	ready  bool            // the start has ended
	// arrived is when it came by a live migration; 0 = it was started.
	arrived time.Duration
	// last is the machine on which it was active last; released says that the cluster has a proof that it is
	// not active there any more: a stop or a probe that said so, the power switch, or an orderly leave.
	last     string
	released bool
	off      bool          // its machine has lost power since: where the others can but wait for that, it is enough that it is so
	at       time.Duration // when it was released, or lost with its machine
	began    time.Duration // when it was started last
	stopped  bool          // by an agent
	alone    bool          // by a node without quorum, of which the others need not know
}

func (l *ledger) row(resource string) *row {
	r := l.rows[resource]
	if r == nil {
		r = &row{active: map[string]bool{}, released: true}
		l.rows[resource] = r
		at, _ := slices.BinarySearch(l.order, resource)
		l.order = slices.Insert(l.order, at, resource)
	}
	return r
}

// holders lists the machines on which a resource is active.
func (l *ledger) holders(resource string) (list []string) {
	r := l.row(resource)
	for _, m := range l.w.hosts() {
		if r.active[m.name] {
			list = append(list, m.name)
		}
	}
	return list
}

// start is called when an agent accepts a start.
func (l *ledger) start(m *machine, resource string) {
	r := l.row(resource)
	for _, other := range l.holders(resource) {
		if other != m.name {
			l.w.violate("I1", "%s starts on %s while it is active on %s", resource, m.name, other)
		}
	}
	if r.last != "" && r.last != m.name && !r.released && !r.off {
		l.w.violate("I2", "%s starts on %s, but it was active last on %s and nothing proves that it is not any more", resource, m.name, r.last)
	}
	r.active[m.name], r.began, r.sentTo = true, l.w.now, ""
	r.last, r.released, r.off, r.stopped, r.alone, r.ready, r.arrived = m.name, false, false, false, false, false, 0
}

// ready is called when a start or a promotion has ended.
func (l *ledger) ready(m *machine, resource string) {
	if r := l.row(resource); r.active[m.name] {
		r.ready = true
	}
}

// moved is called when a service has gone from one machine to another while it ran.
func (l *ledger) moved(from, to *machine, resource string) {
	r := l.row(resource)
	delete(r.active, from.name)
	r.active[to.name] = true
	r.last, r.released, r.off, r.arrived = to.name, false, false, l.w.now
	l.w.placeGuests()
}

// release is called when an agent on the machine said that the resource is not active there.
func (l *ledger) release(m *machine, resource string) {
	r := l.row(resource)
	delete(r.active, m.name)
	if r.last == m.name && !r.released {
		r.released, r.at = true, l.w.now
	}
	for _, guest := range l.w.guestsOf(m) {
		if guest.remote.launcher == resource && len(r.active) == 0 {
			guest.powerOff("its launcher has stopped")
			l.fenced(guest)
		}
	}
}

// down ends what is active on a machine without power. The cluster has no proof of it yet.
func (l *ledger) down(m *machine) {
	for _, name := range l.order {
		delete(l.rows[name].active, m.name)
	}
	if l.w.power.watchdog() > 0 {
		for _, name := range l.order {
			if r := l.rows[name]; r.last == m.name {
				r.off = true
			}
		}
	}
	m.services = map[string]*service{}
}

// fenced is called when the power switch has switched a machine off.
func (l *ledger) fenced(m *machine) {
	for _, name := range l.order {
		if r := l.rows[name]; r.last == m.name && !r.released {
			r.released, r.at = true, l.w.now
		}
	}
	for _, guest := range l.w.guestsOf(m) {
		l.fenced(guest)
	}
}

// left is called when a node has left in order. It has stopped what it runs, unless it was told to leave that alone. A node without
// quorum cannot know of a live migration that has ended since it probed last: there the claim keeps the service from running twice.
func (l *ledger) left(m *machine) {
	for _, name := range l.order {
		r := l.rows[name]
		justArrived := m.proc.n.Alone() && r.arrived != 0 && l.w.now < r.arrived+arrivalLimit
		claimed := slices.ContainsFunc(m.proc.n.State().ClaimedOn(m.name), func(id string) bool { return serviceOf(id) == strings.TrimSuffix(name, "/promoted") })
		wasLeftAlone := claimed && l.w.leftAlone() // the maintenance may have ended after the node was let go
		if r.active[m.name] && !m.proc.leavesAlone(name) && !wasLeftAlone && !justArrived {
			l.w.violate("I2", "%s has left while %s is active on it", m.name, name)
		}
	}
}

// exclusive names a resource that may be active only once; clone instances are not.
func exclusive(resource string) bool {
	return !strings.Contains(resource, ":") && !strings.HasPrefix(resource, "c")
}

func (m *machine) service(name string) *service {
	s := m.services[name]
	if s == nil {
		s = &service{name: name}
		m.services[name] = s
	}
	return s
}

// run carries out a request of the node process.
func (m *machine) run(p *process, req agents.Request) {
	w := m.w
	if !m.on || m.frozen {
		return
	}
	if old := m.runs[req.ID]; old != nil {
		if req.Agent.Class != agents.ClassFence || old.owner == p {
			w.violate("contract", "%s: run id %s was used twice", m.name, req.ID)
			return
		}
		// A new process has taken over an order: the runner answers with what it does or did.
		w.hit("fencing resumed")
		old.owner = p
		if old.result != nil {
			w.after(time.Millisecond, func() { m.report(old) })
		}
		return
	}
	r := &run{id: req.ID, req: req, began: w.now, owner: p}
	m.runs[req.ID] = r
	m.runOrder = append(m.runOrder, req.ID)
	if req.Agent.Class == agents.ClassFence {
		w.power.run(m, r)
		return
	}
	if req.Operation != agents.OpMonitor {
		w.tell("%s %s%s %s (%s)", m.name, req.Operation, about(&req), req.Resource, req.ID)
	}
	req, r.ran = m.asStarted(req)
	req.Resource = serviceOf(req.Resource)
	s := m.service(req.Resource)
	elsewhere := s.active && req.Params[whereParam] != s.where
	ok := agents.RCOK
	took := w.between(5*time.Millisecond, 60*time.Millisecond)
	if req.Operation != agents.OpMonitor {
		took = w.between(20*time.Millisecond, max(w.slowest, 500*time.Millisecond))
	}
	end := func() {}
	w.operations.begins(m, r)
	if w.untouched && req.Operation != agents.OpMonitor && req.Operation != agents.OpNotify {
		w.tellStatus()
		w.violate("I20", "%s of %s on %s for nothing", req.Operation, req.Resource, m.name)
	}
	switch req.Operation {
	case agents.OpStart:
		took = w.between(20*time.Millisecond, max(w.slowest, 800*time.Millisecond))
		w.checks.startAccepted(p, req)
		if s.startFailed = s.noStart; s.noStart {
			// It fails before it touched anything.
			s.noStart, ok = false, agents.RCGeneric
			break
		}
		if elsewhere {
			w.violate("I21", "%s starts at %q on %s, while it is active there at %q", req.Resource, req.Params[whereParam], m.name, s.where)
		}
		w.ledger.startAllowed(m, req.Resource)
		w.afterPromotedBundle(req.Resource)
		w.ledger.instances(m, req.Resource)
		if exclusive(req.Resource) {
			w.ledger.start(m, req.Resource)
		}
		s.active, s.broken, s.where = true, false, req.Params[whereParam]
		w.placeGuests()
		end = func() {
			s.settled, s.unseen = true, false
			w.ledger.ready(m, req.Resource)
			if w.provided(req.Resource) { // it may be lost again before the verdict is checked next
				w.checks.provided[req.Resource] = w.now
			}
		}
		r.outlives = func() { m.completeLater(s, &s.unseen, end) }
	case agents.OpPromote:
		w.checks.startAccepted(p, req)
		if !s.active {
			w.violate("I11", "%s is promoted on %s, where it is not active", req.Resource, m.name)
		}
		w.ledger.start(m, promotedRowOf(s))
		s.leads = true
		end = func() { s.unseenRole = false; w.ledger.ready(m, promotedRowOf(s)) }
		r.outlives = func() { m.completeLater(s, &s.unseenRole, end) }
	case agents.OpDemote:
		if elsewhere {
			break
		}
		if !r.own() {
			w.ledger.stopAllowed(m, promotedRowOf(s))
		}
		end = func() { m.demoted(s) }
	case agents.OpMigrateTo:
		target := w.machineByName(req.Meta["migrate_target"])
		took, w.ledger.row(req.Resource).sentTo = cmp.Or(w.migrates, took), target.name
		if req.Resource == guestLauncher {
			w.machineByName("g1").pauseRemote(took)
		}
		end = func() {
			if !s.active || s.broken || !target.on {
				ok = agents.RCGeneric
				return
			}
			there := target.service(req.Resource)
			s.active, there.active, there.where = false, true, s.where
			w.ledger.moved(m, target, req.Resource)
		}
		r.outlives = func() { m.completeLater(s, new(bool), end) }
	case agents.OpMigrateFrom:
		if w.ledger.row(req.Resource).sentTo != m.name {
			w.violate("I11", "%s is received on %s, and no live migration to there has begun since its start", req.Resource, m.name)
		}
		end = func() {
			if !s.active {
				ok = agents.RCGeneric
			}
		}
	case agents.OpStop:
		s.settled, s.startFailed = false, false
		s.stops++
		if s.noStop {
			s.noStop, s.stopFailed, ok = false, true, agents.RCGeneric
			break
		}
		if elsewhere {
			break // the agent finds nothing there
		}
		parts := splitID(req.ID)
		alone := parts != nil && parts.own()
		if from := m.arriving(req.Resource); from != "" && !alone && !m.givenUp(from) {
			w.violate("I11", "%s stops on %s while it arrives there, or from there, on %s", req.Resource, m.name, from)
		}
		if !alone {
			w.ledger.stopAllowed(m, req.Resource)
		}
		end = func() {
			s.active, s.broken, s.unseen = false, false, false
			m.demoted(s)
			if exclusive(req.Resource) {
				w.ledger.release(m, req.Resource)
				row := w.ledger.row(req.Resource)
				row.stopped, row.alone = !alone, alone
			}
		}
	case agents.OpMonitor:
		if elsewhere || s.unseen {
			ok = agents.RCNotRunning
			break
		}
		if s.broken {
			ok = agents.RCGeneric // it answers, and is not well: only a stop makes it certain
			break
		}
		switch {
		case s.leads && !s.unseenRole:
			ok = agents.RCRunningPromoted
		case !s.active:
			ok = agents.RCNotRunning
			if exclusive(req.Resource) {
				end = func() { w.ledger.release(m, req.Resource) }
			}
		}
		if req.Resource == "cp" && !s.leads {
			end = func() { m.demoted(s) }
		}
	}
	if was := ok; w.scriptAgent != nil {
		if w.scriptAgent(m, &req, &took, &ok); ok != was {
			end = func() {}
		}
	}
	if took > req.Timeout {
		took, ok = req.Timeout, agents.RCGeneric
	}
	finish := func() {
		if r.gone || r.killed || r.result != nil {
			return
		}
		end()
		w.operations.ends(m, r, ok)
		m.finish(r, agents.StatusDone, ok)
	}
	w.after(took, func() { m.callTools(r, finish) })
}

// demoted ends the promoted role of a service, if it is one that can have it.
func (m *machine) demoted(s *service) {
	s.leads, s.unseenRole = false, false
	if s.name == "cp" || s.name == "boxed" && m.w.cfg.PromotedBundle {
		m.w.ledger.release(m, promotedRowOf(s))
	}
}

// cancel kills a run, as the runner does when it is asked to.
func (m *machine) cancel(id string) {
	r := m.runs[id]
	if r == nil || r.result != nil || r.killed {
		return
	}
	r.killed = true
	m.w.after(m.w.between(time.Millisecond, 20*time.Millisecond), func() {
		if !r.gone {
			m.finish(r, agents.StatusCancelled, agents.RCUnknown)
		}
	})
}

// finish ends a run and tells the node process of it.
func (m *machine) finish(r *run, status agents.Status, rc agents.ExitCode) {
	w := m.w
	at := epoch.Add(w.now + m.clock)
	r.result = &agents.Result{ID: r.id, Status: status, RC: rc, Output: r.output, ExecTime: w.now - r.began, Started: epoch.Add(r.began + m.clock), Finished: at, Ran: r.ran}
	m.ended(&r.req, r.result)
	if r.req.Operation != agents.OpMonitor || rc != agents.RCOK {
		w.tell("%s %s%s %s: %v %v", m.name, r.req.Operation, about(&r.req), r.req.Resource, status, rc)
	}
	m.report(r)
}

// report hands a result to the present node process; without one it waits in the runner.
func (m *machine) report(r *run) {
	if m.remote != nil && m.remote.process != nil && !m.frozen && !r.gone && r.result != nil {
		p := m.remote.process
		p.input(func() { p.n.RunFinished(p.now(), p.wall(), *r.result) })
	}
	p := m.proc
	if p == nil || m.frozen || r.gone || r.result == nil {
		return
	}
	res := *r.result
	p.input(func() {
		if r.gone {
			return
		}
		p.n.RunFinished(p.now(), p.wall(), res)
	})
}

// ack lets the runner forget a result.
func (m *machine) ack(id string) {
	r := m.runs[id]
	if r == nil || r.result == nil {
		return
	}
	if r.owner != m.proc && r.req.Operation != agents.OpMonitor {
		m.w.hit("late result")
	}
	r.gone = true
	delete(m.runs, id)
	m.runOrder = slices.DeleteFunc(m.runOrder, func(x string) bool { return x == id })
}
