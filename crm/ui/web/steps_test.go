package web

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/crm/transition"
)

func TestSteps(t *testing.T) {
	synapse := func(kind transition.Kind, task, node string, inputs ...int) transition.Synapse {
		s := transition.Synapse{Action: transition.Action{Operation: &transition.Operation{Kind: kind, Task: task, Resource: &transition.ResourceRef{ID: "web"}}, Place: &transition.Place{Node: node}}}
		for _, i := range inputs {
			s.Inputs = append(s.Inputs, transition.Input{Synapse: i})
		}
		return s
	}
	g := &transition.Graph{Synapses: []transition.Synapse{
		synapse(transition.ResourceOp, "start", "beta", 1, -1), synapse(transition.PseudoEvent, "stopped", "", 2), synapse(transition.ResourceOp, "stop", "alpha")}}
	want := []step{{Text: "start web on beta", After: []int{1}}, {Text: "stop web on alpha"}}
	if got := steps(g); !reflect.DeepEqual(got, want) {
		t.Errorf("steps() = %+v, want %+v", got, want)
	}
	for range maxSteps {
		g.Synapses = append(g.Synapses, synapse(transition.ResourceOp, "monitor", "alpha"))
	}
	if got := steps(g); got != nil {
		t.Errorf("%d steps for a graph that nobody can read", len(got))
	}
}
