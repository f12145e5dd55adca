package command

import (
	"errors"
	"maps"
	"slices"
	"strconv"

	"github.com/quorate/quorate/crm/cib"
)

// MaxGivenNodeID is the highest node id that a first configuration can ask for. The numbers above it are left for
// nodes that join later.
const MaxGivenNodeID = 60000

// reserveNodeIDs keeps the numeric ids of the first configuration for their nodes. The other nodes are numbered as they
// join, above all reserved ids, and have until then an id that no member gets.
func (n memberPart) reserveNodeIDs(nodes []cib.Node) []cib.Node {
	nodes = slices.Clone(nodes)
	taken := map[int]bool{}
	for i := range nodes {
		c := &nodes[i]
		if !FullNode(c) {
			continue
		}
		id, _ := strconv.Atoi(c.ID) // what is no number gives 0
		if n.Feature < Level4 || id < 1 || id > MaxGivenNodeID || strconv.Itoa(id) != c.ID || taken[id] {
			c.ID = "node-" + c.Name
			continue
		}
		taken[id] = true
		if n.ReservedIDs == nil {
			n.ReservedIDs = map[string]uint16{}
		}
		n.ReservedIDs[c.Name] = uint16(id)
		n.NextNodeID = max(n.NextNodeID, uint16(id)+1)
	}
	return nodes
}

// takeNodeID returns the id of a new member. No id is given out twice.
func (n memberPart) takeNodeID(name string) (uint16, error) {
	if id, reserved := n.ReservedIDs[name]; reserved {
		n.ReservedIDs = maps.Clone(n.ReservedIDs)
		delete(n.ReservedIDs, name)
		if len(n.ReservedIDs) == 0 {
			n.ReservedIDs = nil // as a snapshot gives it back
		}
		return id, nil
	}
	if n.NextNodeID == 0 || n.NextNodeID == 1<<16-1 {
		return 0, errors.New("no node id is left")
	}
	n.NextNodeID++
	return n.NextNodeID - 1, nil
}
