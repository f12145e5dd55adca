package simtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// undisturbed runs for a while in which no machine may be fenced or look after itself.
func (w *world) undisturbed(d time.Duration) {
	fenced, alone := len(w.power.log), w.hits["node alone"]
	w.run(w.now + d)
	w.want(len(w.power.log) == fenced, "fencings: %v", w.power.log[fenced:])
	w.want(w.hits["node alone"] == alone, "a node stopped its services for want of quorum")
}

// TestSlowDisks: slow disks stop no service, the status names them, and leadership moves only to a better node.
func TestSlowDisks(t *testing.T) {
	for _, nodes := range []int{2, 3, 5} {
		for _, who := range []string{"leader", "follower", "all"} {
			for _, save := range []time.Duration{time.Second, slowestSave} {
				if nodes == 5 && save == time.Second {
					continue
				}
				t.Run(fmt.Sprintf("%d/%s/%v", nodes, who, save), func(t *testing.T) {
					cfg := Config{Seed: uint64(nodes), Nodes: nodes, kind: fenceStatus, script: func(w *world) { w.withSlowDisks(who, save) }}
					fail(t, simulate(t, cfg), cfg)
				})
			}
		}
	}
}

func (w *world) withSlowDisks(who string, save time.Duration) {
	old := w.leader()
	slowed := map[string][]*machine{"leader": {old}, "follower": {w.machines[(old.index+1)%len(w.machines)]}, "all": w.machines}[who]
	w.slowDisks(save, slowed...)
	elections := w.hits["leader"]
	if w.undisturbed(45 * time.Second); w.err != nil {
		return
	}
	want := 0
	if who == "leader" && len(w.machines) > 2 {
		want = 1
	}
	w.want(w.hits["leader"]-elections == want, "the leader changed %d times, want %d", w.hits["leader"]-elections, want)
	for _, m := range w.machines {
		text := strings.Join(m.proc.n.Warnings(), "; ")
		for _, o := range w.machines {
			named := strings.Contains(text, "the disk of "+o.name+" is slow")
			w.want(named == slices.Contains(slowed, o), "%s warns %q, which is wrong about %s", m.name, text, o.name)
		}
	}
}

// TestSlowElection: the leader is lost where votes take seconds. The others elect one, and keep their services meanwhile.
func TestSlowElection(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		for i, tc := range []struct{ save, trip time.Duration }{
			{usualFsync, 800 * time.Millisecond}, {usualFsync, slowestTrip}, {800 * time.Millisecond, 0}, {3 * time.Second, 0},
			{slowestSave, 0}, {slowestSave, slowestTrip},
		} {
			t.Run(fmt.Sprintf("%d/save=%v/trip=%v", nodes, tc.save, tc.trip), func(t *testing.T) {
				cfg := Config{Seed: uint64(i + 1), Nodes: nodes, kind: fenceStatus, script: func(w *world) {
					w.slowDisks(tc.save, w.machines...)
					w.slowLinks(tc.trip)
					w.undisturbed(10 * time.Second)
					if w.want(w.leader() != nil, "nobody leads before the loss"); w.err != nil {
						return
					}
					alone := w.hits["node alone"]
					w.dark(w.leader())
					// Each of two rounds of votes, and the first entry, may wait for one save and take another.
					limit := 3*time.Second + 8*(tc.save+tc.trip)
					for end := w.now + limit; w.leader() == nil && w.run(w.now+100*time.Millisecond); {
						w.want(w.now < end, "there is no leader after %v", limit)
					}
					w.run(w.now + 10*time.Second)
					w.want(w.hits["node alone"] == alone, "a node stopped its services during the election")
				}}
				fail(t, simulate(t, cfg), cfg)
			})
		}
	}
}

// TestSlowElection_HoldsNoMinority: a voter that is cut off in the middle of a slow election stops its services in time (I8),
// also when it still hears the others.
func TestSlowElection_HoldsNoMinority(t *testing.T) {
	for _, deaf := range []bool{true, false} {
		cfg := Config{Seed: 1, Nodes: 5, kind: fenceStatus, script: func(w *world) {
			w.slowDisks(slowestSave, w.machines...)
			w.run(w.now + 10*time.Second)
			old := w.leader()
			m := w.machines[(old.index+1)%4] // the last one may be a witness
			w.dark(old)
			w.run(w.now + 8*time.Second)
			w.want(w.leader() == nil && !m.proc.n.Alone(), "%s is not electing", m.name)
			w.cutFor(forGood, m.paths(deaf, true))
			w.run(w.now + 11*time.Second)
			w.want(m.proc == nil || m.proc.n.Alone(), "%s, which nobody hears, keeps its services", m.name)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

// TestSlowElection_NoLease: an election keeps services running, but not the watchdog from resetting the machine.
func TestSlowElection_NoLease(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 3, kind: fenceWatchdog, script: func(w *world) {
		old := w.leader()
		m := w.machines[(old.index+1)%2]
		w.dark(old)
		w.slowDisks(slowestSave, w.machines...)
		w.run(w.now + 100*time.Millisecond)
		lease := m.feedUntil
		w.run(w.now + 6*time.Second)
		w.want(w.leader() == nil, "the election is over")
		w.want(m.feedUntil <= lease, "the lease of %s grew by %v without a leader", m.name, m.feedUntil-lease)
	}}
	fail(t, simulate(t, cfg), cfg)
}

// slow is the configuration of a seed in which disks, links and the fence device are slow for good.
func slow(seed uint64) Config {
	return Config{Seed: seed, Nodes: 2 + int(seed%5), Slow: true}
}

// TestSlowWorlds: whatever is slow, nothing is stopped or fenced for it, and services come back after a fault.
func TestSlowWorlds(t *testing.T) {
	for seed := uint64(1); seed <= 8; seed++ {
		cfg := slow(seed)
		fail(t, simulate(t, cfg), cfg)
	}
}

// TestDiskLosses_EvenSizes: disks are lost where one of the nodes has no vote.
func TestDiskLosses_EvenSizes(t *testing.T) {
	for _, nodes := range []int{4, 6} {
		cfg := Config{Seed: 1, Nodes: nodes, script: func(w *world) {
			w.oldDisk()
			w.oldDisks()
			w.wipedDisk()
		}}
		r := simulate(t, cfg)
		fail(t, r, cfg)
		if r.Hits["disk lost"] != 2 || r.Hits["disks lost"] != 1 {
			t.Errorf("%d nodes lost single disks %d times and several %d times, want 2 and 1", nodes, r.Hits["disk lost"], r.Hits["disks lost"])
		}
	}
}
