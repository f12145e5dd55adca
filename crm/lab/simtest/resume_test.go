package simtest

import (
	"testing"
	"time"
)

// TestTwoNodes_ProcessEndsWhileItFences: the survivor's process ends before it has gone on alone. The next one finishes that, and the
// services that run there are left alone.
func TestTwoNodes_ProcessEndsWhileItFences(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		cfg := Config{Seed: seed, Nodes: 2, watchdogs: seed%3 == 0, kind: []fenceKind{fenceStatus, fenceList}[seed%2], script: func(w *world) {
			stays, dies := w.pair()
			w.power.slow = time.Second
			w.dark(dies)
			w.run(w.now + w.between(0, 2500*time.Millisecond))
			stays.kill(true)
			stays.restart(100 * time.Millisecond)
			for p, end := stays.lives+1, w.now+25*time.Second; w.now < end && w.run(w.now+100*time.Millisecond); {
				w.want(stays.lives == p && stays.proc != nil && !stays.proc.n.Alone(), "%s stops its services, or was reset", stays.name)
			}
			w.want(w.runsOn(stays), "%s does not run everything", stays.name)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// TestTwoNodes_ProcessesEndDuringACut: one or both are started anew while they are cut from each other. Exactly one goes on.
func TestTwoNodes_ProcessesEndDuringACut(t *testing.T) {
	for which := 1; which <= 3; which++ {
		scripted(t, func(w *world) {
			a, b := w.pair()
			w.shortenTurns()
			w.cutFor(3*shortTurn+20*time.Second, both(a, b))
			for i, m := range []*machine{a, b} {
				if which&(1<<i) != 0 {
					m.kill(true)
					m.restart(100 * time.Millisecond)
				}
			}
			w.run(w.now + 3*shortTurn + 19*time.Second)
			w.want(len(w.power.log) == 1 && (w.runsOn(a) || w.runsOn(b)), "nobody runs everything; fencings: %v", w.power.log)
		})
	}
}

// TestTwoNodes_NoResumeAfterGoodbye: a node said goodbye without the log, so the other one may have gone on. Its next process waits.
func TestTwoNodes_NoResumeAfterGoodbye(t *testing.T) {
	scripted(t, func(w *world) {
		a, b := w.pair()
		w.power.refuse = true
		b.setApart(false, true)
		w.run(w.now + 10*time.Second) // nobody leads any more, and takes its vote
		b.leavesForGood()
		for end := w.now + 40*time.Second; b.proc != nil && w.now < end && w.run(w.now+100*time.Millisecond); {
		}
		w.run(w.now + 500*time.Millisecond)
		w.cutFor(40*time.Second, both(a, b))
		w.power.refuse, b.noProcess = false, false
		b.start()
		w.run(w.now + 39*time.Second)
		w.want(a.on && w.leader() == a, "%s does not lead; fencings: %v", a.name, w.power.log)
	})
}

// TestTwoNodes_OneDiskHangs: the healthy one fences the other, and its own services run on meanwhile.
func TestTwoNodes_OneDiskHangs(t *testing.T) {
	for _, leads := range []bool{true, false} {
		scripted(t, func(w *world) {
			sick, well := w.pair()
			if !leads {
				sick, well = well, sick
			}
			sick.hangs = true
			for end := w.now + 14*time.Second; w.now < end && len(w.power.log) == 0 && w.run(w.now+100*time.Millisecond); {
				w.want(!well.proc.n.Alone(), "%s stops its services", well.name)
			}
			w.want(len(w.power.log) == 1 && w.power.log[0].target == sick.name, "fencings: %v, want one of %s", w.power.log, sick.name)
		})
	}
}

// TestTwoNodes_FencedOnce: the log of the survivor has a process of the other one that was never admitted for want of its vote. The
// fencing has ended that, too.
func TestTwoNodes_FencedOnce(t *testing.T) {
	scripted(t, func(w *world) {
		well, sick := w.pair()
		sick.kill(true)
		sick.hangs = true
		sick.start()
		w.run(w.now + 2*time.Second)
		w.dark(sick)
		w.run(w.now + 20*time.Second)
		w.want(len(w.power.log) == 1 && w.runsOn(well), "fencings: %v, want one", w.power.log)
	})
}
