package pair

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/membership"
)

// The tests in this file visit every state that two machines can reach in a small world. Time passes in ticks. Whatever
// may happen within a span of time is tried at each moment of it, in each order. Faults are limited to a budget.

// The times of the world, in ticks.
const (
	noticeTime = 1 // at most, until a node gives a missing peer up
	deviceTime = 2 // at most, until a device has switched or timed out
	resetTime  = 2 // at most, until a watchdog resets a node that has lost its peer and has not won
	leadTime   = 1
	turnTime   = noticeTime + leadTime + deviceTime + 1
	retryTime  = 1
	// now is the time of each state: after a tick, all times in it are moved back.
	now = membership.Instant(100)
)

// setting is a configuration of the cluster.
type setting struct {
	name                   string
	status                 bool // the device says whether a node is off
	tieBreaker, watchdogs  bool
	startsAlone, confusion bool // confusion: a node may be unable to tell who goes first
}

var settings = []setting{
	{name: "device", status: true, confusion: true},
	{name: "device without a status"},
	{name: "tie-breaker", status: true, tieBreaker: true},
	{name: "tie-breaker and watchdogs", tieBreaker: true, watchdogs: true},
	{name: "starts alone", status: true, startsAlone: true},
}

// order is one that a fence device has got.
type order struct {
	active  bool
	hangs   bool // the device was out of reach, and does nothing
	age     int8
	awaited bool // the process that gave it still waits for the answer
}

type host struct {
	m        Machine
	on       bool
	current  bool
	unsure   bool
	alone    bool // it has continued alone, and runs everything
	sole     bool // its log says that it is the only voter
	peer     Peer
	missing  int8 // ticks for which the peer has been out of reach
	order    order
	claiming bool
	querying bool
	// hung is for how many ticks the query has hung; it then fails within deviceTime.
	hung int8
}

type world struct {
	hosts          [2]host
	cut            bool
	deviceDown     [2]bool // as seen from each host
	tieBreakerDown bool
	holder         int8 // at the tie-breaker: 1 + the index of the host; 0 = none
	faults         int8
	// excused says that a fault has happened which may end both, such as a loss of power.
	excused bool
	// continued names the host that has continued alone last, as holder does. outdated says that the other one has
	// continued after a boot, although the tie-breaker knew of that.
	continued int8
	outdated  bool
	// recovered says that an administrator has let a node continue without the other.
	recovered bool
}

type explorer struct {
	setting
	table []transition
	// change alters what the machines are told, for mutants.
	change func(*Facts)
	// blind has the machines take a silent device for one that answers.
	blind bool
	from  map[world]edge
	queue []world
	// continues are the states that stuck has followed.
	continues map[world]bool
}

type edge struct {
	before world
	what   string
}

func newHost() host {
	return host{on: true, m: New(Times{Poll: 1, Retry: retryTime, Lead: leadTime, Restart: 1, Boot: 2})}
}

func (e *explorer) facts(w *world, i int) Facts {
	h := &w.hosts[i]
	f := Facts{Peer: h.peer, Current: h.current, StartsAlone: e.startsAlone, Able: true, Place: Place(i), LastPlace: [...]Place{Third, Fourth}[i],
		Watchdogs: e.watchdogs, Turn: turnTime}
	if e.tieBreaker && (h.current || !e.watchdogs) {
		f.Round = 1
	}
	if h.unsure {
		f.Place = f.LastPlace
	}
	if e.change != nil {
		e.change(&f)
	}
	return f
}

// step lets each machine react, and begins what it asks for.
func (e *explorer) step(w *world) {
	for i := range w.hosts {
		h := &w.hosts[i]
		if h.alone && e.tieBreaker && !w.tieBreakerDown {
			w.holder = int8(1 + i)
		}
		if !h.on || h.alone {
			continue
		}
		f := e.facts(w, i)
		r := h.m.step(e.table, now, &f)
		// A node that waits last cannot know when the wait of the other begins, if they do not reach the device alike.
		w.excused = w.excused || w.deviceDown[0] != w.deviceDown[1] && (w.hosts[1].unsure || w.hosts[1].m.gaveUp || w.hosts[1].m.claimFailed)
		h.claiming, h.querying = h.claiming || r.Claim, h.querying || r.Query
		if r.Fence {
			h.order = order{active: true, awaited: true, hangs: w.deviceDown[i] && !e.watchdogs}
		}
		if h.m.state == Surviving || h.sole && h.m.state == Together {
			w.outdated = w.outdated || !h.current && w.continued == int8(2-i) && w.holder == w.continued
			w.continued = int8(1 + i)
			*h = host{on: true, alone: true, sole: true, order: h.order}
		}
	}
}

func (w *world) powerOff(i int) {
	h := &w.hosts[i]
	h.order.awaited = false
	*h = host{sole: h.sole, order: h.order}
}

// successors calls next with all that can happen in w.
func (e *explorer) successors(w world, next func(what string, change func(*world))) {
	fault := func(what string, change func(*world)) {
		if w.faults > 0 {
			next(what, func(w *world) { w.faults--; change(w) })
		}
	}
	due := false // something has to happen before time passes
	for i := range w.hosts {
		due = e.hostSuccessors(&w, i, next, fault) || due
	}
	if !w.cut {
		next("the link is cut", func(w *world) { w.cut = true })
		if !e.watchdogs {
			fault("a switch takes the link and the device", func(w *world) { w.cut, w.deviceDown = true, [2]bool{true, true} })
			fault("the first node loses the link and the device", func(w *world) { w.cut, w.deviceDown[0] = true, true })
		}
	}
	if w.deviceDown[0] {
		next("the device is back", func(w *world) { w.deviceDown = [2]bool{} })
	}
	if e.tieBreaker && !w.tieBreakerDown {
		fault("the tie-breaker fails", func(w *world) { w.tieBreakerDown, w.excused = true, w.excused || e.watchdogs })
	}
	if w.tieBreakerDown {
		next("the tie-breaker is back", func(w *world) { w.tieBreakerDown = false })
	}
	if !due {
		next("tick", e.tick)
	}
}

// hostSuccessors does that for one host, and reports whether something is due.
func (e *explorer) hostSuccessors(w *world, i int, next, fault func(string, func(*world))) (due bool) {
	h, other, name := &w.hosts[i], &w.hosts[1-i], string(rune('a'+i))
	if h.order.active {
		due = e.orderSuccessors(w, i, name, next, fault)
	}
	if !h.on {
		// It boots with the link down: a node that hears the other one has no need of the protocol.
		fault(name+" boots", func(w *world) {
			old := w.hosts[i]
			w.hosts[i], w.cut = newHost(), true
			w.hosts[i].sole, w.hosts[i].order, w.hosts[i].peer = old.sole, old.order, Silent
			w.excused = w.excused || e.startsAlone // they may then fence each other in turn
		})
		return due
	}
	fault(name+" loses power", func(w *world) { w.powerOff(i); w.excused = true })
	if h.alone {
		return due
	}
	if h.peer == Present && (w.cut || !other.on) {
		next(name+" misses its peer", func(w *world) { w.hosts[i].peer = Silent })
		due = due || h.missing >= noticeTime
	}
	if e.confusion && !h.unsure && !w.cut && other.on {
		fault(name+" cannot tell who goes first", func(w *world) { w.hosts[i].unsure = true })
	}
	if !h.current && !other.on && !other.order.active && !e.watchdogs && !w.recovered {
		next("an administrator recovers on "+name, func(w *world) {
			w.continued = int8(1 + i)
			w.hosts[i], w.recovered = host{on: true, alone: true, sole: true, order: w.hosts[i].order}, true
		})
	}
	if e.watchdogs && h.current && h.missing >= resetTime && !h.m.Won(1) {
		next(name+" is reset", func(w *world) { w.powerOff(i) })
		due = true
	}
	if h.claiming {
		e.claimSuccessors(w, i, name, next, fault)
	}
	if h.querying {
		power := MayBeOn
		if w.deviceDown[i] || h.hung > 0 {
			power = NoAnswer
		} else if e.status && !other.on {
			power = IsOff
		}
		if e.blind {
			power = max(power, MayBeOn)
		}
		next(name+" asks the device", func(w *world) { w.hosts[i].querying, w.hosts[i].hung = false, 0; w.hosts[i].m.Queried(now, power) })
		due = due || power != NoAnswer || h.hung >= deviceTime
	}
	return due || h.claiming
}

func (e *explorer) claimSuccessors(w *world, i int, name string, next, fault func(string, func(*world))) {
	answer := func(w *world, written, answered bool) {
		if written && w.holder == 0 {
			w.holder = int8(1 + i)
		}
		outcome := Unanswered
		if answered {
			outcome = map[bool]Claim{true: Won, false: Lost}[w.holder == int8(1+i)]
		}
		w.hosts[i].claiming = false
		w.hosts[i].m.Claimed(now, 1, outcome)
	}
	up := !w.tieBreakerDown
	next(name+" claims", func(w *world) { answer(w, up, up) })
	fault(name+" claims, and the answer is lost", func(w *world) { answer(w, true, false); w.excused = w.excused || e.watchdogs })
}

func (e *explorer) orderSuccessors(w *world, i int, name string, next, fault func(string, func(*world))) (due bool) {
	o := w.hosts[i].order
	end := func(w *world, ok bool) {
		h := &w.hosts[i]
		h.order = order{}
		switch {
		case !o.awaited || h.m.state != Fencing:
		case ok:
			h.peer = Off
		default:
			h.m.FencingFailed()
		}
	}
	switch {
	case e.watchdogs: // the order consists in waiting
		if due = o.age > resetTime; due {
			next(name+" has waited for the watchdog", func(w *world) { end(w, true) })
		}
		return due
	case o.hangs:
		next("the order of "+name+" fails", func(w *world) { end(w, false) })
	default:
		next("the order of "+name+" is carried out", func(w *world) { w.powerOff(1 - i); end(w, true) })
		fault("the order of "+name+" is carried out, and the answer is lost", func(w *world) { w.powerOff(1 - i); end(w, false) })
	}
	return o.age >= deviceTime
}

// tick moves all times back. Those that cannot matter any more are made equal, so that the states are finite.
func (e *explorer) tick(w *world) {
	back := func(t *membership.Instant, memory time.Duration) { *t = max(*t-1, now.Add(-memory)) }
	for i := range w.hosts {
		h := &w.hosts[i]
		if h.order.active {
			h.order.age++
		}
		if !h.on || h.alone {
			continue
		}
		if h.querying {
			h.hung++
		}
		if w.cut || !w.hosts[1-i].on {
			h.missing = min(h.missing+1, resetTime)
		}
		if m := &h.m; m.state != Together {
			longest := time.Duration(Fourth)*turnTime + retryTime
			back(&m.since, turnTime)
			back(&m.entered, longest)
			back(&m.answering, longest)
			back(&m.claims.next, 0)
			back(&m.queries.next, 0)
		}
	}
}

// normalize forgets the times that a machine will not look at again.
func (e *explorer) normalize(w *world) {
	for i := range w.hosts {
		m := &w.hosts[i].m
		m.claims.next, m.queries.next = max(m.claims.next, now), max(m.queries.next, now)
		if m.state == Waiting && m.power != NoAnswer {
			m.entered = max(m.entered, m.answering)
		} else if m.state != Pausing && m.state != Starting && m.state != Fencing {
			m.entered = now
		}
		m.answering = 0
		if m.since < now-leadTime && (!e.tieBreaker || m.gaveUp || m.claim != Unanswered) {
			m.since = 0
		}
	}
}

// wrong says which promise a state breaks; "" means none.
func (e *explorer) wrong(w *world) string {
	a, b := &w.hosts[0], &w.hosts[1]
	switch {
	case a.on && b.on && (a.alone && (b.alone || b.current) || b.alone && a.current):
		return "two holders"
	case w.outdated:
		return "an outdated node continues"
	case !a.on && !b.on && !w.excused:
		return "both off"
	}
	return ""
}

// stuck follows a state without further faults, and reports whether nobody continues although one node is on and current.
func (e *explorer) stuck(w world) bool {
	if w.deviceDown[0] || w.tieBreakerDown || w.faults > 0 || !w.cut {
		return false
	}
	var way []world
	defer func() {
		for _, w := range way {
			e.continues[w] = true // or else the exploration ends here
		}
	}()
	for range 400 {
		if e.continues[w] {
			return false
		}
		way = append(way, w)
		a, b := &w.hosts[0], &w.hosts[1]
		if a.alone || b.alone || !a.current && !b.current || e.watchdogs && w.excused {
			return false
		}
		if a.on && b.on && (a.m.state == Outvoted && !b.current || b.m.state == Outvoted && !a.current) {
			return false // the winner has booted, which the loser cannot see: it keeps its own services, and waits
		}
		var first func(*world)
		e.successors(w, func(what string, change func(*world)) {
			if first == nil && !strings.HasPrefix(what, "an administrator") {
				first = change
			}
		})
		first(&w)
		e.step(&w)
		e.normalize(&w)
	}
	return true
}

// explore returns the number of states, and the shortest way to one that breaks a promise.
func (e *explorer) explore(faults int8) (states int, problem string) {
	start := world{faults: faults, hosts: [2]host{newHost(), newHost()}}
	start.hosts[0].current, start.hosts[1].current = true, true
	e.continues = map[world]bool{}
	e.from, e.queue = map[world]edge{start: {}}, []world{start}
	for ; len(e.queue) > 0; e.queue = e.queue[1:] {
		w := e.queue[0]
		if problem = e.wrong(&w); problem == "" && e.stuck(w) {
			problem = "nobody continues"
		}
		if problem != "" {
			var way []string
			for ; w != start; w = e.from[w].before {
				way = append(way, e.from[w].what)
			}
			slices.Reverse(way)
			return len(e.from), problem + ": " + strings.Join(way, "; ")
		}
		e.successors(w, func(what string, change func(*world)) {
			after := w
			change(&after)
			e.step(&after)
			e.normalize(&after)
			if _, seen := e.from[after]; !seen {
				e.from[after], e.queue = edge{w, what}, append(e.queue, after)
			}
		})
	}
	return len(e.from), ""
}

// The default is enough for the longest story: the fenced node boots, the survivor loses power, and boots after a recovery.
var budget = flag.Int("faults", 3, "how many faults an exploration has beside the cut")

func TestExplore(t *testing.T) {
	t.Parallel()
	for _, s := range settings {
		states, problem := (&explorer{setting: s, table: transitions}).explore(int8(*budget))
		t.Logf("%s: %d states", s.name, states)
		if problem != "" {
			t.Errorf("%s: %s", s.name, problem)
		}
	}
}

// with returns the table in which the row that is described so has another condition.
func with(t *testing.T, when string, holds func(*Machine, membership.Instant, *Facts) bool) []transition {
	t.Helper()
	table := slices.Clone(transitions)
	at := slices.IndexFunc(table, func(row transition) bool { return row.when == when })
	if at < 0 {
		t.Fatalf("no transition says %q", when)
	}
	table[at].holds = holds
	return table
}

// Each rule is needed: without it the exploration finds a broken promise.
func TestExplore_Mutants(t *testing.T) {
	t.Parallel()
	turnHasCome := func(change func(*Machine)) []transition {
		return with(t, "this node's turn has come", func(m *Machine, now membership.Instant, f *Facts) bool {
			changed := *m
			change(&changed)
			return now >= changed.turnAt(now, f)
		})
	}
	for name, c := range map[string]struct {
		setting int
		table   []transition
		change  func(*Facts)
		blind   bool
		want    string
	}{
		"both go first":                            {change: func(f *Facts) { f.Place = First }, want: "both off"},
		"the turn is shorter than a fencing":       {change: func(f *Facts) { f.Turn = deviceTime }, want: "both off"},
		"those in doubt share a place":             {change: func(f *Facts) { f.Place = min(f.Place, Third) }, want: "both off"},
		"a boot leaves the authority":              {change: func(f *Facts) { f.Current = true }, want: "both off"},
		"the wait runs while the device is silent": {blind: true, want: "both off"},
		"the first node keeps its place for ever": {want: "both off",
			table: turnHasCome(func(m *Machine) { m.since = now })},
		"a sole voter continues after a boot": {want: "two holders",
			change: func(f *Facts) {
				if !f.Current {
					f.Peer = Present
				}
			}},
		"a node that starts alone does not fence": {setting: 4, want: "two holders",
			change: func(f *Facts) {
				if !f.Current && f.Peer == Silent {
					f.Peer = Off
				}
			}},
		"the loser fences": {setting: 2, want: "both off", table: append([]transition{{from: []State{Outvoted}, to: Fencing, effect: beginAttempt,
			holds: func(*Machine, membership.Instant, *Facts) bool { return true }}}, transitions...)},
		"a node that has booted needs no claim":          {setting: 2, change: func(f *Facts) { f.StartsAlone = true }, want: "an outdated"},
		"the usual places count without the tie-breaker": {setting: 2, change: func(f *Facts) { f.LastPlace = f.Place }, want: "both off"},
		"watchdogs are waited for without a claim":       {setting: 3, change: func(f *Facts) { f.Round, f.Watchdogs = 0, false }, want: "both off"},
		"the loser waits for a winner that is off": {setting: 2, want: "nobody continues",
			table: with(t, "a fence device reports that the peer is off", func(*Machine, membership.Instant, *Facts) bool { return false })},
	} {
		e := &explorer{setting: settings[c.setting], table: transitions, change: c.change, blind: c.blind}
		if c.table != nil {
			e.table = c.table
		}
		if _, problem := e.explore(int8(*budget)); !strings.HasPrefix(problem, c.want) {
			t.Errorf("%s: found %q, want %s", name, problem, c.want)
		} else {
			t.Logf("%s: %s", name, problem)
		}
	}
}
