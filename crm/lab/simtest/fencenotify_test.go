package simtest

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// A fencing stands for the demote and the stop of the promoted instance. The other instances are notified of both, in order and before
// the next promotion: also if the leader is lost with the fencing, and if one of two nodes decides on it without the log.
func TestNotificationsOfAFencing(t *testing.T) {
	for _, row := range []struct {
		name  string
		nodes int
		fault func(w *world, promoted *machine)
	}{
		{"one of two nodes is lost", 2, (*world).dark},
		{"one of three nodes is lost", 3, (*world).dark},
		{"the leader is lost during the fencing", 5, loseLeaderDuringFencing},
	} {
		t.Run(row.name, func(t *testing.T) {
			scriptedOf(t, row.nodes, func(w *world) {
				promoted := w.machineByName(w.ledger.holders(promotedRow)[0])
				other := w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m != promoted && m.clones("cp") == 1 })]
				j := w.watch(nil)
				row.fault(w, promoted)
				if w.reach(2*time.Minute, "another instance is promoted", func() bool { return len(j.of("promote", "cp", "")) > 0 }) {
					wantNotifiedOfFencing(w, *j, promoted.name, other.name) // the next promoted instance may be a new one
				}
				w.scriptAgent = nil
				w.lit(promoted)
			})
		})
	}
}

// loseLeaderDuringFencing takes the power from a machine, and ends the leader's process as soon as the fencing has been dispatched.
func loseLeaderDuringFencing(w *world, m *machine) {
	w.dark(m)
	dispatched := func() bool {
		leader := w.leader()
		return leader != nil && slices.ContainsFunc(leader.proc.n.State().Pending, func(p command.Pending) bool { return p.Target == m.name })
	}
	if w.reach(time.Minute, "the fencing is dispatched", dispatched) {
		leader := w.leader()
		leader.kill(true)
		leader.restart(100 * time.Millisecond)
	}
}

// An instance on a remote node is notified as the others are, also if its connection was on the fenced member.
func TestNotificationsOfAFencing_OnARemoteNode(t *testing.T) {
	for _, relay := range []bool{false, true} {
		withRemotes(t, func(w *world) {
			for _, k := range []cib.Constraint{{Node: "r1", Role: "Promoted"}, {Node: "r2"}, {Node: "g1"}} {
				k.Kind, k.ID, k.Resource, k.Score = cib.Location, "not-"+k.Node, "p-clone", "-INFINITY"
				w.operator.do(k.ID, func(s *command.State) *command.Entry {
					return config(s, cib.Change{Kind: cib.KindConstraint, ID: k.ID, Object: &cib.Object{Constraint: &k}})
				}, nil)
			}
			w.prefer("p-clone", "r1")
			w.run(w.now + 20*time.Second)
			promoted, remote := w.machineByName(w.ledger.holders(promotedRow)[0]), w.machineByName("r1")
			w.want(promoted.remote == nil && remote.clones("cp") == 1, "%s is promoted, and r1 has %d instances", promoted.name, remote.clones("cp"))
			if relay {
				w.prefer("r1", promoted.name)
			} else {
				w.operator.ban("r1", promoted.name, true)
			}
			w.run(w.now + 5*time.Second)
			j := w.watch(nil)
			w.dark(promoted)
			if w.reach(2*time.Minute, "another instance is promoted", func() bool { return len(j.of("promote", "cp", "")) > 0 }) {
				wantNotifiedOfFencing(w, *j, promoted.name, "r1")
			}
			w.scriptAgent = nil
			w.lit(promoted)
		})
	}
}

// wantNotifiedOfFencing checks what the instance on a node has been notified of until the next promotion. A notification may be repeated.
func wantNotifiedOfFencing(w *world, j journal, fenced, node string) {
	promote := j.of("promote", "cp", "")[0]
	var got []string
	for _, s := range j {
		if s.node == node && s.at <= promote.at && s.req.Operation == agents.OpNotify && slices.Contains(notified(&s.req), fenced) {
			got = append(got, s.what())
		}
	}
	want := []string{"pre-demote", "post-demote", "pre-stop", "post-stop"}
	w.want(slices.Equal(slices.Compact(got), want), "before the promotion %s was notified of %s by %v, want %v", node, fenced, got, want)
}
