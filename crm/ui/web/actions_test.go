package web

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/generate"
	"github.com/quorate/quorate/crm/store/command"
)

// changeable is a page server in front of a small cluster, with a function that edits its configuration.
func changeable(t *testing.T) (*Server, func(edit func(c *cib.Configuration))) {
	stage, socket := newStage(t, generate.Size{Nodes: 3, Resources: 15, Mix: "mixed", State: "steady"})
	return &Server{client: client.New(socket)}, func(edit func(c *cib.Configuration)) {
		stage.set(func(next *command.State) {
			next.Document = next.Document.Clone()
			edit(&next.Document.Config)
		})
	}
}

func posted(t *testing.T, body any) *http.Request {
	data, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}
	return httptest.NewRequest("POST", "/", bytes.NewReader(data))
}

// The plan is that of the command which is run: a move lifts a ban, and what waits for the end of a maintenance is shown.
func TestPlan_IsWhatIsDone(t *testing.T) {
	for _, row := range []struct {
		before func(c *cib.Configuration)
		action action
	}{
		{func(c *cib.Configuration) { cib.Ban(c, "r13", "node1") }, action{Do: "move", On: "r13", Node: "node1"}},
		{func(c *cib.Configuration) {
			cib.Ban(c, "r13", "node2")
			cib.SetValue(c, &c.Nodes[1].Attributes, "n2", "maintenance", "true")
		}, action{Do: "ready", On: "node2"}},
	} {
		s, configure := changeable(t)
		configure(row.before)
		if got, err := s.plan(posted(t, row.action)); err != nil || !slices.Contains(got.(planReply).Interrupts, "r13") {
			t.Errorf("%v: %+v, %v; want r13 to be interrupted", row.action, got, err)
		}
	}
}

// A text that was loaded before somebody else's change would take that back.
func TestDefinition_Stale(t *testing.T) {
	s, configure := changeable(t)
	loaded, err := s.definition(posted(t, nil))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.planDefinition(posted(t, loaded)); err != nil {
		t.Fatal(err)
	}
	configure(func(c *cib.Configuration) { cib.Ban(c, "r13", "node1") })
	if _, err := s.applyDefinition(posted(t, loaded)); err == nil || !strings.Contains(err.Error(), "changed after this text was loaded") {
		t.Errorf("applyDefinition() = %v", err)
	}
}

// Rules for the exporter find bans by an infinite score, and a role in small letters.
func TestMetrics_Infinity(t *testing.T) {
	s, configure := changeable(t)
	configure(func(c *cib.Configuration) { cib.Ban(c, "r13", "node1") })
	var text bytes.Buffer
	if err := WriteMetrics(t.Context(), Daemon{Client: s.client}, &text); err != nil || !strings.Contains(text.String(), `resource="r13",role="started"} -Inf`) {
		t.Errorf("WriteMetrics() = %v:\n%s", err, &text)
	}
}
