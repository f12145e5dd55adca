package verify

import (
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// impliedIDs returns the ids of the resources that the cluster makes by itself: the connection to a guest or container, which has the name of
// that node, and the container.
func impliedIDs(nodes []cib.RemoteNode) map[string]bool {
	ids := map[string]bool{}
	for _, n := range nodes {
		if n.Launcher != "" {
			ids[n.Name] = true
		}
		if n.Container {
			ids[n.Launcher] = true
		}
	}
	return ids
}

// findTakenNames finds resources that have such an id, and nodes that two resources provide. Their histories would be taken for one.
func findTakenNames(conf *cib.Configuration, nodes []cib.RemoteNode) (found []unsupported) {
	implied := impliedIDs(nodes)
	if len(implied) == 0 {
		return nil
	}
	const hint = "choose another name for one of them"
	cib.EachResource(conf, func(r, _ *cib.Resource) {
		if implied[r.ID] {
			found = append(found, about(r, "id "+r.ID, hint, "the name "+r.ID+" is taken by a guest, or by a part of a bundle"))
		}
	})
	seen := map[string]bool{}
	for _, n := range nodes {
		name := strings.ToLower(n.Name)
		if seen[name] {
			found = append(found, unsupported{"name " + name, problem(cib.Error, cib.Pos{}, "node "+n.Name, hint,
				"the name %s is taken by another remote node, guest or container", n.Name)})
		}
		seen[name] = true
	}
	return found
}
