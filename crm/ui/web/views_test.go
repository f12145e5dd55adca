package web

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/policy/generate"
)

// What a changed view costs the page server and the daemon together, as far as the state goes.
func BenchmarkView(b *testing.B) {
	_, socket := newStage(b, generate.Size{Nodes: 60, Resources: 2000, Mix: "primitives", State: "steady"})
	s := &Server{client: client.New(socket)}
	s.views = newViews(s.client)
	for b.Loop() {
		if _, err := s.views.build(b.Context(), nil); err != nil {
			b.Fatal(err)
		}
	}
}

// A view that waited for a leader while the quorum went must not keep the next one, which says so, from the page.
func TestRestAfter(t *testing.T) {
	t.Parallel()
	for took, want := range map[time.Duration]time.Duration{0: leastPause, 100 * time.Millisecond: rest * 100 * time.Millisecond, 15 * time.Second: mostPause} {
		if got := restAfter(took); got != want {
			t.Errorf("after a view that took %v: %v, want %v", took, got, want)
		}
	}
}
