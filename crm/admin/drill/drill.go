// Package drill plays disasters on a copy of a cluster's document: what each service would do when nodes, a site or the quorum are lost,
// and how long it would be away. Nothing of the real cluster is touched; a document that was never in use is played just as well, which is
// how a backup is tried. The package is pure.
package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/simulate"
)

// Scenario is a disaster.
type Scenario struct {
	Name string
	Lost []string // nodes
	// Ticket is one that the site loses, if any.
	Ticket string
	// NoQuorum says that what is left has none.
	NoQuorum bool
	// Before is the time until what is left begins to act: the loss is noticed, and the lost nodes are fenced.
	Before forecast.Span
}

// Service is what becomes of a resource.
type Service struct {
	Resource string   `json:"resource"`
	Before   []string `json:"before"` // nodes, with " (Promoted)" where it is that
	After    []string `json:"after"`
	// Milliseconds is how long it is down; 0 = it goes on somewhere all the time, -1 = it does not come back.
	Milliseconds int64 `json:"milliseconds"`
	// Recorded says that the time is that of operations in the past, not of time-outs.
	Recorded bool `json:"recorded"`
	// Worst is how long it is down if each operation succeeds just before its timeout.
	Worst int64 `json:"worst_milliseconds,omitempty"`
	// Usual is the part that is on record, and Unrecorded names the steps that are not, such as "fencing, promote".
	Usual      int64  `json:"usual_milliseconds,omitempty"`
	Unrecorded string `json:"unrecorded,omitempty"`
}

// Result is how a scenario ended.
type Result struct {
	Scenario string    `json:"scenario"`
	Lost     []string  `json:"lost"`
	Quorate  bool      `json:"quorate"`
	Services []Service `json:"services"`
	// Gone are the services that ran before and do not come back.
	Gone []string `json:"gone"`
	// Tickets are those that the site loses.
	Tickets []TicketLoss `json:"tickets,omitempty"`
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

// Play plays a scenario on a cluster that is at rest (forecast.Settle). The history in known says how long operations have taken.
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
	doc, problems := simulate.InjectLive(in.Document, c, simulate.Injection{Fail: s.Lost, Quorum: quorum}, in.Now)
	if len(problems) > 0 {
		return nil, fmt.Errorf("%s", strings.Join(problems, "; "))
	}
	next.Document, next.Quorate = doc, !s.NoQuorum
	f, err := forecast.Of(next, known)
	if err != nil {
		return nil, err
	}
	tickets, err := loseTickets(f, c, known, s)
	if err != nil {
		return nil, err
	}
	outages := map[[2]string]*forecast.Outage{} // by service and node
	for i := range f.Outages {
		outages[[2]string{f.Outages[i].Service, f.Outages[i].Node}] = &f.Outages[i]
	}
	after, err := places(f.After)
	if err != nil {
		return nil, err
	}
	fate := fateOf(c, after.cluster, s, f.Fenced)
	out := &Result{Scenario: s.Name, Lost: append([]string{}, s.Lost...), Quorate: !s.NoQuorum, Services: []Service{}, Gone: []string{}}
	out.Tickets = tickets
	for _, id := range before.order {
		v := Service{Resource: id, Before: before.of[id], After: fate.served(before.of[id], after.of[id])}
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
			if !fate.replaced(id) {
				out.Gone = append(out.Gone, id)
			}
		default:
			down := downtime(needed, s.Before, fate, f.Up[id], func(node string) *forecast.Outage { return outages[[2]string{id, node}] })
			v.Milliseconds, v.Worst, v.Recorded = down.Expected().Milliseconds(), down.Worst.Milliseconds(), down.Unrecorded == 0
			v.Usual, v.Unrecorded = down.Usual.Milliseconds(), down.Unrecorded.String()
		}
		out.Services = append(out.Services, v)
	}
	return out, nil
}

// downtime is how long a service that comes back is provided in none of the places that it had. unnoticed is Scenario.Before, up is when its last start
// or promotion ends, and outage tells what becomes of it on a node that is left.
func downtime(places []string, unnoticed forecast.Span, fate *fate, up forecast.Span, outage func(node string) *forecast.Outage) (down forecast.Span) {
	for _, place := range places {
		node := strings.TrimSuffix(place, promotedMark)
		switch o := outage(node); {
		case fate.struck[node]:
			down = forecast.Longer(down, unnoticed.Plus(up))
		case o == nil || fate.untouched[node]:
			return forecast.Span{} // it goes on there
		case o.Fenced: // it stops at once, and starts when what it needs is back
			down = forecast.Longer(down, unnoticed.Plus(o.Span))
		default:
			down = forecast.Longer(down, o.Span)
		}
	}
	return down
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
	order   []string
	of      map[string][]string
	cluster *model.Cluster
}

func places(in policy.Input) (where, error) {
	out := where{of: map[string][]string{}}
	c, err := policy.State(in)
	if err != nil {
		return out, err
	}
	out.cluster = c
	for _, r := range c.All {
		if r.Kind != cib.Primitive || r.Class == "stonith" || r.Removed || r.Connection {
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
