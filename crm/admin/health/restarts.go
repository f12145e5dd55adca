package health

import (
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/meta"
)

// restarts tells of resources that a restart has stopped. By their target-role they would pass for stopped on purpose.
func (o *Outlook) restarts() []notice {
	var ids []string
	cib.EachResource(&o.Cluster.Doc.Config, func(r, parent *cib.Resource) {
		if meta.Restarting(r) && (parent == nil || !meta.Restarting(parent)) {
			ids = append(ids, r.ID)
		}
	})
	if len(ids) == 0 {
		return nil
	}
	return []notice{{Level: levelWait, What: "Stopped for a restart: " + admin.Some(ids), Resource: ids[0],
		Does: "It starts them when the stop is over, also if the command was killed.", Do: "If this lasts: crm resource start " + ids[0]}}
}
