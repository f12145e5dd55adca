package daemon

import (
	"bytes"
	"testing"
)

// A decision is known on the node that led then, and can be asked for on every other one.
func TestPeerRequests_OfAnotherMember(t *testing.T) {
	c := newHandCluster(t)
	own, err := c.a.client().Decisions(c.ctx, 0)
	must(t, err)
	all, err := c.b.client().AllDecisions(c.ctx, 0)
	must(t, err)
	if len(own) == 0 || len(all) < len(own) {
		t.Fatalf("alpha has made %d decisions, beta knows %d", len(own), len(all))
	}
	kept := own[len(own)-1]
	for _, d := range own {
		if d.Kept {
			kept = d
		}
	}
	here, err := c.a.client().DecisionInput(c.ctx, kept.ID)
	must(t, err)
	there, err := c.b.client().DecisionInput(c.ctx, kept.ID)
	must(t, err)
	if there.Decision.Node != "alpha" || !bytes.Equal(here.Document, there.Document) {
		t.Errorf("decision %s of %s: %d bytes, on alpha %d", kept.ID, there.Decision.Node, len(there.Document), len(here.Document))
	}
	if _, err := c.b.client().DecisionInput(c.ctx, "99.99"); err == nil {
		t.Error("a decision that nobody made has an input")
	}
}
