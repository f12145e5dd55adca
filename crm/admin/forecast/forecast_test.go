package forecast

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/generate"
	"github.com/quorate/quorate/crm/transition"
)

// carryOut gives each operation of a graph a random time up to its timeout, and begins each action when all that it waits
// for has ended. It returns when the actions begin and end.
func carryOut(g *transition.Graph, random *rand.Rand) (begins, ends []time.Duration) {
	begins, ends = make([]time.Duration, len(g.Synapses)), make([]time.Duration, len(g.Synapses))
	done := make([]bool, len(g.Synapses))
	for progress := true; progress; {
		progress = false
		for i := range g.Synapses {
			s := &g.Synapses[i]
			ready := !done[i]
			for _, in := range s.Inputs {
				if in.Synapse >= 0 {
					ready = ready && done[in.Synapse]
					begins[i] = max(begins[i], ends[in.Synapse])
				}
			}
			if !ready {
				continue
			}
			ends[i], done[i], progress = begins[i], true, true
			interval, _ := s.Action.Attr("CRM_meta_interval")
			timeout, _ := s.Action.Attr("CRM_meta_timeout")
			if ms, _ := strconv.Atoi(timeout); s.Action.Kind == transition.ResourceOp && (interval == "" || interval == "0") {
				ends[i] += time.Duration(ms) * time.Millisecond * time.Duration(random.IntN(3)) / 2 // at once, half, or all of it
			}
		}
	}
	return begins, ends
}

// Goal: whatever stops or is demoted is named, and is back within the worst that was stated. Method: random documents,
// whose first transition is carried out with random durations.
func TestOf_NamesAndBounds(t *testing.T) {
	t.Parallel()
	compared, waited := 0, 0
	for _, kind := range generate.Kinds {
		for seed := range uint64(6) {
			doc, _, err := cibxml.Read([]byte(generate.Random(kind, seed)))
			if err != nil {
				t.Fatal(err)
			}
			f, _ := Of(policy.Input{Document: doc, Now: time.Unix(1_800_000_000, 0), Quorate: true}, doc) // some never come to rest
			g := f.First.Graph
			find := func(task, resource, node string) int {
				return slices.IndexFunc(g.Synapses, func(s transition.Synapse) bool {
					a := s.Action
					return a.Kind == transition.ResourceOp && a.Task == task && a.Resource.ID == resource && (node == "" || a.Node == node)
				})
			}
			begins, ends := carryOut(g, rand.New(rand.NewPCG(seed, 1)))
			for i := range g.Synapses {
				a := &g.Synapses[i].Action
				if a.Kind != transition.ResourceOp || a.Task != "stop" && a.Task != "demote" || find("migrate_to", a.Resource.ID, a.Node) >= 0 {
					continue
				}
				at := slices.IndexFunc(f.Outages, func(o Outage) bool { return o.Resource == a.Resource.ID && o.Node == a.Node })
				if at < 0 {
					t.Errorf("%s %d: the %s of %s on %s is not named", kind, seed, a.Task, a.Resource.ID, a.Node)
					continue
				}
				o := f.Outages[at]
				back := find(map[string]string{"stop": "start", "demote": "promote"}[a.Task], o.Resource, o.To)
				if o.To == "" || back < 0 {
					continue
				}
				compared++
				if begins[back] > ends[i] {
					waited++
				}
				if down := ends[back] - begins[i]; down > o.Worst {
					t.Errorf("%s %d: %s is down for %v, and the worst was to be %v", kind, seed, o.Resource, down, o.Worst)
				}
			}
		}
	}
	if compared < 25 || waited < 5 {
		t.Errorf("only %d outages were compared, of which %d waited for something else", compared, waited)
	}
}

func TestDescribe(t *testing.T) {
	t.Parallel()
	for want, s := range map[string]Span{
		"about 20ms, at most 40s": {Usual: 20 * time.Millisecond},
		"about 5.5s plus demote, stop (no time on record), at most 40s":  {Usual: 5520 * time.Millisecond, Unrecorded: stepOf("stop") | stepOf("demote")},
		"at most 40s (no time on record for fencing, another operation)": {Unrecorded: Fencing | stepOf("reload")},
	} {
		if got := Describe(s.Usual.Milliseconds(), 40_000, s.Unrecorded.String()); got != want {
			t.Errorf("Describe() = %q, want %q", got, want)
		}
	}
}

// A resource that gets another agent is restarted once.
func TestOf_AnotherAgent(t *testing.T) {
	t.Parallel()
	var text bytes.Buffer
	if err := generate.Load(&text, generate.Size{Nodes: 2, Resources: 3, Mix: "primitives", State: "steady"}); err != nil {
		t.Fatal(err)
	}
	doc, _, err := cibxml.Read(text.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	changed := doc.Config.Resources[len(doc.Config.Resources)-1]
	changed.Type = "Another"
	f, err := Of(policy.Input{Document: doc, Now: time.Unix(2e9, 0), Quorate: true}, doc)
	if err != nil || len(f.Outages) != 1 || f.Outages[0].Service != changed.ID {
		t.Errorf("Of() = %+v, %v; want one outage of %s", f.Outages, err, changed.ID)
	}
}
