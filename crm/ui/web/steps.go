package web

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/transition"
)

// step is one action of a decision, for the drawing of its graph.
type step struct {
	Text  string `json:"text"`
	After []int  `json:"after,omitempty"` // the steps that come first
}

// maxSteps is how many actions can be drawn so that somebody reads them.
const maxSteps = 80

// steps lists the actions of a graph with what each waits for. Events that only tie others together are left out, and what they
// wait for is taken for them. nil = there are too many.
func steps(g *transition.Graph) []step {
	number := map[int]int{} // by synapse
	var out []step
	for i := range g.Synapses {
		a := &g.Synapses[i].Action
		if a.Kind == transition.PseudoEvent {
			continue
		}
		number[i] = len(out)
		text := a.Task
		if a.Resource != nil {
			text += " " + a.Resource.ID
		}
		if a.Node != "" {
			text += " on " + a.Node
		}
		if a.Task == cib.OpFence {
			text = "fence " + a.Node
		}
		out = append(out, step{Text: text})
	}
	if len(out) > maxSteps {
		return nil
	}
	for i, n := range number {
		seen := map[int]bool{}
		var look func(i int)
		look = func(i int) {
			for _, in := range g.Synapses[i].Inputs {
				if in.Synapse < 0 || seen[in.Synapse] {
					continue
				}
				seen[in.Synapse] = true
				if before, real := number[in.Synapse]; real {
					out[n].After = append(out[n].After, before)
				} else {
					look(in.Synapse)
				}
			}
		}
		look(i)
		slices.Sort(out[n].After)
	}
	return out
}
