package simtest

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
)

// verdictDelay is how long a fault may go unnoticed: the dead time, a monitor's interval, and an election.
const verdictDelay = 8 * time.Second

// silentDelay is how long a new leader takes to notice a node whose heartbeats come although it takes no part in the log:
// the limit member-silent, and the time to record it.
const silentDelay = 7 * time.Second

// verdict is what a process says of the cluster after a leader has confirmed its state.
func (p *process) verdict() *api.Verdict {
	name := p.m.name
	local := &api.Local{Node: name, Leader: name, Quorate: p.n.Quorate(), Warnings: p.n.Warnings()}
	local.Peers, _ = p.n.Peers()
	leader := name
	if !local.Quorate { // as the server has it
		leader = ""
	}
	v, err := health.Judge(admin.NewView(p.n.State(), local, leader), p.wall())
	if err != nil {
		p.m.w.violate("policy", "%s cannot judge the cluster: %v", name, err)
	}
	return v
}

// provided reports whether a service really works on some machine.
func (w *world) provided(name string) bool {
	return slices.ContainsFunc(w.hosts(), func(m *machine) bool {
		s := m.services[name]
		return m.on && s != nil && s.active && !s.broken
	})
}

// verdict checks I23. It is called once a second, and asks the leader as a client does: without a read that succeeds, the verdict
// is that there is no quorum.
func (c *checker) verdict() {
	w := c.w
	m := w.leader()
	if down := c.longDown(); down == "" || m == nil {
		return
	}
	p := m.proc
	p.input(func() {
		id, err := p.n.Read(p.now(), p.wall())
		if err != nil {
			return
		}
		p.wait(id, func(r node.Reply) {
			down := c.longDown()
			configured := command.ConfiguredIn(&p.n.State().Document.Config) // scripts remove resources
			if r.Err != nil || down == "" || !configured(down) && (down != "solo" || !configured(renamedSolo)) {
				return
			}
			if w.now < c.ledAt+silentDelay && slices.ContainsFunc(w.machines, func(m *machine) bool { return m.mute || m.refused }) {
				return
			}
			w.hit("verdict judged")
			if v := p.verdict(); v != nil && v.Health == api.Healthy {
				w.violate("I23", "%s has been down for %v, and the verdict is %+v", down, w.now-c.provided[down], *v)
			}
		})
	})
}

// longDown names a service or remote node that should run and has not worked for longer than it takes to notice that; "" = there is none.
func (c *checker) longDown() (down string) {
	w := c.w
	watch := func(name string, works bool) {
		switch {
		case works || c.provided[name] == 0:
			c.provided[name] = w.now
		case w.now > c.provided[name]+verdictDelay+paceOfWrite*w.recentPace():
			down = name
		}
	}
	for _, name := range w.services() {
		watch(name, name == containerLauncher && c.containerMayWork() || w.provided(name) || w.stoppedOnPurpose(name))
	}
	for _, m := range w.remotes {
		if m.remote.launcher == "" { // a remote node has the name of its connection
			watch(m.name, m.on && m.remote.process != nil)
		}
	}
	return down
}

// containerMonitor is the interval of the monitor that a bundle gives its containers.
const containerMonitor = time.Minute

// containerMayWork reports whether the container runs and is broken since less than the interval of its monitor. Its connection
// shows nothing of that.
func (c *checker) containerMayWork() bool {
	if c.w.provided(containerLauncher) {
		c.containerWorked = c.w.now
	}
	return len(c.w.ledger.holders(containerLauncher)) > 0 && c.w.now <= c.containerWorked+containerMonitor
}

// stoppedOnPurpose reports whether a primitive has the target role Stopped, or the administrator's order to start it is still on its way.
// Scripts that make it depend on a ticket judge it themselves.
func (w *world) stoppedOnPurpose(id string) bool {
	if id == stoppedResource && w.operator.stopped {
		return true
	}
	s := w.newestState()
	if s == nil {
		return false
	}
	needsTicket := func(c cib.Constraint) bool { return c.Kind == cib.Ticket && c.Resource == id }
	return slices.ContainsFunc(s.Document.Config.Constraints, needsTicket) || slices.ContainsFunc(s.Document.Config.Resources, func(r *cib.Resource) bool {
		role, _ := cib.Value(r.Meta, "target-role")
		return r.ID == id && role == "Stopped"
	})
}
