package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// A node that has stopped and left a service running cannot probe, so nothing can tell whether another resource is that service.
// claimSuccessors carries the claim over to new primitives with the same agent. This file refuses the other changes after which
// the service could start a second time. A claim would not do for those: it lets a resource restart where it runs, it names no instance of
// a unique clone, and on an unrelated resource it could get the node fenced.

// definition says which service a primitive or bundle stands for, with its template and references resolved.
type definition struct {
	agent, params string
	// numbered says that its instances may have ids of their own, which a claim on its name does not cover.
	numbered bool
}

// definitions are those of a configuration, in its order. Fence devices and connections have no claims, and are left out.
type definitions struct {
	ids  []string
	byID map[string]definition
}

func definitionsOf(doc *cib.Document) definitions {
	config := &cib.Resolve(doc).Config
	templates := map[string]*cib.Resource{}
	for _, r := range config.Resources {
		if r.Kind == cib.Template {
			templates[r.ID] = r
		}
	}
	found := definitions{byID: map[string]definition{}}
	var walk func(list []*cib.Resource, numbered bool)
	walk = func(list []*cib.Resource, numbered bool) {
		for _, r := range list {
			base, params := r, r.Params
			if t := templates[r.Template]; t != nil {
				base, params = t, slices.Concat(params, t.Params)
			}
			switch {
			case r.Kind == cib.Bundle:
				found.ids, found.byID[r.ID] = append(found.ids, r.ID), definition{agent: "bundle", numbered: true}
			case r.Kind == cib.Primitive && base.Class != "stonith" && !cib.IsConnectionAgent(base.Class, base.Provider, base.Type):
				found.ids = append(found.ids, r.ID)
				found.byID[r.ID] = definition{base.Class + ":" + base.Provider + ":" + base.Type, parametersKey(params), numbered}
			}
			walk(r.Members, numbered || r.Kind == cib.Bundle || r.Kind == cib.Clone && mayBeUnique(slices.Concat(r.Meta, config.ResourceDefaults)))
		}
	}
	walk(config.Resources, false)
	return found
}

// parametersKey is equal for sets that give the same parameters in any order. It is empty if they give none.
func parametersKey(sets []cib.AttributeSet) string {
	var pairs []string
	for _, set := range sets {
		for _, p := range set.Pairs {
			pairs = append(pairs, fmt.Sprintf("%q=%q", p.Name, p.Value))
		}
	}
	slices.Sort(pairs)
	return strings.Join(slices.Compact(pairs), " ")
}

// mayBeUnique reports whether a clone with these meta-attributes is globally unique under any rule and at any time.
func mayBeUnique(sets []cib.AttributeSet) bool {
	return slices.ContainsFunc(sets, func(set cib.AttributeSet) bool {
		return slices.ContainsFunc(set.Pairs, func(p cib.NVPair) bool {
			return p.Name == "globally-unique" && !cib.IsFalse(p.Value) || p.Name == "clone-node-max" && p.Value != "1"
		})
	})
}

// owner returns the id of the primitive or bundle that a resource in the history comes from; "" = none.
func (d definitions) owner(resource string) string {
	id := cib.WithoutInstance(resource)
	if _, ok := d.byID[id]; ok {
		return id
	}
	for _, bundle := range d.ids {
		if d.byID[bundle].agent == "bundle" && strings.HasPrefix(id, bundle+"-") {
			return bundle
		}
	}
	return ""
}

// hasStopped reports whether a node is offline without having been lost, so that no fencing will settle its claims.
func (s claimPart) hasStopped(node string) bool {
	if r := s.Remote(node); r != nil {
		return !r.Node.Online && (r.Left || r.Relay == "" && !r.Absent)
	}
	m := s.Member(node)
	return m != nil && m.Incarnation == 0
}

// checkLeftServices refuses a change of the configuration that could start a service a second time which a stopped node has left running.
// It runs after claimSuccessors, and accepts what that has covered.
func (n claimPart) checkLeftServices(before *cib.Document, out *Outcome) error {
	if n.Feature < Level5 {
		return nil
	}
	var left []*Claim
	for _, c := range n.Claims {
		if c.Holds() && c.State != ClaimUnprobed && n.hasStopped(c.Node) {
			left = append(left, c)
		}
	}
	if len(left) == 0 {
		return nil
	}
	change := redefinition{state: n.State, was: definitionsOf(before), now: definitionsOf(n.Document), claimed: map[[2]string]bool{}, active: map[string]bool{},
		keepsRemoved: !cib.IsTrue(n.Property("stop-removed-resources"))}
	for _, c := range n.Claims {
		id := cib.WithoutInstance(c.Resource)
		change.claimed[[2]string{id, c.Node}] = change.claimed[[2]string{id, c.Node}] || change.now.byID[id].numbered == (id != c.Resource) || c.State == ClaimConfirmed
		change.active[id] = change.active[id] || c.Holds()
	}
	for _, id := range change.now.ids {
		if was, existed := change.was.byID[id]; !existed || was != change.now.byID[id] {
			change.changed = append(change.changed, id)
		}
	}
	for _, c := range left {
		if id := change.rival(c); id != "" {
			return fmt.Errorf("%s may still run on %s, which has stopped, and after this change %s could start the same service a second time: "+
				"start %[2]s again first, or confirm that the service does not run there (crm resource clearstate %[4]s %[2]s)",
				c.Resource, c.Node, id, cib.WithoutInstance(c.Resource))
		}
		if change.edits(c) {
			outdated := *c
			outdated.Outdated = true
			n.setClaim(outdated, out)
		}
	}
	return nil
}

// redefinition is a change of the configuration, seen from the services that stopped nodes have left running.
type redefinition struct {
	state        *State
	was, now     definitions
	changed      []string           // resources that are new, or have another definition
	claimed      map[[2]string]bool // resources and nodes of the claims that hold the resource back as it is defined now
	active       map[string]bool    // resources that may be active somewhere
	keepsRemoved bool               // resources that were removed earlier are not the cluster's any more
}

// edits reports whether the change gives the resource of a claim another definition.
func (r *redefinition) edits(c *Claim) bool {
	id := cib.WithoutInstance(c.Resource)
	was, existed := r.was.byID[id]
	now, exists := r.now.byID[id]
	return existed && exists && was != now
}

// rival returns a resource that could start the service of a claim after the change, without being held back by a claim; "" = none.
func (r *redefinition) rival(c *Claim) string {
	id := r.was.owner(c.Resource)
	service, removed := r.was.byID[id], r.now.owner(c.Resource) == ""
	if removed && id == "" && r.keepsRemoved {
		return ""
	}
	agent := c.Class + ":" + c.Provider + ":" + c.Type
	edited := c.Outdated || r.edits(c)
	renamed := false
	for _, other := range r.changed {
		was, existed := r.was.byID[other]
		now := r.now.byID[other]
		renamed = renamed || removed && !existed && now == service
		switch {
		case other == cib.WithoutInstance(c.Resource) && now.numbered != (was.numbered || !existed && other != c.Resource):
			return other // the claim would not count for its new instances
		case other == cib.WithoutInstance(c.Resource), other == r.now.owner(c.Resource), r.claimed[[2]string{other, c.Node}]:
		case removed, edited && (now.agent == agent || now.agent != was.agent):
			return other
		case now.params != "" && now.agent == service.agent && now.params == service.params:
			return other // a copy, as when the new name is added before the old one is deleted
		}
	}
	if id == "" || renamed || !removed && r.now.byID[id].agent == service.agent {
		return ""
	}
	// The service loses its resource by this change. One that is stopped may have been prepared to take its place.
	for _, other := range r.now.ids {
		untried := slices.ContainsFunc(r.state.Untried, func(u Untried) bool { return u.Resource == other })
		if !r.active[other] && !r.claimed[[2]string{other, c.Node}] && (untried || r.now.byID[other].agent == agent) {
			return other
		}
	}
	return ""
}
