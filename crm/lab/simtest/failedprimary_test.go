package simtest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
)

// failPrimary breaks the promoted instance, and with demoteFails its next demote too. It returns when an instance is
// promoted again.
func failPrimary(w *world, demoteFails bool) (failed string, j *journal) {
	failed = w.ledger.holders(promotedRow)[0]
	w.machineByName(failed).services["cp"].broken = true
	j = w.watch(func(s *seen, _ *time.Duration, rc *agents.ExitCode) {
		if s.req.Resource == "cp" && s.what() == "demote" && demoteFails {
			demoteFails, *rc = false, agents.RCGeneric
		}
	})
	w.reach(time.Minute, "an instance is promoted again", func() bool { return len(j.of("post-promote", "cp", "")) > 0 })
	w.scriptAgent = nil
	return failed, j
}

// The monitor of the promoted role is cancelled when its instance gives the role up. Its failure must outlast that, or the
// status shows a failover without its cause.
func TestFailureOfAPrimaryOutlastsItsMonitor(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		failed, _ := failPrimary(w, false)
		w.operator.standby(failed, true)
		w.run(w.now + 20*time.Second)
		kept := false
		for _, n := range w.leader().proc.n.State().Document.Status.Nodes {
			if h := n.Resource("cp"); n.Name == failed && h != nil {
				kept = slices.ContainsFunc(h.Operations, func(op cib.HistoryOp) bool { return op.ID == "cp_last_failure_0" })
			}
		}
		w.want(kept, "the history of %s has no failure of cp", failed)
		w.operator.standby(failed, false)
	})
}

// After a demote has failed, the notification before the stop comes from a new decision: it announces no demote.
func TestNotificationAfterAFailedDemote(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		_, j := failPrimary(w, true)
		before := j.of("pre-stop", "cp", "")
		w.want(len(before) > 0, "nobody was notified of the stop")
		for _, s := range before {
			demoted := strings.TrimSpace(s.req.Meta["notify_demote_uname"])
			w.want(demoted == "", "%s is notified of a demote on %s after that has failed", s.node, demoted)
		}
	})
}
