package server

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// agentsUnit is the systemd service in which agents run. Their probes may write what they like.
const agentsUnit = "quorated.service"

var errOnlyCopy = errors.New("the cluster is Pacemaker's, and Quorate has only a copy that the next move replaces: make the change with " +
	`Pacemaker's tools, such as pcs or /usr/sbin/crm; "crm migrate status" says who manages`)

// checkHeld refuses the orders that a cluster would never carry out, because it is held for a move. It guards against a
// mistake, and is no matter of rights.
func checkHeld(st *command.State, id acl.Identity, e *command.Entry) error {
	if !st.Held() || e.Actor == steps.Actor {
		return nil
	}
	sets := func(names ...string) bool {
		return slices.ContainsFunc(e.Attributes, func(a command.Attribute) bool { return !a.Delete && slices.Contains(names, a.Name) })
	}
	// In the other phases DRBD's handler calls Quorate, and its constraint must be kept.
	copied := slices.Contains([]command.Phase{command.PhaseRehearsing, command.PhaseFreezing, command.PhaseThawing}, st.Phase())
	// Timings and links are Quorate's own, and stay.
	configures := e.Config != nil && slices.ContainsFunc(e.Config.Changes, func(c cib.Change) bool { return c.Kind != cib.KindCluster })
	orders := e.Kind == command.KindTickets || e.Kind == command.KindForget || e.Kind == command.KindFail
	switch {
	case copied && id.Unit != agentsUnit && (configures || orders || sets("standby", "maintenance", "terminate")):
		return errOnlyCopy
	case sets("terminate"):
		return command.ErrHeld
	}
	return nil
}
