package simtest

import (
	"testing"
	"time"
)

// TestBlackout: a node was lost and could not be fenced when all machines lost their power. They boot, and it is waited for: the order of
// before would only end its boot. When it does not come, it is fenced.
func TestBlackout(t *testing.T) {
	for name, comes := range map[string]bool{"it boots": true, "it stays off": false} {
		t.Run(name, func(t *testing.T) {
			scriptedOf(t, 3, func(w *world) {
				if w.power.kind == fenceWatchdog {
					return // nobody switches it off
				}
				m := w.busiest()
				w.power.refuse = true
				m.powerOff("it loses power for good")
				m.noPower = true
				w.topology()
				w.run(w.now + 8*time.Second)
				w.blackout()
				w.run(w.now + 2*time.Second) // for orders that the switch has got
				w.power.refuse = false
				fences := len(w.power.log)
				for end := w.now + 25*time.Second; w.now < end && w.leader() == nil; {
					w.run(w.now + 100*time.Millisecond)
				}
				w.run(w.now + 5*time.Second)
				m.noPower = !comes
				m.powerOn()
				w.run(w.now + 35*time.Second)
				if comes {
					w.want(len(w.power.log) == fences, "%s was fenced while it booted", m.name)
				}
				for _, name := range exclusives {
					w.want(len(w.ledger.holders(name)) == 1, "%s does not run %v after all machines have lost their power", name, w.now-w.blackAt)
				}
				m.noPower = false
			})
		})
	}
}

// TestBlackout_DatabaseBootsLast: the log still says that the database runs on the machine that is not back yet. What is ordered after it
// does not start on that word (I11).
func TestBlackout_DatabaseBootsLast(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		m := w.machineByName(w.ledger.holders("db3")[0])
		w.operator.ban("site", m.name, true)
		w.finish()
		m.noPower = true
		w.blackout()
		w.run(w.now + 30*time.Second)
		w.lit(m)
		w.operator.ban("site", "", false)
	})
}

// TestBlackout_DatabaseIsHalfBack: nor does it start when that machine is heard and cannot join.
func TestBlackout_DatabaseIsHalfBack(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		m := w.machineByName(w.ledger.holders("db3")[0])
		w.operator.ban("site", m.name, true)
		w.finish()
		w.blackout()
		for _, k := range w.allPaths() {
			if k.to == m.id {
				w.net.path(k.from, k.to, k.link).mute++
			}
		}
		w.run(w.now + 30*time.Second)
	})
}
