package failover

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/store/command"
)

// Budget says what becomes of the recovery budget: what is spent for certain, and what devices and services have taken so far.
type Budget struct {
	Milliseconds int64  `json:"milliseconds"`
	Spent        int64  `json:"spent_milliseconds"`
	Left         int64  `json:"left_milliseconds"`
	Why          string `json:"why"`
	// Recorded is what the slowest fencing and the slowest start took that are on record; 0 = there is none.
	Fencing int64 `json:"recorded_fencing_milliseconds,omitempty"`
	Start   int64 `json:"recorded_start_milliseconds,omitempty"`
}

// viewBudget returns nil where no budget is set. over says that the budget would not have been kept so far.
func viewBudget(st *command.State) (v *Budget, over string) {
	budget := timing.BudgetOf(st.Document)
	if budget == 0 {
		return nil, ""
	}
	spent, why := timing.Sum(timing.Spent(st.Document, time.Now()))
	v = &Budget{Milliseconds: budget.Milliseconds(), Spent: spent.Milliseconds(), Left: max(0, budget-spent).Milliseconds(), Why: why}
	for i := range st.Fencing {
		if f := &st.Fencing[i]; f.OK && !f.Confirmed() && f.Op != "on" && f.Started > 0 {
			v.Fencing = max(v.Fencing, f.Ended-f.Started)
		}
	}
	service := ""
	for i := range st.Document.Status.Nodes {
		for _, h := range st.Document.Status.Nodes[i].History {
			for _, op := range h.Operations {
				if op.Operation == cib.OpStart && op.RC == 0 && op.ExecTime > v.Start {
					v.Start, service = op.ExecTime, h.ID
				}
			}
		}
	}
	if sum := v.Spent + v.Fencing + v.Start; sum > v.Milliseconds && v.Spent < v.Milliseconds {
		over = fmt.Sprintf("recovery-budget %v would not have been kept: %v until the fence device is asked + %v for the slowest fencing + %v for the start of %s = %v",
			budget, spent, milliseconds(v.Fencing), milliseconds(v.Start), service, milliseconds(sum))
	}
	return v, over
}

func milliseconds(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
