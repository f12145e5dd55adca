package drill

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
)

const document = `<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"><configuration>
<crm_config><cluster_property_set id="p"><nvpair id="p1" name="stonith-enabled" value="true"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="alpha"/><node id="2" uname="beta"/><node id="3" uname="gamma"/></nodes>
<resources>
<primitive id="fence" class="stonith" type="fence_x"/>
<primitive id="web" class="ocf" provider="p" type="t"><operations><op id="ws" name="start" interval="0" timeout="40s"/></operations></primitive>
<primitive id="fixed" class="ocf" provider="p" type="t"/>
<clone id="all"><primitive id="agent" class="ocf" provider="p" type="t"/></clone>
</resources>
<constraints>
<rsc_location id="l1" rsc="web" node="alpha" score="100"/><rsc_location id="l2" rsc="fixed" node="alpha" score="INFINITY"/>
<rsc_location id="l3" rsc="fixed" node="beta" score="-INFINITY"/><rsc_location id="l4" rsc="fixed" node="gamma" score="-INFINITY"/>
</constraints></configuration><status/></cib>`

func TestPlay(t *testing.T) {
	t.Parallel()
	doc, _, err := cibxml.Read([]byte(document))
	if err != nil {
		t.Fatal(err)
	}
	in, err := Online(policy.Input{Document: doc, Now: time.Unix(1e9, 0), Quorate: true}, []string{"alpha", "beta", "gamma"})
	if err == nil {
		in, err = forecast.Settle(in)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		scenario Scenario
		want     map[string]string // what becomes of a service
		gone     []string
	}{
		{Scenario{Name: "alpha", Lost: []string{"alpha"}, Before: forecast.Span{Usual: time.Second, Worst: 5 * time.Second}}, map[string]string{"web": "[alpha] 45000", "agent": "[alpha beta gamma] 0", "fixed": "[alpha] -1"}, []string{"fixed"}},
		{Scenario{Name: "beta", Lost: []string{"beta"}}, map[string]string{"web": "[alpha] 0", "fixed": "[alpha] 0"}, []string{}},
		{Scenario{Name: "quorum", Lost: []string{"beta", "gamma"}, NoQuorum: true}, map[string]string{"web": "[alpha] -1"}, []string{"agent", "fixed", "web"}},
	} {
		r, err := Play(in, doc, test.scenario)
		if err != nil {
			t.Errorf("%s: %v", test.scenario.Name, err)
			continue
		}
		for _, s := range r.Services {
			if got := fmt.Sprint(s.Before, " ", s.Milliseconds); test.want[s.Resource] != "" && got != test.want[s.Resource] {
				t.Errorf("%s: %s: %s (then on %v), want %s", test.scenario.Name, s.Resource, got, s.After, test.want[s.Resource])
			}
		}
		if !slices.Equal(r.Gone, test.gone) || len(r.Services) != 3 {
			t.Errorf("%s: gone are %v of %d, want %v of 3", test.scenario.Name, r.Gone, len(r.Services), test.gone)
		}
	}
	if _, err := Play(in, doc, Scenario{Lost: []string{"delta"}}); err == nil {
		t.Error("a node that is not there was lost")
	}
}

// TestPlay_Group loses the quorum, and with it the nodes that run a group: nobody may take it over, and the drill ends.
func TestPlay_Group(t *testing.T) {
	t.Parallel()
	doc, _, err := cibxml.Read([]byte(strings.Replace(document, `<clone id="all">`, `<group id="site"><primitive id="vip" class="ocf" provider="p" type="t"/></group><clone id="all">`, 1)))
	if err != nil {
		t.Fatal(err)
	}
	in, err := Online(policy.Input{Document: doc, Now: time.Unix(1e9, 0), Quorate: true}, []string{"alpha", "beta", "gamma"})
	if err == nil {
		in, err = forecast.Settle(in)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, left := range []string{"alpha", "beta", "gamma"} {
		lost := slices.DeleteFunc([]string{"alpha", "beta", "gamma"}, func(n string) bool { return n == left })
		if r, err := Play(in, doc, Scenario{Name: "quorum", Lost: lost, NoQuorum: true}); err != nil || !slices.Contains(r.Gone, "vip") {
			t.Errorf("%s alone: %+v, %v", left, r, err)
		}
	}
}

// TestSettle_UnderWay begins while a service is being started: the start that ends there is under way no more.
func TestSettle_UnderWay(t *testing.T) {
	t.Parallel()
	doc, _, err := cibxml.Read([]byte(document))
	if err != nil {
		t.Fatal(err)
	}
	in, err := Online(policy.Input{Document: doc, Now: time.Unix(1e9, 0), Quorate: true}, []string{"alpha", "beta", "gamma"})
	if err == nil {
		in, err = forecast.Settle(in)
	}
	if err != nil {
		t.Fatal(err)
	}
	ed := cib.NewEditor(in.Document)
	n := ed.Node("gamma", "3")
	h := ed.History(n, "agent", cib.ResourceHistory{ID: "agent", Class: "ocf", Provider: "p", Type: "t"})
	// As the cluster writes what it has begun, beside what was known before.
	const key = "1:9:0:00000000-0000-0000-0000-000000000001"
	ed.Record(n, h, cib.HistoryOp{ID: "agent_last_0", Key: "agent_stop_0", Operation: "stop", CallID: 8, OnNode: "gamma", TransitionKey: key, TransitionMagic: "0:0;" + key, LastRCChange: 1e9 - 2})
	ed.Record(n, h, cib.HistoryOp{ID: "agent_pending_start_0", Key: "agent_start_0", Operation: "start", CallID: -1, RC: 193, Status: -1, OnNode: "gamma",
		TransitionKey: key, TransitionMagic: "-1:193;" + key, LastRCChange: 1e9 - 1})
	in.Document = ed.Document()
	if _, err := forecast.Settle(in); err != nil {
		t.Error(err)
	}
}
