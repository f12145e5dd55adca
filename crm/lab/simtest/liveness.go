package simtest

import (
	"math/bits"
	"time"
)

// Limits of invariant I19.
const (
	coreSettles = 20 * time.Second // until a core counts: an election, a fencing, catching up
	writeLimit  = 5 * time.Second  // for a request that a node of the core has taken
)

// maxNodes is the size of the largest cluster that can be judged.
const maxNodes = 9

// core is a majority of the voters that is fully connected, with processes that run and disks that work, however slowly: whatever the
// others do, it has to get on.
type core struct {
	members uint          // bit per machine
	life    [maxNodes]int // of the processes
	since   time.Duration // when it came to be
}

// sound reports whether the machine can belong to a core.
func (m *machine) sound() bool {
	p := m.proc
	return p != nil && m.w.now >= p.pausedUntil && !p.leaving && !m.refused && !m.mute && !m.diskFails && !m.hangs && !m.diskLost
}

// clear reports whether packets pass between two machines on all links, both ways and without loss.
func (n *network) clear(a, b *machine) bool {
	for _, k := range both(a, b) {
		if p := n.path(k.from, k.to, k.link); p.cut+p.mute+p.loss+p.noTCP+p.rejects > 0 {
			return false
		}
	}
	return true
}

// liveness checks I19. It is called once a second, and at each cut, which may be shorter.
func (c *checker) liveness() {
	w := c.w
	best, lives := c.largestCore()
	if best != c.core.members || lives != c.core.life {
		c.core = core{members: best, life: lives, since: w.now}
	}
	pace := w.recentPace()
	settled := c.core.since + coreSettles + paceOfElection*pace
	if best == 0 || w.now < settled {
		return
	}
	w.hit("core at work")
	for _, cl := range w.clients {
		if cl.waiting && best&(1<<cl.proc.m.index) != 0 && w.now > max(cl.asked, settled)+writeLimit+paceOfWrite*pace {
			w.violate("I19", "%s has waited for %v for an answer of %s, though a majority of the voters is well and connected for %v",
				cl.id, w.now-cl.asked, cl.proc.m.name, w.now-c.core.since)
		}
	}
}

// largestCore finds the core with the most members; 0 = there is none.
func (c *checker) largestCore() (best uint, lives [maxNodes]int) {
	w := c.w
	if len(w.machines) > len(lives) { // all subsets are tried, so I19 is for small clusters
		return 0, lives
	}
	if w.net.loss+w.net.late > 0 {
		return 0, lives
	}
	voters := w.voters()
	for set := uint(1)<<len(w.machines) - 1; set > 0; set-- {
		if bits.OnesCount(set) < bits.OnesCount(best) {
			continue
		}
		votes := 0
		ok := true
		for i, m := range w.machines {
			if set&(1<<i) == 0 {
				continue
			}
			ok = ok && m.sound()
			for _, v := range voters {
				if v == m.raft {
					votes++
				}
			}
			for j, o := range w.machines[:i] {
				ok = ok && (set&(1<<j) == 0 || w.net.clear(m, o))
			}
		}
		if ok && 2*votes > len(voters) {
			best = set
		}
	}
	for i, m := range w.machines {
		if best&(1<<i) != 0 {
			lives[i] = m.lives
		}
	}
	return best, lives
}
