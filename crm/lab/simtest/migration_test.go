package simtest

import (
	"cmp"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
)

// TestMigration_SourceIsLost: the source of a live migration is cut off, and the service reaches the target before the source is fenced. A stop
// there before that would find nothing, and the service would then run twice (I1).
func TestMigration_SourceIsLost(t *testing.T) {
	for seed := uint64(1); seed <= 6; seed++ {
		cfg := Config{Seed: seed, Nodes: 5, kind: []fenceKind{fenceStatus, fenceWatchdog}[seed%2], script: func(w *world) {
			source := w.machineByName(w.ledger.holders("vm")[0])
			w.migrates, w.power.slow = 5*time.Second, 3*time.Second
			w.operator.ban("vm", source.name, true)
			var target string
			for end := w.now + 10*time.Second; target == "" && w.now < end && w.run(w.now+10*time.Millisecond); {
				for _, id := range source.runOrder {
					target += source.runs[id].req.Meta["migrate_target"]
				}
			}
			w.want(target != "", "vm does not migrate")
			w.migrates = 0
			w.cutFor(40*time.Second, source.paths(true, true))
			w.operator.ban("vm", target, true)
			w.run(w.now + 39*time.Second)
			holders := w.ledger.holders("vm")
			w.want(len(holders) == 1 && holders[0] != target, "vm runs on %v", holders)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// A live migration is completed although the cluster has come to prefer another target, also when a decision falls between its steps.
func TestMigration_AnotherTargetMeanwhile(t *testing.T) {
	for seed := uint64(1); seed <= 8; seed++ {
		cfg := Config{Seed: seed, Nodes: 4, kind: fenceStatus, script: func(w *world) {
			source := w.holder("vm")
			w.thinking, w.migrates = maxThinking, 5*time.Second // the clients keep the leader deciding
			target := ""
			operations := w.watch(func(s *seen, _ *time.Duration, _ *agents.ExitCode) {
				target = cmp.Or(target, s.req.Meta["migrate_target"])
			})
			w.operator.standby(source.name, true)
			if !w.reach(10*time.Second, "vm migrates", func() bool { return target != "" }) {
				return
			}
			w.operator.ban("vm", target, true)
			w.run(w.now + 20*time.Second)
			w.migrates = 0
			w.want(len(operations.of("start", "vm", "")) == 0, "vm was restarted")
			on := w.ledger.holders("vm")
			w.want(len(on) == 1 && on[0] != source.name && on[0] != target, "vm runs on %v", on)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// The target of a migration is fenced, and the service starts on the source again. The target boots without a network, and probes by itself.
// That must not pass for a probe from before the migration, which would then be completed while the service runs on its source.
func TestMigration_TargetReturnsWithoutQuorum(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		scriptedOf(t, nodes, func(w *world) {
			source := w.holder("vm")
			w.operator.ban("vm", source.name, true)
			w.run(w.now + 10*time.Second)
			target := w.holder("vm")
			w.operator.ban("vm", "", false)
			for _, m := range w.machines {
				if m != source && m != target {
					w.operator.standby(m.name, true)
				}
			}
			w.dark(target)
			w.reach(time.Minute, "vm runs on its source again", func() bool { return source.service("vm").settled })
			w.cutAll(20*time.Second, false, target)
			w.lit(target)
			stops := source.service("vm").stops
			w.run(w.now + 19*time.Second)
			w.prefer("vm", source.name)
			w.run(w.now + 20*time.Second)
			w.want(source.service("vm").stops == stops, "vm was stopped on %s", source.name)
		})
	}
}

// The target of a slow migration is fenced and is back before that ends. The next decision has chosen another target meanwhile, and must not take the
// migration that is under way for its own: it would go on at a node to which nothing was sent (I11).
func TestMigration_TargetIsFencedMeanwhile(t *testing.T) {
	scriptedOf(t, 5, func(w *world) {
		source, target := w.holder("vm"), ""
		w.migrates = 15 * time.Second
		w.watch(func(s *seen, _ *time.Duration, _ *agents.ExitCode) {
			target = cmp.Or(target, s.req.Meta["migrate_target"])
		})
		w.operator.standby(source.name, true)
		if !w.reach(10*time.Second, "vm migrates", func() bool { return target != "" }) {
			return
		}
		w.migrates = 0
		w.operator.ban("vm", target, true)
		w.machineByName(target).powerOff("it loses power")
		w.run(w.now + 40*time.Second)
		w.want(w.provided("vm"), "vm does not work")
	})
}
