package simtest

import (
	"slices"
	"testing"
	"time"
)

// Two nodes with a tie-breaker go through random faults, with each kind of fencing, and with watchdogs alone.
func TestTieBreaker_RandomFaults(t *testing.T) {
	claims := 0
	for i := range max(10, *manyFlag) {
		cfg := usual(*fromFlag + 6001 + i)
		if cfg.Nodes, cfg.tieBreaker = 2, true; i%2 == 0 {
			cfg.kind = fenceWatchdog
		}
		r := simulate(t, cfg)
		fail(t, r, cfg)
		claims += r.Hits["claim written"]
	}
	if claims == 0 {
		t.Error("no seed had a claim")
	}
}

// Nobody waits for a turn, whichever node hangs, and each split has a round of its own.
func TestTieBreaker_NoTurns(t *testing.T) {
	twoWith(t, Config{kind: fenceNoReboot, tieBreaker: true}, func(w *world) {
		for i := range 2 {
			hangs, stays := w.pair()
			if i == 1 {
				hangs, stays = stays, hangs
			}
			hangs.proc.pause(time.Minute)
			w.run(w.now + 5*time.Second)
			w.want(len(w.power.log) == i+1 && w.power.log[i].by == stays.name, "fencings: %v", w.power.log)
			w.run(w.now + 50*time.Second)
		}
		w.power.slow = 30 * time.Second
		w.split(50 * time.Second)
		w.power.slow = 0
	})
}

// A split that heals before anybody is fenced uses its round up: the loser of that one can win the next.
func TestTieBreaker_RoundIsUsedUp(t *testing.T) {
	twoWith(t, Config{kind: fenceNoReboot, tieBreaker: true}, func(w *world) {
		winner, loser := w.pair()
		w.power.refuse = true
		loser.proc.pause(4 * time.Second)
		w.run(w.now + 20*time.Second)
		w.power.refuse = false
		w.want(w.hits["claim written"] == 1, "%d claims", w.hits["claim written"])
		w.dark(winner)
		w.run(w.now + 15*time.Second)
		w.want(w.runsOn(loser), "%s does not run everything", loser.name)
		w.lit(winner)
	})
}

// Losing the tie-breaker disturbs nothing. A split without it, or without its answers, is settled by turns.
func TestTieBreaker_Lost(t *testing.T) {
	twoWith(t, Config{kind: fenceNoReboot, tieBreaker: true}, func(w *world) {
		w.tieBreaker.down, w.tieBreaker.mute = w.cfg.Seed%2 == 0, true
		w.run(w.now + 10*time.Second)
		w.want(w.hits["switch asked"] == 0, "a node was fenced")
		w.setProperty("fencing-timeout", "12s")
		w.power.slow = 10 * time.Second
		w.split(6*39*time.Second + 25*time.Second)
		w.power.slow, w.tieBreaker.down, w.tieBreaker.mute = 0, false, false
	})
}

// With watchdogs and no fence device the loser is reset, and the winner starts its services only after that (I1, I2).
func TestTieBreaker_Watchdogs(t *testing.T) {
	twoWith(t, Config{kind: fenceWatchdog, tieBreaker: true}, func(w *world) {
		w.cutFor(30*time.Second, both(w.machines[0], w.machines[1]))
		w.run(w.now + 29*time.Second)
		w.want(w.hits["reset by watchdog"] == 1 && slices.ContainsFunc(w.machines, w.runsOn), "%d resets, or nobody runs everything", w.hits["reset by watchdog"])
		w.run(w.now + 30*time.Second)
		stays, goes := w.pair()
		w.terminate(goes)
		w.run(w.now + 25*time.Second)
		w.want(w.hits["reset by watchdog"] == 2 && stays.proc != nil && stays.proc.n.Quorate(), "%d resets after a fencing by request", w.hits["reset by watchdog"])
	})
}

// After a boot, a node continues alone if the other has not, and waits if it has: by a fencing, or by an administrator's word.
func TestTieBreaker_Boot(t *testing.T) {
	waits := func(w *world, m *machine) {
		fencings := len(w.power.log)
		w.lit(m)
		w.run(w.now + 45*time.Second)
		w.want(len(w.power.log) == fencings && len(w.held(m)) == 0, "%s runs %v; fencings: %v", m.name, w.held(m), w.power.log)
		w.dark(m)
	}
	continues := func(w *world, m *machine) {
		fencings := len(w.power.log)
		w.lit(m)
		w.run(w.now + 45*time.Second)
		w.want(len(w.power.log) == fencings+1 && w.runsOn(m), "%s runs %v; fencings: %v", m.name, w.held(m), w.power.log)
		w.dark(m)
	}
	splitBrain(t, Config{Seed: 1, Nodes: 2, kind: fenceStatus, tieBreaker: true}, func(w *world) {
		a, b := w.pair()
		w.dark(a)
		w.dark(b)
		continues(w, b)
		waits(w, a)
		continues(w, b)

		w.lit(a)
		w.run(w.now + 30*time.Second)
		p := a.proc
		p.input(func() {
			_, err := p.n.Recover(p.now(), p.wall(), []string{b.name}, "uid:0")
			w.want(err == nil, "recover: %v", err)
		})
		w.run(w.now + 15*time.Second)
		w.dark(a)
		waits(w, b)
		continues(w, a)
	})
}

// In maintenance nobody is reset, since nobody would take over.
func TestTieBreaker_WatchdogsInMaintenance(t *testing.T) {
	twoWith(t, Config{kind: fenceWatchdog, tieBreaker: true}, func(w *world) {
		w.setProperty("maintenance-mode", "true")
		w.cutFor(30*time.Second, both(w.machines[0], w.machines[1]))
		w.run(w.now + 40*time.Second)
		w.want(w.hits["reset by watchdog"] == 0, "%d resets", w.hits["reset by watchdog"])
		w.setProperty("maintenance-mode", "false")
	})
}
