package daemon

import (
	"slices"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// maxAffected bounds the resources that the record of a change names; beyond it the record is about all.
const maxAffected = 200

// nodeOrders are the transient attributes that take services from a node.
var nodeOrders = []string{"standby", "maintenance", "terminate", "shutdown"}

// affects names the resources that an entry bears on, for its record. It is worked out when the entry is proposed: by the time somebody asks, the
// group or the constraint may be gone.
func affects(c *cib.Configuration, e *command.Entry) []string {
	a := cib.NewAffected(c)
	switch {
	case e.Config != nil:
		a.All = len(e.Config.Changes) > maxAffected
		for i := 0; i < len(e.Config.Changes) && !a.All; i++ {
			a.Change(&e.Config.Changes[i])
		}
		for i := range e.Config.Secrets {
			a.Secret(e.Config.Secrets[i].Name)
		}
	case e.SecretSet != nil:
		a.Secret(e.SecretSet.Name)
	case e.Fail != nil:
		a.Name(e.Fail.Resource)
	case e.Forget != nil && e.Forget.Resource != "":
		a.Name(e.Forget.Resource)
	case e.Forget != nil, e.ConfirmDown != nil, e.MemberRemove != nil:
		a.All = true
	default:
		a.All = slices.ContainsFunc(e.Attributes, func(x command.Attribute) bool { return slices.Contains(nodeOrders, x.Name) })
		for _, t := range e.Tickets {
			a.Ticket(t.ID)
		}
	}
	if ids := a.Resources(); !a.All && len(ids) <= maxAffected {
		return ids
	}
	return []string{audit.AllResources}
}
