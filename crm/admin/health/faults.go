package health

import (
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/policy/model"
)

// Faults lists in a few words each what a monitoring system should raise an alarm for: quorum, nodes, links and services
// that are missing. Without any of these it has the first notice of the verdict that needs a person.
func (o *Outlook) Faults(v *api.Verdict) (faults []string) {
	if !o.Quorate {
		faults = append(faults, "no quorum")
	}
	for _, n := range o.Cluster.Nodes {
		switch {
		case n.Unclean:
			faults = append(faults, "unclean node: "+n.Name)
		case !n.Online && (n.Kind == model.ClusterNode || n.Kind == model.RemoteNode && expected(n)):
			faults = append(faults, "offline node: "+n.Name)
		}
	}
	faults = append(faults, LinkTroubles(o.Local)...)
	if len(v.Down) > 0 {
		faults = append(faults, "not running: "+admin.Some(v.Down))
	}
	if urgent := NeedsPerson(v); len(faults) == 0 && len(urgent) > 0 {
		faults = append(faults, strings.Join(strings.Fields(urgent[0].What), " "))
	}
	return faults
}
