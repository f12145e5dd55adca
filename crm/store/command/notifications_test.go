package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// The notifications of a fencing stay owed until the receiver has got one that names the fenced node, of that stage or of a later one.
func TestNotifications_OfAFencing(t *testing.T) {
	t.Parallel()
	notify := func(stage, nodes string) Pending {
		kind, operation, _ := strings.Cut(stage, "-")
		return Pending{Task: cib.OpNotify, Node: "alpha", Resource: "db", Attributes: map[string]string{
			"CRM_meta_notify_type": kind, "CRM_meta_notify_operation": operation, "CRM_meta_notify_" + operation + "_uname": nodes}}
	}
	all := func(transition uint64) (list []Notification) {
		for _, stage := range FencingStages {
			kind, operation, _ := strings.Cut(stage, "-")
			list = append(list, Notification{Term: 1, Transition: transition, Operation: operation, Pre: kind == "pre", Subject: "db:1",
				Fenced: "beta", To: []Pending{notify(stage, "")}})
		}
		return list
	}
	for _, row := range []struct {
		name, stage, nodes string
		want               []string
	}{
		{"the first", "pre-demote", "beta", FencingStages[1:]},
		{"a later one", "pre-stop", "gamma beta", FencingStages[3:]},
		{"about another node", "post-stop", "gamma", FencingStages[:]},
		{"of another operation", "post-start", "beta", FencingStages[:]},
		{"withdrawn", "post-stop", "", FencingStages[:3]},
	} {
		var s State
		s.orders().addNotifications(all(1))
		s.orders().addNotifications(all(2)) // the fencing is tried again
		p := notify(row.stage, row.nodes)
		s.orders().notified(&p)
		var got []string
		for i := range s.Notifications {
			got = append(got, FencingStages[fencingStage(&s.Notifications[i].To[0])])
		}
		if !slices.Equal(got, row.want) {
			t.Errorf("%s: %v are owed, want %v", row.name, got, row.want)
		}
	}
}
