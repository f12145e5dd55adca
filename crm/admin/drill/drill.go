// Package drill plays disasters on a copy of a cluster's document: what each service would do when nodes, a site or the quorum are lost,
// and how long it would be away. Nothing of the real cluster is touched; a document that was never in use is played just as well, which is
// how a backup is tried. The package is pure.
package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/simulate"
	"github.com/quorate/quorate/crm/transition"
)

// maxRounds bounds the transitions until nothing more is to be done. Usual configurations need two.
const maxRounds = 20

// Scenario is a disaster.
type Scenario struct {
	Name string
	Lost []string // nodes
	// NoQuorum says that what is left has none.
	NoQuorum bool
	// Before is the time until what is left begins to act: the loss is noticed, and the lost nodes are fenced.
	Before time.Duration
}

// Service is what becomes of a resource.
type Service struct {
	Resource string   `json:"resource"`
	Before   []string `json:"before"` // nodes, with " (Promoted)" where it is that
	After    []string `json:"after"`
	// Milliseconds is how long it is away at worst; 0 = it goes on somewhere all the time, -1 = it does not come back.
	Milliseconds int64 `json:"milliseconds"`
	// Recorded says that the time is that of operations in the past, not of time-outs.
	Recorded bool `json:"recorded"`
}

// Result is how a scenario ended.
type Result struct {
	Scenario string    `json:"scenario"`
	Lost     []string  `json:"lost"`
	Quorate  bool      `json:"quorate"`
	Services []Service `json:"services"`
	// Gone are the services that ran before and do not come back.
	Gone []string `json:"gone"`
}

// Online returns the input with all nodes there, as if they had just started.
func Online(in policy.Input, nodes []string) (policy.Input, error) {
	c, err := policy.State(in)
	if err != nil {
		return in, err
	}
	out, _, problems := simulate.Inject(in.Document, c, simulate.Injection{Up: nodes, Quorum: "1"}, in.Now)
	if len(problems) > 0 {
		return in, fmt.Errorf("%s", strings.Join(problems, "; "))
	}
	in.Document, in.Quorate = out, true
	return in, nil
}

// Settle plays what the cluster would do until nothing more is to be done.
func Settle(in policy.Input) (policy.Input, error) {
	in, _, err := settle(in, in.Document)
	return in, err
}

// finish is when a resource is there again.
type finish struct {
	after    time.Duration
	recorded bool
}

// settle also returns, for each resource that was started or promoted, when that was done. Times on record are those of known.
func settle(in policy.Input, known *cib.Document) (policy.Input, map[string]finish, error) {
	done := map[string]finish{}
	var passed time.Duration
	for range maxRounds {
		d, err := policy.Decide(in)
		if err != nil {
			return in, nil, err
		}
		// The start and stop of a group whose members have to wait are planned each time, and change nothing.
		if !slices.ContainsFunc(d.Graph.Synapses, func(s transition.Synapse) bool { return s.Action.Kind != transition.PseudoEvent }) {
			return in, done, nil
		}
		w := walk{graph: d.Graph, known: known, ends: make([]finish, len(d.Graph.Synapses)), seen: make([]bool, len(d.Graph.Synapses))}
		var all time.Duration
		for i := range d.Graph.Synapses {
			end := w.end(i)
			all = max(all, end.after)
			if a := &d.Graph.Synapses[i].Action; a.Kind == transition.ResourceOp && (a.Task == "start" || a.Task == "promote" || a.Task == "migrate_from") {
				id := configID(d.Cluster, a.Resource.ID)
				if end.after += passed; end.after >= done[id].after {
					done[id] = end
				}
			}
		}
		x := simulate.Execute(in.Document, d, nil, in.Now)
		if x.Terminated {
			return in, nil, fmt.Errorf("the cluster would wait for ever: a transition has actions that can never begin")
		}
		in.Document = x.Document
		passed += all
	}
	return in, nil, fmt.Errorf("the cluster would not come to rest: it still changes things after %d transitions", maxRounds)
}

func configID(c *model.Cluster, id string) string {
	if r := c.Resource(id); r != nil {
		return r.ConfigID
	}
	return id
}

// walk finds out when each action of a graph ends.
type walk struct {
	graph *transition.Graph
	known *cib.Document
	ends  []finish
	seen  []bool
}

func (w *walk) end(i int) finish {
	if w.seen[i] {
		return w.ends[i]
	}
	w.seen[i] = true
	out := finish{recorded: true}
	for _, input := range w.graph.Synapses[i].Inputs {
		if input.Synapse < 0 {
			continue
		}
		before := w.end(input.Synapse)
		out.after, out.recorded = max(out.after, before.after), out.recorded && before.recorded
	}
	took, recorded := Took(w.known, &w.graph.Synapses[i].Action)
	w.ends[i] = finish{out.after + took, out.recorded && recorded}
	return w.ends[i]
}

// Took is how long an operation takes: the longest success on record, else its time-out. What is no single operation of an agent takes no time.
func Took(known *cib.Document, a *transition.Action) (d time.Duration, recorded bool) {
	interval, _ := a.Attr("CRM_meta_interval")
	if a.Kind != transition.ResourceOp || interval != "" && interval != "0" {
		return 0, true
	}
	id, _, _ := strings.Cut(a.Resource.ID, ":")
	longest := int64(-1)
	for i := range known.Status.Nodes {
		for j := range known.Status.Nodes[i].History {
			h := &known.Status.Nodes[i].History[j]
			if base, _, _ := strings.Cut(h.ID, ":"); base != id {
				continue
			}
			for k := range h.Operations {
				if o := &h.Operations[k]; o.Operation == a.Task && o.Status == 0 && (o.RC == 0 || o.RC == 7) {
					longest = max(longest, int64(o.ExecTime))
				}
			}
		}
	}
	if longest >= 0 {
		return time.Duration(longest) * time.Millisecond, true
	}
	text, _ := a.Attr("CRM_meta_timeout")
	ms, _ := strconv.ParseInt(text, 10, 64)
	return time.Duration(ms) * time.Millisecond, false
}

// Play plays a scenario on a cluster that is at rest (Settle). The history in known says how long operations have taken.
func Play(in policy.Input, known *cib.Document, s Scenario) (*Result, error) {
	before, err := places(in)
	if err != nil {
		return nil, err
	}
	c, err := policy.State(in)
	if err != nil {
		return nil, err
	}
	for _, name := range s.Lost {
		if c.NodeByName(name) == nil {
			return nil, fmt.Errorf("there is no node %s", name)
		}
	}
	quorum := "1"
	if s.NoQuorum {
		quorum = "0"
	}
	next := in
	doc, _, problems := simulate.Inject(in.Document, c, simulate.Injection{Fail: s.Lost, Quorum: quorum}, in.Now)
	if len(problems) > 0 {
		return nil, fmt.Errorf("%s", strings.Join(problems, "; "))
	}
	next.Document, next.Quorate = doc, !s.NoQuorum
	next, ends, err := settle(next, known)
	if err != nil {
		return nil, err
	}
	after, err := places(next)
	if err != nil {
		return nil, err
	}
	out := &Result{Scenario: s.Name, Lost: append([]string{}, s.Lost...), Quorate: !s.NoQuorum, Services: []Service{}, Gone: []string{}}
	for _, id := range before.order {
		v := Service{Resource: id, Before: before.of[id], After: slices.DeleteFunc(after.of[id], func(place string) bool {
			return slices.Contains(s.Lost, strings.TrimSuffix(place, promotedMark)) // what runs on a node that could not be fenced is no service
		})}
		if v.After == nil {
			v.After = []string{}
		}
		end, moved := ends[id]
		// What was promoted is away until it is promoted again.
		needed := slices.DeleteFunc(slices.Clone(v.Before), func(place string) bool { return !promoted(place) })
		if len(needed) == 0 {
			needed = v.Before
		}
		switch {
		case len(v.Before) == 0:
			continue
		case len(v.After) == 0, promoted(needed[0]) && !slices.ContainsFunc(v.After, promoted):
			v.Milliseconds = -1
			out.Gone = append(out.Gone, id)
		case slices.ContainsFunc(needed, func(place string) bool { return slices.Contains(v.After, place) }):
			v.Recorded = true
		case moved:
			v.Milliseconds, v.Recorded = (s.Before + end.after).Milliseconds(), end.recorded
		}
		out.Services = append(out.Services, v)
	}
	return out, nil
}

// Places says on which nodes each service is active, with " (Promoted)" where it is that.
func Places(in policy.Input) (map[string][]string, error) {
	w, err := places(in)
	return w.of, err
}

// promotedMark stands behind a node on which a service is promoted.
const promotedMark = " (Promoted)"

func promoted(place string) bool { return strings.HasSuffix(place, promotedMark) }

// where says on which nodes each service is active.
type where struct {
	order []string
	of    map[string][]string
}

func places(in policy.Input) (where, error) {
	out := where{of: map[string][]string{}}
	c, err := policy.State(in)
	if err != nil {
		return out, err
	}
	for _, r := range c.All {
		if r.Kind != cib.Primitive || r.Class == "stonith" || r.Removed {
			continue
		}
		if _, known := out.of[r.ConfigID]; !known {
			out.order = append(out.order, r.ConfigID)
			out.of[r.ConfigID] = nil
		}
		for _, n := range r.Active {
			place := n.Name
			if r.Role == model.RolePromoted {
				place += promotedMark
			}
			out.of[r.ConfigID] = append(out.of[r.ConfigID], place)
		}
	}
	for id := range out.of {
		slices.Sort(out.of[id])
		out.of[id] = slices.Compact(out.of[id])
	}
	slices.SortStableFunc(out.order, cmp.Compare[string])
	return out, nil
}
