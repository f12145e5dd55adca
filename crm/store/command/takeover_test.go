package command

import (
	"errors"
	"maps"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

func (c *cluster) step(step TakeoverStep, timeMS int64) *Entry {
	if c.s.Takeover != nil {
		step.After = c.s.Takeover.Index
	}
	return &Entry{Kind: KindTakeover, Time: timeMS, Takeover: &step}
}

func TestTakeover_HeldInAllPhasesButOne(t *testing.T) {
	t.Parallel()
	c := found(t, "alpha", "beta")
	ring := []Phase{PhaseRehearsing, PhaseFreezing, PhaseDetaching, PhaseArming, PhaseManaging, PhaseHolding, PhaseThawing, PhaseRehearsing}
	for i, phase := range ring {
		c.must(c.step(TakeoverStep{Phase: phase}, int64(i)*1000))
		held := phase != PhaseManaging
		if got := cib.IsTrue(cib.EffectiveProperty(PolicyDocument(c.s, "alpha"), "maintenance-mode")); got != held {
			t.Errorf("%s: decisions see maintenance-mode=%v", phase, got)
		}
		if got := c.s.WithholdsWatchdog(); got != (held && phase != PhaseArming) {
			t.Errorf("%s: WithholdsWatchdog() = %v", phase, got)
		}
		for _, task := range []string{"start", "stop", "promote", "demote", "stonith", "notify", "monitor"} {
			trial, p := *c, start(1, "alpha")
			p.Task, p.Target = task, "beta"
			if task == "monitor" {
				p.IntervalMS = 1000
			}
			if err := trial.dispatch(p).Err; errors.Is(err, ErrHeld) != held {
				t.Errorf("%s: dispatch of %s = %v", phase, task, err)
			}
		}
		trial, probe := *c, start(1, "alpha")
		probe.Task = "monitor"
		if err := trial.dispatch(probe).Err; err != nil {
			t.Errorf("%s: dispatch of a probe = %v", phase, err)
		}
	}
	if got := c.s.Takeover.UnmanagedMS; got != 2000 {
		t.Errorf("UnmanagedMS = %d, want the 2000 from holding to rehearsing", got)
	}
}

func TestTakeover_Refusals(t *testing.T) {
	t.Parallel()
	c := found(t, "alpha")
	c.refused(c.step(TakeoverStep{Phase: PhaseManaging}, 0), "cannot go")
	c.must(c.step(TakeoverStep{Phase: PhaseRehearsing}, 0))
	c.must(c.step(TakeoverStep{Phase: PhaseFreezing}, 0))
	c.refused(c.step(TakeoverStep{Phase: PhaseDetaching, Revision: c.s.StatusRevision - 1}, 0), "changed since it was checked")

	// A proposal that was delayed must not take effect when the handover has been called off and begun again.
	late := c.step(TakeoverStep{Phase: PhaseDetaching}, 0)
	for _, phase := range []Phase{PhaseThawing, PhaseRehearsing, PhaseFreezing} {
		c.must(c.step(TakeoverStep{Phase: phase}, 0))
	}
	c.refused(late, "has gone on")

	c.must(c.step(TakeoverStep{Phase: PhaseDetaching}, 0))
	c.must(c.step(TakeoverStep{Phase: PhaseManaging}, 0))
	c.refused(c.step(TakeoverStep{Probe: true}, 0), "only a held cluster")
	c.dispatch(start(1, "alpha"))
	c.refused(c.step(TakeoverStep{Phase: PhaseHolding}, 0), "r1_start_0 is under way")
}

func TestTakeover_ProbeKeepsFailCounts(t *testing.T) {
	t.Parallel()
	c := found(t, "alpha")
	c.must(c.step(TakeoverStep{Phase: PhaseRehearsing}, 0))
	const count = "fail-count-r1#monitor_10000"
	c.must(&Entry{Kind: KindAttributes, Attributes: []Attribute{{Node: "alpha", Name: count, Value: "2"}}})
	probe := start(1, "alpha")
	probe.Task = "monitor"
	c.dispatch(probe)
	c.must(&Entry{Kind: KindResults, Results: []Result{{ID: probe.ID, Node: "alpha", Incarnation: 1, CallID: 1}}})
	if len(c.history("alpha")) != 1 {
		t.Fatal("the probe was not recorded")
	}
	c.must(c.step(TakeoverStep{Probe: true}, 0))
	if history, got := c.history("alpha"), c.attribute("alpha", count); len(history) != 0 || got != "2" {
		t.Errorf("history %v and fail count %q, want none and 2", history, got)
	}
}

// Attributes of nodes go by id in a CIB, so other ids would give them to other nodes on the way back to Pacemaker.
func TestBootstrap_KeepsNodeIDs(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, s: New(), term: 1}
	add := func(name string) *MemberAdd { return &MemberAdd{Name: name, Key: []byte(name), Feature: FeatureLevel} }
	c.must(&Entry{Kind: KindBootstrap, Bootstrap: &Bootstrap{ClusterID: "c", CA: []byte{1}, First: *add("a"),
		Config: &cib.Document{Config: cib.Configuration{Nodes: []cib.Node{
			{ID: "7", Name: "a"}, {ID: "5", Name: "b"}, {ID: "167772161", Name: "large"}, {ID: "x", Name: "word"}}}}}})
	for _, name := range []string{"new", "word", "b", "large"} {
		c.must(&Entry{Kind: KindMemberAdd, MemberAdd: add(name)})
	}
	got := map[string]uint16{}
	for _, m := range c.s.Members {
		got[m.Name] = m.NodeID
		if by := c.s.MemberByID(m.NodeID); by == nil || by.Name != m.Name || c.s.Document.Config.Node(m.Name).ID != NodeStateID(m.NodeID) {
			t.Errorf("%s is not known by its id %d", m.Name, m.NodeID)
		}
	}
	if want := (map[string]uint16{"a": 7, "b": 5, "new": 8, "word": 9, "large": 10}); !maps.Equal(got, want) {
		t.Errorf("ids = %v, want %v", got, want)
	}
	c.must(&Entry{Kind: KindMemberRemove, MemberRemove: &MemberRemove{Name: "b"}})
	c.must(&Entry{Kind: KindMemberAdd, MemberAdd: add("b")})
	if id := c.s.Member("b").NodeID; id != 11 {
		t.Errorf("b joined again with the id %d, want a new one", id)
	}
}
