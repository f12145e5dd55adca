package ops

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
)

// places are the sorted names of the nodes on which a resource runs, and of those on which it is promoted.
type places struct{ runs, promoted []string }

// placesOf returns the places of resources and of all that is in them. A bundle's container counts as the node that runs it.
func placesOf(list []*model.Resource) (p places) {
	for _, r := range list {
		inner := placesOf(r.Children)
		p.runs, p.promoted = append(p.runs, inner.runs...), append(p.promoted, inner.promoted...)
		if r.Kind != cib.Primitive || r.Connection && r.Launcher != nil {
			continue
		}
		for _, n := range r.Active {
			if n.Kind == model.BundleNode && n.Connection != nil && n.Connection.Launcher != nil && len(n.Connection.Launcher.Active) > 0 {
				n = n.Connection.Launcher.Active[0]
			}
			p.runs = append(p.runs, n.Name)
			if r.Role == model.RolePromoted {
				p.promoted = append(p.promoted, n.Name)
			}
		}
	}
	slices.Sort(p.runs)
	slices.Sort(p.promoted)
	return places{slices.Compact(p.runs), slices.Compact(p.promoted)}
}

// of returns the nodes of the promoted role, or of any role.
func (p places) of(promoted bool) []string {
	if promoted {
		return p.promoted
	}
	return p.runs
}

// Promotable reports whether r is a promotable clone or bundle, or part of one.
func Promotable(r *model.Resource) bool {
	if bundle := r.Top(true).Bundle; bundle != nil && bundle.Inner != nil {
		r = bundle.Inner
	}
	return r.InPromotable()
}

// outcome is a cluster now, and when it has come to rest after a change of its configuration.
type outcome struct{ before, after *model.Cluster }

// play works out what comes of an edit of the configuration. It returns nil if the view does not tell.
func play(v *admin.View, edit func(c *cib.Configuration)) *outcome {
	if !wholeView(v) {
		return nil
	}
	before, err := v.Model()
	if err != nil {
		return nil
	}
	doc := v.State.Document.Clone()
	edit(&doc.Config)
	in, err := forecast.Settle(v.With(doc).Input(time.Now()))
	if err != nil {
		return nil
	}
	after, err := policy.State(in)
	if err != nil {
		return nil
	}
	return &outcome{before, after}
}

// places returns where a resource is before and after.
func (o *outcome) places(id string) (before, after places) {
	return placesOf(admin.Primitives(o.before, id)), placesOf(admin.Primitives(o.after, id))
}

// shownEffects is how many changes of places an order names.
const shownEffects = 10

// effects says which resources change their places. The one that the order is for comes first.
func (o *outcome) effects(id string) []string {
	if o == nil {
		return nil
	}
	before, after := o.places(id)
	lines := describeChange(id, before, after)
	others := map[string]places{}
	for _, r := range o.before.Resources {
		others[r.ID] = placesOf([]*model.Resource{r})
	}
	for _, r := range admin.Primitives(o.before, id) {
		delete(others, r.Top(true).ID)
	}
	for i, r := range o.after.Resources {
		if was, is := others[r.ID]; is {
			lines = append(lines, describeChange(r.ID, was, placesOf(o.after.Resources[i:i+1]))...)
		}
	}
	if len(lines) > shownEffects {
		lines = append(lines[:shownEffects-1], fmt.Sprintf("%d more changes follow", len(lines)-shownEffects+1))
	}
	return lines
}

// describeChange puts the difference between the places of a resource into sentences.
func describeChange(id string, before, after places) (lines []string) {
	without := func(list, others []string) string {
		return admin.Some(slices.DeleteFunc(slices.Clone(list), func(name string) bool { return slices.Contains(others, name) }))
	}
	say := func(words ...string) { lines = append(lines, strings.Join(words, " ")) }
	switch from, to := without(before.runs, after.runs), without(after.runs, before.runs); {
	case from != "" && to != "":
		say(id, "moves from", from, "to", to)
	case from != "":
		say(id, "stops on", from)
	case to != "":
		say(id, "starts on", to)
	}
	switch from, to := without(before.promoted, after.promoted), without(after.promoted, before.promoted); {
	case from != "" && to != "":
		say("the promoted role of", id, "moves from", from, "to", to)
	case from != "":
		say(id, "is demoted on", from+", and no other node is promoted in its place")
	case to != "":
		say(id, "is promoted on", to)
	}
	return lines
}
