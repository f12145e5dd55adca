package node

import (
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

// nodeAttribute gives the configured attributes of a node, which a topology may go by.
func nodeAttribute(doc *cib.Document, now time.Time) func(node, name string) (string, bool) {
	reader := options.At(doc, now)
	return func(node, name string) (string, bool) {
		for i := range doc.Config.Nodes {
			if n := &doc.Config.Nodes[i]; strings.EqualFold(n.Name, node) {
				return reader.Permanent(n.Name).Lookup(name)
			}
		}
		return "", false
	}
}

// deviceActive reports whether a device runs on the node of st: its last start there has succeeded.
func deviceActive(st *cib.NodeState, id string) bool {
	for i := range st.History {
		if st.History[i].ID != id {
			continue
		}
		for _, op := range st.History[i].Operations {
			if op.Operation == cib.OpStart && op.RC == 0 && op.Status == 0 {
				return true
			}
		}
	}
	return false
}
