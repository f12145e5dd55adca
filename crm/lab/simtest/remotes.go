package simtest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node/remote"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// This file has the machines that are no members: with Config.Remotes two remote nodes, a guest and the container of a bundle.

// The resources that run the guest and the container, and those that want to run on the new nodes.
const (
	guestLauncher     = "guestvm"
	containerLauncher = "box-podman-0"
)

var remoteServices = []string{"far", "guested", "boxed", guestLauncher, containerLauncher}

// remoteDefinition gives the resources and constraints for them.
func (w *world) remoteDefinition() (resources, constraints string) {
	if !w.cfg.Remotes {
		return "", ""
	}
	const connection = `<primitive id="%s" class="ocf" provider="pacemaker" type="remote">%s<operations>
  <op id="%[1]s-start" name="start" interval="0" timeout="20s"/><op id="%[1]s-mon" name="monitor" interval="30s" timeout="10s"/></operations></primitive>`
	const reconnect = `<instance_attributes id="r2-a"><nvpair id="r2-1" name="reconnect_interval" value="10s"/></instance_attributes>`
	const guest = `<meta_attributes id="g-m"><nvpair id="g-1" name="remote-node" value="g1"/><nvpair id="g-2" name="allow-migrate" value="true"/>
  <nvpair id="g-3" name="remote-connect-timeout" value="20s"/></meta_attributes><operations>`
	bundle, ofBundle := w.bundleDefinition()
	resources = fmt.Sprintf(connection, "r1", "") + fmt.Sprintf(connection, "r2", reconnect) + primitive("far") + primitive("guested") +
		strings.Replace(primitive(guestLauncher), "<operations>", guest, 1) +
		bundle
	return resources, ofBundle + `<rsc_location id="far-r1" rsc="far" node="r1" score="200"/><rsc_location id="guested-g1" rsc="guested" node="g1" score="200"/>
  <rsc_location id="vm-members" rsc="guestvm"><rule id="vm-members-r" score="-INFINITY"><expression id="vm-members-e" attribute="#kind" operation="ne" value="cluster"/></rule></rsc_location>`
}

// remoteMachine is what a machine has that is no member.
type remoteMachine struct {
	launcher string   // the resource that runs it; "" = it is a machine of its own
	host     *machine // on which that has run last
	hostBoot int      // and in which boot of it
	process  *remoteProcess
	cuts     map[string]int // by member: the faults that keep it from this machine
	// troubled says that something has happened that may be a reason to fence it, and troubledAt when last (I24).
	troubled   bool
	troubledAt time.Duration
	// definition is the document from before what provides the node was deleted; nil = it is not deleted.
	definition *cib.Document
}

// remoteProcess is the node process there.
type remoteProcess struct {
	m           *machine
	n           *remote.Node
	began       time.Duration
	inc         uint64
	dead        bool
	pausedUntil time.Duration
	wake        time.Duration
	streams     map[remote.Stream]*remoteStream
	opened      remote.Stream
	ran         map[runID]bool
}

// addRemotes makes the machines of Config.Remotes.
func (w *world) addRemotes() {
	for _, x := range [...][2]string{{"r1"}, {"r2"}, {"g1", guestLauncher}, {"box-0", containerLauncher}} {
		w.remotes = append(w.remotes, w.newRemote(x[0], x[1]))
	}
	w.every(100*time.Millisecond, w.noteTroubles)
	w.every(100*time.Millisecond, w.noteRebootedHosts)
}

// newRemote makes a machine that is no member, and has it join if it needs a key.
func (w *world) newRemote(name, launcher string) *machine {
	m := &machine{w: w, name: name, services: map[string]*service{}, started: map[string]agents.Start{}, runs: map[string]*run{},
		remote: &remoteMachine{launcher: launcher, cuts: map[string]int{}}}
	if launcher == "" {
		m.powerOn()
	}
	if launcher != containerLauncher {
		join := &command.MemberAdd{Name: name, Key: []byte(name), Feature: command.FeatureLevel, Remote: true}
		w.operator.do("join of "+name, func(s *command.State) *command.Entry {
			if s.Remote(name) != nil {
				return nil
			}
			return &command.Entry{Kind: command.KindMemberAdd, MemberAdd: join}
		}, nil)
	}
	return m
}

// hosts lists all machines that run services.
func (w *world) hosts() []*machine {
	if len(w.remotes)+len(w.fleet) == 0 {
		return w.machines
	}
	return slices.Concat(w.machines, w.remotes, w.fleet)
}

// services names those that run on exactly one machine when the cluster is at rest.
func (w *world) services() []string {
	if len(w.remotes) == 0 {
		return exclusives
	}
	return slices.Concat(exclusives, remoteServices)
}

// guestsOf lists the guests that have run on a machine last.
func (w *world) guestsOf(host *machine) (list []*machine) {
	for _, g := range w.remotes {
		if g.remote.host == host {
			list = append(list, g)
		}
	}
	return list
}

// placeGuests gives power to the guests whose launcher is active, and takes it from the others.
func (w *world) placeGuests() {
	for _, g := range w.remotes {
		if g.remote.launcher == "" {
			continue
		}
		if holders := w.ledger.holders(g.remote.launcher); len(holders) > 0 {
			g.remote.host = w.machineByName(holders[0])
			g.remote.hostBoot = g.remote.host.boot
			g.powerOn()
		} else {
			g.powerOff("its launcher does not run")
		}
	}
}

// noteRebootedHosts takes the next boot of its host as the proof that a deleted guest is off. Its launcher cannot be probed any more.
func (w *world) noteRebootedHosts() {
	for _, g := range w.remotes {
		r := g.remote
		if r.host != nil && r.host.boot != r.hostBoot && !g.on && w.deleted(g) {
			w.ledger.fenced(g)
		}
	}
}

// startRemote starts the node process.
func (m *machine) startRemote() {
	w := m.w
	if !m.on || m.remote.process != nil || m.noProcess {
		return
	}
	p := &remoteProcess{m: m, began: w.now, inc: w.rng.Uint64() | 1, streams: map[remote.Stream]*remoteStream{}, ran: map[runID]bool{}}
	var err error
	if p.n, err = remote.NewNode(remote.Hello{Incarnation: p.inc, Boot: m.bootID()}); err != nil {
		w.violate("contract", "%s: start: %v", m.name, err)
		return
	}
	m.remote.process = p
	w.tell("%s process starts, incarnation %x", m.name, p.inc)
	p.input(func() { p.n.Adopt(p.now(), m.adoptable(), len(m.started) > 0) })
}

// killRemote ends it.
func (m *machine) killRemote() {
	if p := m.remote.process; p != nil {
		m.w.tell("%s process ends", m.name)
		p.dead, m.remote.process = true, nil
		m.trouble()
	}
}

func (p *remoteProcess) now() membership.Instant { return membership.Instant(p.m.w.now - p.began) }
func (p *remoteProcess) wall() time.Time         { return epoch.Add(p.m.w.now) }

// paused reports whether the process stands still.
func (p *remoteProcess) paused() bool { return p.m.w.now < p.pausedUntil }

// input gives the process something, now or when its pause is over, and carries out what comes of it.
func (p *remoteProcess) input(f func()) {
	w, m := p.m.w, p.m
	if p.dead {
		return
	}
	if p.paused() {
		w.at(p.pausedUntil, func() { p.input(f) })
		return
	}
	f()
	out := p.n.Ready(p.now(), p.wall())
	for _, message := range out.Messages {
		if s := p.streams[message.Stream]; s != nil {
			s.toRelay(&message.Body)
		}
	}
	for _, id := range out.Cancel {
		m.cancel(id)
	}
	for _, id := range out.Ack {
		m.ack(id)
	}
	for _, req := range out.Start {
		w.mixString(req.ID)
		p.checkStart(&req)
		m.run(nil, req)
	}
	if out.PingRunner && !m.frozen {
		p.n.RunnerAnswered()
	}
	switch {
	case out.Fenced:
		w.violate("I2", "the cluster takes %s for fenced, and it runs", m.name)
	case out.Left:
		w.hit("remote node left")
		m.killRemote()
		if m.remote.launcher != containerLauncher { // that ends with its daemon
			m.restart(w.between(time.Second, 5*time.Second))
		} else if s := m.remote.host.services[containerLauncher]; s != nil && s.active {
			s.broken = true
		}
	default:
		p.plan()
	}
}

func (p *remoteProcess) plan() {
	w := p.m.w
	at := p.began + time.Duration(p.n.NextTick())
	if at <= w.now {
		w.violate("contract", "%s: NextTick is not after now: the loop would spin", p.m.name)
	}
	if p.wake > w.now && p.wake <= at {
		return
	}
	p.wake = at
	w.at(at, func() {
		if p.wake == at {
			p.input(func() {})
		}
	})
}

// checkStart looks at a request that a remote node gives to its runner.
func (p *remoteProcess) checkStart(req *agents.Request) {
	w := p.m.w
	if req.Node != p.m.name {
		w.violate("I6", "%s starts %s for node %s", p.m.name, req.ID, req.Node)
	}
	if run := splitID(req.ID); run != nil {
		if p.ran[*run] {
			w.violate("I13", "%s runs action %v twice", p.m.name, *run)
		}
		p.ran[*run] = true
	}
}

// online reports whether a state has the present process of a remote machine as connected.
func (m *machine) online(s *command.State) bool {
	r, p := s.Remote(m.name), m.remote.process
	return r != nil && p != nil && r.Node.Online && r.Node.Incarnation == p.inc
}

// remoteUnrest says why the remote machines are not at rest; "" = they are.
func (w *world) remoteUnrest(s *command.State) string {
	for _, m := range w.remotes {
		want := 1
		if m.remote.launcher == containerLauncher {
			want = 0
		}
		switch {
		case !m.online(s):
			return m.name + " is not online in the document"
		case m.remote.process != nil && m.remote.process.paused():
			return m.name + " is paused"
		case m.remote.host != nil && m.remote.host.service(m.remote.launcher).broken:
			return "the monitor of " + m.remote.launcher + " has yet to find that it is broken"
		case len(s.Remote(m.name).Unreached) > 0:
			return fmt.Sprintf("%v have not reached %s again", s.Remote(m.name).Unreached, m.name)
		case m.clones("cd") != want:
			return fmt.Sprintf("%d instances of the clone run on %s", m.clones("cd"), m.name)
		}
	}
	return ""
}

// trouble notes that there may be a reason to fence a remote machine.
func (m *machine) trouble() { m.remote.troubled, m.remote.troubledAt = true, m.w.now }

// troubleLasts is how long after a trouble, and after the node is online again, a fencing for it may still come.
const troubleLasts = 20 * time.Second

// noteTroubles finds the remote nodes that do not work, or that no member reaches which could say so.
func (w *world) noteTroubles() {
	s := w.newestState()
	for _, m := range w.remotes {
		p := m.remote.process
		holders := slices.DeleteFunc(slices.Clone(w.machines), func(o *machine) bool { return !o.mayHold(s, m) })
		reached := slices.ContainsFunc(holders, func(o *machine) bool { return o.sound() && o.proc.n.Fresh() && w.reaches(o, m) })
		cut := len(holders) == 0 || slices.ContainsFunc(w.machines, func(o *machine) bool { return !w.reaches(o, m) })
		stuck := slices.ContainsFunc(sortedServices(m), func(name string) bool { return m.services[name].stopFailed })
		switch {
		case p == nil || p.paused() || m.frozen || stuck || cut && !reached:
			m.trouble()
		case m.remote.troubled && (s == nil || !m.online(s) || s.BeingFenced(m.name)):
			m.remote.troubledAt = w.now
		case w.now > m.remote.troubledAt+troubleLasts:
			m.remote.troubled = false
		}
	}
}

// mayHold reports whether a member is there, and nothing that an administrator or a failed stop has done keeps a connection from it.
func (m *machine) mayHold(s *command.State, remote *machine) bool {
	if s == nil || m.witness || s.Member(m.name) == nil || !s.Member(m.name).Online {
		return false
	}
	own := s.Document.Config.Node(m.name)
	maintenance, _ := cib.Value(own.Attributes, "maintenance")
	banned := slices.ContainsFunc(s.Document.Config.Constraints, func(c cib.Constraint) bool { return c.Resource == remote.name && c.Node == m.name })
	stuck := slices.ContainsFunc(sortedServices(m), func(name string) bool { return m.services[name].stopFailed })
	return !banned && !stuck && !standby(own) && maintenance != "true" && !s.TransientValue(m.name, "terminate").Set && !s.TransientValue(m.name, "shutdown").Set
}

// checkFencing checks I24 when the switch is asked to cut a machine.
func (w *world) checkFencing(m *machine) {
	w.noteTroubles()
	switch {
	case m == nil || m.remote == nil:
	case m.remote.launcher != "":
		w.violate("I24", "the switch is asked to cut %s, which is fenced by stopping %s", m.name, m.remote.launcher)
	case !m.remote.troubled:
		w.violate("I24", "%s is fenced, although it works and a member reaches it", m.name)
	}
}
