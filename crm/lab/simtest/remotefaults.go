package simtest

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// remoteFaults come beside the others with Config.Remotes.
var remoteFaults = []fault{
	{"remote crash", func(w *world) { w.anyRemote().crashRemote() }},
	{"remote power loss", func(w *world) { w.powerLossOf(w.remotes[w.rng.IntN(2)]) }},
	{"remote pause", func(w *world) {
		w.anyRemote().pauseRemote(w.between(100*time.Millisecond, [...]time.Duration{time.Second, 15 * time.Second}[w.rng.IntN(2)]))
	}},
	{"remote leave", func(w *world) { w.anyRemote().leaveRemote() }},
	{"remote cut", func(w *world) {
		w.cutRemote(w.remotes[w.rng.IntN(2)], w.between(200*time.Millisecond, 20*time.Second), w.machines...)
	}},
	{"relay cut", (*world).cutRelay},
	{"relay crash", func(w *world) { w.crashOf(w.relayOf(w.anyRemote())) }},
	{"relay power loss", func(w *world) { w.powerLossOf(w.relayOf(w.anyRemote())) }},
	{"connection moves", (*world).moveConnection},
	{"remote service fails", (*world).remoteServiceFails},
	{"remote stop fails", func(w *world) { w.anyRemote().service(w.services()[w.rng.IntN(len(w.services()))]).noStop = true }},
	{"remote runner dies", func(w *world) { w.anyRemote().killRunner() }},
	{"remote fenced by hand", (*world).fenceRemoteByHand},
	{"remote deleted", (*world).deleteRemote},
}

// faultChoices are the faults that a schedule draws from.
func (cfg *Config) faultChoices() []fault {
	if cfg.Remotes {
		return slices.Concat(faultTable, remoteFaults, remoteFaults)
	}
	return faultTable
}

func (w *world) anyRemote() *machine { return w.remotes[w.rng.IntN(len(w.remotes))] }

// relayOf is the member that holds the connection to a remote machine, or else any.
func (w *world) relayOf(m *machine) *machine {
	if s := w.newestState(); s != nil && s.Remote(m.name) != nil {
		if relay := w.machineByName(s.Remote(m.name).Relay); relay != nil {
			return relay
		}
	}
	return w.any()
}

func (m *machine) crashRemote() {
	m.killRemote()
	d := m.w.between(20*time.Millisecond, 500*time.Millisecond)
	if m.w.chance(20) {
		d = m.w.between(time.Second, 6*time.Second)
	}
	m.restart(d)
}

func (m *machine) pauseRemote(d time.Duration) {
	if p := m.remote.process; p != nil && !p.paused() {
		m.w.tell("%s paused for %v", m.name, d)
		p.pausedUntil = m.w.now + d
		m.trouble()
	}
}

func (m *machine) leaveRemote() {
	if p := m.remote.process; p != nil {
		m.w.tell("%s is asked to leave", m.name)
		p.input(p.n.Leave)
	}
}

// cutRemote keeps members from a remote machine for a while.
func (w *world) cutRemote(m *machine, d time.Duration, members ...*machine) {
	w.tell("%s is cut from %d members, %s first, for %v", m.name, len(members), members[0].name, d)
	for _, o := range members {
		m.remote.cuts[o.name]++
	}
	w.noteTroubles()
	w.after(d, func() {
		for _, o := range members {
			m.remote.cuts[o.name] = max(m.remote.cuts[o.name]-1, 0)
		}
	})
}

func (w *world) cutRelay() {
	m := w.remotes[w.rng.IntN(2)]
	w.cutRemote(m, w.between(200*time.Millisecond, 20*time.Second), w.relayOf(m))
}

// moveConnection bans a connection, or the launcher of a guest or a container, from its member for a while.
func (w *world) moveConnection() {
	at := w.rng.IntN(len(w.remotes))
	id := movable[at]
	w.operator.ban(id, w.relayOf(w.remotes[at]).name, true)
	w.operator.later(w.between(time.Second, 10*time.Second), func() { w.operator.ban(id, "", false) })
}

// movable has the resource that moves each of world.remotes.
var movable = []string{"r1", "r2", guestLauncher, "box"}

func (w *world) remoteServiceFails() {
	m := w.anyRemote()
	for _, name := range sortedServices(m) {
		if s := m.services[name]; s.active && !s.broken && w.chance(40) {
			s.broken = true
			w.tell("%s on %s fails", name, m.name)
			return
		}
	}
}

func (w *world) fenceRemoteByHand() {
	m := w.anyRemote()
	m.trouble()
	w.tell("operator: fences %s", m.name)
	w.operator.once("fencing", &command.Entry{Kind: command.KindAttributes,
		Attributes: []command.Attribute{{Node: m.name, Name: "terminate", Value: "true"}}})
}

// deleteRemote takes the resource that provides a node out of the configuration for a while, whatever runs there, as cibadmin allows it.
func (w *world) deleteRemote() {
	at, s := w.rng.IntN(len(w.remotes)), w.newestState()
	m := w.remotes[at]
	returning := func(j *job) bool { return j.name == "definition of "+movable[at] }
	if s == nil || w.deleted(m) || m.remote.definition != nil || slices.ContainsFunc(w.operator.pending, returning) {
		return
	}
	w.tell("operator: deletes %s", movable[at])
	m.trouble()
	m.remote.definition = s.Document
	w.operator.do("definition of "+movable[at], func(s *command.State) *command.Entry {
		doc := s.Document.Clone()
		doc.Config.Resources = slices.DeleteFunc(doc.Config.Resources, func(r *cib.Resource) bool { return r.ID == movable[at] })
		doc.Config.Constraints = slices.DeleteFunc(doc.Config.Constraints, func(k cib.Constraint) bool { return constrains(&k, movable[at]) })
		return apply(s, doc)
	}, nil)
	w.operator.later(w.between(time.Second, 20*time.Second), func() { w.redefineRemote(at) })
}

func constrains(k *cib.Constraint, resource string) bool {
	return k.Resource == resource || k.First == resource
}

// deleted reports whether no resource provides the node of a remote machine.
func (w *world) deleted(m *machine) bool {
	s := w.newestState()
	return s != nil && s.Document.Config.RemoteNode(m.name) == nil
}

// redefineRemote puts back what deleteRemote has taken out, except for a ban.
func (w *world) redefineRemote(at int) {
	m, id := w.remotes[at], movable[at]
	saved := m.remote.definition
	if saved == nil {
		return
	}
	m.remote.definition = nil
	w.tell("operator: defines %s again", id)
	w.operator.do("definition of "+id, func(s *command.State) *command.Entry {
		resource, _ := cib.FindObject(&saved.Config, cib.KindResource, id)
		if now, is := cib.FindObject(&s.Document.Config, cib.KindResource, id); is { // a deletion that is still on its way conflicts with this
			return config(s, cib.Change{Kind: cib.KindResource, ID: id, Object: &now})
		}
		doc := s.Document.Clone()
		doc.Config.Resources = append(doc.Config.Resources, resource.Resource)
		for _, k := range saved.Config.Constraints {
			if constrains(&k, id) && k.ID != "ban-"+id {
				doc.Config.Constraints = append(doc.Config.Constraints, k)
			}
		}
		return apply(s, doc)
	}, nil)
}

// healRemotes ends their faults.
func (w *world) healRemotes() {
	for i, m := range w.remotes {
		clear(m.remote.cuts)
		for _, name := range sortedServices(m) {
			m.services[name].noStart, m.services[name].noStop = false, false
		}
		if m.remote.launcher == "" {
			m.powerOn()
		}
		w.operator.ban(movable[i], "", false)
		w.redefineRemote(i)
	}
}
