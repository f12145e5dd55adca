// Package steps decides what "crm migrate" does next. It is a state machine without clock or I/O.
//
// All that must survive a crash is in the world: the phase in Quorate's replicated state, Pacemaker's CIB, and the
// units of systemd. A Machine looks at a View of these, names one Step, and is told what came of it. Each step can be
// repeated, and can be cut short on any node.
//
// At most one manager acts, for two reasons. Quorate acts in the phase managing alone, and reaches it only through
// detaching, which begins when every node has Pacemaker's maintenance on its disk. That maintenance is ended in the
// phase thawing alone, which begins when every node of Quorate has applied its hold. Both phases are log entries that
// exclude each other, so a node that is lost afterwards need not be waited for.
//
// A machine that finds a handover which another one has begun does not trust its checks. It first puts the nearest
// manager in charge, and then begins again. A guard on each node does the first half when the coordinator has gone.
package steps

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// Actor marks the entries that a move proposes. A held cluster refuses most of those that others propose.
const Actor = "crm migrate"

// Goal is what the administrator has asked for.
type Goal int

// Goals.
const (
	Rehearse Goal = iota // Quorate runs beside Pacemaker, and would change nothing.
	Run                  // Quorate manages.
	Back                 // Pacemaker manages, and Quorate is gone.
	Settle               // Either manages. It is the goal of a guard, which begins no handover.
)

// Kind says what a Step does.
type Kind string

// Kinds of steps.
const (
	Inspect        Kind = "inspect"         // Look for what blocks the move.
	Form           Kind = "form"            // Make a held cluster of all nodes.
	StartQuorate   Kind = "start-quorate"   // Start the daemon on the nodes.
	Load           Kind = "load"            // Copy configuration and state to Quorate, and have it probe.
	Gate           Kind = "gate"            // Check that Quorate would change nothing.
	TestFencing    Kind = "test-fencing"    // Check that Quorate can fence each node.
	Guard          Kind = "guard"           // Start the guards on the nodes, and make the tools ready to be switched.
	Freeze         Kind = "freeze"          // Put Pacemaker into maintenance.
	Detach         Kind = "detach"          // Switch the tools to Quorate, and mask and stop Pacemaker on the nodes.
	Carry          Kind = "carry"           // Copy to Quorate what DRBD's handler has told Pacemaker at the last moment.
	StopCorosync   Kind = "stop-corosync"   // Stop corosync, and sbd with it, on the nodes.
	InspectBack    Kind = "inspect-back"    // Look for what blocks the way back.
	Prepare        Kind = "prepare"         // Start Pacemaker on the nodes, in maintenance and without resources.
	ReturnTools    Kind = "return-tools"    // Switch the tools to Pacemaker on the nodes.
	LoadBack       Kind = "load-back"       // Copy configuration and state to Pacemaker, which then probes.
	GateBack       Kind = "gate-back"       // Check that Pacemaker would change nothing.
	StartPacemaker Kind = "start-pacemaker" // Switch the tools to Pacemaker, and unmask and start it on the nodes.
	Thaw           Kind = "thaw"            // End Pacemaker's maintenance.
	Outrank        Kind = "outrank"         // Raise the version of Pacemaker's CIB above any that a lost node can have.
	Remove         Kind = "remove"          // Stop Quorate on the nodes, and put its state aside.
	Enter          Kind = "enter"           // Commit the next phase.
	Wait           Kind = "wait"            // Look again in a moment.
	End            Kind = "end"             // The goal is reached, or Err says why not.
)

// Step is one thing to do.
type Step struct {
	Kind  Kind
	Nodes []string
	// Phase is the one to enter. Probe asks for new probes with it, because nobody knows how old the last ones are.
	Phase command.Phase
	Probe bool
	// Err is the result of End.
	Err error
}

// Node is what is known of one node. Of a node that was not reached, only Online, Guarded and Joined are known.
type Node struct {
	Name    string
	Reached bool

	// Pacemaker and Corosync say that these units are not stopped; sbd counts as part of corosync. Masked says that neither can start.
	Pacemaker, Corosync, Masked bool
	// NoPacemaker says that Pacemaker is not installed, as after the package quorate has replaced it.
	NoPacemaker bool
	// Tools says that the tools in /usr/sbin are Quorate's.
	Tools bool
	// Sbd says that the node has a watchdog to hand over, and SbdActive that sbd runs.
	Sbd, SbdActive bool
	// Armed says that Quorate has that watchdog, and Guarded that its cluster knows so.
	Armed, Guarded bool
	// Joined says that the node is online in Pacemaker, and Saved that it has Pacemaker's present configuration on disk.
	Joined, Saved bool

	// Member says that the node has the state of a Quorate cluster, and Daemon that its daemon answers.
	Member, Daemon bool
	// Prepared says that a move has changed something on the node, which it does before the node is a member.
	Prepared bool
	// Phase is the newest that the node has applied. Foreign says that its cluster has resources and was not taken over.
	Phase   command.Phase
	Foreign bool
	// Online says that the node is online in Quorate.
	Online bool
}

// View is the world at one moment.
type View struct {
	Nodes []Node
	// Quorum says that a leader of Quorate has confirmed the Phase.
	Quorum bool
	Phase  command.Phase
	// Pacemaker is nil unless Pacemaker answers on this node and has a DC. It was read after the nodes.
	Pacemaker *Pacemaker
}

// Pacemaker is the state of Pacemaker's cluster.
type Pacemaker struct {
	// Idle is asked only when all nodes have joined, and have its maintenance on their disks.
	Maintenance, Idle bool
	// Configured says that there are resources.
	Configured bool
	// Version changes with the configuration.
	Version string
}

// Errors with a meaning to the machine.
var (
	// ErrNotYet is in the chain of the error of a step that is to be tried again.
	ErrNotYet = errors.New("not yet")
	// ErrInterrupted is the reason of a move that the administrator has called off.
	ErrInterrupted = errors.New("interrupted")
)

// Patience is how long the machine waits for the next progress, except where it can call a handover off.
const Patience = 3 * time.Minute

// quorumPatience is how long it waits for Quorate's quorum, which an election or a restarted daemon brings back in seconds.
const quorumPatience = 30 * time.Second

// thawPatience is how long one of two nodes waits for it before it ends Pacemaker's maintenance alone. A daemon that
// starts has replayed its log by then.
const thawPatience = 5 * time.Second

// Machine leads a cluster to a goal. It belongs to one goroutine.
type Machine struct {
	goal  Goal
	limit time.Duration

	phase    command.Phase // The last one that was seen with quorum.
	begun    bool          // This machine has begun a handover, so that what it finds half done is its own.
	done     map[Kind]bool // The steps that have succeeded in this phase.
	cleaned  bool          // It has tried to end what is left of Pacemaker beside a Quorate that manages.
	loaded   string        // The version of Pacemaker's configuration at the last Load.
	now      time.Duration
	began    time.Duration // Of the phase.
	progress time.Duration // When a step last succeeded for the first time in its phase.
	quorate  time.Duration // When quorum was last seen.
	awaited  string        // What the machine last waited for.
	failure  error         // Why the goal is given up; nil = it is not.
	retreat  error         // Why the cluster goes back from arming; nil = it does not.
	unarmed  error         // Why Quorate was put in charge without all watchdogs; nil = it was not.
}

// New returns a machine. A handover that has not passed its gate after limit is called off. Times count from 0.
func New(goal Goal, limit time.Duration) *Machine {
	return &Machine{goal: goal, limit: limit, done: map[Kind]bool{}}
}

// Interrupt gives the goal up. The machine goes on until somebody manages.
func (m *Machine) Interrupt() {
	if m.retreat == nil {
		m.fail(ErrInterrupted)
	}
}

func (m *Machine) fail(err error) {
	if m.failure == nil {
		m.failure = err
	}
}

// Finished takes the result of a step.
func (m *Machine) Finished(now time.Duration, s Step, err error) {
	switch {
	case s.Kind == Wait:
	case err == nil:
		if !m.done[s.Kind] {
			m.progress = now
		}
		m.done[s.Kind] = true
	case s.Kind == Enter:
		// It may have been committed all the same, which the next view shows. Otherwise the gate has to be passed anew.
		m.awaited = err.Error()
		m.done[Gate], m.done[GateBack] = false, false
	case errors.Is(err, ErrNotYet), m.phase == command.PhaseDetaching, m.phase == command.PhaseArming, m.phase == command.PhaseThawing:
		m.awaited = err.Error()
	default:
		m.fail(err)
		m.done[s.Kind] = s.Kind == StartQuorate || s.Kind == StopCorosync // These are tried once.
	}
}

// Next returns the step that is due.
func (m *Machine) Next(now time.Duration, v *View) Step {
	m.now = now
	if v.Quorum {
		m.quorate = now
		m.see(v.Phase)
	}
	if foreign := v.names(func(n *Node) bool { return n.Foreign }); foreign != nil {
		return end(fmt.Errorf("a cluster of Quorate that was not made by crm migrate runs on %s", list(foreign)))
	}
	if now-m.progress > Patience && (!v.Quorum || v.Phase != command.PhaseFreezing && v.Phase != command.PhaseHolding) {
		return end(errors.Join(m.failure, fmt.Errorf("no progress for %v: %s", Patience, m.awaited)))
	}
	// A daemon beside a running Pacemaker is held. Any other one may have been stopped on purpose, and would start services.
	down := v.names(func(n *Node) bool { return n.Member && !n.Daemon && n.Pacemaker && !n.Masked })
	if down != nil && !m.done[StartQuorate] && (!v.Quorum || v.Phase == command.PhaseRehearsing) {
		return Step{Kind: StartQuorate, Nodes: down}
	}
	if !v.Quorum {
		return m.unformed(v)
	}
	switch v.Phase {
	case command.PhaseRehearsing:
		return m.rehearsing(v)
	case command.PhaseFreezing:
		return m.freezing(v)
	case command.PhaseDetaching:
		return m.detaching(v)
	case command.PhaseArming:
		return m.arming(v)
	case command.PhaseManaging:
		return m.managing(v)
	case command.PhaseHolding:
		return m.holding(v)
	case command.PhaseThawing:
		return m.thawing(v)
	}
	return m.unformed(v)
}

// see notes the phase. What was done in another one counts no longer.
func (m *Machine) see(phase command.Phase) {
	if phase == m.phase {
		return
	}
	if m.phase != "" {
		clear(m.done)
	}
	m.phase, m.began, m.progress = phase, m.now, m.now
}

// unformed is the step where no whole cluster of Quorate answers.
func (m *Machine) unformed(v *View) Step {
	members := v.names(func(n *Node) bool { return n.Member })
	// While Pacemaker is in charge, a part of a held cluster is of no use, and nothing is lost with it.
	useless := v.Pacemaker != nil && !v.Pacemaker.Maintenance && !slices.ContainsFunc(v.Nodes, func(n Node) bool {
		return n.Member && (!n.Daemon || n.Phase == command.PhaseManaging || n.Phase == command.PhaseDetaching || n.Phase == command.PhaseArming)
	})
	partial := slices.ContainsFunc(v.Nodes, func(n Node) bool { return n.Reached && n.Phase == "" })
	// Thawing leads to Pacemaker alone, so one of two nodes needs no quorum for it. Pacemaker then fences the other.
	alone := len(v.Nodes) == 2 && len(members) == 1 && v.Pacemaker != nil && v.Pacemaker.Configured && m.now-m.quorate > thawPatience &&
		slices.ContainsFunc(v.Nodes, func(n Node) bool { return n.Phase == command.PhaseThawing && !n.Masked && !n.Tools })
	switch {
	case alone && v.Pacemaker.Maintenance:
		return Step{Kind: Thaw}
	case alone && m.done[Thaw]:
		return end(errors.Join(m.failure, v.unreached("give the command again when it is back")))
	case m.goal == Back && v.touched() == nil:
		return end(v.unreached("Quorate may be left there"))
	case m.failure != nil && !m.phase.Unmanaged():
		return end(m.failure)
	case m.goal == Back && (members == nil || useless):
		return Step{Kind: Remove, Nodes: v.touched()}
	case m.goal != Settle && !m.done[Form] && (members == nil || useless && partial):
		if !m.done[Inspect] {
			return Step{Kind: Inspect}
		}
		if members != nil {
			return Step{Kind: Remove, Nodes: members}
		}
		return Step{Kind: Form}
	case m.now-max(m.quorate, m.progress) > quorumPatience:
		return end(errors.Join(m.failure, errors.New("there is no quorum in Quorate, and without it neither manager can be put in charge")))
	}
	return m.wait("Quorate has no quorum")
}

func (m *Machine) rehearsing(v *View) Step {
	switch {
	case m.failure != nil, m.retreat != nil, m.goal == Settle:
		return end(errors.Join(m.retreat, m.failure))
	case m.goal == Back:
		return Step{Kind: Remove, Nodes: v.touched()}
	case !m.done[Inspect]:
		return Step{Kind: Inspect}
	case !m.done[Form] && v.names(func(n *Node) bool { return n.Reached && n.Phase == "" }) != nil:
		return m.unformed(v)
	}
	if err := v.unreached("the move needs all nodes"); err != nil {
		return end(err)
	}
	if away := v.names(func(n *Node) bool { return !n.Online }); away != nil {
		return m.wait("not online in Quorate: " + list(away))
	}
	if s, due := m.first(Load, Gate, TestFencing); due {
		return s
	}
	if m.goal == Rehearse {
		return end(nil)
	}
	if !m.done[Guard] {
		return Step{Kind: Guard, Nodes: v.all()}
	}
	return m.enter(command.PhaseFreezing)
}

func (m *Machine) freezing(v *View) Step {
	if m.calledOff(v) {
		return m.enter(command.PhaseThawing)
	}
	if !m.done[Freeze] {
		return Step{Kind: Freeze}
	}
	if why := v.unsettled(); why != "" {
		return m.wait(why)
	}
	if !m.done[Load] {
		m.loaded = v.Pacemaker.Version
		return Step{Kind: Load}
	}
	if m.loaded != v.Pacemaker.Version {
		m.fail(errors.New("the configuration of Pacemaker was changed during the handover"))
		return m.enter(command.PhaseThawing)
	}
	if s, due := m.first(Gate); due {
		return s
	}
	return m.enter(command.PhaseDetaching)
}

// calledOff reports whether the handover that is under way must not go on.
func (m *Machine) calledOff(v *View) bool {
	if !m.begun {
		return true // Another machine has begun it.
	}
	started := v.Phase == command.PhaseFreezing || !v.sbd() || m.done[Prepare]
	if lost := v.names(func(n *Node) bool { return !n.Reached || !n.Online || started && !n.Pacemaker }); lost != nil {
		m.fail(fmt.Errorf("lost during the handover: %s", list(lost)))
	}
	if without := v.names(func(n *Node) bool { return started && n.Sbd && !n.SbdActive }); without != nil {
		m.fail(fmt.Errorf("sbd does not run on %s", list(without)))
	}
	if m.now-m.began > m.limit {
		m.fail(fmt.Errorf("the handover took more than %v: %s", m.limit, m.awaited))
	}
	return m.failure != nil
}

func (m *Machine) detaching(v *View) Step {
	if p := v.Pacemaker; p != nil && !p.Maintenance {
		// To stop this Pacemaker would stop the services.
		if p.Configured && v.names(func(n *Node) bool { return !n.Reached || n.Phase != v.Phase }) == nil {
			return m.enter(command.PhaseThawing)
		}
		return end(errors.New("somebody has ended the maintenance of Pacemaker during the handover: set maintenance-mode=true there again"))
	}
	if attached := v.attached(); attached != nil {
		return Step{Kind: Detach, Nodes: attached}
	}
	if s, due := m.first(Carry); due {
		return s
	}
	if !v.sbd() {
		return m.release()
	}
	if v.unknown() || m.now-m.began > m.limit {
		m.unarmed = errors.New("sbd could not be ended on all nodes, so their watchdogs may not be armed")
		return m.release()
	}
	if s, due := m.clear(v); due {
		return s
	}
	return m.enter(command.PhaseArming)
}

// release puts Quorate in charge.
func (m *Machine) release() Step {
	s := m.enter(command.PhaseManaging)
	s.Probe = !m.begun || m.goal == Back || m.retreat != nil
	return s
}

func (m *Machine) managing(v *View) Step {
	if m.goal != Back || m.failure != nil || m.retreat != nil {
		return m.stay(v)
	}
	if err := v.unreached("the way back needs all nodes"); err != nil {
		m.fail(err)
		return m.stay(v)
	}
	if s, due := m.first(InspectBack); due {
		return s
	}
	if !m.done[Guard] {
		return Step{Kind: Guard, Nodes: v.all()}
	}
	if v.sbd() {
		if s, due := m.clear(v); due {
			return s
		}
		return m.hold(v, "")
	}
	if !m.done[Prepare] {
		// A Pacemaker that was left running may have an old configuration, which must not win against the new one.
		if attached := v.attached(); attached != nil {
			return Step{Kind: Detach, Nodes: attached}
		}
		return Step{Kind: Prepare, Nodes: v.all()}
	}
	return m.hold(v, v.unsettled())
}

// hold ends Quorate's management, unless something is awaited. The entry is refused while Quorate has actions left.
func (m *Machine) hold(v *View, awaited string) Step {
	switch {
	case m.now-m.progress > Patience/2:
		m.fail(errors.New(cmp.Or(awaited, m.awaited, "Quorate was not held in time")))
		m.progress = m.now
		return m.stay(v)
	case awaited != "":
		return m.wait(awaited)
	}
	return m.enter(command.PhaseHolding)
}

// stay ends with Quorate in charge, and without anything of the other stack running.
func (m *Machine) stay(v *View) Step {
	if attached := v.attached(); attached != nil {
		if m.cleaned {
			return end(errors.Join(m.failure, fmt.Errorf("there is still a Pacemaker that runs or can start on %s", list(attached))))
		}
		m.cleaned = true
		return Step{Kind: Detach, Nodes: attached}
	}
	if running := v.names(func(n *Node) bool { return n.Corosync }); running != nil && !v.unknown() && !m.done[StopCorosync] {
		return Step{Kind: StopCorosync, Nodes: running}
	}
	switch m.goal {
	case Rehearse:
		return end(errors.New("there is nothing to rehearse: Quorate manages the cluster"))
	case Back:
		return end(errors.Join(m.retreat, m.failure, m.unarmed))
	default:
		return end(errors.Join(m.retreat, m.unarmed, v.unreached("Pacemaker may be left there, in maintenance, until it is back")))
	}
}

func (m *Machine) holding(v *View) Step {
	if m.calledOff(v) {
		return m.enter(command.PhaseDetaching)
	}
	if v.sbd() && !m.done[Prepare] {
		return m.returnWatchdogs(v)
	}
	if why := v.unsettled(); why != "" {
		return m.wait(why)
	}
	if own := v.names(func(n *Node) bool { return n.Tools }); own != nil {
		return Step{Kind: ReturnTools, Nodes: own}
	}
	if s, due := m.first(LoadBack, GateBack); due {
		return s
	}
	return m.enter(command.PhaseThawing)
}

func (m *Machine) thawing(v *View) Step {
	// A node that has booted and does not start Pacemaker by itself would be fenced.
	if stopped := v.names(func(n *Node) bool { return n.Reached && (!n.Pacemaker || n.Masked || n.Tools) }); stopped != nil {
		return Step{Kind: StartPacemaker, Nodes: stopped}
	}
	lost := v.names(func(n *Node) bool { return !n.Reached || !n.Joined })
	switch away := v.names(func(n *Node) bool { return n.Reached && !n.Joined }); {
	case v.Pacemaker == nil:
		return m.wait("Pacemaker has no DC")
	case !v.Pacemaker.Maintenance && lost != nil && !m.done[Thaw] && !m.done[Outrank]:
		// A coordinator that was cut off may have begun the maintenance alone. Its CIB would win when it is back.
		return Step{Kind: Outrank}
	case !v.Pacemaker.Maintenance:
		return m.enter(command.PhaseRehearsing)
	case away != nil:
		return m.wait("not online in Pacemaker: " + list(away))
	}
	return Step{Kind: Thaw}
}

// first returns the first of the steps that has not succeeded yet.
func (m *Machine) first(kinds ...Kind) (s Step, due bool) {
	at := slices.IndexFunc(kinds, func(k Kind) bool { return !m.done[k] })
	if at < 0 {
		return Step{}, false
	}
	return Step{Kind: kinds[at]}, true
}

func (m *Machine) enter(phase command.Phase) Step {
	m.begun = m.begun || phase == command.PhaseFreezing || phase == command.PhaseHolding
	return Step{Kind: Enter, Phase: phase}
}

func (m *Machine) wait(why string) Step {
	m.awaited = why
	return Step{Kind: Wait}
}

func end(err error) Step { return Step{Kind: End, Err: err} }

func list(names []string) string { return strings.Join(names, ", ") }

// names lists the nodes of which something is true; nil = none.
func (v *View) names(is func(*Node) bool) (names []string) {
	for i := range v.Nodes {
		if is(&v.Nodes[i]) {
			names = append(names, v.Nodes[i].Name)
		}
	}
	return names
}

func (v *View) all() []string { return v.names(func(*Node) bool { return true }) }

// touched lists the nodes on which the way back has something to remove.
func (v *View) touched() []string {
	return v.names(func(n *Node) bool { return n.Member || n.Prepared })
}

// attached reports whether Pacemaker is known to run on the node, to be able to start, or to have the tools.
func (n *Node) attached() bool { return n.Reached && (n.Pacemaker || !n.Masked || !n.Tools) }

func (v *View) attached() []string { return v.names((*Node).attached) }

// unknown reports whether a healthy node was not reached. It may still run Pacemaker, which must not lose its quorum.
func (v *View) unknown() bool {
	return v.names(func(n *Node) bool { return !n.Reached && n.Online }) != nil
}

func (v *View) unreached(consequence string) error {
	if names := v.names(func(n *Node) bool { return !n.Reached }); names != nil {
		return fmt.Errorf("not reached: %s; %s", list(names), consequence)
	}
	return nil
}

// unsettled says what is missing until both stacks stand still on all nodes, and would after a boot; "" = nothing.
func (v *View) unsettled() string {
	if v.Pacemaker == nil {
		return "Pacemaker has no DC"
	}
	if away := v.names(func(n *Node) bool { return !n.Joined }); away != nil {
		return "not online in Pacemaker: " + list(away)
	}
	if !v.Pacemaker.Maintenance {
		return "Pacemaker is not in maintenance"
	}
	if behind := v.names(func(n *Node) bool { return !n.Saved }); behind != nil {
		return "Pacemaker's configuration is not on the disk of " + list(behind)
	}
	if behind := v.names(func(n *Node) bool { return n.Phase != v.Phase }); behind != nil {
		return "Quorate has not applied the phase on " + list(behind)
	}
	if !v.Pacemaker.Idle {
		return "Pacemaker is not idle"
	}
	return ""
}
