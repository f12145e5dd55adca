package ops

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy/model"
)

// setRole makes the orders start and stop. They warn when the new target-role has no effect yet.
func setRole(role string) func(context.Context, admin.Cluster, *Request) (*Result, error) {
	return func(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
		v, _ := c.Read(ctx) // the change that follows reports errors
		var edited *cib.Document
		out, err := editResources(ctx, c, r, "target-role", func(doc *cib.Document, _ *cib.Resource) (string, error) {
			edited = doc
			return role, nil
		})
		if err != nil {
			return out, err
		}
		var m *model.Cluster
		if wholeView(v) {
			m = foresee(v, func(doc *cib.Document) {
				for _, id := range out.Resources {
					if x, err := admin.FindResource(doc, id); err == nil {
						_ = setForAll(doc, x, "target-role", role) // it has succeeded on the cluster
					}
				}
			})
		}
		for _, id := range out.Resources {
			if why := cmp.Or(obstacle(edited, id, role), clusterObstacle(m, id, role)); why != "" {
				out.Warnings = append(out.Warnings, fmt.Sprintf("%s does not %s yet: %s", id, r.Order, why))
			}
		}
		return out, nil
	}
}

// obstacle says what in a resource, or in its group or clone, keeps it from getting a role. It is empty if nothing does.
func obstacle(doc *cib.Document, id, role string) string {
	reader := options.At(doc, time.Now())
	meta := reader.Meta(id)
	if v, _ := meta.Get("maintenance"); cib.IsTrue(v.Text) {
		return cmp.Or(v.Owner, id) + " is in maintenance"
	}
	if v, _ := meta.Get("is-managed"); cib.IsFalse(v.Text) {
		return cmp.Or(v.Owner, id) + " is unmanaged"
	}
	_, group, _ := cibcrm.Find(&doc.Config, id)
	if role == "Stopped" || group == nil || group.Kind != cib.Group || cib.IsFalse(reader.Meta(group.ID).Text("ordered")) {
		return ""
	}
	for _, before := range group.Members {
		if before.ID == id {
			break
		}
		if v, _ := reader.Meta(before.ID).Get("target-role"); isStopped(v.Text) {
			return fmt.Sprintf("%s comes before it in the group %s and is stopped; start %s", before.ID, group.ID, cmp.Or(v.Owner, before.ID))
		}
	}
	return ""
}

func isStopped(role string) bool { return cib.RoleOf(role) == cib.RoleStopped }
