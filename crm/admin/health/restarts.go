package health

import (
	"slices"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib/meta"
	"github.com/quorate/quorate/crm/policy/model"
)

// restarts tells of resources that a restart has stopped. By their target-role they would pass for stopped on purpose.
func (o *Outlook) restarts() []notice {
	ids := restarting(o.Cluster.Resources, nil)
	if len(ids) == 0 {
		return nil
	}
	return []notice{{Level: levelWait, What: "Stopped for a restart: " + admin.Some(ids), Resource: ids[0],
		Does: "It starts them when the stop is over, also if the command was killed.", Do: "If this lasts: crm resource start " + ids[0]}}
}

// restarting appends the configured ids of the outermost resources that are stopped for a restart.
func restarting(list []*model.Resource, ids []string) []string {
	for _, r := range list {
		switch {
		case r.Config == nil || !meta.Restarting(r.Config):
			ids = restarting(r.Children, ids)
		case !slices.Contains(ids, r.Config.ID): // the instances of a clone share one
			ids = append(ids, r.Config.ID)
		}
	}
	return ids
}
