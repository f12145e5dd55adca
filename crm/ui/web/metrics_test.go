package web

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/policy/generate"
)

// TestMetrics_Exporter compares the metrics of a cluster with those that ha_cluster_exporter 1.3.1 of Debian gives for the same one by
// crm_mon and cibadmin: boards and rules for Pacemaker rely on each line, those of value 0 included.
func TestMetrics_Exporter(t *testing.T) {
	s, socket := newStage(t, generate.Size{Nodes: 3, Resources: 15, Mix: "mixed", State: "steady"})
	for i := range s.state.Document.Status.Nodes {
		n := &s.state.Document.Status.Nodes[i]
		for j := range n.History {
			h := &n.History[j]
			switch h.ID {
			case "r4", "r7", "r12": // a member of a group, a clone, a primitive: stopped
				h.Operations = h.Operations[:0]
			case "r3": // failed
				for k := range h.Operations {
					if o := &h.Operations[k]; o.Operation == "monitor" && o.RC == 0 {
						o.RC, o.CallID = 1, 999
					}
				}
			}
		}
	}
	var text bytes.Buffer
	if err := WriteMetrics(t.Context(), Daemon{Client: client.New(socket)}, &text); err != nil {
		t.Fatal(err)
	}
	var got []string
	for line := range strings.Lines(text.String()) {
		if strings.HasPrefix(line, "ha_cluster_pacemaker_") {
			got = append(got, line)
		}
	}
	data, err := os.ReadFile("testdata/exporter.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := slices.Collect(strings.Lines(string(data)))
	for _, line := range want {
		if !slices.Contains(got, line) {
			t.Errorf("missing: %s", line)
		}
	}
	for _, line := range got {
		if !slices.Contains(want, line) {
			t.Errorf("the exporter has no: %s", line)
		}
	}
}
