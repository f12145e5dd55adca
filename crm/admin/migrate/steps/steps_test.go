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
	member, daemon              bool
	phase                       command.Phase
}

func (m *machine) here() bool { return !m.off && !m.cut }

// delay counts the views until a CIB is on disk, and until an entry of the log is applied.
type delay struct{ disk, log int }

type model struct {
	t     *testing.T
	trace []string
	nodes []*machine
	phase command.Phase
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

func newModel(t *testing.T, slow delay) *model {
	w := &model{t: t, slow: slow, pacemakerAgrees: true}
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
				Saved: n.disk == from.live, Member: n.member, Daemon: n.member && n.daemon, Online: v.Quorum && w.quorum(n)}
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
	case LoadBack:
		return []func(){edit(true, true)}
	case Detach:
		return []func(){func() { n.masked = true }, func() {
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
		return start
	case Remove:
		return []func(){func() {
			if n.phase == command.PhaseManaging {
				w.fatalf("Quorate on %s is stopped with its services", n.name)
			}
			n.daemon = false
		}, func() { n.member, n.phase = false, "" }}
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
	err := w.effect(from, func() { from.member, from.daemon, w.members, w.phase = true, true, 1, "" })
	if err == nil {
		err = w.effect(from, func() { w.phase = command.PhaseRehearsing })
	}
	for _, n := range w.nodes {
		if n != from && err == nil {
			err = w.effect(from, func() { w.members++ })
		}
		if n != from && err == nil {
			err = w.effect(n, func() { n.member, n.daemon = true, true })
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
			n.off, n.cut, n.daemon = false, false, n.member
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
		ok := n.pacemaker && !n.masked && !n.live.maintenance && n.member == (goal == Rehearse)
		if goal == Run {
			ok = n.masked && !n.pacemaker && !n.corosync && n.phase == command.PhaseManaging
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
	n.off, n.pacemaker, n.corosync, n.daemon = true, false, false, false
}

// suffer runs a coordinator with a fault before an effect, and reports whether the fault came. Afterwards somebody must be in
// charge: by the coordinator's own doing if it lives, and else by that of the next one, before any lost machine is back.
func (w *model) suffer(goal, then Goal, fault string, effect int) bool {
	w.effects, w.fault = effect, func() error { return faults[fault](w) }
	err := w.drive(goal, w.nodes[0])
	came := w.effects <= 0
	w.effects = 0
	if errors.Is(err, errCrash) {
		_ = w.drive(then, w.nodes[1]) // it cannot reach its goal while a machine is lost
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
		for _, goals := range [][2]Goal{{Run, Run}, {Run, Back}, {Back, Back}, {Back, Run}} {
			for _, slow := range []delay{{}, {disk: 8}, {log: 8}} {
				effect := 1
				for came := true; came; effect++ {
					w := newModel(t, slow)
					if goals[0] == Back {
						w.reach(Run)
					}
					came = w.suffer(goals[0], goals[1], fault, effect)
					w.reach(goals[1])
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
		w := newModel(t, delay{r.IntN(9), r.IntN(9)})
		for range 4 {
			w.effects, w.fault = 1+r.IntN(30), func() error { return errCrash }
			_ = w.drive(Goal(r.IntN(3)), w.nodes[0]) // it may crash, or be asked for what cannot be
			w.suffer(Goal(r.IntN(3)), Run+Goal(r.IntN(2)), names[r.IntN(len(names))], 1+r.IntN(30))
		}
		w.reach(Run + Goal(r.IntN(2)))
	}
}

func TestMachine_RehearsalChangesNothingOfPacemaker(t *testing.T) {
	t.Parallel()
	w := newModel(t, delay{})
	w.reach(Rehearse)
	w.reach(Rehearse)
	w.reach(Back)
	if c := w.nodes[0].disk; c.epoch != 1 {
		w.fatalf("the CIB is %+v", c)
	}
}

// An administrator who finds nobody in charge may well end Pacemaker's maintenance by hand.
func TestMachine_MaintenanceEndedByHand(t *testing.T) {
	t.Parallel()
	for effect := 1; ; effect++ {
		w := newModel(t, delay{})
		w.effects, w.fault = effect, func() error { return errCrash }
		if w.drive(Run, w.nodes[0]) == nil || !w.nodes[1].pacemaker {
			return
		}
		w.nodes[1].live = config{epoch: w.nodes[0].live.epoch + 1, configured: true}
		w.reach(Back)
	}
}
