package history

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// A move whose start is decided three times and runs once, beside a start that never runs and a fencing that takes long.
func TestSteps(t *testing.T) {
	t.Parallel()
	const fence = "Fence (reboot) c 'peer is no longer part of the cluster'"
	decisions := []api.Decision{
		{ID: "2.4", Index: 40, Changes: []string{"Start web ( b )", "Start pg:1 ( b )", "Start pg:2 ( a )", "Promote pg:3 ( Stopped -> Promoted d )"}},
		{ID: "2.3", Index: 30, Changes: []string{fence, "Start web ( b )", "Start never ( b )"}},
		{ID: "2.2", Index: 20, Changes: []string{fence, "Move web ( a -> b )", "Start never ( b )"}},
		{ID: "1.2", Index: 6, Changes: []string{"Start old ( a )"}},
		{ID: "1.1", Index: 5, Changes: []string{"Start old ( a )"}},
	}
	kept := &api.Results{From: 10, Operations: []api.Event{
		{Decision: "2.2", Resource: "web", Task: "stop", Node: "a", State: "ok"},
		{Decision: "2.3", Resource: "web", Task: "start", Node: "b", State: "ok"},
		{Decision: "2.3", Resource: "never", Task: "start", Node: "b", State: "failed"},
		{Decision: "2.4", Resource: "pg", Task: "start", Node: "b", State: "ok"},
		{Decision: "2.4", Resource: "pg", Task: "start", Node: "d", State: "ok"},
	}}
	var got []string
	for _, s := range Steps(decisions, kept, []command.FencingRecord{{Target: "c", By: "a", OK: true, Index: 35}}) {
		got = append(got, fmt.Sprint(s.Decision.ID, " ", s.Unconfirmed, " ", s.Lines))
	}
	want := []string{"1.1 true [Start old ( a )]", "2.2 false [" + fence + " Stop web ( a )]", "2.3 false [Start web ( b )]", "2.4 false [Start pg:1 ( b ) Start pg:3 ( d )]"}
	if !slices.Equal(got, want) {
		t.Errorf("Steps() = %q, want %q", got, want)
	}
}
