package plan

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/failover"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
)

// Effect is what the cluster would do after a change or an order.
type Effect struct {
	// Summary is that of the first decision.
	Summary     []policy.Change
	Interrupted []api.Interruption
	// Weakens says which protection is lost.
	Weakens []string
}

// Foresee works out the effect of going from one view to another.
func Foresee(before, after *admin.View) (*Effect, error) {
	now := time.Now()
	f, err := forecast.Of(after.Input(now), before.Document)
	if f.First == nil {
		return nil, err
	}
	e := &Effect{Summary: f.First.Summary(), Weakens: health.Weakening(before, after, now)}
	fencing := fencingTime(after, e.Summary, now)
	for i := range f.Outages {
		if o := &f.Outages[i]; o.Fenced {
			o.Span = o.Plus(fencing)
		}
	}
	e.Interrupted = interruptions(e.Summary, f.Outages)
	if err != nil {
		e.Weakens = append(e.Weakens, err.Error())
	}
	return e, nil
}

// fencingTime is how long the fencings of a decision take. Without a cluster it goes by fencing-timeout.
func fencingTime(v *admin.View, summary []policy.Change, now time.Time) (longest forecast.Span) {
	for _, ch := range summary {
		if ch.Verb != "Fence" {
			continue
		}
		ms, _ := cib.ParseInterval(options.Property(v.Document, now, "fencing-timeout")) // the configuration was checked
		longest.Worst = max(longest.Worst, time.Duration(ms)*time.Millisecond)
		if v.State == nil {
			longest.Unrecorded = forecast.Fencing
		} else if took, err := failover.UntilRecovery(v.State, ch.Node, v.Leader, now); err == nil {
			longest = forecast.Longer(longest, took)
		}
	}
	return longest
}

// interruptions lists the services that are down for a while, or for good. The summary has the names of instances, and
// what is no operation: a live migration, and the end of a service with its node.
func interruptions(summary []policy.Change, outages []forecast.Outage) (list []api.Interruption) {
	place := func(id, node string) [2]string {
		return [2]string{cib.WithoutInstance(id), node}
	}
	left := map[[2]string][]*forecast.Outage{}
	for i := range outages {
		key := place(outages[i].Resource, outages[i].Node)
		left[key] = append(left[key], &outages[i])
	}
	named := map[*forecast.Outage]bool{}
	for _, ch := range summary {
		if ch.From == "" || ch.Blocked {
			continue
		}
		candidates := left[place(ch.Resource, ch.From)]
		at := slices.IndexFunc(candidates, func(o *forecast.Outage) bool {
			return !named[o] && (o.Resource == ch.Resource || !strings.Contains(o.Resource, ":"))
		})
		i := api.Interruption{Resource: ch.Resource, Node: ch.From, Milliseconds: -1}
		switch {
		case ch.Verb == "Migrate":
			i.How = "migrates live to " + ch.To
		case at >= 0:
			named[candidates[at]] = true
			i = interruption(ch.Resource, ch.Verb, candidates[at])
		case ch.Verb == "Stop" || ch.Verb == "Move" || ch.Verb == "Recover":
			i.How = "ends with its node"
		default:
			continue
		}
		list = append(list, i)
	}
	for i := range outages { // those of later transitions
		if o := &outages[i]; !named[o] {
			list = append(list, interruption(o.Resource, "", o))
		}
	}
	return list
}

func interruption(name, verb string, o *forecast.Outage) api.Interruption {
	i := api.Interruption{Resource: name, Node: o.Node, Milliseconds: -1}
	switch {
	case verb == "Demote" || o.To == "" && o.Demoted && verb != "Stop":
		i.How = "is demoted"
	case o.To == "":
		i.How = "stops and does not come back"
	case o.To != o.Node:
		i.How = "moves to " + o.To
	case verb == "Recover":
		i.How = "recovers"
	default:
		i.How = "restarts"
	}
	if o.To != "" {
		i.Milliseconds, i.Recorded, i.Worst = o.Expected().Milliseconds(), o.Unrecorded == 0, o.Worst.Milliseconds()
		i.Usual, i.Unrecorded = o.Usual.Milliseconds(), o.Unrecorded.String()
	}
	return i
}
