package ops

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
)

// wholeView reports whether a view has all that decisions are made from: that of a file may lack the status, and that of
// some roles lacks the configuration.
func wholeView(v *admin.View) bool {
	return v != nil && v.State != nil && (v.Local == nil || !v.Local.StatusOnly)
}

// foresee returns the cluster as the policy would decide it after an edit of the configuration. It is nil if there is no decision.
func foresee(v *admin.View, edit func(doc *cib.Document)) *model.Cluster {
	doc := v.State.Document.Clone()
	edit(doc)
	d, err := policy.Decide(v.With(doc).Input(time.Now()))
	if err != nil {
		return nil
	}
	return d.Cluster
}

// leftAlone says why the cluster neither stops nor moves a resource. It is empty if nothing keeps it from that.
func leftAlone(m *model.Cluster, id string) string {
	if m.Options.Maintenance {
		return "the cluster is in maintenance mode"
	}
	for _, p := range admin.Primitives(m, id) {
		for _, n := range p.Active {
			if n.Maintenance {
				return fmt.Sprintf("it runs on %s, which is in maintenance", n.Name)
			}
		}
		if !p.Managed && len(p.Active) > 0 {
			return p.ConfigID + " is " + admin.WhyUnmanaged(p)
		}
	}
	return ""
}

// clusterObstacle says what outside a resource keeps it from getting a role in a foreseen cluster. It is empty if nothing does.
func clusterObstacle(m *model.Cluster, id, role string) string {
	switch {
	case m == nil:
		return ""
	case role == "Stopped" || m.Options.Maintenance:
		return leftAlone(m, id)
	case m.Options.StopAll:
		return "the property stop-all-resources is true"
	case !slices.ContainsFunc(admin.Primitives(m, id), func(p *model.Resource) bool { return p.Assigned != nil }):
		return "constraints, its failures or the state of the nodes leave it no place"
	}
	return ""
}

// shortfall says why a move or a ban does not do what it asks for, or changes nothing. It is empty if it does its job.
func (o *outcome) shortfall(p cib.Placement) string {
	if o == nil {
		return ""
	}
	id, subject := p.Resource, p.Resource
	if p.Promoted {
		subject = "the promoted role of " + id
	}
	before, after := o.places(id)
	switch there := slices.Contains(after.of(p.Promoted), p.Node); {
	case ended(p):
		return "the lifetime is over already, so the constraint has no effect"
	case p.Ban && there:
		return fmt.Sprintf("%s does not leave %s yet: %s", subject, p.Node, cmp.Or(leftAlone(o.after, id), "it cannot be stopped there now"))
	case p.Ban:
	case !there:
		if why := moveObstacle(o.after, p, slices.Contains(after.runs, p.Node)); why != "" {
			return fmt.Sprintf("%s does not move to %s yet: %s", subject, p.Node, why)
		}
	case len(describeChange(id, before, after)) > 0:
	case len(after.promoted) > 0 && !slices.Contains(after.promoted, p.Node):
		return fmt.Sprintf("%s runs on %s already, and stays promoted on %s: %s", id, p.Node, admin.Some(after.promoted), moveObstacle(o.after, p, true))
	default:
		return fmt.Sprintf("%s runs on %s already: nothing moves, and the constraint keeps it there", subject, p.Node)
	}
	return ""
}

// moveObstacle says why a move does not bring a resource to a node or, if it runs there, its promoted role. It is empty if
// the resource is stopped on purpose.
func moveObstacle(m *model.Cluster, p cib.Placement, runsThere bool) string {
	n := m.NodeByName(p.Node)
	wanted := slices.ContainsFunc(admin.Primitives(m, p.Resource), func(p *model.Resource) bool { return !isStopped(p.TargetRole) })
	switch why := leftAlone(m, p.Resource); {
	case n == nil || !wanted:
		return ""
	case why != "":
		return why
	case runsThere:
		return "its promotion score, its target-role or other constraints keep it from being promoted there"
	case !n.Online:
		return "that node is offline"
	case n.Standby:
		return "that node is in standby"
	case n.Maintenance:
		return "that node is in maintenance"
	}
	return "other constraints or its failures keep it off that node"
}

// outermost returns the id of the group, clone or bundle that a resource is in at the top, or else its own.
func outermost(c *cib.Configuration, id string) string {
	for {
		_, parent, _ := cibcrm.Find(c, id)
		if parent == nil {
			return id
		}
		id = parent.ID
	}
}

// relatedPlacements returns the moves and bans in force that are for a resource, or for another part of its group or clone.
func relatedPlacements(c *cib.Configuration, id string) (list []cib.Placement) {
	top := outermost(c, id)
	for i := range c.Constraints {
		if p, ok := c.Constraints[i].Placement(); ok && !ended(p) && outermost(c, p.Resource) == top {
			list = append(list, p)
		}
	}
	return list
}

// stillPlaced warns of moves and bans that still act on a resource after a clear, because they name another part of its
// group or clone.
func stillPlaced(c *cib.Configuration, r *Request, id string) (warnings []string) {
	for _, p := range relatedPlacements(c, id) {
		if p.Resource == id || !r.clears(p) {
			continue
		}
		what := "move of %s to %s"
		if p.Ban {
			what = "ban of %s from %s"
		}
		warnings = append(warnings, fmt.Sprintf("the "+what+" is still in force: clear %[1]s to end it", p.Resource, p.Node))
	}
	return warnings
}
