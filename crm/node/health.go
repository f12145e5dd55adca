package node

import (
	"time"

	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/membership"
)

// Limits of what a node puts up with from its own machine.
const (
	// slowSave and slowTick are what counts as slow. A leader with slowSavesInRow such saves, or slowEvents such ticks within
	// slowWindow, hands over to a better node, but not earlier than leadAtLeast after it was elected.
	slowSavesInRow = 3
	slowSave       = 500 * time.Millisecond
	slowTick       = 200 * time.Millisecond
	slowEvents     = 8
	slowWindow     = 10 * time.Second
	leadAtLeast    = 30 * time.Second
)

// health is what a node notices of its own machine. It needs no disk for that.
type health struct {
	saving  membership.Instant // when the save under way was given out; 0 = there is none
	due     membership.Instant // when Tick was to be called
	slow    []membership.Instant
	leading membership.Instant // since when; 0 = it does not lead
	told    bool               // the others are told that the storage does not answer

	// lastSave is how long the newest save took, and savedAt when it ended. slowSaves counts the slow ones in a row up to it.
	lastSave  time.Duration
	savedAt   membership.Instant
	slowSaves int
}

// StorageSilent is for how long the storage owes an answer to a save; 0 = it owes none. Whoever guards this node from outside, such as a
// watchdog, ends it when that goes on for too long.
func (n *Node) StorageSilent() time.Duration {
	if n.health.saving == 0 {
		return 0
	}
	return n.now.Sub(n.health.saving)
}

// stalled reports whether this node cannot work because its storage or its runner does not answer.
func (n *Node) stalled() bool { return n.storageStalled() || n.runner.hangs }

func (n *Node) storageStalled() bool { return n.StorageSilent() >= n.mem.limits.StorageSilent }

// saves notes that a save was given out.
func (h *health) saves(now membership.Instant) { h.saving = max(now, 1) }

// saved notes that a save has ended.
func (h *health) saved(now membership.Instant) {
	h.lastSave, h.savedAt = now.Sub(h.saving), now
	h.saving = 0
	if h.lastSave < slowSave {
		h.slowSaves = 0
		return
	}
	h.slowSaves++
}

// saveMemory is how long the newest save stands for the speed of the disk.
const saveMemory = time.Minute

// ownReport says how slow this node is.
func (n *Node) ownReport() report {
	h := &n.health
	r := report{save: n.StorageSilent()}
	if n.now < h.savedAt.Add(saveMemory) {
		r.save = max(r.save, h.lastSave)
	}
	if r.save < slowSave {
		r.save = 0
	}
	r.slowDisk = r.save >= timing.HandOver || r.save > 0 && h.slowSaves >= slowSavesInRow
	r.starved = len(h.slow) >= slowEvents && n.now.Sub(h.slow[0]) < slowWindow
	return r
}

// ticked notes a call of Tick.
func (h *health) ticked(now membership.Instant) {
	if h.due != 0 && now.Sub(h.due) >= slowTick {
		h.isSlow(now)
	}
	h.due = 0
}

func (h *health) isSlow(now membership.Instant) {
	if len(h.slow) >= slowEvents {
		h.slow = append(h.slow[:0], h.slow[1:]...)
	}
	h.slow = append(h.slow, now)
}

// examine lets a leader whose machine is slow hand over to a better voter, and tells when the storage stops or begins to answer.
func (n *Node) examine() {
	h := &n.health
	if stalled := n.storageStalled(); stalled != h.told {
		h.told = stalled
		if stalled {
			n.note(Warn, "the storage does not answer: this node takes no part until it does", "for", n.StorageSilent().Round(time.Second))
		} else {
			n.note(Info, "the storage answers again")
		}
		n.mem.local()
	}
	if n.con.role.State != replica.Leader {
		h.leading = 0
		return
	}
	if h.leading == 0 {
		h.leading = max(n.now, 1)
	}
	own := n.ownReport()
	often := (own.slowDisk || own.starved) && n.now >= h.leading.Add(leadAtLeast)
	if !often && n.StorageSilent() < timing.HandOver || n.mem.justAsked() {
		return
	}
	if to := n.betterLeader(); to != 0 && n.mem.transfer(to) {
		n.note(Warn, "this machine is slow: another node is to lead", "to", n.nameOf(to), "save", own.save.Round(time.Millisecond), "starved", own.starved)
	}
}

// nextExam is when examine has something to do by itself.
func (n *Node) nextExam() membership.Instant {
	h := &n.health
	next := membership.Instant(1<<63 - 1)
	if h.saving == 0 {
		return next
	}
	for _, limit := range [...]time.Duration{slowSave, timing.HandOver, n.mem.limits.StorageSilent} {
		if at := h.saving.Add(limit); at > n.now {
			next = min(next, at)
		}
	}
	if n.con.role.State == replica.Leader && n.StorageSilent() >= timing.HandOver {
		next = min(next, n.now.Add(askAgain)) // nobody could take over yet
	}
	return next
}
