package command

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// asyncMonitor is the operation under which the field records a failure that no operation has found.
const asyncMonitor = "asyncmon"

// fail records a failure of an active resource, so that it is recovered as after a failed monitor.
func (n historyPart) fail(f *Fail, reason string, timeMS int64, out *Outcome) error {
	id, err := n.stateID(f.Node)
	if err != nil {
		return err
	}
	ed := cib.NewEditor(n.Document)
	i := ed.Node(f.Node, id)
	list := ed.State(i).History
	at := slices.IndexFunc(list, func(h cib.ResourceHistory) bool { return h.ID == f.Resource })
	if at < 0 || len(list[at].Operations) == 0 {
		return fmt.Errorf("%s has not run on %s", f.Resource, f.Node)
	}
	// It comes after all that is recorded, and before whatever the node does next.
	last := slices.MaxFunc(list[at].Operations, func(a, b cib.HistoryOp) int {
		return cmp.Or(cmp.Compare(a.CallID, b.CallID), cmp.Compare(a.LastRCChange, b.LastRCChange))
	})
	seconds := max(timeMS/1000, last.LastRCChange+1)
	h := ed.History(i, f.Resource, cib.ResourceHistory{ID: f.Resource})
	op := entryOf(&Pending{Resource: f.Resource, Node: f.Node, Task: asyncMonitor},
		&Result{CallID: last.CallID, RC: 1, Status: StatusDone, ExitReason: reason, LastChange: seconds})
	op.ID, op.OpDigest = f.Resource+"_last_failure_0", ""
	ed.Record(i, h, op)
	n.countFailure(ed, i, f.Resource, asyncMonitor, 0, seconds)
	out.Failed = append(out.Failed, Failure{f.Node, f.Resource, asyncMonitor, 0, 1, StatusDone, op.ExitReason})
	out.DecisionNeeded = true
	n.Document = ed.Document()
	return nil
}
