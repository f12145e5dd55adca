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
// refused, so that the other actions of the dispatch are not refused with it, and reports whether it did.
func (w *walker) claimed(a *transition.Action, p *command.Pending) bool {
	if w.check == nil {
		w.check = w.l.state.NewStartCheck()
	}
	p.Unfenced = w.l.unfenced[familyName(p.Resource)]
	var refused *command.ClaimError
	if !errors.As(w.check.Admit(p), &refused) {
		return false
	}
	w.deferAction(a, WaitsForClaim, refused.Error(), "it is stopped or probed there (crm resource refresh), or that node is fenced")
	// A decision does not count how many instances of a clone may run on nodes that cannot probe it.
	if !slices.ContainsFunc(refused.Claims, func(c *command.Claim) bool { return c.State == command.ClaimUnprobed }) {
		w.refused = refused
	}
	return true
}

// alarmRefusal calls for an administrator when an action is refused although nothing is under way that could clear the claims. The
// decision has seen the same claims, so it should not have wanted the action.
func (w *walker) alarmRefusal() {
	l := w.l
	if w.refused == nil || len(w.dispatch.Actions)+len(w.dispatch.Internal) > 0 || slices.ContainsFunc(l.state.Pending, l.awaited) {
		return
	}
	if l.state.StatusRevision > l.decided {
		l.dirty = true // the decision may be out of date
		return
	}
	if text := w.refused.Error(); text != l.alarmed {
		l.alarmed = text
		alarm := command.Attribute{Node: l.cfg.Node, Name: command.StartRefusedAttribute, Value: text}
		l.propose(&command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{alarm}}, w.wall)
	}
}
