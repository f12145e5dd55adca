package ui

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/values"
	"github.com/quorate/quorate/crm/rule"
	"github.com/quorate/quorate/crm/store/command"
)

// tangle makes sets with scores, rules and references by chance.
type tangle struct {
	*rand.Rand
	count int
	// made has the sets that can be borrowed, by the name of their first option.
	made map[string][]cib.AttributeSet
}

func (g *tangle) id() string {
	g.count++
	return fmt.Sprintf("%c%d", 'a'+g.IntN(26), g.count) // so that the order of the ids is not that of the sets
}

func (g *tangle) value(name string) string {
	switch name {
	case "target-role":
		return []string{"Started", "Stopped"}[g.IntN(2)]
	case "is-managed", "standby", "maintenance", "maintenance-mode":
		return strconv.FormatBool(g.IntN(2) == 0)
	}
	return strconv.Itoa(2 + g.IntN(998))
}

func (g *tangle) sets(borrow bool, names ...string) (list []cib.AttributeSet) {
	for range g.IntN(4) {
		others := g.made[names[0]]
		if borrow && len(others) > 0 && g.IntN(5) == 0 {
			list = append(list, cib.AttributeSet{IDRef: others[g.IntN(len(others))].ID})
			continue
		}
		s := cib.AttributeSet{ID: g.id(), Score: []string{"", "", "1", "100"}[g.IntN(4)]}
		if date := []rule.DateExpression{{Operation: "gt", Start: "2001-01-01"}, {Operation: "lt", End: "2001-01-01"}}; g.IntN(3) == 0 {
			x := date[g.IntN(2)]
			x.ID = g.id()
			s.Rules = []rule.Rule{{ID: g.id(), Score: "0", Conditions: []rule.Condition{{Date: &x}}}}
		}
		for _, i := range g.Perm(len(names))[:1+g.IntN(len(names))] {
			s.Pairs = append(s.Pairs, cib.NVPair{ID: g.id(), Name: names[i], Value: g.value(names[i])})
		}
		list = append(list, s)
		if borrow && len(others) > 0 && g.IntN(6) == 0 {
			list = append(list, cib.AttributeSet{ID: g.id(), Pairs: []cib.NVPair{{IDRef: others[g.IntN(len(others))].Pairs[0].ID, NoValue: true}}})
		}
	}
	for _, s := range list {
		if borrow && len(s.Pairs) > 0 && s.Pairs[0].IDRef == "" {
			g.made[names[0]] = append(g.made[names[0]], s)
		}
	}
	return list
}

var (
	tangledMeta       = []string{"target-role", "is-managed", "resource-stickiness"}
	tangledProperties = []string{"maintenance-mode", "batch-limit"}
	tangledPrimitives = []string{"plain", "derived", "first", "second", "instance"}
)

func (g *tangle) resource(kind cib.Kind, id, template string, members ...*cib.Resource) *cib.Resource {
	r := &cib.Resource{Kind: kind, ID: id, Template: template, Members: members, Meta: g.sets(true, tangledMeta...), Params: g.sets(true, "port")}
	if len(members) == 0 {
		r.Utilization = g.sets(true, "slots")
	}
	if len(members) == 0 && template == "" {
		r.Class, r.Provider, r.Type = "ocf", "test", "Dummy"
	}
	return r
}

// configure replaces the options and the resources of a configuration.
func (g *tangle) configure(c *cib.Configuration) {
	off := cib.AttributeSet{ID: "fencing", Pairs: []cib.NVPair{{ID: "fencing-off", Name: "fencing-enabled", Value: "false"}}}
	if g.IntN(2) == 0 {
		off.ID = cib.BootstrapSet
	}
	c.Properties = append(g.sets(false, tangledProperties...), off)
	c.ResourceDefaults, c.OpDefaults = g.sets(false, tangledMeta...), g.sets(false, "timeout")
	for i := range c.Nodes {
		c.Nodes[i].Attributes, c.Nodes[i].Utilization = g.sets(true, "standby", "maintenance", "rack"), g.sets(true, "slots")
	}
	c.Resources = []*cib.Resource{g.resource(cib.Template, "base", ""), g.resource(cib.Primitive, "plain", ""), g.resource(cib.Primitive, "derived", "base"),
		g.resource(cib.Group, "both", "", g.resource(cib.Primitive, "first", "base"), g.resource(cib.Primitive, "second", "")),
		g.resource(cib.Clone, "many", "", g.resource(cib.Primitive, "instance", "base"))}
}

func newTangled(c *cluster, seed uint64) {
	c.edit(func(st *command.State) {
		c.stuck = true
		st.Document = st.Document.Clone()
		(&tangle{Rand: rand.New(rand.NewPCG(seed, 0)), made: map[string][]cib.AttributeSet{}}).configure(&st.Document.Config)
	})
}

// usedByPolicy returns the values that the policy has, by "KIND OBJECT NAME". One that is not set is empty.
func usedByPolicy(t *testing.T, doc *cib.Document) map[string]string {
	t.Helper()
	m, err := policy.State(policy.Input{Document: doc, Now: time.Now(), Quorate: true})
	if err != nil {
		t.Fatal(err)
	}
	used := map[string]string{}
	for _, name := range tangledProperties {
		used["property - "+name] = m.Options.Properties[name]
	}
	for _, n := range m.Nodes {
		for _, name := range []string{"standby", "maintenance", "rack"} {
			used["attribute "+n.Name+" "+name] = n.Permanent[name]
		}
		for _, x := range n.Capacity {
			used["capacity "+n.Name+" slots"] = fmt.Sprint(x.Value)
		}
	}
	for _, r := range m.All {
		if r.Kind != cib.Primitive {
			continue
		}
		for _, name := range tangledMeta {
			used["meta "+r.ConfigID+" "+name] = r.Meta[name]
		}
		if key := "meta " + r.ConfigID + " resource-stickiness"; used[key] == "1" {
			used[key] = "" // it is the default of clones, which nobody has set
		}
		used["param "+r.ConfigID+" port"] = values.Params(m, r, nil)["port"]
		used["stop "+r.ConfigID+" timeout"] = values.OpMeta(m, r, "stop", 0, values.FindOp(r, "stop", 0, false))["timeout"]
		for _, x := range r.Utilization {
			used["utilization "+r.ConfigID+" slots"] = fmt.Sprint(x.Value)
		}
	}
	return used
}

func differences(got, want map[string]string) (list []string) {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(got)), maps.Keys(want))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		if got[key] != want[key] {
			list = append(list, fmt.Sprintf("%s is %q, want %q", key, got[key], want[key]))
		}
	}
	return list
}

const tangles = 8

// Each front end shows the value that the policy uses.
func TestOptions_ShownAsUsed(t *testing.T) {
	questions := map[string][]string{
		"property":    {"crm configure get_property %[2]s", "crm_attribute -q -G -n %[2]s"},
		"attribute":   {"crm node attribute %s show %s", "crm_attribute -q -G -l forever -N %s -n %s"},
		"capacity":    {"crm node utilization %s show %s", "crm_attribute -q -G -z -l forever -N %s -n %s"},
		"meta":        {"crm resource meta %s show %s", "crm_resource -r %s --meta -g %s"},
		"param":       {"crm resource param %s show %s", "crm_resource -r %s -g %s"},
		"utilization": {"crm resource utilization %s show %s", "crm_resource -r %s -z -g %s"},
	}
	for seed := range uint64(tangles) {
		c := newCluster(t, "property fencing-enabled=false") // one server would run out of connections
		newTangled(c, seed)
		used := usedByPolicy(t, c.now().Document)
		for key, want := range used {
			words := strings.Fields(key)
			for _, question := range questions[words[0]] {
				line := fmt.Sprintf(question, words[1], words[2])
				said, ok := c.run(line)
				got := strings.TrimSpace(said[strings.LastIndex(said, "=")+1:])
				switch {
				case strings.HasPrefix(line, "crm_attribute") && strings.Count(said, "\n") > 1:
					continue // like Pacemaker's, it lists the values that are written
				case !ok || strings.Contains(said, "not found") || got == "1": // the stickiness of clones
					got = ""
				case want == "" && words[0] == "property" && got == cib.PropertyOption(words[2]).Default:
					continue
				}
				if got != want {
					t.Errorf("seed %d: %s says %q, and the policy uses %q", seed, line, said, want)
				}
			}
		}
		answer, _ := c.api(api.PathCluster, nil)
		if got := decode[api.Cluster](t, answer); got.Maintenance != cib.IsTrue(used["property - maintenance-mode"]) ||
			got.Parameters["batch-limit"] != cmp.Or(used["property - batch-limit"], "0") {
			t.Errorf("seed %d: the API says %s, and the policy uses %v", seed, answer, used)
		}
		for _, id := range tangledPrimitives {
			answer, _ := c.web("/api/service?id="+id, nil)
			for _, key := range []string{"param " + id + " port", "meta " + id + " resource-stickiness"} {
				name := strings.Fields(key)[2]
				shows := func(note string) bool {
					return strings.Contains(answer, fmt.Sprintf(`%q,"value":%q`, name+note, used[key]))
				}
				if used[key] != "" && !shows("") && !shows(" (by a rule)") {
					t.Errorf("seed %d: the page lacks %s=%s: %s", seed, key, used[key], answer)
				}
			}
		}
	}
}

// A verb has its effect on its objects and on no others, or it changes nothing and names the set that overrides it.
func TestOptions_VerbsCheckTheirEffect(t *testing.T) {
	verbs := []struct{ line, kind, objects, name, value string }{
		{"crm resource stop plain", "meta", "plain", "target-role", "Stopped"},
		{"crm resource stop both", "meta", "first second", "target-role", "Stopped"},
		{"crm resource start many", "meta", "instance", "target-role", "Started"},
		{"crm resource start derived", "meta", "derived", "target-role", "Started"},
		{"crm resource unmanage both", "meta", "first second", "is-managed", "false"},
		{"crm resource manage derived", "meta", "derived", "is-managed", "true"},
		{"crm resource meta second set resource-stickiness 1000", "meta", "second", "resource-stickiness", "1000"},
		{"crm resource param derived set port 1000", "param", "derived", "port", "1000"},
		{"crm resource utilization plain set slots 1000", "utilization", "plain", "slots", "1000"},
		{"crm node standby a", "attribute", "a", "standby", "on"},
		{"crm node standby c", "attribute", "c", "standby", "on"},
		{"crm node online b", "attribute", "b", "standby", "off"},
		{"crm node maintenance a", "attribute", "a", "maintenance", "true"},
		{"crm node ready b", "attribute", "b", "maintenance", "off"},
		{"crm node attribute a set rack 1000", "attribute", "a", "rack", "1000"},
		{"crm node utilization b set slots 1000", "capacity", "b", "slots", "1000"},
		{"crm maintenance on", "property", "-", "maintenance-mode", "true"},
		{"crm_standby -N a -v on", "attribute", "a", "standby", "on"},
		{"crm_attribute -l forever -N b -n rack -v 1000", "attribute", "b", "rack", "1000"},
		{"crm_attribute -n batch-limit -v 1000", "property", "-", "batch-limit", "1000"},
		{"crm_resource -r plain -p port -v 1000", "param", "plain", "port", "1000"},
		{"crm_resource -r both --meta -p target-role -v Stopped", "meta", "first second", "target-role", "Stopped"},
		{"crm_resource -r many --meta -p is-managed -v false", "meta", "instance", "is-managed", "false"},
	}
	outcomes := map[bool]int{}
	for seed := range uint64(tangles) {
		c := newCluster(t, "property fencing-enabled=false") // one server would run out of connections
		for _, v := range verbs {
			newTangled(c, seed)
			before, want := c.now().Revision, usedByPolicy(t, c.now().Document)
			said, ok := c.run(v.line)
			outcomes[ok]++
			got := usedByPolicy(t, c.now().Document)
			for id := range strings.FieldsSeq(v.objects) {
				key := v.kind + " " + id + " " + v.name
				if ok && !(cib.IsTrue(got[key]) && cib.IsTrue(v.value) || cib.IsFalse(got[key]) && cib.IsFalse(v.value)) {
					want[key] = v.value
				} else if ok {
					want[key] = got[key]
				}
			}
			named := strings.Contains(said, "with the rule") || strings.Contains(said, "Multiple attributes match")
			if wrong := differences(got, want); len(wrong) > 0 || !ok && (!named || c.now().Revision != before) {
				t.Errorf("seed %d: %s: success = %v, %q: %q", seed, v.line, ok, said, wrong)
			}
		}
	}
	if outcomes[false] == 0 || outcomes[true] < outcomes[false] {
		t.Errorf("successes and refusals: %v", outcomes)
	}
}

// Each export gives the same values when it is loaded again: into an empty file, and over sets in another order.
func TestOptions_SurviveExports(t *testing.T) {
	t.Setenv("OCF_ROOT", t.TempDir()) // a file is checked against the agents of this machine, which lack that of the test
	c := newCluster(t, "property fencing-enabled=false")
	empty := string(cibxml.Write(&cib.Document{Head: c.now().Document.Head}, cibxml.Options{}))
	for seed := range uint64(tangles) {
		newTangled(c, seed)
		want := usedByPolicy(t, c.now().Document)
		reversed := c.now().Document.Clone()
		slices.Reverse(reversed.Config.Properties)
		slices.Reverse(reversed.Config.ResourceDefaults)
		slices.Reverse(reversed.Config.OpDefaults)
		for _, form := range []string{"crm", "toml", "xml"} {
			export := writeFile(t, "site."+form, c.must("crm export "+form))
			for onto, text := range map[string]string{"empty": empty, "reversed": string(cibxml.Write(reversed, cibxml.Options{}))} {
				t.Run(fmt.Sprint(seed, "/", form, "/", onto), func(t *testing.T) {
					file := writeFile(t, "cib.xml", text)
					t.Setenv("CIB_file", file)
					if said, ok := c.run("crm apply --yes " + export); !ok {
						t.Fatal(said)
					}
					data, err := os.ReadFile(file)
					if err != nil {
						t.Fatal(err)
					}
					doc, _, err := cibxml.Read(data)
					if err != nil {
						t.Fatal(err)
					}
					if wrong := differences(usedByPolicy(t, doc), want); len(wrong) > 0 {
						t.Errorf("%q", wrong)
					}
				})
			}
		}
	}
}

const templated = `property fencing-enabled=false
rsc_template base ocf:test:Dummy op monitor interval=7s op monitor interval=60s timeout=50s op stop timeout=400s on-fail=block
primitive one @base`

// operationsOf lists the operations that the policy has for a resource, with their options.
func operationsOf(c *cluster, id string) (list []string) {
	m, err := policy.State(policy.Input{Document: c.now().Document, Now: time.Now(), Quorate: true})
	if err != nil {
		c.t.Fatal(err)
	}
	r := m.Resource(id)
	for _, op := range r.Ops {
		if meta := values.OpMeta(m, r, op.Name, op.IntervalMS, op); op.IntervalMS > 0 || op.Name == "stop" {
			list = append(list, fmt.Sprint(op.Name, " ", op.IntervalMS, " ", meta["timeout"], " ", meta["on-fail"]))
		}
	}
	slices.Sort(list)
	return list
}

func TestTrace_KeepsOperationsOfTheTemplate(t *testing.T) {
	c := newCluster(t, templated)
	want, written := operationsOf(c, "one"), c.must("crm configure show")
	for _, what := range []string{"", "monitor", "monitor 60s", "probe", "stop"} {
		c.must("crm resource trace one " + what)
		if got := operationsOf(c, "one"); !slices.Equal(got, want) || !strings.Contains(c.must("crm configure show one"), "trace_ra") {
			t.Errorf("trace %s: the operations are %q, want %q and a trace", what, got, want)
		}
		c.must("crm resource untrace one")
		if got := c.must("crm configure show"); got != written {
			t.Errorf("after untrace %s the configuration is\n%s", what, got)
		}
	}
}

func TestDefaultTimeouts_WithTemplate(t *testing.T) {
	c := newCluster(t, templated)
	c.must("crm configure default-timeouts one")
	want := []string{"monitor 60000 20000 ", "monitor 7000 20000 ", "stop 0 20000 block"}
	if got := operationsOf(c, "one"); !slices.Equal(got, want) {
		t.Errorf("the operations are %q, want %q", got, want)
	}
}

// A restart goes by the target-role that counts, and leaves the sets as they were.
func TestRestart_WithRules(t *testing.T) {
	for _, meta := range []string{
		"meta rule date lt 2001-01-01 target-role=Stopped",
		"meta 1: target-role=Stopped meta 100: rule date gt 2001-01-01 target-role=Started",
		"meta 1: target-role=Stopped meta 100: target-role=Started",
	} {
		c := newCluster(t, "property fencing-enabled=false\nprimitive r ocf:test:Dummy "+meta+"\nlocation l r 10: a")
		before := c.must("crm configure show")
		c.must("crm resource restart r")
		if after := c.must("crm configure show"); after != before || !slices.Equal(c.done, []string{"stop r a", "start r a"}) {
			t.Errorf("%s: %q was done, and the configuration is\n%s", meta, c.done, after)
		}
	}
}

// A transient attribute would override the permanent one that an order writes.
func TestNodeOrders_RemoveTransientAttribute(t *testing.T) {
	c := newCluster(t, "property fencing-enabled=false")
	for order, transient := range map[string]string{"standby": "standby -v off", "maintenance": "maintenance -v false", "ready": "maintenance -v true"} {
		c.must("crm_attribute -l reboot -N b -n " + transient)
		c.must("crm node " + order + " b")
		if left := c.now().TransientValue("b", strings.Fields(transient)[0]); left.Set {
			t.Errorf("after %s the node has %+v", order, left)
		}
	}
}

func TestOptions_Warnings(t *testing.T) {
	c := newCluster(t, "property fencing-enabled=false\nprimitive r ocf:test:Dummy meta 100: rule date gt 2999-01-01 target-role=Started\n"+
		"rsc_defaults $id=night 100: rule date gt 2001-01-01 resource-stickiness=5")
	for line, want := range map[string]string{
		"crm resource stop r":                                                     "whenever that rule applies",
		"crm configure rsc_defaults resource-stickiness=7":                        "resource-stickiness=5 comes from the set night",
		"crm configure property $id=late rule date gt 2001-01-01 enable-acl=true": "cannot come from a rule",
	} {
		if said, _ := c.run(line); !strings.Contains(said, want) {
			t.Errorf("%s says %q, want %q", line, said, want)
		}
	}
}

// A template that is made from resources changes neither their operations nor their values.
func TestAssistTemplate_KeepsOptions(t *testing.T) {
	c := newCluster(t, `property fencing-enabled=false
primitive one ocf:test:Dummy params port=1 op monitor interval=7s op stop timeout=400s
primitive two ocf:test:Dummy params rule date lt 2001-01-01 port=1 op monitor interval=7s op monitor interval=60s op stop timeout=400s`)
	operations, used := operationsOf(c, "two"), usedByPolicy(t, c.now().Document)
	c.must("crm assist template one two")
	if got := operationsOf(c, "two"); !slices.Equal(got, operations) || !strings.Contains(c.must("crm configure show two"), "@template") {
		t.Errorf("the operations are %q, want %q and a template", got, operations)
	}
	if wrong := differences(usedByPolicy(t, c.now().Document), used); len(wrong) > 0 {
		t.Errorf("%q", wrong)
	}
}
