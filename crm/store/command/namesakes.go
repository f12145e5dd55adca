package command

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// probeNamesakes is called when a resource has been stopped on node state i. If it was replaced by one with another name, a probe
// may have found the same service under that name, and the stop under the old name has ended it. So the resources that were found
// there with the same agent are probed again, instead of being shown as running until a monitor notices.
func (n historyPart) probeNamesakes(ed *cib.Editor, i int, stop *Pending) {
	old := n.Claim(stop.Resource, stop.Node)
	if !old.Holds() {
		return
	}
	found := func(c *Claim) bool {
		return c != old && c.Node == old.Node && c.Type == old.Type && c.Found
	}
	if !slices.ContainsFunc(n.Claims, found) || ConfiguredIn(&n.Document.Config)(stop.Resource) {
		return
	}
	for _, c := range n.Claims {
		if found(c) {
			ed.DeleteHistory(i, c.Resource)
		}
	}
}
