package controller

import (
	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/policy/model"
)

// managedMeta tells the monitor of a systemd unit that the cluster recovers the unit, so that systemd must not.
const managedMeta = "CRM_meta_" + agents.MetaManaged

// managedUnits names the resources that may be systemd units and that the cluster manages.
func managedUnits(c *model.Cluster) map[string]bool {
	names := map[string]bool{}
	for _, r := range c.All {
		if r.Managed && (r.Class == agents.ClassSystemd || r.Class == agents.ClassService) {
			names[familyName(r.ID)] = true
		}
	}
	return names
}
