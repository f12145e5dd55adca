package server

import (
	"net/http"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func TestPropose_HeldForAMove(t *testing.T) {
	attribute := func(name string) command.Entry {
		return command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: "n1", Name: name, Value: "true"}}}
	}
	change := func(c cib.Change) command.Entry {
		return command.Entry{Kind: command.KindConfig, Config: &command.Config{Force: true, Changes: []cib.Change{c}}}
	}
	resource := change(cib.Change{Kind: cib.KindResource, ID: "new",
		Object: &cib.Object{Resource: &cib.Resource{Kind: cib.Primitive, ID: "new", Class: "lsb", Type: "x"}}})
	timing := change(cib.Change{Kind: cib.KindCluster, Object: &cib.Object{Cluster: &cib.ClusterSettings{Timing: cib.TimingSettings{DeadAfter: "2s"}}}})
	ticket := command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{{ID: "t", Granted: "true"}}}
	moved := resource
	moved.Actor = steps.Actor
	for _, c := range []struct {
		name  string
		phase command.Phase
		unit  string
		entry command.Entry
		taken bool
	}{
		{"a resource", command.PhaseRehearsing, "", resource, false},
		{"a resource on the way back", command.PhaseThawing, "", resource, false},
		{"a ticket", command.PhaseFreezing, "", ticket, false},
		{"standby", command.PhaseRehearsing, "", attribute("standby"), false},
		{"fencing", command.PhaseRehearsing, "", attribute("terminate"), false},
		{"fencing in a handover", command.PhaseHolding, "", attribute("terminate"), false},
		{"fencing afterwards", command.PhaseManaging, "", attribute("terminate"), true},
		{"a score", command.PhaseRehearsing, "", attribute("master-db"), true},
		{"timing", command.PhaseRehearsing, "", timing, true},
		{"the move itself", command.PhaseRehearsing, "", moved, true},
		{"an agent", command.PhaseRehearsing, agentsUnit, resource, true},
		{"a handler", command.PhaseDetaching, "", resource, true},
	} {
		f := newFixture(t)
		held := *f.state
		held.Takeover = &command.Takeover{Phase: c.phase}
		f.state = &held
		if w := f.ask(acl.Identity{User: "root", Unit: c.unit}, "POST", api.PathPropose, c.entry); (w.Code == http.StatusOK) != c.taken {
			t.Errorf("%s: the answer is %d %s", c.name, w.Code, w.Body)
		}
	}
}
