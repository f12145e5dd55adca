package simtest

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/raftlog/simdisk"
	"github.com/quorate/quorate/membership/quorum"
)

// usualFsync is how long a save takes at most on a good disk.
const usualFsync = 4 * time.Millisecond

// diskFails makes the saves of a machine fail, as a full, read-only or broken disk does: its node process ends at each, and the
// runner starts it again. Whether the save that failed is on the disk nobody knows.
func (w *world) diskFails() {
	m := w.any()
	m.diskFails = true
	d := w.between(100*time.Millisecond, 8*time.Second)
	w.tell("the disk of %s fails for %v", m.name, d)
	w.after(d, func() { m.diskFails = false })
}

// diskHangs makes the saves of a machine not return.
func (w *world) diskHangs() {
	m := w.any()
	m.hangs = true
	d := w.between(time.Second, 40*time.Second)
	w.tell("the disk of %s hangs for %v", m.name, d)
	w.after(d, func() {
		m.hangs = false
		m.restart(500 * time.Millisecond) // if it has ended for that
	})
}

// saveFailed ends a process whose save came to an error.
func (p *process) saveFailed() {
	m := p.m
	m.w.tell("%s cannot save", m.name)
	m.w.hit("save failed")
	m.resumable = 0
	m.kill(true)
	m.failures++
	m.restart(m.w.between(0, 50*time.Millisecond) + min(100*time.Millisecond<<min(m.failures, 7), 10*time.Second)) // as the runner does
}

// A disk that has lost what its node had confirmed is a fault that raft survives once at a time, and while a majority of the
// others is there: so these faults wait for a healthy cluster, and the next fault waits until they are over.
const (
	diskTimeout = 15 * time.Second // for a healthy cluster
	diskLimit   = 60 * time.Second // for the node to be a member again
)

// oldDisk restores the folder of a machine from a copy that is some seconds old.
func (w *world) oldDisk() {
	m := w.any()
	img := m.disk.Image()
	if img == nil || !w.run(w.now+w.between(time.Second, 8*time.Second)) || m.raft == 0 {
		return
	}
	if w.chance(50) {
		w.loseDisk(m, "its folder is copied back from an older copy", func() error { return m.disk.Copy(img) })
	} else {
		w.loseDisk(m, "its disk is set back", func() error { return m.disk.Restore(img) })
	}
}

// oldDisks restores some machines from older copies while all are off, as after a disaster; at least one has all that was acknowledged.
func (w *world) oldDisks() {
	old := map[*machine]*simdisk.Image{}
	for _, m := range w.machines {
		old[m] = m.disk.Image()
	}
	if !w.run(w.now + w.between(0, 8*time.Second)) {
		return
	}
	for end := w.now + diskTimeout; w.unhealthy() != "" || !w.sameLogs(); {
		if w.now >= end || !w.run(w.now+time.Millisecond) {
			return
		}
	}
	n := len(w.machines)
	list := w.rng.Perm(n)[:1+w.rng.IntN(n-1)]
	// Where a majority was set back without a trace, and the others come too late, nobody can know.
	copied := len(list) >= quorum.Needed(w.fullVoters()) || w.chance(50)
	for _, i := range list {
		// A copy from when there were fewer voters is a majority of its own, such as that of a survivor of two.
		copied = copied || old[w.machines[i]] != nil && old[w.machines[i]].Voters() != w.fullVoters()
	}
	w.hit("disks lost")
	for _, m := range w.machines {
		m.powerOff("all machines lose power")
	}
	for _, i := range list {
		m := w.machines[i]
		if old[m] == nil || old[m].Identity().RaftID != m.raft {
			continue // it was another member then
		}
		restore := m.disk.Restore
		if copied {
			restore = m.disk.Copy
		}
		if err := restore(old[m]); err != nil {
			w.violate("contract", "%s: %v", m.name, err)
			return
		}
		m.diskLost = true
		w.tell("%s comes back from an older copy, of its folder: %v", m.name, copied)
	}
	w.topology()
	for _, m := range w.machines {
		w.after(w.between(0, 10*time.Second), m.powerOn)
	}
	w.regain("the disks were restored")
}

// sameLogs reports whether all disks hold the same log, and know the same term.
func (w *world) sameLogs() bool {
	var first [3]uint64
	for i, m := range w.machines {
		var last [3]uint64
		last[0], last[1] = m.disk.Image().Last()
		last[2], _, _ = m.disk.Image().Hard()
		if i == 0 {
			first = last
		}
		if last != first {
			return false
		}
	}
	return true
}

// regain waits until the machines whose disks had lost something are members again.
func (w *world) regain(why string) {
	lost := func(m *machine) bool { return m.diskLost }
	for end := w.now + diskLimit; slices.ContainsFunc(w.machines, lost); {
		if w.now >= end {
			w.violate("I9", "not all machines are members again %v after %s: %s", diskLimit, why, w.unhealthy())
		}
		if !w.run(w.now + 100*time.Millisecond) {
			return
		}
		for _, m := range w.machines {
			if p := m.proc; m.diskLost && p != nil && p.n.Fresh() && p.joined && w.unhealthy() == "" {
				m.diskLost = false // what was lost was not missed, or is there again, or it is a new member
				w.tell("%s is a member again", m.name)
			}
		}
	}
}

// wipedDisk empties the folder of a machine.
func (w *world) wipedDisk() {
	m := w.any()
	w.loseDisk(m, "its disk is wiped", func() error { return m.disk.Restore(nil) })
}

// damagedDisk spoils the folder of a machine, as a torn write does of which the checksums tell.
func (w *world) damagedDisk() {
	m := w.any()
	w.loseDisk(m, "its disk is damaged", func() error { return m.disk.Damage("torn write") })
}

// loseDisk does something to the disk of a machine while it has no power, and waits until it is a member again.
func (w *world) loseDisk(m *machine, why string, spoil func() error) {
	if len(w.machines) < 3 {
		return // one of two has the only copy
	}
	for end := w.now + diskTimeout; w.unhealthy() != ""; {
		if w.now >= end || !w.run(w.now+100*time.Millisecond) {
			return
		}
	}
	w.hit("disk lost")
	m.powerOff(why)
	if err := spoil(); err != nil {
		w.violate("contract", "%s: %v", m.name, err)
		return
	}
	m.diskLost = true
	w.topology()
	if !w.run(w.now + w.between(2*time.Second, 6*time.Second)) {
		return
	}
	m.powerOn() // unless the cluster has fenced it, and so switched it on
	w.regain(why)
}

// fullVoters is how many vote when all machines are there: two, or an odd number.
func (w *world) fullVoters() int {
	n := min(len(w.machines), quorum.MaxVoters)
	if n > 2 && n%2 == 0 {
		n--
	}
	return n
}

// unhealthy says what keeps the cluster from losing a disk; "" = nothing does.
func (w *world) unhealthy() string {
	for _, m := range w.machines {
		switch p := m.proc; {
		case p == nil:
			return m.name + " does not run"
		case m.diskFails || m.hangs || m.replacing || m.diskLost && !p.n.Fresh() || w.now < p.pausedUntil || p.leaving:
			return m.name + " is not well"
		case !p.n.Fresh():
			return m.name + " is not caught up"
		case len(p.n.Members().Voters) != w.fullVoters():
			return m.name + " does not see all vote that can"
		}
	}
	for _, k := range w.allPaths() {
		if p := w.net.path(k.from, k.to, k.link); p.cut+p.mute+p.noTCP+p.rejects > 0 {
			return "a path is cut"
		}
	}
	return ""
}

// replace has an administrator do what a node without a valid log needs: it is removed, its folder emptied, and it joins again as
// a new one.
func (m *machine) replace() {
	w := m.w
	if !m.on || m.replacing {
		return
	}
	m.replacing = true
	w.hit("node replaced")
	old := m.raft
	gone := func(s *command.State) bool {
		mem := s.Member(m.name)
		return mem == nil || mem.RaftID != uint64(old)
	}
	w.ledger.fenced(m) // by the word of the administrator: nothing has been started there since its power came back
	w.operator.do("removal of "+m.name, func(*command.State) *command.Entry {
		return &command.Entry{Kind: command.KindMemberRemove, MemberRemove: &command.MemberRemove{Name: m.name}}
	}, func(p *process, _ node.Reply) {
		if !gone(p.n.State()) {
			again := func() {
				m.replacing = false
				w.after(500*time.Millisecond, func() {
					if m.raft == old { // else it was replaced meanwhile
						m.replace()
					}
				})
			}
			if w.power.kind != fenceWatchdog {
				again()
				return
			}
			// Nothing but that word can settle a node that was lost before it reported its watchdog.
			w.operator.do("word for "+m.name, func(*command.State) *command.Entry {
				return &command.Entry{Kind: command.KindConfirmDown, ConfirmDown: &command.ConfirmDown{Node: m.name}}
			}, func(*process, node.Reply) { again() })
			return
		}
		m.disk = simdisk.New()
		w.join(m, nil)
	})
}
