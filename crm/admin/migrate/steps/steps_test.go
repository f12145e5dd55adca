package steps

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// The tests play the steps on a model of three machines, one effect on one machine at a time, and let a fault come
// before each effect. The model takes every step at its word: it has none of the checks that a real node adds.

// config is a configuration of Pacemaker. The highest epoch wins.
type config struct {
	epoch                   int
	maintenance, configured bool
}

type machine struct {
	name string
	// off and cut are the two ways in which a machine is lost. One that is cut goes on with what it knows.
	off, cut                    bool
	pacemaker, corosync, masked bool
	live, disk                  config
	member, daemon, enabled     bool
	// tools says that the tools are Quorate's, armed that it has the watchdog, and unfit that it cannot arm that.
	tools, armed, unfit bool
	phase               command.Phase
}

func (m *machine) here() bool { return !m.off && !m.cut }

// delay counts the views until a CIB is on disk, and until an entry of the log is applied.
type delay struct{ disk, log int }

type model struct {
	t     *testing.T
	trace []string
	nodes []*machine
	phase command.Phase
	// sbd says that sbd runs with corosync.
	sbd bool
	// byHand says that an administrator has ended Pacemaker's maintenance.
	byHand bool
	// busy says that Quorate has actions left, and refuses to be held.
	busy bool
	// members counts the nodes that have joined Quorate.
	members int
	// quorateAgrees and pacemakerAgrees say that a gate was passed since the other manager last acted.
	quorateAgrees, pacemakerAgrees bool
	// slow is how far the other machines fall behind with each change, and lag how far they still are.
	slow, lag delay

	// effects counts down to the fault, which may end the step by returning an error.
	effects int
	fault   func() error
	current *Machine
}

var (
	errCrash  = errors.New("the coordinator has crashed")
	errFailed = errors.New("the step has failed")
)

func newModel(t *testing.T, slow delay, sbd bool) *model {
	w := &model{t: t, slow: slow, sbd: sbd, pacemakerAgrees: true}
	for _, name := range []string{"a", "b", "c"} {
		c := config{epoch: 1, configured: true}
		w.nodes = append(w.nodes, &machine{name: name, pacemaker: true, corosync: true, live: c, disk: c})
	}
	return w
}

func (w *model) fatalf(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("%s\nafter %q", fmt.Sprintf(format, args...), w.trace)
}

// acting says which managers act on some machine, or would if one that is off were booted by itself.
func (w *model) acting() (pacemaker, quorate bool) {
	for _, n := range w.nodes {
		pacemaker = pacemaker || n.pacemaker && !n.live.maintenance || !n.pacemaker && !n.masked && !n.disk.maintenance
		quorate = quorate || n.member && n.phase == command.PhaseManaging
	}
	return pacemaker, quorate
}

func (w *model) check() {
	pacemaker, quorate := w.acting()
	switch {
	case pacemaker && quorate:
		w.fatalf("two managers")
	case quorate && !w.quorateAgrees, pacemaker && !w.pacemakerAgrees:
		w.fatalf("a manager acts that has not passed its gate")
	case slices.ContainsFunc(w.nodes, func(n *machine) bool { return n.pacemaker && !n.live.maintenance && !n.live.configured }):
		w.fatalf("Pacemaker manages without the configuration")
	case slices.ContainsFunc(w.nodes, func(n *machine) bool { return n.armed && n.corosync }):
		w.fatalf("sbd is started while Quorate has the watchdog")
	case w.sbd && pacemaker && slices.ContainsFunc(w.nodes, func(n *machine) bool { return !n.off && !n.corosync }):
		w.fatalf("Pacemaker manages, and a machine that runs has no sbd")
	case pacemaker && !w.byHand && slices.ContainsFunc(w.nodes, func(n *machine) bool { return n.tools && n.pacemaker }):
		w.fatalf("Pacemaker manages without its tools")
	}
	if w.phase == command.PhaseManaging {
		w.pacemakerAgrees = false
	} else if w.phase == command.PhaseRehearsing {
		w.quorateAgrees = false
	}
}

func (w *model) quorum(from *machine) bool {
	votes := 0
	for _, n := range w.nodes {
		if n.daemon && n.member && n.here() {
			votes++
		}
	}
	return from.daemon && from.member && 2*votes > w.members
}

// spread brings what is committed to the other machines and to the disks.
func (w *model) spread(from *machine) {
	newest := config{}
	for _, n := range w.nodes {
		if n.here() && n.pacemaker && n.live.epoch > newest.epoch {
			newest = n.live
		}
	}
	w.lag = delay{w.lag.disk - 1, w.lag.log - 1}
	for _, n := range w.nodes {
		if n.here() && n.pacemaker {
			n.live = newest
		}
		if !n.here() {
			continue
		}
		if n.pacemaker && (n == from || w.lag.disk <= 0) {
			n.disk = n.live
		}
		if w.quorum(n) && (n == from || w.lag.log <= 0) {
			n.phase = w.phase
		}
		n.armed = w.sbd && !n.unfit && !n.corosync && (n.phase == command.PhaseArming || n.phase == command.PhaseManaging)
	}
	w.check()
}

func (w *model) view(from *machine) *View {
	w.spread(from)
	v := &View{Quorum: w.quorum(from)}
	if v.Quorum {
		v.Phase = w.phase
	}
	if from.pacemaker {
		v.Pacemaker = &Pacemaker{Maintenance: from.live.maintenance, Idle: true, Configured: from.live.configured, Version: fmt.Sprint(from.live.epoch)}
	}
	for _, n := range w.nodes {
		x := Node{Name: n.name}
		if n.here() {
			x = Node{Name: n.name, Reached: true, Pacemaker: n.pacemaker, Corosync: n.corosync, Masked: n.masked, Joined: n.pacemaker && from.pacemaker,
				Saved: n.disk == from.live, Member: n.member, Daemon: n.member && n.daemon, Online: v.Quorum && w.quorum(n),
				Prepared: n.enabled, Tools: n.tools, Sbd: w.sbd && n.member, SbdActive: w.sbd && n.corosync, Armed: n.armed, Guarded: n.armed}
			if x.Daemon {
				x.Phase = n.phase
			}
		}
		v.Nodes = append(v.Nodes, x)
	}
	return v
}

// effect makes one change on a machine, unless the fault that is due keeps it from happening.
func (w *model) effect(n *machine, change func()) error {
	if w.effects--; w.effects == 0 {
		w.trace = append(w.trace, "FAULT")
		if err := w.fault(); err != nil {
			return err
		}
	}
	if !n.here() {
		return errFailed
	}
	change()
	w.check()
	return nil
}

// changes lists the effects of a step on one machine.
func (w *model) changes(s Step, n *machine) []func() {
	edit := func(maintenance, configured bool) func() {
		return func() { n.live, w.lag.disk = config{n.live.epoch + 1, maintenance, configured}, w.slow.disk }
	}
	start := []func(){func() { n.masked = false }, func() { n.corosync = true }, func() {
		if !n.pacemaker {
			n.pacemaker, n.live = true, n.disk
		}
	}}
	switch s.Kind {
	case StartQuorate:
		return []func(){func() { n.daemon = true }}
	case Gate:
		return []func(){func() { w.quorateAgrees = w.phase == command.PhaseFreezing }}
	case GateBack:
		return []func(){func() { w.pacemakerAgrees = n.live.configured }}
	case Freeze, Thaw:
		return []func(){edit(s.Kind == Freeze, n.live.configured)}
	case Outrank:
		return []func(){func() { n.live.epoch += 2 }}
	case LoadBack:
		return []func(){edit(true, true)}
	case Detach:
		return []func(){func() { n.tools = true }, func() { n.masked = true }, func() {
			if n.pacemaker && !n.live.maintenance {
				w.fatalf("Pacemaker on %s is stopped with its services", n.name)
			}
			n.pacemaker = false
		}}
	case StopCorosync:
		return []func(){func() { n.corosync = false }}
	case Prepare:
		return append([]func(){func() { n.disk = config{epoch: len(w.trace) + 1, maintenance: true} }}, start...)
	case StartPacemaker:
		return append([]func(){func() { n.tools = false }}, start...)
	case ReturnTools:
		return []func(){func() { n.tools = false }}
	case Remove:
		return []func(){func() {
			if n.phase == command.PhaseManaging {
				w.fatalf("Quorate on %s is stopped with its services", n.name)
			}
			n.daemon = false
		}, func() { n.member, n.enabled, n.phase = false, false, "" }}
	case Enter:
		// The second effect is the answer, which can be lost.
		return []func(){func() {
			if !w.phase.Leads(s.Phase) {
				w.fatalf("%s does not lead to %s", w.phase, s.Phase)
			}
			w.phase, w.lag.log = s.Phase, w.slow.log
		}, func() {}}
	default:
		return []func(){func() {}}
	}
}

func (w *model) form(from *machine) error {
	for _, n := range w.nodes {
		if err := w.effect(n, func() { n.daemon, n.enabled = true, true }); err != nil {
			return err
		}
	}
	err := w.effect(from, func() { from.member, w.members, w.phase = true, 1, "" })
	if err == nil {
		err = w.effect(from, func() { w.phase = command.PhaseRehearsing })
	}
	for _, n := range w.nodes {
		if n != from && err == nil {
			err = w.effect(from, func() { w.members++ })
		}
		if n != from && err == nil {
			err = w.effect(n, func() { n.member = true })
		}
	}
	return err
}

func (w *model) do(s Step, from *machine) (err error) {
	switch s.Kind {
	case Wait:
		return nil
	case Form:
		return w.form(from)
	case Enter:
		if w.busy {
			return errFailed
		}
	case Inspect:
		if !from.pacemaker || from.live.maintenance || slices.ContainsFunc(w.nodes, func(n *machine) bool { return !n.here() }) {
			return errFailed
		}
	default:
	}
	for _, n := range w.nodes {
		if s.Nodes == nil && n != from || s.Nodes != nil && !slices.Contains(s.Nodes, n.name) {
			continue
		}
		for _, change := range w.changes(s, n) {
			if failed := w.effect(n, change); errors.Is(failed, errCrash) {
				return failed
			} else if failed != nil {
				err = failed
				break
			}
		}
	}
	return err
}

// drive runs one coordinator on a machine to its end.
func (w *model) drive(goal Goal, from *machine) error {
	w.current = New(goal, time.Minute)
	w.trace = append(w.trace, fmt.Sprintf("GOAL %d ON %s", goal, from.name))
	for now := time.Duration(0); now < time.Hour; now += time.Second {
		s := w.current.Next(now, w.view(from))
		if s.Kind == End {
			w.lag = delay{}
			w.spread(from)
			return s.Err
		}
		w.trace = append(w.trace, fmt.Sprint(s.Kind, s.Nodes, s.Phase))
		err := w.do(s, from)
		if errors.Is(err, errCrash) {
			return err
		}
		w.current.Finished(now, s, err)
	}
	w.fatalf("the machine does not end")
	return nil
}

// heal boots the machines that were lost, as their fencing does.
func (w *model) heal() {
	for _, n := range w.nodes {
		if !n.here() {
			n.off, n.cut, n.armed, n.daemon = false, false, false, n.enabled
			n.pacemaker, n.corosync, n.live = !n.masked, !n.masked, n.disk
		}
	}
}

// managed reports whether a manager is in charge, as a machine sees it.
func (w *model) managed(from *machine) bool {
	return w.quorum(from) && w.phase == command.PhaseManaging || from.pacemaker && !from.live.maintenance
}

func (w *model) reach(goal Goal) {
	w.t.Helper()
	if err := w.drive(goal, w.nodes[1]); err != nil {
		w.fatalf("goal %d: %v", goal, err)
	}
	for _, n := range w.nodes {
		ok := n.pacemaker && !n.masked && !n.tools && !n.live.maintenance && n.member == (goal == Rehearse) && n.enabled == n.member
		if goal == Run {
			ok = n.masked && !n.pacemaker && !n.corosync && n.tools && n.armed == w.sbd && n.phase == command.PhaseManaging
		}
		if !ok {
			w.fatalf("goal %d leaves %+v", goal, *n)
		}
	}
}

// faults are what can happen to a coordinator on the first machine.
var faults = map[string]func(w *model) error{
	"crash":     func(*model) error { return errCrash },
	"failure":   func(*model) error { return errFailed },
	"interrupt": func(w *model) error { w.current.Interrupt(); return nil },
	"cut":       func(w *model) error { w.nodes[2].cut = true; return nil },
	"power":     func(w *model) error { w.powerOff(w.nodes[2]); return nil },
	"own power": func(w *model) error { w.powerOff(w.nodes[0]); return errCrash },
}

func (w *model) powerOff(n *machine) {
	n.off, n.pacemaker, n.corosync, n.daemon, n.armed = true, false, false, false, false
}

// suffer runs a coordinator with a fault before an effect, and reports whether the fault came. Afterwards somebody must be in
// charge: by the coordinator's own doing if it lives, and else by that of a guard or the next one, before any lost machine is back.
func (w *model) suffer(goal, then Goal, fault string, effect int) bool {
	w.effects, w.fault = effect, func() error { return faults[fault](w) }
	err := w.drive(goal, w.nodes[0])
	came := w.effects <= 0
	w.effects = 0
	if errors.Is(err, errCrash) {
		if own := w.view(w.nodes[1]); then != Settle || own.Nodes[1].Need(own.Phase, false) == NeedsSettle {
			_ = w.drive(then, w.nodes[1]) // it cannot reach its goal while a machine is lost
		}
	}
	if !w.managed(w.nodes[1]) {
		w.fatalf("nobody manages after %v", err)
	}
	w.heal()
	return came
}

func TestMachine_FaultAtEachEffect(t *testing.T) {
	t.Parallel()
	for fault := range faults {
		for _, goals := range [][3]Goal{{Run, Run, Run}, {Run, Back, Back}, {Back, Back, Back}, {Back, Run, Run}, {Run, Settle, Run}, {Back, Settle, Back}} {
			for i, slow := range slices.Repeat([]delay{{}, {disk: 8}, {log: 8}}, 2) {
				effect := 1
				for came := true; came; effect++ {
					w := newModel(t, slow, i >= 3)
					if goals[0] == Back {
						w.reach(Run)
					}
					came = w.suffer(goals[0], goals[1], fault, effect)
					w.reach(goals[2])
				}
				if effect < 20 {
					t.Errorf("%s came at %d effects only", fault, effect)
				}
			}
		}
	}
}

func TestMachine_FaultAfterFault(t *testing.T) {
	t.Parallel()
	names := []string{"crash", "failure", "interrupt", "cut", "power", "own power"}
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		w := newModel(t, delay{r.IntN(9), r.IntN(9)}, seed%2 == 1)
		for range 4 {
			w.effects, w.fault = 1+r.IntN(30), func() error { return errCrash }
			_ = w.drive(Goal(r.IntN(3)), w.nodes[0]) // it may crash, or be asked for what cannot be
			w.suffer(Goal(r.IntN(3)), Run+Goal(r.IntN(3)), names[r.IntN(len(names))], 1+r.IntN(30))
		}
		w.reach(Run + Goal(r.IntN(2)))
	}
}

func TestMachine_RehearsalChangesNothingOfPacemaker(t *testing.T) {
	t.Parallel()
	w := newModel(t, delay{}, true)
	w.reach(Rehearse)
	w.reach(Rehearse)
	w.reach(Back)
	if c := w.nodes[0].disk; c.epoch != 1 {
		w.fatalf("the CIB is %+v", c)
	}
}

// A watchdog shows that it cannot be armed only when sbd has let go of it.
func TestMachine_UnarmedWatchdogGoesBack(t *testing.T) {
	t.Parallel()
	for fault := range faults {
		for effect, came := 1, true; came; effect++ {
			w := newModel(t, delay{}, true)
			w.nodes[1].unfit = true
			came = w.suffer(Run, Settle, fault, effect)
			if !came && w.phase != command.PhaseRehearsing {
				w.fatalf("the phase is %s", w.phase)
			}
			w.reach(Back)
		}
	}
}

// One of two nodes has no quorum, and needs none to end the maintenance of a Pacemaker that is to manage.
func TestMachine_OneOfTwoThaws(t *testing.T) {
	t.Parallel()
	for phase, want := range map[command.Phase]Kind{command.PhaseThawing: Thaw, command.PhaseHolding: Wait, command.PhaseFreezing: Wait} {
		v := &View{Pacemaker: &Pacemaker{Maintenance: true, Configured: true},
			Nodes: []Node{{Name: "a", Reached: true, Pacemaker: true, Member: true, Daemon: true, Phase: phase}, {Name: "b"}}}
		m := New(Settle, time.Minute)
		if early, late := m.Next(time.Second, v).Kind, m.Next(2*thawPatience, v).Kind; early != Wait || late != want {
			t.Errorf("%s: the steps are %s and %s, want %s and %s", phase, early, late, Wait, want)
		}
	}
}

// A Quorate that never comes to rest keeps the cluster, and no Pacemaker is left beside it.
func TestMachine_HoldIsRefused(t *testing.T) {
	t.Parallel()
	for _, sbd := range []bool{false, true} {
		w := newModel(t, delay{}, sbd)
		w.reach(Run)
		w.busy = true
		if err := w.drive(Back, w.nodes[0]); err == nil || err.Error() != errFailed.Error() || w.phase != command.PhaseManaging || w.nodes[1].pacemaker {
			w.fatalf("the way back ends with %v in the phase %s", err, w.phase)
		}
	}
}

// A coordinator that is cut off still puts its own Pacemaker into maintenance, with a version that the others do not have.
func TestMachine_MaintenanceOfALostNode(t *testing.T) {
	t.Parallel()
	w := newModel(t, delay{}, false)
	w.reach(Rehearse)
	lost, other := w.nodes[0], w.nodes[1]
	w.phase, lost.cut = command.PhaseFreezing, true
	lost.live = config{epoch: lost.live.epoch + 1, maintenance: true, configured: true}
	lost.disk = lost.live
	if err := w.drive(Settle, other); err != nil {
		w.fatalf("%v", err)
	}
	w.heal()
	if w.view(other).Pacemaker.Maintenance {
		w.fatalf("the lost node has brought its maintenance back")
	}
}

// An administrator who finds nobody in charge may well end Pacemaker's maintenance by hand.
func TestMachine_MaintenanceEndedByHand(t *testing.T) {
	t.Parallel()
	for effect := 1; ; effect++ {
		w := newModel(t, delay{}, false)
		w.effects, w.fault = effect, func() error { return errCrash }
		if w.drive(Run, w.nodes[0]) == nil || !w.nodes[1].pacemaker {
			return
		}
		w.byHand = true
		w.nodes[1].live = config{epoch: w.nodes[0].live.epoch + 1, configured: true}
		w.reach(Back)
	}
}
