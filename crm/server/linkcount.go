package server

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// checkLinkCount refuses a new link for which the cluster has no number left: it would never carry anything. A removed
// link keeps its number. One that an older version has accepted without a number does not hold up other changes.
func checkLinkCount(st *command.State, changes []cib.Change) error {
	var added []string
	for _, c := range changes {
		if c.Object == nil || c.Kind != cib.KindNode && c.Kind != cib.KindCluster {
			continue
		}
		old, _ := cib.FindObject(&st.Document.Config, c.Kind, c.ID)
		known := slices.Concat(st.Links, linkNames(&old))
		for _, name := range linkNames(c.Object) {
			if slices.Contains(known, name) || slices.Contains(added, name) {
				continue
			}
			added = append(added, name)
			if len(st.Links)+len(added) > membership.MaxLinks {
				return fmt.Errorf("link %s: a cluster has at most %d links, removed ones included; use a name that it has had: %s",
					name, membership.MaxLinks, strings.Join(st.Links, ", "))
			}
		}
	}
	return nil
}

func linkNames(o *cib.Object) (names []string) {
	if o.Cluster != nil {
		for _, l := range o.Cluster.Links {
			names = append(names, l.Name)
		}
	}
	if o.Node != nil {
		for _, l := range o.Node.Links {
			names = append(names, l.Link)
		}
	}
	return names
}
