package ops

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/policy/model"
)

// setRole makes the orders start and stop. They warn when the new target-role has no effect yet.
func setRole(role string) func(context.Context, admin.Cluster, *Request) (*Result, error) {
	return func(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
		v, _ := c.Read(ctx) // the change that follows reports errors
		var edited *cib.Document
		out, err := editResources(ctx, c, r, func(doc *cib.Document, x *cib.Resource) error {
			edited = doc
			setForAll(doc, x, "target-role", role)
			return nil
		})
		if err != nil {
			return out, err
		}
		var m *model.Cluster
		if wholeView(v) {
			m = foresee(v, func(doc *cib.Document) {
				for _, id := range out.Resources {
					if x, err := admin.FindResource(doc, id); err == nil {
						setForAll(doc, x, "target-role", role)
					}
				}
			})
		}
		for _, id := range out.Resources {
			if why := cmp.Or(obstacle(&edited.Config, id, role), clusterObstacle(m, id, role)); why != "" {
				out.Warnings = append(out.Warnings, fmt.Sprintf("%s does not %s yet: %s", id, r.Order, why))
			}
		}
		return out, nil
	}
}

// obstacle says what in a resource, or in its group or clone, keeps it from getting a role. It is empty if nothing does.
func obstacle(c *cib.Configuration, id, role string) string {
	r, group, _ := cibcrm.Find(c, id)
	if value, owner := inherited(c, r, "maintenance"); cib.IsTrue(value) {
		return owner + " is in maintenance"
	}
	if value, owner := inherited(c, r, "is-managed"); isFalse(value) {
		return owner + " is unmanaged"
	}
	if role == "Stopped" || group == nil || group.Kind != cib.Group {
		return ""
	}
	if ordered, _ := cib.Value(group.Meta, "ordered"); isFalse(ordered) {
		return ""
	}
	for _, before := range group.Members {
		if before == r {
			break
		}
		if value, owner := inherited(c, before, "target-role"); isStopped(value) {
			return fmt.Sprintf("%s comes before it in the group %s and is stopped; start %s", before.ID, group.ID, owner)
		}
	}
	return ""
}

// inherited returns a meta-attribute of a resource, or else of the nearest one that it is in, and the id of the one that has it.
func inherited(c *cib.Configuration, r *cib.Resource, name string) (value, owner string) {
	for r != nil {
		if value, ok := cib.OptionValue(r.Meta, cib.CanonicalMeta, name); ok {
			return value, r.ID
		}
		_, r, _ = cibcrm.Find(c, r.ID)
	}
	return "", ""
}

func isStopped(role string) bool { return strings.EqualFold(role, "Stopped") }

func isFalse(text string) bool {
	value, err := cib.ParseBool(text)
	return err == nil && !value
}
