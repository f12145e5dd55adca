package command

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
)

// The history of a fencing has who asked for it, what was seen and done, and, once the node is back, what it had recorded last.
func TestEvidence(t *testing.T) {
	t.Parallel()
	c := found(t, "alpha", "beta")
	c.must(&Entry{Kind: KindAttributes, Actor: "uid:0", Who: &acl.Identity{User: "root"}, Attributes: []Attribute{{Node: "beta", Name: "terminate", Value: "true"}}})
	fence := Pending{ID: ActionID{1, 1, 9}, Node: "alpha", Incarnation: 1, Task: "stonith", Key: "stonith-beta-reboot", Target: "beta", FenceOp: "reboot"}
	c.dispatch(fence)
	seen := &Evidence{Contact: []Contact{{Link: "lan", Heard: 5}}, Transcript: []string{"off of beta power ended with 0"}}
	c.must(&Entry{Kind: KindResults, Results: []Result{{ID: fence.ID, Node: "alpha", Incarnation: 1, Device: "power", Evidence: seen}}})
	if !c.s.Unexplained("beta") {
		t.Error("Unexplained() = false before the node has told its side")
	}
	c.must(&Entry{Kind: KindMemberUpdate, MemberUpdate: &MemberUpdate{Name: "beta", Last: []string{"agent-run web"}}})
	f := &c.s.Fencing[len(c.s.Fencing)-1]
	if f.Actor != "root" || f.Evidence == nil || !slices.Equal(f.Evidence.Contact, seen.Contact) || !slices.Equal(f.Evidence.Transcript, seen.Transcript) ||
		!slices.Equal(f.Evidence.Last, []string{"agent-run web"}) {
		t.Errorf("fencing = %+v, evidence %+v", f, f.Evidence)
	}
	if c.s.Unexplained("beta") {
		t.Error("Unexplained() = true after the node has told its side")
	}
	for range keptEvidence {
		c.must(&Entry{Kind: KindConfirmDown, ConfirmDown: &ConfirmDown{Node: "beta"}})
	}
	if f := c.s.Fencing[0]; f.Evidence != nil {
		t.Error("an old fencing keeps its evidence for ever")
	}
}

// The dispatch of a fencing may be on its way into the log when the request is withdrawn.
func TestDispatch_WithdrawnFencing(t *testing.T) {
	t.Parallel()
	c := found(t, "alpha", "beta")
	c.s.Feature = Level4
	fence := Pending{ID: ActionID{1, 1, 9}, Node: "alpha", Incarnation: 1, Task: "stonith", Key: "stonith-beta-reboot", Target: "beta", FenceOp: "reboot",
		Reason: cib.FencingRequested}
	c.refused(&Entry{Kind: KindDispatch, Dispatch: &Dispatch{Term: 1, Transition: 1, Actions: []Pending{fence}}}, "was withdrawn")
	c.must(&Entry{Kind: KindAttributes, Attributes: []Attribute{{Node: "beta", Name: "terminate", Value: "true"}}})
	c.dispatch(fence)
}
