package simtest

import (
	"testing"
	"time"
)

// TestRefused: who is heard but takes no part in the log gets nothing, loses what it runs, and stops that by itself when nobody can fence it.
func TestRefused(t *testing.T) {
	for name, apart := range map[string][2]bool{"refused": {true, false}, "log unheard": {false, true}} {
		t.Run(name, func(t *testing.T) {
			scriptedOf(t, 3, func(w *world) {
				m := w.busiest()
				w.power.refuse = true
				m.setApart(apart[0], apart[1])
				w.run(w.now + 30*time.Second)
				for _, name := range sortedServices(m) {
					w.want(!m.services[name].active, "%s still runs %s, though it takes no part in the log", m.name, name)
				}
				w.power.refuse = false
				w.run(w.now + 25*time.Second)
				for _, name := range exclusives {
					h := w.ledger.holders(name)
					w.want(len(h) == 1 && h[0] != m.name, "%s is active on %v while %s takes no part in the log", name, h, m.name)
				}
			})
		})
	}
}

// TestRefused_Restart: a node that is refused from its start on never joins, and nothing is moved to it.
func TestRefused_Restart(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		m := w.busiest()
		m.kill(true)
		m.setApart(true, false)
		m.restart(0)
		w.run(w.now + 45*time.Second)
		for _, name := range exclusives {
			h := w.ledger.holders(name)
			w.want(len(h) == 1 && h[0] != m.name, "%s is active on %v while %s takes no part in the log", name, h, m.name)
		}
	})
}

// busiest is the machine on which most runs, but not the leader.
func (w *world) busiest() (best *machine) {
	most := -1
	for _, m := range w.machines {
		n := 0
		for _, name := range sortedServices(m) {
			if m.services[name].active {
				n++
			}
		}
		if m != w.leader() && n > most {
			best, most = m, n
		}
	}
	return best
}

// TestRefused_Leader: new processes of the others, which are given time to speak, do not prolong the time of a leader that reaches nobody.
func TestRefused_Leader(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		w.run(w.now + w.between(0, 5*time.Second)) // raft looks for its quorum that often
		m, other := w.leader(), w.busiest()
		w.power.refuse = true
		m.setApart(false, true)
		w.run(w.now + 4*time.Second)
		other.kill(true)
		other.restart(0)
		w.run(w.now + 6500*time.Millisecond)
		w.want(m.proc == nil || m.proc.n.Alone() || m.lives > 1 && m.proc.began > m.lostAt, "%s still counts on its quorum", m.name)
	})
}
