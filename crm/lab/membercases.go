package lab

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

var memberCases = []labCase{
	{name: "cold-starts", help: "all machines lose power at once and come back in any order, several times", run: coldStarts, least: 2},
	{name: "freeze", help: "a machine stands still with all its services until it is fenced", run: freeze, long: true, least: 3},
	{name: "deposed-leader", help: "the machine that leads stands still for 10 s, cannot be fenced, and goes on", run: deposedLeader, long: true, least: 3},
	{name: "starved-member", help: "a machine that does not lead gets 5 % of a core", run: func(t *trial) error { return t.starve(false) }, long: true, least: 3},
	{name: "starved-leader", help: "the machine that leads gets 5 % of a core", run: func(t *trial) error { return t.starve(true) }, long: true, least: 3},
	{name: "late-fencing", help: "the power switch does what it is told after the agent's time-out", run: lateFencing, long: true, least: 3},
	{name: "counter", help: "clients raise one number by compare and set while leaders are killed", run: counter, long: true, least: 3},
	{name: "rolling-restart", help: "all machines are stopped in order and started again, one after the other", run: rollingRestart, timed: true, long: true, least: 3},
	{name: "replace-member", help: "a machine is removed and joins anew while another one is cut off and links lose packets", run: replaceMember, long: true, least: 5},
	{name: "new-keys", help: "all nodes get new keys and a new authority while links lose 5 % of their packets; then one of them is stopped and comes back", run: newKeys, timed: true, long: true, least: 3},
	{name: "new-ports", help: "the cluster moves to other ports, and back", run: newPorts, timed: true, long: true, least: 2},
	{name: "maintenance", help: "a resource dies, daemons are killed and a machine loses power while nothing is managed", run: func(t *trial) error { return t.maintenance(false) }, long: true, least: 3},
	{name: "maintenance-leader", help: "the same on the machine that leads", run: func(t *trial) error { return t.maintenance(true) }, long: true, least: 3},
}

// leave has a machine leave in order and waits until its daemon has ended.
func (t *trial) leave(m *machine) error {
	h, err := m.powered()
	if err != nil {
		return err
	}
	if err := m.client.Stop(t.ctx); err != nil {
		return fmt.Errorf("stop of %s: %w", m.name, err)
	}
	return t.poll(t.ctx, 20*time.Second, "the daemon of "+m.name+" to end", func() error {
		if left := h.daemon(false); len(left) > 0 {
			return fmt.Errorf("processes %v are left", left)
		}
		return nil
	})
}

// start starts the daemon of a machine that has left.
func (t *trial) start(m *machine) error {
	h, err := m.powered()
	if err != nil {
		return err
	}
	return h.tell("start")
}

// replace removes a machine from the cluster and has it join anew, with nothing of what it knew.
func (t *trial) replace(m *machine) error {
	other := t.nodes[(m.index+1)%len(t.nodes)]
	if _, err := t.crm(other, "cluster", "remove", m.name); err != nil {
		return err
	}
	if l, err := m.local(t.ctx); err == nil && l.RaftID != 0 {
		if err := t.powerCut(m); err != nil {
			return err
		}
		if err := os.RemoveAll(filepath.Join(m.state(), "node")); err != nil {
			return err
		}
		if err := t.on(m); err != nil {
			return err
		}
	}
	if err := t.waitSocket(t.ctx, m); err != nil {
		return err
	}
	return t.join(t.ctx, other, m)
}

// noFencingSince checks that no machine was fenced since a time.
func (t *trial) noFencingSince(at int64) error {
	records, err := t.since(at)
	if err != nil {
		return err
	}
	for _, r := range records {
		if r.Kind == KindOff && r.By == ByFence {
			return fmt.Errorf("I20: %s was fenced without need, at %s", r.Node, r)
		}
	}
	return nil
}

// rounds is how often cold-starts takes all power.
const rounds = 5

func coldStarts(t *trial) error {
	random := rand.New(rand.NewPCG(t.seed, 0xc01d))
	for range rounds {
		var group sync.WaitGroup
		var mu sync.Mutex
		var failed error
		for _, m := range t.nodes {
			group.Go(func() {
				err := t.powerCut(m)
				mu.Lock()
				failed = errors.Join(failed, err)
				mu.Unlock()
			})
		}
		if group.Wait(); failed != nil {
			return failed
		}
		at := mono()
		for _, i := range random.Perm(len(t.nodes)) {
			if err := t.on(t.nodes[i]); err != nil {
				return err
			}
			if err := t.sleep(time.Duration(random.IntN(300)) * time.Millisecond); err != nil {
				return err
			}
		}
		if err := t.waitHeld(20*time.Second, nil); err != nil {
			return err
		}
		t.figure("recovered", time.Duration(mono()-at).Seconds(), "s")
		if err := t.waitAll(20 * time.Second); err != nil {
			return err
		}
		if err := t.noFencingSince(at); err != nil {
			return err
		}
	}
	return nil
}

// stand sends a signal to all that runs on a machine but its first process.
func (t *trial) stand(m *machine, sig syscall.Signal, detail string) error {
	h, err := m.powered()
	if err != nil {
		return err
	}
	if err := t.write(Record{Kind: KindFault, Node: m.name, Detail: detail}); err != nil {
		return err
	}
	for _, p := range h.processes() {
		if p.pid != h.init.Process.Pid {
			if err := syscall.Kill(p.pid, sig); err != nil && !errors.Is(err, syscall.ESRCH) {
				return err
			}
		}
	}
	return nil
}

func freeze(t *trial) error {
	return t.lose(false, t.recoveryLimit(), func(m *machine) error { return t.stand(m, syscall.SIGSTOP, "all processes stand still") }, nil)
}

// deposedLeader wants a leader that was away, and is not off, to do nothing of what it had in mind.
func deposedLeader(t *trial) error {
	m, _, err := t.victim(true)
	if err != nil {
		return err
	}
	before, err := m.local(t.ctx)
	if err != nil {
		return err
	}
	t.power.SetMode(PowerRefuse)
	defer t.power.SetMode(PowerOK)
	if err := t.signal(m, syscall.SIGSTOP, false, "pause"); err != nil {
		return err
	}
	if err := t.sleep(10 * time.Second); err != nil {
		return err
	}
	if err := t.signal(m, syscall.SIGCONT, false, "continue"); err != nil {
		return err
	}
	if err := t.poll(t.ctx, 10*time.Second, m.name+" to follow", func() error {
		l, err := m.local(t.ctx)
		if err != nil {
			return err
		}
		if l.Term <= before.Term {
			return fmt.Errorf("it is in term %d", l.Term)
		}
		return nil
	}); err != nil {
		return err
	}
	t.power.SetMode(PowerOK)
	if err := t.waitAll(30 * time.Second); err != nil {
		return err
	}
	return t.waitHeld(15*time.Second, nil)
}

// starve lets the daemon of a machine run for 5 of each 100 ms. It may be lost for that, but not again and again.
func (t *trial) starve(leads bool) error {
	m, _, err := t.victim(leads)
	if err != nil {
		return err
	}
	h, err := m.powered()
	if err != nil {
		return err
	}
	if err := t.write(Record{Kind: KindFault, Node: m.name, Detail: "starved"}); err != nil {
		return err
	}
	at, pids := mono(), h.daemon(false)
	all := func(sig syscall.Signal) {
		if now, err := m.powered(); err != nil || now != h {
			return // it was fenced, and these ids are nobody's
		}
		for _, pid := range pids {
			syscall.Kill(pid, sig)
		}
	}
	for end := time.Now().Add(t.hold); time.Now().Before(end) && err == nil; {
		all(syscall.SIGSTOP)
		err = t.sleep(95 * time.Millisecond)
		all(syscall.SIGCONT)
		err = errors.Join(err, t.sleep(5*time.Millisecond))
	}
	if err != nil {
		return err
	}
	if err := t.waitAll(30 * time.Second); err != nil {
		return err
	}
	n, err := t.offs(at)
	if err != nil {
		return err
	}
	t.figure("fenced", float64(n), "times")
	if n > 1 {
		return fmt.Errorf("%s was fenced %d times", m.name, n)
	}
	return t.waitHeld(10*time.Second, nil)
}

// lateFencing wants a machine to get its power back once: what the switch does late must not hit it after its return.
func lateFencing(t *trial) error {
	l, err := t.leader(t.ctx)
	if err != nil {
		return err
	}
	for _, action := range []string{"pcmk_off_timeout", "pcmk_reboot_timeout", "pcmk_status_timeout"} {
		if _, err := t.crm(l, "resource", "param", "power", "set", action, "2s"); err != nil {
			return err
		}
	}
	m, resources, err := t.victim(false)
	if err != nil {
		return err
	}
	t.power.SetMode(PowerSlow)
	defer t.power.SetMode(PowerOK)
	at := mono()
	if err := t.isolate(m); err != nil {
		return err
	}
	if err := t.sleep(t.recoveryLimit() + t.power.Slow); err != nil {
		return err
	}
	t.power.SetMode(PowerOK)
	if err := t.heal(); err != nil {
		return err
	}
	if err := t.waitHeld(30*time.Second, nil); err != nil {
		return err
	}
	if err := t.recovered(at, resources, time.Minute); err != nil {
		return err
	}
	if err := t.waitAll(30 * time.Second); err != nil {
		return err
	}
	if err := t.sleep(t.power.Slow + time.Second); err != nil {
		return err
	}
	records, err := t.since(at)
	if err != nil {
		return err
	}
	ons := 0
	for _, r := range records {
		if r.Kind == KindOn && r.Node == m.name {
			ons++
		}
	}
	if ons != 1 {
		return fmt.Errorf("%s got its power back %d times, want once", m.name, ons)
	}
	return nil
}

// counter wants no acknowledged step of a number lost, whoever raises it.
func counter(t *trial) error {
	const id = "counter"
	var acknowledged, unknown, conflicts atomic.Int64
	var group sync.WaitGroup
	end := time.Now().Add(t.hold)
	for i := range 2 {
		m := t.nodes[i]
		group.Go(func() {
			for time.Now().Before(end) && t.ctx.Err() == nil {
				s, err := m.client.State(t.ctx, false)
				if err != nil {
					time.Sleep(pollEvery)
					continue
				}
				n, _ := strconv.Atoi(register(s, id)) // "" is 0
				key := cib.ObjectKey(cib.KindACLRole, id)
				_, err = m.client.Propose(t.ctx, &command.Entry{Kind: command.KindConfig, Config: &command.Config{
					Based:   map[string]uint64{key: s.Objects.Of(key)},
					Changes: []cib.Change{{Kind: cib.KindACLRole, ID: id, Object: &cib.Object{Role: &cib.ACLRole{ID: id, Description: strconv.Itoa(n + 1)}}}},
				}})
				switch outcomeOf(err) {
				case OutcomeOK:
					acknowledged.Add(1)
				case OutcomeFailed:
					conflicts.Add(1)
				case OutcomeUnknown:
					unknown.Add(1)
				}
			}
		})
	}
	var failed error
	for failed == nil && time.Now().Add(6*time.Second).Before(end) {
		if failed = t.sleep(5 * time.Second); failed == nil {
			if l, err := t.leader(t.ctx); err == nil {
				failed = t.signal(l, syscall.SIGKILL, true, "SIGKILL of the leader")
			}
		}
	}
	group.Wait()
	if failed != nil {
		return failed
	}
	if err := t.waitAll(20 * time.Second); err != nil {
		return err
	}
	s, err := t.state(t.ctx)
	if err != nil {
		return err
	}
	n, err := strconv.Atoi(register(s, id))
	if err != nil {
		return err
	}
	t.figure("steps", float64(acknowledged.Load()), "")
	t.figure("conflicts", float64(conflicts.Load()), "")
	if low, high := acknowledged.Load(), acknowledged.Load()+unknown.Load(); int64(n) < low || int64(n) > high || conflicts.Load() == 0 {
		return fmt.Errorf("I3: the number is %d after %d acknowledged and %d unknown steps, with %d conflicts", n, low, high-low, conflicts.Load())
	}
	return nil
}

func rollingRestart(t *trial) error {
	at := mono()
	for _, m := range t.nodes {
		if err := t.leave(m); err != nil {
			return err
		}
		if err := t.waitHeld(10*time.Second, []string{m.name}); err != nil {
			return err
		}
		if err := t.start(m); err != nil {
			return err
		}
		if err := t.waitAll(20 * time.Second); err != nil {
			return err
		}
	}
	return t.noFencingSince(at)
}

func replaceMember(t *trial) error {
	leaving, _, err := t.victim(false)
	if err != nil {
		return err
	}
	l, err := t.leader(t.ctx)
	if err != nil {
		return err
	}
	away := t.nodes[slices.IndexFunc(t.nodes, func(m *machine) bool { return m != leaving && m != l })]
	// No instance of a clone stops while another one is on a machine that waits to be fenced, so the one that leaves must have none.
	for _, r := range t.def.Config.Resources {
		if r.Kind != cib.Clone {
			continue
		}
		if _, err := t.crm(l, "resource", "ban", r.ID, leaving.name); err != nil {
			return err
		}
		if err := t.poll(t.ctx, convergence, r.ID+" to leave "+leaving.name, func() error {
			if s, err := t.state(t.ctx); err != nil {
				return err
			} else if h := s.Document.Status.Node(leaving.name).Resource(r.Members[0].ID); h != nil && h.Active() {
				return errors.New("it is active")
			}
			return nil
		}); err != nil {
			return err
		}
	}
	// The one that is cut off stays so, and is not fenced while it is: the others must get on without it.
	t.power.SetMode(PowerRefuse)
	defer t.power.SetMode(PowerOK)
	if err := t.between("all links lose 10 %", -1, Path{Loss: 0.1}, anyTwo); err != nil {
		return err
	}
	if err := t.isolate(away); err != nil {
		return err
	}
	if err := t.sleep(2 * t.profile.dead); err != nil {
		return err
	}
	if err := t.leave(leaving); err != nil {
		return err
	}
	if _, err := t.crm(l, "cluster", "remove", leaving.name); err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(leaving.state(), "node")); err != nil {
		return err
	}
	if err := t.start(leaving); err != nil {
		return err
	}
	if err := t.waitSocket(t.ctx, leaving); err != nil {
		return err
	}
	if err := t.join(t.ctx, l, leaving); err != nil {
		return err
	}
	t.power.SetMode(PowerOK)
	if err := t.heal(); err != nil {
		return err
	}
	if err := t.waitAll(40 * time.Second); err != nil {
		return err
	}
	return t.waitHeld(15*time.Second, nil)
}

// maintenance wants nothing started or stopped while nothing is managed, and all up afterwards.
func (t *trial) maintenance(leads bool) error {
	l, others, err := t.victim(!leads)
	if err != nil {
		return err
	}
	m, resources, err := t.victim(leads)
	if err != nil {
		return err
	}
	if _, err := t.crm(l, "maintenance", "on"); err != nil {
		return err
	}
	if err := t.sleep(time.Second); err != nil {
		return err
	}
	at := mono()
	if err := t.killResource(m, resources[0]); err != nil {
		return err
	}
	if err := t.sleep(3 * time.Second); err != nil {
		return err
	}
	// A stop that would hang is wanted, and must not be tried.
	if err := t.behave(l, others[0], stopsNever); err != nil {
		return err
	}
	if _, err := t.crm(l, "node", "standby", l.name); err != nil {
		return err
	}
	for _, onlyNode := range []bool{true, false} {
		if err := errors.Join(t.signal(m, syscall.SIGKILL, onlyNode, "SIGKILL of the daemon"), t.sleep(3*time.Second)); err != nil {
			return err
		}
	}
	if _, err := t.crm(l, "node", "online", l.name); err != nil {
		return err
	}
	if err := t.behave(l, others[0], ""); err != nil {
		return err
	}
	if leads { // another one may lead by now
		if m, err = t.leader(t.ctx); err != nil {
			return err
		}
		l = t.nodes[(slices.Index(t.nodes, m)+1)%len(t.nodes)]
	}
	if err := errors.Join(t.powerCut(m), t.sleep(2*t.profile.dead+3*time.Second)); err != nil {
		return err
	}
	records, err := t.since(at)
	if err != nil {
		return err
	}
	for _, r := range records {
		if r.Kind == KindUp || r.Kind == KindDown || r.Kind == KindCall && (r.Op == "start" || r.Op == "stop") {
			return fmt.Errorf("%s was touched while nothing is managed, at %s", r.Resource, r)
		}
	}
	if _, err := t.crm(l, "maintenance", "off"); err != nil {
		return err
	}
	if err := t.on(m); err != nil {
		return err
	}
	if err := t.waitHeld(20*time.Second, nil); err != nil {
		return err
	}
	return t.waitAll(20 * time.Second)
}

func newPorts(t *trial) error {
	at := mono()
	for _, ports := range []cib.PortSettings{{Stream: 6404, Datagram: 6405}, {}} {
		s, err := t.state(t.ctx)
		if err != nil {
			return err
		}
		settings := s.Document.Config.Cluster
		settings.Ports = ports
		change := cib.Change{Kind: cib.KindCluster, Object: &cib.Object{Cluster: &settings}}
		if _, err := t.nodes[0].client.Propose(t.ctx, &command.Entry{Kind: command.KindConfig,
			Config: &command.Config{Changes: []cib.Change{change}, Based: map[string]uint64{change.Key(): s.Objects.Of(change.Key())}}}); err != nil {
			return err
		}
		if err := t.sleep(4 * t.profile.dead); err != nil {
			return err
		}
	}
	return t.undisturbed(at)
}

// rotationLimit is how long a new authority may take to be in use, and the nodes to have its certificates.
const rotationLimit = 2 * time.Minute

func newKeys(t *trial) error {
	at := mono()
	if err := t.between("all links lose 5 %", -1, Path{Loss: 0.05}, anyTwo); err != nil {
		return err
	}
	s, err := t.state(t.ctx)
	if err != nil {
		return err
	}
	before := s.CAs[0]
	if out, err := t.crm(t.nodes[0], "key", "rotate", "--ca"); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	if err := t.poll(t.ctx, rotationLimit, "the new authority", func() error {
		s, err := t.state(t.ctx)
		if err == nil && (bytes.Equal(s.CAs[0], before) || s.Rotation != nil && s.Rotation.Authority) {
			err = errors.New("the old one signs")
		}
		return err
	}); err != nil {
		return err
	}
	t.figure("new authority after", time.Duration(mono()-at).Seconds(), "s")
	if err := t.sleep(t.hold); err != nil {
		return err
	}
	if err := t.heal(); err != nil {
		return err
	}
	if err := t.undisturbed(at); err != nil {
		return err
	}
	m, _, err := t.victim(false)
	if err != nil {
		return err
	}
	if err := t.leave(m); err != nil {
		return err
	}
	if err := t.start(m); err != nil {
		return err
	}
	return t.waitAll(25 * time.Second)
}
