package ui

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// appliers apply a definition, each through one front end.
var appliers = map[string]func(c *cluster, text string) (string, bool){
	"shell": func(c *cluster, text string) (string, bool) { return c.run("crm apply --yes " + c.file(text)) },
	"api": func(c *cluster, text string) (string, bool) {
		return c.api(api.PathApply, api.ApplyRequest{Text: text})
	},
	"page": func(c *cluster, text string) (string, bool) {
		return c.web("/api/definition/apply", map[string]string{"text": text})
	},
}

func (c *cluster) file(text string) string {
	name := filepath.Join(c.t.TempDir(), "site.toml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return name
}

// edited is the definition of the cluster with one part replaced.
func (c *cluster) edited(old, replacement string) string {
	text := c.must("crm export toml")
	if !strings.Contains(text, old) {
		c.t.Fatalf("%q is not in\n%s", old, text)
	}
	return strings.Replace(text, old, replacement, 1)
}

// What "crm configure" refuses is refused in a definition, and nothing is changed.
func TestApply_EachFrontEnd(t *testing.T) {
	for _, row := range []struct{ old, replacement, refusal string }{
		{"port = 5432", "port = 5433", ""},
		{"ocf:test:Dummy", "ocf:test:Dumy", "did you mean ocf:test:Dummy"},
		{"port = 5432", "prot = 5432", "has no parameter"},
		{"port = 5432", `port = "5432x"`, "takes a whole number"},
		{"port = 5432", "port = ", ".toml:"},
	} {
		for name, apply := range appliers {
			t.Run(row.replacement+"/"+name, func(t *testing.T) {
				c := newCluster(t, protected)
				before := c.stored()
				said, ok := apply(c, c.edited(row.old, row.replacement))
				if ok != (row.refusal == "") || ok == (c.stored() == before) || !strings.Contains(said, row.refusal) ||
					name == "api" && strings.Contains(said, "crm -F") {
					t.Errorf("success = %v: %s", ok, said)
				}
			})
		}
	}
}

// A value of the wrong type can be forced, and then blocks no other change.
func TestApply_Forced(t *testing.T) {
	c := newCluster(t, protected)
	if said, ok := c.run("crm resource param db set port many"); ok {
		t.Errorf("a word is taken for a number: %s", said)
	}
	c.must("crm -F apply " + c.file(c.edited("port = 5432", `port = "many"`)))
	c.must("crm apply --yes " + c.file(c.edited(`"10s"`, `"11s"`)))
	c.must("crm resource meta db set priority 1")
	if said, ok := c.api(api.PathApply, api.ApplyRequest{Text: c.edited(`"many"`, `"few"`), Force: true}); !ok || !strings.Contains(c.stored(), "port=few") {
		t.Errorf("forced by the API: %s", said)
	}
}

// The API makes the plan of the shell, applies only the plan that was seen, and explains.
func TestPlan_API(t *testing.T) {
	c := newCluster(t, protected)
	text := c.edited("port = 5432", "port = 5433")
	answer, _ := c.api(api.PathPlan, api.Definition{Text: text})
	got, want := decode[api.Plan](t, answer), decode[api.Plan](t, c.must("crm plan --output json "+c.file(text)))
	if got.ID == "" || got.ID != want.ID || !slices.Equal(got.Interrupted, want.Interrupted) {
		t.Fatalf("the API plans %+v, and the shell %+v", got, want)
	}
	// web is down for its own stop and start, and for those of db, of 20 s each at worst.
	at := slices.IndexFunc(got.Interrupted, func(i api.Interruption) bool { return i.Resource == "web" })
	if at < 0 || got.Interrupted[at].Worst != 80_000 {
		t.Errorf("interrupted: %+v", got.Interrupted)
	}
	if said, ok := c.api(api.PathApply, api.ApplyRequest{Text: text, Plan: "0123456789ab"}); ok || !strings.Contains(said, api.CodeConflict) {
		t.Errorf("with another plan: %s", said)
	}
	if said, ok := c.api(api.PathApply, api.ApplyRequest{Text: text, Plan: got.ID}); !ok {
		t.Errorf("with its plan: %s", said)
	}
	if said, ok := c.api(api.PathApply, api.ApplyRequest{Text: " \n"}); ok || !strings.Contains(said, "defines nothing") {
		t.Errorf("an empty text: %s", said)
	}
	answer, _ = c.api(api.PathExplain+"?resource=web&if=node+a+lost", nil)
	if why := decode[api.Explanation](t, answer); len(why.Instances) != 1 || why.Instances[0].Wanted == "a" || len(why.Instances[0].Why) == 0 {
		t.Errorf("explain: %s", answer)
	}
}

// A service that is restarted in place, because what it needs was lost, is down too, and waits for the fencing as that does.
func TestDrill_RestartedInPlace(t *testing.T) {
	c := newCluster(t, protected)
	worst := map[string]int64{}
	for _, s := range decode[struct{ Results []drill.Result }](t, c.must("crm drill node b --output json")).Results[0].Services {
		worst[s.Resource] = s.Worst
	}
	if worst["db"] == 0 || worst["web"] <= worst["db"] {
		t.Errorf("at worst: %v", worst)
	}
}

// The loss of the leader has an election in its worst time, whichever member leads.
func TestDrill_OfTheLeader(t *testing.T) {
	c := newCluster(t, protected)
	worst := func() int64 {
		return decode[struct{ Results []drill.Result }](t, c.must("crm drill node b --output json")).Results[0].Services[0].Worst
	}
	follows := worst()
	c.edit(func(*command.State) { c.local.Leader = "b" })
	if leads := worst(); leads <= follows {
		t.Errorf("at worst %d ms as the leader, and %d ms as a follower", leads, follows)
	}
}

// The usual time of a drill has the last fencing of the node, or of another one by the same device, and never a timeout.
func TestDrill_RecordedFencing(t *testing.T) {
	fencing := func(target, device string, seconds int64) command.FencingRecord {
		return command.FencingRecord{Target: target, Op: "reboot", By: "a", Device: device, OK: true, Started: 1000, Ended: 1000 + 1000*seconds}
	}
	usual := func(records ...command.FencingRecord) drill.Service {
		c := newCluster(t, protected)
		c.edit(func(st *command.State) { st.Fencing = records })
		return decode[struct{ Results []drill.Result }](t, c.must("crm drill node b --output json")).Results[0].Services[0]
	}
	never := usual()
	if never.Unrecorded != "fencing, stop" || never.Recorded || never.Usual >= 10_000 || never.Milliseconds != never.Worst {
		t.Fatalf("without a fencing on record: %+v", never)
	}
	failed := fencing("b", "power", 50)
	failed.OK = false
	for name, row := range map[string]struct {
		records []command.FencingRecord
		more    int64
	}{
		"its own, the newest": {[]command.FencingRecord{fencing("b", "power", 30), fencing("b", "power", 20), fencing("c", "power", 5), failed}, 20_000},
		"another node's":      {[]command.FencingRecord{fencing("c", "power", 5)}, 5_000},
		"another device's":    {[]command.FencingRecord{fencing("b", "gone", 5)}, 0},
		"a confirmation":      {[]command.FencingRecord{fencing("b", "", 5)}, 0},
	} {
		if got := usual(row.records...); got.Usual != never.Usual+row.more || (got.Unrecorded == "stop") != (row.more > 0) || got.Worst != never.Worst {
			t.Errorf("%s: %+v, and without any %+v", name, got, never)
		}
	}
}

// What the cluster prints of its configuration is no change, in any form and after any orders.
func TestPlan_Unchanged(t *testing.T) {
	c := newCluster(t, ordered+"\n"+`primitive db ocf:test:Dummy params port=1 op monitor interval=10s op start timeout=30s
order z-first Mandatory: db web
colocation a-with inf: web db
rsc_ticket here t: db
tag all db web
rsc_defaults resource-stickiness=1
op_defaults timeout=30s`)
	typed("crm resource stop g1", "crm resource start g", "crm resource stop p", "crm resource move web b --for 1h", "crm resource ban g c",
		"crm node standby c", "crm node online c", "crm_attribute -n batch-limit -v 5",
		"crm_resource -r web -m -p priority -v 3", "crm_resource -r web -m -d priority")(c)
	for form, line := range map[string]string{"crm": "crm configure show", "toml": "crm export toml", "xml": "cibadmin -Q"} {
		answer, ok := c.api(api.PathPlan, api.Definition{Text: c.must(line), Form: form})
		if !ok || len(decode[api.Plan](t, answer).Changes) > 0 {
			t.Errorf("%s: %s", line, answer)
		}
	}
	text := strings.Replace(c.must("crm configure show"), "port=1", "port=2", 1)
	answer, _ := c.api(api.PathPlan, api.Definition{Text: text, Form: "crm"})
	if changes := decode[api.Plan](t, answer).Changes; len(changes) != 1 {
		t.Errorf("one parameter is changed: %q", changes)
	}
}
