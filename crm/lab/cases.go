package lab

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

// labCase is one thing that is done to a cluster that is at rest, with all resources up and clients at work.
// It returns once everything that it broke is well again; then the cluster must come to rest by itself.
type labCase struct {
	name, help string
	run        func(t *trial) error
	// timed says that the case means nothing when the lab itself was held up.
	timed bool
	// least is the smallest cluster for which it means something: of two nodes the leader wins against the other when
	// they are cut from each other, and nothing goes on without fencing.
	least int
	// long says that it is no part of the short set, which runs without names.
	long bool
	// nodes is the only size of cluster for which it means something; 0 = any from least on.
	nodes int
	// disks gives each machine a file system of its own for its state.
	disks bool
	// another says that it ends with another cluster than it began with, so that clients and invariants of one log say nothing: it checks itself.
	another bool
	// needs is a program that must be installed; "" = none.
	needs string
	// clocks gives each machine a wall clock of its own.
	clocks bool
}

// fits reports whether the case means something for clusters of that size.
func (c *labCase) fits(nodes int) bool { return c.least <= nodes && (c.nodes == 0 || c.nodes == nodes) }

// Cases returns the names of the cases with what they do.
func Cases() (out [][2]string) {
	for _, c := range labCases {
		out = append(out, [2]string{c.name, c.help})
	}
	return out
}

func pickCases(names []string, nodes int) ([]labCase, error) {
	var out []labCase
	if len(names) == 0 {
		for _, c := range labCases {
			if c.fits(nodes) && !c.long {
				out = append(out, c)
			}
		}
		return out, nil
	}
	for _, name := range names {
		at := slices.IndexFunc(labCases, func(c labCase) bool { return c.name == name })
		if at < 0 {
			var all []string
			for _, c := range labCases {
				all = append(all, c.name)
			}
			return nil, fmt.Errorf("no case %q: there are %s", name, strings.Join(all, ", "))
		}
		if c := &labCases[at]; !c.fits(nodes) {
			return nil, fmt.Errorf("case %s needs %d machines, the clusters have %d", name, max(c.nodes, c.least), nodes)
		}
		out = append(out, labCases[at])
	}
	return out, nil
}

var labCases = slices.Concat([]labCase{
	{name: "cold-start", help: "all machines lose power and get it again", run: coldStart, least: 2},
	{name: "member-power-off", help: "a machine that does not lead loses power", run: func(t *trial) error { return t.powerOff(false) }, least: 2},
	{name: "leader-power-off", help: "the machine that leads loses power", run: func(t *trial) error { return t.powerOff(true) }, least: 2},
	{name: "daemon-kill", help: "SIGKILL of runner and node process; services must not be touched", run: func(t *trial) error { return t.killDaemon(false) }, timed: true, least: 2},
	{name: "node-kill", help: "SIGKILL of the node process only; services must not be touched", run: func(t *trial) error { return t.killDaemon(true) }, timed: true, least: 2},
	{name: "resource-kill", help: "a resource dies", run: killResource, least: 2},
	{name: "link-loss", help: "one of two links fails, and later the other one instead", run: linkLoss, timed: true, least: 2},
	{name: "lossy-link", help: "one link loses 10 % and doubles 5 % of its packets", run: lossyLink, timed: true, least: 2},
	{name: "one-way-cut", help: "the leader does not hear a member any more", run: func(t *trial) error { return t.oneWayCut(true) }, least: 2},
	{name: "deaf-member", help: "a member does not hear the leader any more", run: func(t *trial) error { return t.oneWayCut(false) }, long: true, least: 2},
	{name: "partition-member", help: "a machine that does not lead is cut off, and healed", run: func(t *trial) error { return t.partition(false) }, least: 2},
	{name: "partition-leader", help: "the machine that leads is cut off, and healed", run: func(t *trial) error { return t.partition(true) }, least: 3},
	{name: "fence-refused", help: "a machine is cut off and the power switch refuses; nothing of it may start elsewhere", run: fenceRefused, least: 3},
	{name: "pause", help: "each daemon in turn stands still for as long as must be ridden out", run: pause, timed: true, least: 2},
	{name: "long-pause", help: "a daemon stands still until it is fenced", run: longPause, least: 2},
	{name: "clean-stop", help: "a machine leaves in order and comes back; nothing is fenced", run: cleanStop, timed: true, least: 2},
	{name: "rebuild", help: "all machines burn down; the cluster is made again from its backup", run: rebuild, another: true, least: 2},
}, fenceCases, netCases, diskCases, agentCases, memberCases, siteCases, clockCases)

// waitHeld waits until all resources are held by somebody, other than by the machines named.
func (t *trial) waitHeld(limit time.Duration, but []string) error {
	return t.poll(t.ctx, limit, "all resources to be active", func() error {
		held, err := t.holders()
		if err != nil {
			return err
		}
		for _, r := range t.def.Config.Resources {
			if r.Kind != cib.Primitive || r.Class != "ocf" {
				continue
			}
			node, active := held[r.ID]
			if !active {
				return fmt.Errorf("%s is not active", r.ID)
			}
			if slices.Contains(but, node) {
				return fmt.Errorf("%s is still active on %s", r.ID, node)
			}
		}
		return nil
	})
}

// waitAll waits until all machines run and are online.
func (t *trial) waitAll(limit time.Duration) error {
	return t.poll(t.ctx, limit, "all machines to be online", func() error {
		s, err := t.state(t.ctx)
		if err != nil {
			return err
		}
		for _, m := range t.nodes {
			if member := s.Member(m.name); member == nil || !member.Online {
				return fmt.Errorf("%s is not online", m.name)
			}
			l, err := m.local(t.ctx)
			if err != nil {
				return fmt.Errorf("%s: %w", m.name, err)
			}
			if !l.Quorate {
				return fmt.Errorf("%s has no quorum", m.name)
			}
		}
		return nil
	})
}

// victim is a machine that leads, or one that does not, and holds a resource.
func (t *trial) victim(leads bool) (*machine, []string, error) {
	var m *machine
	var mine []string
	err := t.poll(t.ctx, 5*time.Second, "a leader", func() error {
		l, err := t.leader(t.ctx)
		if err != nil {
			return err
		}
		held, err := t.holders()
		if err != nil {
			return err
		}
		for _, candidate := range t.nodes {
			if (candidate == l) != leads {
				continue
			}
			mine = nil
			for _, r := range keys(held) {
				if held[r] == candidate.name {
					mine = append(mine, r)
				}
			}
			if len(mine) > 0 {
				m = candidate
				return nil
			}
		}
		return errors.New("no such machine holds a resource")
	})
	return m, mine, err
}

// since returns the records from a time on.
func (t *trial) since(at int64) ([]Record, error) {
	all, err := readLedger(t.ledger())
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(r Record) bool { return r.At < at }), nil
}

// noFencing checks that no machine was fenced so far.
func (t *trial) noFencing() error {
	records, err := t.since(0)
	if err != nil {
		return err
	}
	for _, r := range records {
		if r.Kind == KindOff && r.By == ByFence {
			return fmt.Errorf("I20: %s was fenced while the cluster was made, at %s", r.Node, r)
		}
	}
	return nil
}

// offs counts how often a machine was switched off since a time.
func (t *trial) offs(at int64) (n int, err error) {
	records, err := t.since(at)
	for _, r := range records {
		if r.Kind == KindOff {
			n++
		}
	}
	return n, err
}

// undisturbed checks that since a time no machine was fenced and no resource was started or stopped.
func (t *trial) undisturbed(at int64) error {
	records, err := t.since(at)
	if err != nil {
		return err
	}
	for _, r := range records {
		switch {
		case r.Kind == KindOff && r.By == ByFence:
			return fmt.Errorf("I20: %s was fenced without need, at %s", r.Node, r)
		case r.Kind == KindUp || r.Kind == KindDown || r.Kind == KindCall && r.Op != "monitor":
			return fmt.Errorf("I20: a resource was touched without need, at %s", r)
		}
	}
	return nil
}

// recovered notes how long the resources took to be active elsewhere, and fails when that was too long.
func (t *trial) recovered(at int64, resources []string, limit time.Duration) error {
	records, err := t.since(at)
	if err != nil {
		return err
	}
	var worst time.Duration
	for _, name := range resources {
		for _, r := range records {
			if r.Kind == KindUp && r.Resource == name {
				worst = max(worst, time.Duration(r.At-at))
				break
			}
		}
	}
	t.figure("recovered", worst.Seconds(), "s")
	if worst > limit {
		return fmt.Errorf("recovery took %v, want at most %v", worst.Round(time.Millisecond), limit)
	}
	return nil
}

// recoveryLimit is how long the recovery of the resources of a lost machine may take in a lab under load.
func (t *trial) recoveryLimit() time.Duration { return 2*t.profile.dead + 4*time.Second }

func (t *trial) sleep(d time.Duration) error {
	select {
	case <-t.ctx.Done():
		return t.ctx.Err()
	case err := <-t.errs:
		return err
	case <-time.After(d):
		return nil
	}
}

func coldStart(t *trial) error {
	for _, m := range t.nodes {
		if err := t.powerCut(m); err != nil {
			return err
		}
	}
	at := mono()
	for _, m := range t.nodes {
		if err := t.on(m); err != nil {
			return err
		}
	}
	if err := t.waitHeld(15*time.Second, nil); err != nil {
		return err
	}
	t.figure("recovered", time.Duration(mono()-at).Seconds(), "s")
	records, err := t.since(at)
	if err != nil {
		return err
	}
	for _, r := range records {
		if r.Kind == KindOff && r.By == ByFence {
			return fmt.Errorf("%s was fenced at a start of all machines, at %s", r.Node, r)
		}
	}
	return t.waitAll(20 * time.Second)
}

// lose does something to a victim that loses it its services: those must be held elsewhere within limit. Then undo, if there is
// one, makes the machine well again (without it, it comes back by itself), and all must be online.
func (t *trial) lose(leads bool, limit time.Duration, act, undo func(m *machine) error) error {
	m, resources, err := t.victim(leads)
	if err != nil {
		return err
	}
	at := mono()
	if err := act(m); err != nil {
		return err
	}
	if err := t.waitHeld(20*time.Second, []string{m.name}); err != nil {
		return err
	}
	if err := t.recovered(at, resources, limit); err != nil {
		return err
	}
	if undo != nil {
		if err := undo(m); err != nil {
			return err
		}
	}
	return t.waitAll(20 * time.Second)
}

// powerOff takes the power from a machine; the power switch was asked to reboot it, so it comes back.
func (t *trial) powerOff(leads bool) error {
	return t.lose(leads, t.recoveryLimit(), t.powerCut, nil)
}

func (t *trial) killDaemon(onlyNode bool) error {
	for _, leads := range []bool{false, true} {
		m, _, err := t.victim(leads)
		if err != nil {
			return err
		}
		at := mono()
		if err := t.signal(m, syscall.SIGKILL, onlyNode, "SIGKILL of the daemon"); err != nil {
			return err
		}
		if err := t.sleep(3*t.profile.dead + time.Second); err != nil {
			return err
		}
		if err := t.waitAll(10 * time.Second); err != nil {
			return err
		}
		if err := t.sleep(time.Second); err != nil {
			return err
		}
		if !onlyNode && t.profile.dead < 5*restartDelay {
			// The service manager starts the daemon again later than such a cluster waits: fencing is right then.
			if err := t.waitHeld(10*time.Second, nil); err != nil {
				return err
			}
			continue
		}
		if err := t.undisturbed(at); err != nil {
			return err
		}
	}
	return nil
}

func killResource(t *trial) error {
	m, resources, err := t.victim(false)
	if err != nil {
		return err
	}
	at := mono()
	if err := t.killResource(m, resources[0]); err != nil {
		return err
	}
	if err := t.waitHeld(10*time.Second, nil); err != nil {
		return err
	}
	return t.recovered(at, resources[:1], 3*time.Second)
}

func linkLoss(t *trial) error {
	at := mono()
	for link := range links {
		before := t.dropped()
		if err := t.cut(fmt.Sprintf("link %d fails", link), func(sw *Switch) {
			for a := range t.nodes {
				for b := range t.nodes {
					if a != b {
						sw.Set(a, b, link, Path{Cut: true})
					}
				}
			}
		}); err != nil {
			return err
		}
		if err := t.sleep(2*t.profile.dead + 2*time.Second); err != nil {
			return err
		}
		if t.dropped() == before {
			return errors.New("the cut link lost no packet: the fault did not act")
		}
		if err := t.heal(); err != nil {
			return err
		}
		if err := t.sleep(2*t.profile.dead + time.Second); err != nil {
			return err
		}
	}
	if err := t.waitAll(10 * time.Second); err != nil {
		return err
	}
	return t.undisturbed(at)
}

// dropped counts the packets that the switch has lost so far.
func (t *trial) dropped() (n uint64) {
	for a := range t.nodes {
		for b := range t.nodes {
			n += t.sw.Counters(a, b).Dropped
		}
	}
	return n
}

func lossyLink(t *trial) error {
	at := mono()
	if err := t.cut("link 0 loses 10 %", func(sw *Switch) {
		for a := range t.nodes {
			for b := range t.nodes {
				if a != b {
					sw.Set(a, b, 0, Path{Loss: 0.1, Dup: 0.05})
				}
			}
		}
	}); err != nil {
		return err
	}
	if err := t.sleep(12 * time.Second); err != nil {
		return err
	}
	if t.dropped() == 0 {
		return errors.New("the lossy link lost no packet: the fault did not act")
	}
	if err := t.heal(); err != nil {
		return err
	}
	return t.undisturbed(at)
}

func (t *trial) oneWayCut(toLeader bool) error {
	m, _, err := t.victim(false)
	if err != nil {
		return err
	}
	l, err := t.leader(t.ctx)
	if err != nil {
		return err
	}
	from, to := l, m
	if toLeader {
		from, to = m, l
	}
	before := t.sw.Counters(from.index, to.index).Dropped
	if err := t.cut(to.name+" does not hear "+from.name, func(sw *Switch) { sw.Set(from.index, to.index, -1, Path{Cut: true}) }); err != nil {
		return err
	}
	if err := t.sleep(3*t.profile.dead + 5*time.Second); err != nil {
		return err
	}
	if t.sw.Counters(from.index, to.index).Dropped == before {
		return errors.New("the cut path lost no packet: the fault did not act")
	}
	if err := t.waitHeld(10*time.Second, nil); err != nil {
		return err
	}
	if err := t.heal(); err != nil {
		return err
	}
	return t.waitAll(20 * time.Second)
}

func (t *trial) partition(leads bool) error {
	return t.lose(leads, t.recoveryLimit(), t.isolate, func(*machine) error { return t.heal() })
}

func fenceRefused(t *trial) error {
	m, resources, err := t.victim(false)
	if err != nil {
		return err
	}
	t.power.SetMode(PowerRefuse)
	defer t.power.SetMode(PowerOK)
	at := mono()
	if err := t.isolate(m); err != nil {
		return err
	}
	if err := t.sleep(t.profile.stop); err != nil {
		return err
	}
	records, err := t.since(at)
	if err != nil {
		return err
	}
	for _, r := range records {
		if r.Kind == KindUp && r.Node != m.name && slices.Contains(resources, r.Resource) {
			return fmt.Errorf("I2: %s was started on %s although %s was never confirmed to be off, at %s", r.Resource, r.Node, m.name, r)
		}
	}
	t.power.SetMode(PowerOK)
	if err := t.heal(); err != nil {
		return err
	}
	if err := t.waitAll(25 * time.Second); err != nil {
		return err
	}
	return t.waitHeld(15*time.Second, nil)
}

func pause(t *trial) error {
	at := mono()
	for _, m := range t.nodes {
		if err := t.signal(m, syscall.SIGSTOP, false, "pause"); err != nil {
			return err
		}
		if err := t.sleep(t.profile.pause); err != nil {
			return err
		}
		if err := t.signal(m, syscall.SIGCONT, false, "continue"); err != nil {
			return err
		}
		if err := t.sleep(2*t.profile.dead + 500*time.Millisecond); err != nil {
			return err
		}
	}
	return t.undisturbed(at)
}

func longPause(t *trial) error {
	// One of two waits long for a silent leader until the device has shown how fast it is; administrators are told to try it once.
	if len(t.nodes) == 2 {
		if err := t.powerOff(false); err != nil {
			return err
		}
		if _, err := t.rest(t.ctx, convergence); err != nil {
			return err
		}
	}
	return t.lose(true, t.recoveryLimit(), func(m *machine) error { return t.signal(m, syscall.SIGSTOP, false, "pause") }, nil)
}

func cleanStop(t *trial) error {
	m, _, err := t.victim(true)
	if err != nil {
		return err
	}
	at := mono()
	if err := t.leave(m); err != nil {
		return fmt.Errorf("I20: at a stop in order: %w", err)
	}
	if err := t.waitHeld(10*time.Second, []string{m.name}); err != nil {
		return err
	}
	if err := t.sleep(2 * t.profile.dead); err != nil {
		return err
	}
	off, err := t.offs(at)
	if err != nil {
		return err
	}
	if off > 0 {
		return errors.New("I20: a machine was fenced at a stop in order")
	}
	if err := t.start(m); err != nil {
		return err
	}
	return t.waitAll(15 * time.Second)
}
