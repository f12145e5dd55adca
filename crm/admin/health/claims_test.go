package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// A claim that holds a service back is reported with its node, its cause and the command that clears it.
func TestClaims(t *testing.T) {
	t.Parallel()
	online := cib.NodeState{ID: "2", Name: "beta", InCCM: "1", CRMD: "1", Join: "member", Expected: "member"}
	left := cib.NodeState{ID: "2", Name: "beta", InCCM: "0", CRMD: "0", Join: "down", Expected: "down"}
	tests := []struct {
		name  string
		node  cib.NodeState
		state command.ClaimState
		want  []string // parts of the notice; none = there is no notice
	}{
		{"left running", left, command.ClaimActive, []string{"db may still run on beta", "is fenced", "crm node clearstate beta"}},
		{"cannot probe", online, command.ClaimUnprobed, []string{"db may still run on beta", "no secret", "crm resource clearstate db beta"}},
		{"about to be probed", online, command.ClaimActive, nil},
		{"confirmed", left, command.ClaimConfirmed, nil},
	}
	for _, tt := range tests {
		s := &command.State{Feature: command.Level4, Document: &cib.Document{},
			Claims: []*command.Claim{{Resource: "db", Node: "beta", State: tt.state, Reason: "no secret", Class: "ocf", Provider: "test", Type: "Dummy"}}}
		s.Document.Config.Properties = []cib.AttributeSet{{ID: "o", Pairs: []cib.NVPair{{ID: "m", Name: "maintenance-mode", Value: "true"}}}}
		s.Document.Config.Nodes = []cib.Node{{ID: "2", Name: "beta"}}
		s.Document.Config.Resources = []*cib.Resource{{Kind: cib.Primitive, ID: "db", Class: "ocf", Provider: "test", Type: "Dummy"}}
		s.Document.Status.Nodes = []cib.NodeState{tt.node}
		c, err := policy.Read(policy.Input{Document: command.PolicyDocument(s, ""), Now: time.Now(), Quorate: true})
		if err != nil {
			t.Fatal(err)
		}
		list := (&Outlook{Cluster: c, State: s, Quorate: true}).claims()
		if down := (&Outlook{Cluster: c, State: s}).Notices(); tt.name == "left running" && strings.Contains(fmt.Sprint(down), "is down") {
			t.Errorf("%s: the node is reported as failed: %+v", tt.name, down)
		}
		if len(list) != min(len(tt.want), 1) {
			t.Errorf("%s: notices = %+v", tt.name, list)
			continue
		}
		for _, part := range tt.want {
			if text := list[0].What + list[0].Does + list[0].Do; !strings.Contains(text, part) {
				t.Errorf("%s: %q lacks %q", tt.name, text, part)
			}
		}
	}
}
