package health

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/admin"
)

// Weakening says, in a sentence each, which protection the services of a cluster have before a change and lack after it.
// Their places are compared in a small cluster only: in a large one that would hold up each command.
func Weakening(before, after *admin.View, now time.Time) (texts []string) {
	fresh, _ := exposuresOf(after, now)
	if len(fresh) == 0 {
		return nil
	}
	standing, wanted := exposuresOf(before, now)
	if len(wanted) == 0 {
		return nil
	}
	known := map[exposure]bool{}
	for _, e := range standing {
		known[e] = true
		if e.kind == stranded || e.kind == placeless {
			known[exposure{kind: stranded, service: e.service}] = true // on whichever node
		}
	}
	fresh = slices.DeleteFunc(fresh, func(e exposure) bool {
		if e.kind == stranded {
			e.node = ""
		}
		return known[e] || e.service != "" && !wanted[e.service]
	})
	for _, n := range describe(fresh) {
		texts = append(texts, "after this change: "+n.What)
	}
	return texts
}

// exposuresOf returns the exposures of a view, and the names of the services that should run in it.
func exposuresOf(v *admin.View, now time.Time) ([]exposure, map[string]bool) {
	o, err := Read(v, now)
	if err != nil {
		return nil, nil // the change itself is refused for it
	}
	if Size(v.Document) <= SmallCluster {
		o.Placement = Place(v, now)
	}
	wanted := map[string]bool{}
	for _, s := range services(o.Cluster) {
		wanted[s.name] = true
	}
	return o.exposures(), wanted
}
