package command

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
)

// claimLab is a cluster of alpha, beta and gamma with the resource db, on which a test runs single operations.
type claimLab struct {
	*cluster
	actions int
	calls   int64
}

func newClaimLab(t *testing.T, level uint32) *claimLab {
	l := &claimLab{cluster: found(t, "alpha", "beta", "gamma")}
	l.edit(func(s *State) {
		s.Feature = level
		s.Document.Config.Resources = []*cib.Resource{{Kind: cib.Primitive, ID: "db", Class: "ocf", Provider: "heartbeat", Type: "Dummy"}}
	})
	return l
}

// edit changes a copy of the state without an entry.
func (l *claimLab) edit(change func(s *State)) {
	s := *l.s
	s.Document = s.Document.Clone()
	change(&s)
	l.s = &s
}

func (l *claimLab) property(name, value string) {
	l.edit(func(s *State) {
		s.Document.Config.Properties = []cib.AttributeSet{{ID: "options", Pairs: []cib.NVPair{{ID: "option", Name: name, Value: value}}}}
	})
}

// action is an operation of db. meta are names and values of its CRM_meta attributes.
func (l *claimLab) action(task, node string, meta ...string) Pending {
	l.actions++
	p := start(l.actions, node)
	p.Task, p.Resource, p.Key, p.Incarnation = task, "db", "db_"+task+"_0", l.s.Member(node).Incarnation
	p.Attributes = map[string]string{}
	for pair := range slices.Chunk(meta, 2) {
		p.Attributes["CRM_meta_"+pair[0]] = pair[1]
	}
	if task == "monitor" {
		p.ExpectedRC = rcNotRunning
	}
	return p
}

func (l *claimLab) give(actions ...Pending) error {
	return l.apply(&Entry{Kind: KindDispatch, Dispatch: &Dispatch{Term: 1, Transition: 1, BaseIndex: l.s.Index, Actions: actions}}).Err
}

func (l *claimLab) begin(task, node string, meta ...string) Pending {
	l.t.Helper()
	p := l.action(task, node, meta...)
	if err := l.give(p); err != nil {
		l.t.Fatalf("dispatch of %s on %s: %v", task, node, err)
	}
	return p
}

func (l *claimLab) end(p Pending, status, rc int) {
	l.calls++
	l.must(&Entry{Kind: KindResults, Results: []Result{{ID: p.ID, Node: p.Node, Incarnation: l.s.Member(p.Node).Incarnation,
		CallID: l.calls, Status: status, RC: rc, LastChange: 1000 + l.calls}}})
}

func (l *claimLab) run(task, node string, rc int, meta ...string) {
	l.t.Helper()
	l.end(l.begin(task, node, meta...), StatusDone, rc)
}

func (l *claimLab) node(name string, change NodeEvent, incarnation uint64, boot string) {
	l.must(&Entry{Kind: KindNodes, Nodes: &Nodes{Facts: []NodeFact{{Name: name, Change: change, Incarnation: incarnation, Boot: boot}}}})
}

func (l *claimLab) refresh() { l.must(&Entry{Kind: KindForget, Forget: &Forget{}}) }

var toGamma = []string{"migrate_source", "alpha", "migrate_target", "gamma"}

// Each row begins with db started on alpha, and says whether it may start on beta afterwards.
func TestClaims_OnlyEvidenceClears(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name string
		do   func(l *claimLab)
		want bool
	}{
		{"nothing", func(*claimLab) {}, false},
		{"stop", func(l *claimLab) { l.run("stop", "alpha", 0) }, true},
		{"stop under way", func(l *claimLab) { l.begin("stop", "alpha") }, false},
		{"failed stop", func(l *claimLab) { l.run("stop", "alpha", 1) }, false},
		{"failed stop that is to be ignored", func(l *claimLab) { l.run("stop", "alpha", 1, "on_fail", "ignore") }, true},
		{"failed stop and cleanup", func(l *claimLab) { l.run("stop", "alpha", 1); l.refresh() }, false},
		{"refresh", (*claimLab).refresh, false},
		{"probe finds nothing", func(l *claimLab) { l.run("monitor", "alpha", 7) }, true},
		{"probe fails", func(l *claimLab) { l.refresh(); l.run("monitor", "alpha", 1) }, false},
		{"probe says not installed", func(l *claimLab) { l.refresh(); l.run("monitor", "alpha", 5) }, false},
		{"leave", func(l *claimLab) { l.node("alpha", NodeLeft, 1, "") }, false},
		{"leave without fencing", func(l *claimLab) { l.property("stonith-enabled", "false"); l.node("alpha", NodeLeft, 1, "") }, false},
		{"loss", func(l *claimLab) { l.node("alpha", NodeLost, 1, "") }, false},
		{"loss without fencing", func(l *claimLab) { l.property("stonith-enabled", "false"); l.node("alpha", NodeLost, 1, "") }, true},
		{"new process", func(l *claimLab) { l.node("alpha", NodeJoined, 2, "b1") }, false},
		{"new boot", func(l *claimLab) { l.node("alpha", NodeJoined, 2, "b2") }, false},
		{"new boot without the agent", func(l *claimLab) { l.node("alpha", NodeJoined, 2, "b2"); l.run("monitor", "alpha", 5) }, true},
		{"node confirmed as down", func(l *claimLab) {
			l.node("alpha", NodeLeft, 1, "")
			l.must(&Entry{Kind: KindConfirmDown, ConfirmDown: &ConfirmDown{Node: "alpha"}})
		}, true},
		{"resource confirmed as stopped", func(l *claimLab) {
			confirm := &Entry{Kind: KindConfirmStopped, ConfirmStopped: &ConfirmStopped{Resource: "db", Node: "alpha"}}
			l.refused(confirm, "is known to run")
			l.node("alpha", NodeLeft, 1, "")
			l.must(confirm)
			l.refused(confirm, "not thought to be active")
		}, true},
		{"interrupted start", func(l *claimLab) {
			l.begin("start", "alpha")
			l.node("alpha", NodeJoined, 2, "b1")
			l.run("monitor", "alpha", 7)
			l.run("monitor", "alpha", 7)
		}, false},
		{"start that timed out", func(l *claimLab) {
			l.end(l.begin("start", "alpha"), StatusTimeout, 1)
			l.refresh()
			l.run("monitor", "alpha", 7)
		}, false},
		{"start that timed out and was stopped", func(l *claimLab) {
			l.end(l.begin("start", "alpha"), StatusTimeout, 1)
			l.run("stop", "alpha", 0)
		}, true},
		{"probe that a start has overtaken", func(l *claimLab) {
			probe := l.begin("monitor", "alpha")
			l.calls += 5
			l.run("start", "alpha", 0)
			l.calls -= 3
			l.end(probe, StatusDone, 7)
		}, false},
		{"migrated and stopped at the source", func(l *claimLab) {
			l.run("migrate_to", "alpha", 0, toGamma...)
			l.run("stop", "alpha", 0)
		}, false},
		{"stop at the target before it arrives", func(l *claimLab) {
			to := l.begin("migrate_to", "alpha", toGamma...)
			l.run("stop", "gamma", 0)
			l.end(to, StatusDone, 0)
			l.run("stop", "alpha", 0)
		}, false},
		{"failed migration, stopped on both", func(l *claimLab) {
			l.run("migrate_to", "alpha", 1, toGamma...)
			l.run("stop", "alpha", 0)
			l.run("stop", "gamma", 0)
		}, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			l := newClaimLab(t, FeatureLevel)
			l.run("start", "alpha", 0)
			tt.do(l)
			var refused *ClaimError
			if err := l.give(l.action("start", "beta")); errors.As(err, &refused) == tt.want || err != nil && refused == nil {
				t.Errorf("start on beta = %v, want allowed: %v", err, tt.want)
			}
		})
	}
}

func TestStartCheck_Limits(t *testing.T) {
	t.Parallel()
	clone := []string{"clone_max", "2", "promoted_max", "1"}
	l := newClaimLab(t, FeatureLevel)
	want := func(allowed bool, actions ...Pending) {
		t.Helper()
		if err := l.give(actions...); (err == nil) != allowed {
			t.Errorf("dispatch of %s on %s = %v, want allowed: %v", actions[0].Task, actions[0].Node, err, allowed)
		}
	}
	want(false, l.action("start", "alpha"), l.action("start", "beta"))
	if len(l.s.Claims) > 0 {
		t.Errorf("a refused dispatch has left the claim %+v", l.s.Claims[0])
	}
	l.run("start", "alpha", 0, clone...)
	l.run("start", "beta", 0, clone...)
	want(false, l.action("start", "gamma", clone...))
	l.run("start", "beta", 0, clone...) // in place
	l.run("promote", "alpha", 0, clone...)
	want(false, l.action("promote", "beta", clone...))
	l.run("demote", "alpha", 1)
	want(false, l.action("promote", "beta", clone...))
	l.run("demote", "alpha", 0)
	l.run("promote", "beta", 0, clone...)
	l.node("beta", NodeLost, 1, "")
	unfenced := l.action("promote", "alpha", clone...)
	want(false, unfenced)
	unfenced.Unfenced = true
	want(true, unfenced)
	want(true, l.action("stop", "gamma"), l.action("monitor", "gamma"), l.action("demote", "alpha"))
}

// A node that cannot probe a resource may run it. An administrator's word holds until its machine boots.
func TestClaims_Unprobed(t *testing.T) {
	t.Parallel()
	l := newClaimLab(t, FeatureLevel)
	unprobed := func() { l.end(l.begin("monitor", "gamma"), StatusNoSecrets, 1) }
	l.run("start", "alpha", 0)
	unprobed()
	l.run("stop", "alpha", 0)
	if err := l.give(l.action("start", "beta")); err == nil {
		t.Error("db starts on beta, although gamma cannot tell whether it runs there")
	}
	l.run("start", "alpha", 0) // a restart in place
	l.run("stop", "alpha", 0)
	l.must(&Entry{Kind: KindConfirmStopped, ConfirmStopped: &ConfirmStopped{Resource: "db", Node: "gamma"}})
	unprobed()
	if op := l.history("gamma")[0].Operations[0]; op.Status != StatusNotInstalled || len(l.s.UnsettledClaims()) > 0 {
		t.Errorf("after the confirmation the probe is %+v, and %d claims are unsettled", op, len(l.s.UnsettledClaims()))
	}
	l.node("gamma", NodeJoined, 2, "b2")
	unprobed()
	if got := l.s.ClaimedOn("gamma"); len(got) != 1 {
		t.Errorf("after a boot gamma claims %v, want db", got)
	}
	if err := l.give(l.action("start", "alpha")); err == nil {
		t.Error("db starts on alpha, where it had stopped before gamma booted")
	}
}

// A probe that could not be made is not asked for again by each decision, whatever claim the node had before.
func TestClaims_UnprobedSettles(t *testing.T) {
	t.Parallel()
	for _, started := range []bool{false, true} {
		l := newClaimLab(t, FeatureLevel)
		l.property("stonith-enabled", "false")
		if started {
			l.run("start", "gamma", 0)
			l.refresh()
		}
		l.run("monitor", "alpha", 7)
		l.run("monitor", "beta", 7)
		l.end(l.begin("monitor", "gamma"), StatusNoSecrets, 1)
		d, err := policy.Decide(policy.Input{Document: PolicyDocument(l.s, "alpha"), Now: time.Unix(2000, 0), Quorate: true})
		if err != nil || len(d.Graph.Synapses) > 0 {
			t.Errorf("started before: %v: Decide() = %+v, %v, want nothing to do", started, d.Graph.Synapses, err)
		}
	}
}

// A node that stops while it cannot probe is fenced only if that lets the service start.
func TestClaims_UnprobedIsFencedWhereThatHelps(t *testing.T) {
	t.Parallel()
	for _, betaProbes := range []bool{false, true} {
		l := newClaimLab(t, FeatureLevel)
		l.run("monitor", "alpha", 7)
		if betaProbes {
			l.run("monitor", "beta", 7)
		} else {
			l.end(l.begin("monitor", "beta"), StatusNoSecrets, 1)
		}
		l.end(l.begin("monitor", "gamma"), StatusNoSecrets, 1)
		l.node("gamma", NodeLeft, 1, "")
		d, err := policy.Decide(policy.Input{Document: PolicyDocument(l.s, "alpha"), Now: time.Unix(2000, 0), Quorate: true})
		if err != nil {
			t.Fatal(err)
		}
		if fenced := d.Cluster.NodeByName("gamma").Unclean; fenced != betaProbes {
			t.Errorf("beta can probe: %v: gamma is fenced: %v", betaProbes, fenced)
		}
	}
}

func TestClaims_KeepNodesFromRemovalAndRenaming(t *testing.T) {
	t.Parallel()
	remove := &Entry{Kind: KindMemberRemove, MemberRemove: &MemberRemove{Name: "alpha"}}
	l := newClaimLab(t, FeatureLevel)
	l.run("start", "alpha", 0)
	l.node("alpha", NodeLeft, 1, "")
	l.refused(remove, "db may still run on node alpha")
	l.refused(&Entry{Kind: KindMemberRename, MemberRename: &MemberRename{Name: "alpha", To: "delta"}}, "db may still run on node alpha")

	l = newClaimLab(t, Level3)
	l.run("start", "alpha", 0)
	l.node("alpha", NodeLost, 1, "")
	l.refresh()
	if err := l.s.CheckRemoval(remove); err == nil {
		t.Error("below level 4 a lost node can be removed after a refresh")
	}
}

// A resource that has left the configuration is stopped even if its history was erased, unless the administrator has it forgotten
// while the cluster leaves it alone.
func TestClaims_RemovedResource(t *testing.T) {
	t.Parallel()
	for maintenance, want := range map[string]int{"false": 1, "true": 0} {
		l := newClaimLab(t, FeatureLevel)
		l.run("start", "alpha", 0)
		l.property("maintenance-mode", maintenance)
		l.edit(func(s *State) { s.Document.Config.Resources = nil })
		l.refresh()
		if got := PolicyDocument(l.s, "alpha").Status.Node("alpha").History; len(got) != want || want == 1 && !got[0].Active() {
			t.Errorf("maintenance-mode=%s: a decision sees %+v, want %d active resources", maintenance, got, want)
		}
	}
}

func TestClaims_DerivedWhenTheLevelIsRaised(t *testing.T) {
	t.Parallel()
	l := newClaimLab(t, Level3)
	l.run("start", "alpha", 0)
	l.run("promote", "alpha", 0)
	l.run("start", "beta", 0)
	l.run("stop", "beta", 0)
	l.begin("start", "gamma")
	if data, _ := l.s.Encode(); l.s.Claims != nil || strings.Contains(string(data), "Claimed") {
		t.Fatal("there are claims below level 4")
	}
	l.must(&Entry{Kind: KindFeature, Feature: Level4})
	got := map[string]string{}
	for _, c := range l.s.Claims {
		got[c.Node] = fmt.Sprint(c.State, c.Promoted)
	}
	if want := map[string]string{"alpha": fmt.Sprint(ClaimActive, true), "gamma": fmt.Sprint(ClaimStarting, false)}; !maps.Equal(got, want) {
		t.Errorf("claims = %v, want %v", got, want)
	}
}

// A promotion whose outcome is unknown is undone by a demote and a stop. The stop is still owed after the demote, which
// an agent confirms also for an instance that does not run.
func TestClaims_StopIsOwedAfterTheDemote(t *testing.T) {
	t.Parallel()
	l := newClaimLab(t, FeatureLevel)
	l.run("start", "alpha", 0)
	l.begin("promote", "alpha")
	l.must(&Entry{Kind: KindNodes, Time: 5000, Nodes: &Nodes{Facts: []NodeFact{{Name: "alpha", Change: NodeJoined, Incarnation: 2, Boot: "b1"}}}})
	l.run("monitor", "alpha", 7)
	l.run("demote", "alpha", 0)
	if list := l.s.UnsettledClaims(); len(list) != 1 || list[0].Doubt != DoubtNeedsStop {
		t.Errorf("UnsettledClaims() = %+v, want one that needs a stop", list)
	}
}
