package controller

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// unfencedResources names the resources that may start without the fencing of a lost node (meta attribute requires).
func unfencedResources(c *model.Cluster) map[string]bool {
	var names map[string]bool
	for _, r := range c.All {
		if r.Kind == cib.Primitive && !r.FenceDevice && r.Requires < model.RequiresFencing && c.Options.FencingEnabled {
			if names == nil {
				names = map[string]bool{}
			}
			names[familyName(r.ID)] = true
		}
	}
	return names
}

// claimed runs the check that every node would run on the action when it applies the dispatch. It defers an action that would be
// refused, so that the other actions of the dispatch are not refused with it.
func (p *pass) claimed(a *transition.Action) *verdict {
	if p.check == nil {
		p.check = p.state.NewStartCheck()
	}
	op := p.operation(a)
	op.Unfenced = p.transitions.facts.unfenced[familyName(op.Resource)]
	var refused *command.ClaimError
	if !errors.As(p.check.Admit(op), &refused) {
		return nil
	}
	// A decision does not count how many instances of a clone may run on nodes that cannot probe it.
	if !slices.ContainsFunc(refused.Claims, func(c *command.Claim) bool { return c.State == command.ClaimUnprobed }) {
		p.refused = refused
	}
	return wait(refused.Error())
}

// alarmRefusal calls for an administrator when an action is refused although nothing is under way that could clear the claims. The
// decision has seen the same claims, so it should not have wanted the action.
func (w *walker) alarmRefusal() {
	if w.refused == nil || len(w.dispatch.Actions)+len(w.dispatch.Internal) > 0 || slices.ContainsFunc(w.state.Pending, w.awaited) {
		return
	}
	if w.decisions.behind() {
		w.decisions.dirty = true // the decision may be out of date
		return
	}
	if text := w.refused.Error(); text != w.deferrals.alarmed {
		w.deferrals.alarmed = text
		alarm := command.Attribute{Node: w.cfg.Node, Name: command.StartRefusedAttribute, Value: text}
		w.propose(w.wall, &command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{alarm}})
	}
}
