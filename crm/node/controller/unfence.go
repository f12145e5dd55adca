package controller

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// unfence adds to a graph the unfencings that administrators ask for. They are no matter of the policy: nothing that runs
// there is stopped for them, as it would be where the definition of a device has changed.
func unfence(s *command.State, graph *transition.Graph) *transition.Graph {
	number := 0
	for i := range graph.Synapses {
		number = max(number, graph.Synapses[i].Action.Number)
	}
	for i := range s.Document.Status.Nodes {
		st := &s.Document.Status.Nodes[i]
		on := func(x transition.Synapse) bool {
			return x.Action.Fencing() && x.Action.Node == st.Name // whatever is done to it, the next decision sees what is left
		}
		if !command.UnfenceAsked(s, st) || st.Join != "member" || slices.ContainsFunc(graph.Synapses, on) {
			continue
		}
		number++
		more := *graph
		more.Synapses = append(slices.Clip(graph.Synapses), transition.Synapse{Action: transition.Action{Number: number,
			Operation: &transition.Operation{Kind: transition.ClusterOp, Task: cib.OpFence, Key: "stonith-" + st.Name + "-on",
				Attributes: []transition.Attr{{Name: "CRM_meta_stonith_action", Value: "on"}}},
			Place: &transition.Place{Node: st.Name, NodeID: st.ID}}})
		graph = &more
	}
	return graph
}
