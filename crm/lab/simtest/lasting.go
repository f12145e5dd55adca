package simtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/membership/quorum"
)

// The faults of the table end by themselves, and a cluster that only waited for that would pass. Those here strike one machine and stay:
// the others have to bring the services back without it (I19).

const (
	lastingLeast = 30 * time.Second // for which the faults stay in any case
	lastingLimit = 2 * time.Minute  // for the services to run, and again for one that fails then
	forGood      = 24 * time.Hour
)

// lastingFault is something that happens to a machine, and stays until heal.
type lastingFault struct {
	name  string
	begin func(m *machine)
}

var lastingTable = []lastingFault{
	{"stays off", func(m *machine) { m.powerOff("it loses power for good"); m.noPower = true }},
	{"stays off once it is off", func(m *machine) { m.noPower = true }},
	{"process stays away", func(m *machine) { m.kill(true); m.noProcess = true }},
	{"process starts anew", func(m *machine) { m.w.crashOf(m) }},
	{"leaves for good", (*machine).leavesForGood},
	{"stays refused", func(m *machine) { m.setApart(true, false) }},
	{"stays unheard in the log", func(m *machine) { m.setApart(false, true) }},
	{"stays isolated", func(m *machine) { m.w.cutFor(forGood, m.paths(true, true)) }},
	{"stays deaf", func(m *machine) { m.w.cutFor(forGood, m.paths(true, false)) }},
	{"stays dumb", func(m *machine) { m.w.cutFor(forGood, m.paths(false, true)) }},
	{"stays cut from one", func(m *machine) {
		if o := m.w.any(); o != m {
			m.w.cutFor(forGood, both(m, o))
		}
	}},
	{"heartbeats stay lost", func(m *machine) {
		in := m.w.chance(50)
		for _, k := range m.paths(in, !in) {
			m.w.net.path(k.from, k.to, k.link).mute++
		}
	}},
	{"runner stands still", func(m *machine) { m.frozen = m.proc != nil }},
	{"disk stays hung", func(m *machine) { m.hangs = true }},
	{"disk stays broken", func(m *machine) { m.diskFails = true }},
}

// leavesForGood has the process stop in order, and none follows.
func (m *machine) leavesForGood() {
	if p := m.proc; p != nil && !p.leaving {
		p.leaving, m.noProcess = true, true
		p.input(func() { p.n.Leave(p.now(), p.wall()) })
	}
}

// paths are those to the machine, those from it, or both.
func (m *machine) paths(in, out bool) []pathKey {
	return slices.DeleteFunc(m.w.allPaths(), func(k pathKey) bool { return !(in && k.to == m.id || out && k.from == m.id) })
}

// lasting lets up to three faults strike one machine for good, while the cluster recovers from those before or after it has.
func (w *world) lasting() {
	w.rng = rand.New(rand.NewPCG(w.cfg.Seed, 0x5e))
	w.heal()
	count := 1 + w.rng.IntN(3)
	if len(w.machines) == 2 {
		count = 1 // the one that is struck may win, and then it is needed
	}
	if len(w.machines) == 2 || w.chance(50) {
		w.pauseClients(func() { w.settle(w.cfg.Settle, "before the lasting faults") })
	}
	m := w.any()
	for range count {
		f := &lastingTable[w.rng.IntN(len(lastingTable))]
		if !w.run(w.now + w.between(0, [...]time.Duration{300 * time.Millisecond, 2 * time.Second, 10 * time.Second}[w.rng.IntN(3)])) {
			return
		}
		w.tell("%s: %s", m.name, f.name)
		w.hit(f.name)
		f.begin(m)
		w.topology()
	}
	if !w.run(w.now+lastingLeast) || !w.serves(m, "after the lasting faults of "+m.name) {
		return
	}
	w.machineByName(w.ledger.holders("solo")[0]).service("solo").broken = true
	w.tell("solo fails")
	w.serves(m, "after it failed during the lasting faults of "+m.name)
}

// pauseClients keeps the clients from asking while f runs.
func (w *world) pauseClients(f func()) {
	for _, c := range w.clients {
		c.stopped = true
	}
	f()
	for _, c := range w.clients {
		c.stopped = false
		c.next()
	}
}

// serves runs until all services do. That they do not is a violation unless the cluster cannot do without the machine that was struck.
func (w *world) serves(struck *machine, when string) bool {
	cleanup := w.now + cleanupAfter
	for end := w.now + lastingLimit; w.run(w.now + 250*time.Millisecond); {
		why := w.unserved()
		switch {
		case why == "":
			w.hit("served without one")
			return true
		case w.now >= end && w.needs(struck):
			w.hit("waits for the one")
			return false
		case w.now >= end:
			w.tellStatus()
			w.violate("I19", "%s, %v %s", why, lastingLimit, when)
		case w.now >= cleanup:
			cleanup = w.now + cleanupAfter
			w.operator.cleanup()
		}
	}
	return false
}

// unserved names a service that does not run well; "" = all do.
func (w *world) unserved() string {
	for _, name := range exclusives {
		h := w.ledger.holders(name)
		if len(h) != 1 || !w.ledger.row(name).ready || w.machineByName(h[0]).service(name).broken {
			return fmt.Sprintf("%s does not run well on one machine, but on %v", name, h)
		}
	}
	return ""
}

// needs reports whether the others are right to wait for a machine: they are no majority of the voters.
func (w *world) needs(m *machine) bool {
	voters := w.voters()
	others := len(slices.DeleteFunc(slices.Clone(voters), func(id membership.RaftID) bool { return id == m.raft }))
	return len(w.machines) > 2 && others < quorum.Needed(len(voters))
}
