package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
	"github.com/quorate/quorate/membership"
)

// selfFence says how long the watchdog of this machine may be fed. While the cluster counts on this node it is renewed again and
// again; when that ends, for whatever reason, the machine is reset in time for others to take over without a power switch.
//
// A lease begins when this node asks for a read index, and holds when the answer shows a state in which this very process is
// online and nobody wants the node fenced. What the cluster decides about the node later than that was decided after the
// lease began. So with a watchdog time T the machine is fed until T after the beginning of its last lease at most, and reset
// T after that: 2T after any moment at which the others may begin to wait. That is what the node reports, and what they wait for. No
// clock is compared with that of another machine; only rates count (clockError).
//
// A process gets its first lease before it joins, and the leader waits for its report (awaits): else a node that is lost in between could
// be recovered from by nothing but the word of an administrator.
//
// A node whose storage hangs gets no lease, nor does one whose loop stands still.
type selfFence struct {
	n       *Node
	reads   []leaseRead // under way, oldest first
	asked   membership.Instant
	until   membership.Instant // the end of the present lease; 0 = there was none
	armed   bool               // the watchdog runs
	told    membership.Instant // when the report was proposed last
	saving  membership.Instant // since when a save is out
	isSaved bool               // none is
	stays   bool               // it was logged that the node cannot leave, see mayDisarm
	handover

	comers map[string]comer // by name
}

// leaseRead is a question for a lease.
type leaseRead struct {
	id replica.RequestID
	at membership.Instant
}

// comer is a process that this node, as the leader, could have let join since then.
type comer struct {
	process uint64
	since   membership.Instant
}

const (
	// maxLeaseReads is how many questions wait for their answers: on slow links the next is due before one comes.
	maxLeaseReads = 32
	// reportTimeout is how long a process is kept from joining for want of its report. One that has no watchdog makes none.
	reportTimeout = 3 * time.Second
	// clockError is the part by which the others wait longer, for clocks that run at another rate: 0.5 %, some ten times what
	// quartz clocks are off.
	clockError = 200
	// watchdogID names the device that consists in waiting.
	watchdogID = "watchdog"
)

func (g *selfFence) init(n *Node) { g.n, g.isSaved, g.comers = n, true, map[string]comer{} }

// time is that of the watchdog; 0 = this node has none.
func (g *selfFence) time() time.Duration { return g.n.cfg.Watchdog }

// every is how often a lease is renewed: some may fail. The first is wanted soon, since without it the node is not guarded.
func (g *selfFence) every() time.Duration {
	if g.until == 0 {
		return 100 * time.Millisecond
	}
	return g.time() / 5
}

// tick asks for the next lease when it is due, and looks after the storage.
func (g *selfFence) tick() {
	n := g.n
	if !g.isSaved && n.now >= g.saving.Add(n.mem.limits.StorageHangs) && n.out.Err == nil {
		n.out.Err = fmt.Errorf("%w for %v", ErrStorageHangs, n.now.Sub(g.saving))
	}
	if n.gone {
		return
	}
	if g.time() > 0 {
		g.giveBack()
	}
	g.report()
	if g.time() <= 0 {
		return
	}
	switch {
	case n.now < g.asked.Add(g.every()), g.idle():
	case g.contends(), g.lingers():
		g.asked = n.now
		g.lease(n.now)
	case n.con.role.Leader != 0:
		id := n.con.id()
		g.asked = n.now
		if n.con.rep.Read(n.now, id) == nil {
			g.reads = append(g.reads[max(0, len(g.reads)+1-maxLeaseReads):], leaseRead{id, n.now})
		}
	}
}

// contends reports whether this node is one of two voters and tries to fence the other. Nobody can give it a lease
// meanwhile, and it needs none where the other one does not wait for its watchdog.
func (g *selfFence) contends() bool {
	n := g.n
	return (g.armed || n.votes.resumed) && !n.cfg.SharedDisk && n.votes.partner() != 0 && n.votes.missesNothing() && !n.votes.majority() && n.survivor.feedsItself()
}

// overdue reports whether the others have taken this machine for reset only because time has passed, as after a pause
// by its hypervisor. They were promised that reset, so the node must not take its time to stop services in order.
func (g *selfFence) overdue() bool {
	n := g.n
	byTime := func(id string) bool {
		return id == watchdogID || slices.ContainsFunc(n.fences.devices, func(d verify.FenceDevice) bool { return d.ID == id && command.ByDisk(d.Agent.Type) })
	}
	for _, r := range slices.Backward(n.con.state.Fencing) {
		if r.Target == n.cfg.Name && r.OK && !r.Late {
			return g.armed && slices.ContainsFunc(strings.Split(r.Device, ","), byTime)
		}
	}
	return false
}

// lingers reports whether the leave of this node is recorded and it only waits for others to do without its vote. Nobody waits for its
// watchdog any more.
func (g *selfFence) lingers() bool {
	m := g.n.con.state.Member(g.n.cfg.Name)
	return g.armed && g.n.released() && m != nil && m.Fenced != uint64(g.n.cfg.Incarnation)
}

// mayDisarm reports whether a node without quorum, which has stopped all that it may stop, can end and disarm its
// watchdog. The others cannot be told of that: they wait for the watchdog, and then take all that ran here for stopped.
// So where something is left the node stays, and is reset like any other that is cut off.
func (g *selfFence) mayDisarm() bool {
	n := g.n
	m := n.con.state.Member(n.cfg.Name)
	armedEarlier := g.time() > 0 && m != nil && m.Incarnation != 0 && m.Boot == n.cfg.Boot
	oneOfTwo := !n.cfg.SharedDisk && n.votes.oneOfTwo(n.cfg.Name) && n.votes.missesNothing() && !n.agreement.terms().watchdogs // nobody waits for its watchdog
	left := n.member.Leftover()
	if len(left) == 0 || oneOfTwo || n.released() || !g.armed && !armedEarlier {
		return true
	}
	if !g.stays {
		g.stays = true
		n.note(Warn, "this node cannot stop without quorum: resources may be active here, and the others rely on its watchdog",
			"resource", strings.Join(left, ","))
	}
	return false
}

func (g *selfFence) nextTick() membership.Instant {
	next := membership.Instant(1<<63 - 1)
	if !g.isSaved {
		next = g.saving.Add(g.n.mem.limits.StorageHangs)
	}
	if g.time() > 0 && !g.n.gone && !g.idle() && (g.n.con.role.Leader != 0 || g.contends() || g.lingers()) {
		next = min(next, max(g.asked.Add(g.every()), g.n.now))
	}
	return next
}

// save notes that a save went out, or has ended.
func (g *selfFence) save(out bool) { g.isSaved, g.saving = !out, g.n.now }

// answered takes the answer to a read if it is that of a lease.
func (g *selfFence) answered(id replica.RequestID) bool {
	at := slices.IndexFunc(g.reads, func(r leaseRead) bool { return r.id == id })
	if at < 0 {
		return false
	}
	asked := g.reads[at].at
	g.reads = slices.Delete(g.reads, at, at+1)
	// The other one of two may fence this node by the disk without the log. Only from Level5 on does it allow for a lease: see leasedUntil.
	if !g.n.cfg.SharedDisk || !g.armed || len(g.n.votes.conf.Voters) > 2 || g.n.con.state.Feature >= command.Level5 {
		g.lease(asked)
	}
	return true
}

// leasedUntil is until when the target of a fencing by shared disk may run on by a lease, although the agent has confirmed; 0 = it cannot.
//
// A node that cannot read the disk continues by its leases. A fencing that the log has ends those, but one of two voters also fences by its own
// decision, and the link may return for a moment meanwhile. The other one gets no lease without a raft message to this node. So its
// watchdog has run out when its time has passed since the last such message.
func (g *selfFence) leasedUntil(o *fenceOrder, a *fencing.Answer) membership.Instant {
	n, s := g.n, g.n.con.state
	m := s.Member(o.p.Target)
	byDisk := slices.ContainsFunc(n.fences.devices, func(d verify.FenceDevice) bool {
		return command.ByDisk(d.Agent.Type) && slices.Contains(a.Devices, d.ID)
	})
	logged := slices.ContainsFunc(s.Pending, func(p command.Pending) bool { return p.ID == o.p.ID })
	if m == nil || !byDisk || logged || !n.votes.oneOfTwo(m.Name) || n.fences.bootOf(m.Name) != o.boot {
		return 0
	}
	guard := command.GuardOf(s, m.Name)
	if said := n.mem.part.said[membership.RaftID(m.RaftID)]; said != 0 && guard.Disk {
		return said.Add(guard.Within + guard.Within/clockError)
	}
	return 0
}

// lease lets the watchdog be fed for its time from then on, if the cluster counts on this process.
func (g *selfFence) lease(from membership.Instant) {
	if g.idle() {
		return
	}
	slow := !g.isSaved && g.n.now.Sub(g.saving) > g.time()/2
	if until := from.Add(g.time()); until > max(g.until, g.n.now) && !slow && !g.n.gone && (g.countedOn() || g.lingers()) {
		g.until, g.n.out.FeedUntil = until, until
	}
}

// countedOn reports whether this process is online or about to join, and nobody wants its machine fenced.
func (g *selfFence) countedOn() bool {
	n := g.n
	m := n.con.state.Member(n.cfg.Name)
	switch {
	case m == nil, n.started && (!m.Online || m.Incarnation != uint64(n.cfg.Incarnation)):
		return false
	case !n.started && m.Boot != n.cfg.Boot:
		return true // a fencing under way is about what ran before the boot
	}
	return pendingFencing(n.con.state, n.cfg.Name) == nil
}

// report tells the cluster of the armed watchdog, or takes that back. Only with it does elapsed time prove anything.
func (g *selfFence) report() {
	n := g.n
	var is command.Guard
	switch {
	case n.leaving, g.told != 0 && n.now < g.told.Add(time.Second):
		return
	case g.armed && g.withdraws():
	case n.cfg.MoreDisks > 0 && n.con.state.Feature < command.Level5: // an earlier release would leave its message on one disk only
	case g.armed:
		is = command.Guard{Within: 2 * g.time(), Process: uint64(n.cfg.Incarnation), Disk: n.cfg.SharedDisk, MoreDisks: n.cfg.MoreDisks}
	case !n.started, n.now < n.mem.began.Add(2*g.time()):
		return // what an earlier process has armed may still run
	}
	if command.GuardOf(n.con.state, n.cfg.Name) == is {
		return
	}
	g.told = n.now
	n.con.proposeOwn(n.now, &command.Entry{Kind: command.KindAttributes, Actor: "cluster", Time: wallMS(n.wall),
		Attributes: []command.Attribute{{Node: n.cfg.Name, Name: command.WatchdogAttribute, Value: is.String(), Delete: is.Within == 0}}})
}

// awaits reports whether the leader is to wait for the report of a process before it lets it join: where fencing relies on watchdogs.
func (g *selfFence) awaits(name string, process uint64, boot string) bool {
	n, s := g.n, g.n.con.state
	m := s.Member(name)
	if m == nil || m.Incarnation == process || m.Incarnation != 0 && m.Boot == boot || s.Feature < command.Level2 {
		return false // what was reported since the boot stays
	}
	_, relied := command.WatchdogTimeout(s.Document)
	relied = relied || slices.ContainsFunc(n.fences.devices, func(d verify.FenceDevice) bool { return command.NeedsGuard(s, d.Agent.Type) })
	if !relied || s.WithholdsWatchdog() || command.GuardOf(s, name).Process == process {
		return false
	}
	if g.comers[name].process != process || n.leader == nil {
		g.comers[name] = comer{process, n.now}
	}
	return n.now < g.comers[name].since.Add(reportTimeout)
}

// WatchdogArmed tells that the watchdog of this machine runs, and resets it when it is not fed.
func (n *Node) WatchdogArmed(now membership.Instant, wall time.Time) {
	n.at(now, wall)
	if !n.self.armed && !n.self.disarming {
		n.self.armed = true
		n.note(Info, "the watchdog is armed", "time", n.cfg.Watchdog)
	}
	n.self.report()
}

// watchdogDevice is the device for the nodes that have reported an armed watchdog: it is enough to wait. nil = the configuration does
// not rely on watchdogs, or nobody has one that is fast enough.
func watchdogDevice(s *command.State) *fencing.Device {
	limit, relied := command.WatchdogTimeout(s.Document)
	if !relied {
		return nil
	}
	d := fencing.Device{ID: watchdogID, Check: fencing.CheckStatic, Limit: -1}
	for i := range s.Members {
		m := &s.Members[i]
		own, armed := command.Watchdog(s, m.Name)
		if m.Removed || !armed || limit > 0 && own > limit {
			continue
		}
		d.Hosts = append(d.Hosts, m.Name)
		d.Elapsed = max(d.Elapsed, limit, own)
	}
	if len(d.Hosts) == 0 {
		return nil
	}
	d.Elapsed += d.Elapsed / clockError
	return &d
}
