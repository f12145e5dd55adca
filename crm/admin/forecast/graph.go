package forecast

import (
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/transition"
)

// operation is a task of a primitive, whichever instance does it.
type operation struct{ resource, task string }

func operationOf(resource, task string) operation {
	return operation{cib.WithoutInstance(resource), task}
}

// recordedTimes returns the longest success of each operation that is in the history.
func recordedTimes(doc *cib.Document) map[operation]time.Duration {
	const notRunning = 7 // the usual answer to a probe
	times := map[operation]time.Duration{}
	for i := range doc.Status.Nodes {
		for j := range doc.Status.Nodes[i].History {
			h := &doc.Status.Nodes[i].History[j]
			for k := range h.Operations {
				o := &h.Operations[k]
				if o.Status == 0 && o.ExecTime >= 0 && (o.RC == 0 || o.RC == notRunning && o.Operation == cib.OpMonitor) {
					key := operationOf(h.ID, o.Operation)
					times[key] = max(times[key], time.Duration(o.ExecTime)*time.Millisecond)
				}
			}
		}
	}
	return times
}

// took is how long an action takes. What is no single operation of an agent takes no time.
func took(recorded map[operation]time.Duration, a *transition.Action) Span {
	if a.Fencing() {
		return Span{Fenced: true}
	}
	interval, _ := a.Attr("CRM_meta_interval")
	if a.Kind != transition.ResourceOp || a.Task == cib.OpCancel || interval != "" && interval != "0" {
		return Span{}
	}
	text, _ := a.Attr("CRM_meta_timeout")
	ms, _ := strconv.ParseInt(text, 10, 64) // the policy has written it
	worst := time.Duration(ms) * time.Millisecond
	usual, known := recorded[operationOf(a.Resource.ID, a.Task)]
	if !known {
		return Span{Worst: worst, Unrecorded: stepOf(a.Task)}
	}
	return Span{Usual: min(usual, worst), Worst: worst}
}

// walk finds out when the actions of a graph end.
type walk struct {
	graph *transition.Graph
	own   []Span
	// ends has the answers so far. An action that is entered as zero beforehand counts as done.
	ends map[int]Span
}

func (w *walk) begin(i int) (at Span) {
	for _, input := range w.graph.Synapses[i].Inputs {
		if input.Synapse >= 0 {
			at = Longer(at, w.end(input.Synapse))
		}
	}
	return at
}

func (w *walk) end(i int) Span {
	if end, known := w.ends[i]; known {
		return end
	}
	w.ends[i] = Span{} // a loop must not be followed for ever
	end := w.begin(i).Plus(w.own[i])
	w.ends[i] = end
	return end
}

// from returns a walk in which time begins with an action: all that it waits for is done then. The ends in that walk are
// bounds for the time since the action began, however long anything before it has taken.
func (w *walk) from(first int) *walk {
	later := &walk{graph: w.graph, own: w.own, ends: map[int]Span{}}
	later.begin(first)
	for i := range later.ends {
		later.ends[i] = Span{}
	}
	return later
}
