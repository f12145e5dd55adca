package policy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/transition"
)

const otherPlace = `<instance_attributes id="p"><nvpair id="p1" name="state" value="other"/></instance_attributes>`

// redefined decides on a configuration while "a" runs on n1 without parameters, after the operation last.
func redefined(t *testing.T, config, last string, asPacemaker bool) []*model.Action {
	t.Helper()
	history := strings.Replace(started("a", "heartbeat:Dummy", 1), `a_start_0" operation="start"`,
		fmt.Sprintf(`a_%s_0" operation=%[1]q op-digest=%q`, last, transition.Digest(nil)), 1)
	doc := mustRead(t, hostile(config, nodeState("1", "n1", goodNode, history)+nodeState("2", "n2", goodNode, "")))
	d, err := policy.Decide(policy.Input{Document: doc, Now: documentTime, Quorate: true, Rows: true, AsPacemaker: asPacemaker})
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(d.Cluster.Actions, func(a *model.Action) bool { return !a.InGraph || a.Pseudo })
}

// Neither a live migration nor a demotion makes a resource run with other parameters.
func TestDecide_ChangeIsNotLost(t *testing.T) {
	t.Parallel()
	meta := `<meta_attributes id="m"><nvpair id="m1" name="%s" value="true"/></meta_attributes>`
	for _, c := range []struct{ name, config, last, want string }{
		{"moves", fmt.Sprintf(dummy, "a", otherPlace+fmt.Sprintf(meta, "allow-migrate")) +
			`</resources><constraints><rsc_location id="l" rsc="a" node="n1" score="-INFINITY"/></constraints>`, "start", "start"},
		{"demoted", `<clone id="c">` + fmt.Sprintf(meta, "promotable") + fmt.Sprintf(dummy, "a", otherPlace) + `</clone></resources><constraints/>`, "demote", "stop"},
	} {
		for _, asPacemaker := range []bool{false, true} {
			got := slices.ContainsFunc(redefined(t, c.config, c.last, asPacemaker), func(a *model.Action) bool { return a.Task == c.want && a.Resource.ConfigID == "a" })
			if got == asPacemaker {
				t.Errorf("%s, as Pacemaker %v: there is a %s: %v", c.name, asPacemaker, c.want, got)
			}
		}
	}
}

// The same service under a new name waits for its stop under the old one; another one does not.
func TestDecide_Successor(t *testing.T) {
	t.Parallel()
	for params, want := range map[string]string{"": "monitor start", otherPlace: ""} {
		var waiting []string
		for _, a := range redefined(t, fmt.Sprintf(dummy, "b", params)+`</resources><constraints/>`, "start", false) {
			if a.Resource.ID == "b" && slices.ContainsFunc(a.Before, func(r *model.Relation) bool { return r.Used && r.First.Key == "a_stop_0" }) {
				waiting = append(waiting, a.Task)
			}
		}
		if slices.Sort(waiting); strings.Join(waiting, " ") != want {
			t.Errorf("parameters %q: %q wait for the stop, want %q", params, waiting, want)
		}
	}
}
