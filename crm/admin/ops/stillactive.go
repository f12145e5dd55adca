package ops

import (
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/store/command"
)

// StillActiveBehind returns the resources that may run on the remote node of a connection. Nothing would stop them if that were deleted.
func StillActiveBehind(base *editor.Snapshot, connection string) []string {
	if base.State == nil || base.State.Remote(connection) == nil {
		return nil
	}
	return base.State.ClaimedOn(connection)
}

// StillActiveOn returns a node whose history or claim says that a primitive or a bundle runs there, so that it should not be deleted
// or renamed yet. It is empty if there is none.
func StillActiveOn(base *editor.Snapshot, id string) string {
	doc := base.Doc
	if base.State != nil {
		for _, c := range base.State.UnsettledClaims() {
			if name, _, _ := strings.Cut(c.Resource, ":"); name == id && c.Doubt == command.DoubtOffline {
				return c.Node // which stopped and left it running
			}
		}
	}
	r, _, ok := cibcrm.Find(&doc.Config, id)
	if ok && r.Kind == cib.Bundle {
		if m, err := admin.FileView(doc).Model(); err == nil {
			if nodes := placesOf(admin.Primitives(m, id)).runs; len(nodes) > 0 {
				return nodes[0]
			}
		}
	}
	if !ok || r.Kind != cib.Primitive {
		return ""
	}
	for i := range doc.Status.Nodes {
		n := &doc.Status.Nodes[i]
		for j := range n.History {
			h := &n.History[j]
			if name, _, _ := strings.Cut(h.ID, ":"); name != id {
				continue
			}
			last, running := int64(-1), false
			for k := range h.Operations {
				op := &h.Operations[k]
				if op.CallID < last || op.Interval != 0 || op.Status != 0 && op.Operation != "monitor" {
					continue
				}
				switch op.Operation {
				case "start", "promote", "demote", "migrate_from":
					last, running = op.CallID, op.RC == 0
				case "stop", "migrate_to":
					last, running = op.CallID, op.RC != 0
				case "monitor":
					last, running = op.CallID, op.RC == 0 || op.RC == 8 || op.RC == 9
				}
			}
			if running {
				return n.Name
			}
		}
	}
	return ""
}
