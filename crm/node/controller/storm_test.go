package controller

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// A service that dies at once was restarted 27 times a second. The first restarts stay immediate.
func TestLeader_RestartsBackOff(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	b.graph = graph(op(1, "web_start_0 n1"), op(2, "db_start_0 n1"))
	restarts := 0
	for end := b.now + 30*time.Second; b.now < end; b.now += 10 * time.Millisecond {
		for _, a := range b.settle() {
			if a == "web_start_0 n1" {
				restarts++
			}
		}
		for _, p := range b.s.Pending {
			rc := 0
			if p.Resource == "web" {
				rc = 1
			}
			b.finish(p.Key, rc)
		}
	}
	if restarts < freeRestarts || restarts > 25 {
		t.Errorf("%d starts in 30 s of a service that fails at once, want the first %d at once and then some", restarts, freeRestarts)
	}
	list, _ := b.l.Deferred()
	if len(list) == 0 || list[0].Reason != WaitsForCalm || list[0].Resource != "web" || list[0].Until.IsZero() {
		t.Errorf("deferred %+v, want the pause of web with its end", list)
	}
	if at := b.l.WaitsUntil(); at <= b.now-10*time.Millisecond || at > b.now+longestPause {
		t.Errorf("the leader wakes at %v, now is %v: want the end of the pause", at, b.now)
	}
	b.apply(&command.Entry{Kind: command.KindForget, Forget: &command.Forget{Resource: "web"}})
	b.expect("after a cleanup", b.settle(), "web_start_0 n1", "db_start_0 n1")
}

func TestStorm_Pause(t *testing.T) {
	s := storms{}
	start := &transition.Action{Operation: &transition.Operation{Task: "start", Resource: &transition.ResourceRef{ID: "web:0"}}, Place: &transition.Place{Node: "n1"}}
	fail := func(now time.Duration) {
		s.applied(&command.Outcome{Failed: []command.Failure{{Resource: "web", Node: "n1"}}}, now)
	}
	for i, want := range []time.Duration{0, 0, 0, 0, 0, 100, 200, 400, 800, 1600, 3200, 5000, 5000} {
		fail(time.Second)
		if got := s.until(start, time.Second); got != 0 && got-time.Second != want*time.Millisecond || got == 0 && want != 0 {
			t.Errorf("after failure %d the next start waits until %v, want %v ms later", i+1, got, int64(want))
		}
	}
	if s.until(start, time.Second+calmAfter+1) != 0 || len(s) != 0 {
		t.Error("a calm minute is not the end of it")
	}
}
