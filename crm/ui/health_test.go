package ui

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/simulate"
	"github.com/quorate/quorate/crm/store/command"
)

const protected = `primitive power stonith:fence_test params pcmk_host_list="a b c"
primitive db ocf:test:Dummy params port=5432 op monitor interval=10s
primitive web ocf:test:Dummy op monitor interval=10s
order db-first Mandatory: db web
location db-on-b db 100: b
location web-on-a web 100: a`

// configured is a fault that is made by statements.
func configured(statements string) func(c *cluster) {
	return func(c *cluster) {
		if out, ok := c.script("configure\n" + statements + "\ncommit\n"); !ok {
			c.t.Fatal(out)
		}
	}
}

// ignored gives a service whose monitor has on-fail=ignore these results of it, one after the other.
func ignored(results ...string) func(c *cluster) {
	return func(c *cluster) {
		configured("primitive x ocf:test:Dummy op monitor interval=10s on-fail=ignore\nlocation x-on-a x 100: a")(c)
		c.edit(func(*command.State) { c.stuck = true }) // or the monitor would be started again, and succeed
		for _, rc := range results {
			c.inject(simulate.Injection{Operations: []string{"x_monitor_10000@a=" + rc}})
		}
	}
}

// lacking has a node report that it cannot use an agent or a secret.
func lacking(node, what string) func(c *cluster) {
	return reporting(node, command.MissingAttribute, `{"`+what+`":"it is gone"}`)
}

// alarmed has a node report an anomaly that it saw some time ago.
func alarmed(ago time.Duration) func(c *cluster) {
	return reporting("a", command.AnomalyPrefix+"fencing-burst", time.Now().Add(-ago).UTC().Format(time.RFC3339)+" 3 fencings")
}

func reporting(node, attribute, value string) func(c *cluster) {
	return func(c *cluster) {
		if out, ok := c.script("node status-attr " + node + " set '" + attribute + "' '" + value + "'\n"); !ok {
			c.t.Fatal(out)
		}
	}
}

var faults = []struct {
	name   string
	cause  func(c *cluster)
	health string
	says   string
	// simpleOK says that "crm status simple" finds nothing: no service is down, and nothing needs a person at once.
	simpleOK bool
}{
	{"none", typed(), api.Healthy, "", true},
	{"a resource is stopped on purpose", typed("crm resource stop web"), api.Healthy, "", true},
	{"a resource is moved", typed("crm resource move web c"), api.Healthy, "", true},
	{"one node of three is in standby", typed("crm node standby c"), api.Healthy, "In standby: c", true},
	{"a template has the monitor", configured("rsc_template t ocf:test:Dummy op monitor interval=10s\nprimitive x @t"), api.Healthy, "", true},
	{"the ticket is at another site", configured("rsc_ticket web-here t: web"), api.Healthy, "", true},
	{"a group's first member is stopped", configured("primitive g1 ocf:test:Dummy meta target-role=Stopped\nprimitive g2 ocf:test:Dummy\ngroup g g1 g2"),
		api.Healthy, "", true},

	{"the fence device is stopped", typed("crm resource stop power"), api.Warning, "Nothing can fence a, b, c", false},
	{"the fence device lacks a node", typed("crm resource param power set pcmk_host_list a,b"), api.Warning, "Nothing can fence c", false},
	{"the fence device runs on its target only", typed("crm resource ban power b", "crm resource ban power c"), api.Warning, "Nothing can fence a", false},
	{"the fence device has failed everywhere", func(c *cluster) {
		c.inject(simulate.Injection{Operations: []string{"power_start_0@a=1", "power_start_0@b=1", "power_start_0@c=1"}})
	}, api.Critical, "Nothing can fence a, b, c", false},
	{"fencing is off", configured("property fencing-enabled=false"), api.Warning, "Fencing is off", true},
	{"a service has one place", typed("crm resource ban web b", "crm resource ban web c"), api.Warning, "If a is lost, no other node can run web", true},
	{"what a service needs has one place", typed("crm resource ban db a", "crm resource ban db c"), api.Warning, "If b is lost, no other node can run db, web", true},
	{"the other nodes are in standby", typed("crm node standby b c"), api.Warning, "If a is lost", true},
	{"the other nodes have no room", configured("property placement-strategy=utilization\nprimitive big ocf:test:Dummy utilization cpu=2\n" +
		"node 1: a utilization cpu=2"), api.Warning, "If a is lost, no other node can run big", true},
	{"a service has no monitor", configured("primitive x ocf:test:Dummy"), api.Warning, "No monitor checks x", true},
	{"a monitor is disabled", configured("primitive x ocf:test:Dummy op monitor interval=10s enabled=false"), api.Warning, "No monitor checks x", true},
	{"a monitor does not recur", configured("primitive x ocf:test:Dummy op monitor interval=0"), api.Warning, "No monitor checks x", true},
	{"a monitor is for the stopped role", configured("primitive x ocf:test:Dummy op monitor interval=9s role=Stopped"), api.Warning, "No monitor checks x", true},
	{"the promoted role has no monitor", configured("primitive pg ocf:test:Dummy op monitor interval=10s\nclone pgs pg meta promotable=true"),
		api.Critical, "No monitor checks pgs (promoted)", false},
	{"a service is unmanaged", typed("crm resource unmanage web"), api.Warning, "not recovered: web", true},
	{"a node is in maintenance", typed("crm node maintenance a"), api.Warning, "not recovered: web", true},
	{"a node has lost an agent", lacking("c", "ocf:test:Dummy"), api.Warning, "c cannot start db, web any more: it is gone", true},
	{"a node has lost a secret", func(c *cluster) {
		configured("primitive x ocf:test:Dummy params port=ref:file:/k op monitor interval=10s")(c)
		lacking("c", "ref:file:/k")(c)
	}, api.Warning, "c cannot start x any more", true},
	{"a node lacks the agent of what is banned from it", func(c *cluster) {
		typed("crm resource ban db c", "crm resource ban web c")(c)
		lacking("c", "ocf:test:Dummy")(c)
	}, api.Healthy, "", true},
	{"a series of events is going on", alarmed(time.Minute), api.Warning, "status-attr a delete anomaly-fencing-burst", true},
	{"a series of events is over", alarmed(2 * time.Hour), api.Healthy, "Alarm on a", true},
	{"a voter is offline", func(c *cluster) { c.inject(simulate.Injection{Down: []string{"c"}}) }, api.Warning, "Quorum is lost if one more", false},
	{"all nodes reach the tie-breaker", tieBreakerReports("ok"), api.Healthy, "", true},
	{"a node does not reach the tie-breaker", tieBreakerReports("unreachable"), api.Warning, "b does not reach the tie-breaker", true},
	{"a disk of the tie-breaker fails", tieBreakerReports("degraded"), api.Warning, "b reaches only a part of the tie-breaker", true},
	{"a shared disk fails", typed("crm node status-attr b set #shared-disk gone"), api.Warning, "A shared disk fails on b", true},
	{"an ignored failure is over", ignored("7", "0"), api.Warning, "x runs on a", true},

	{"a service is dead, and its failure ignored", ignored("7"), api.Critical, "because of on-fail=ignore", false},
	{"an ignored failure comes again", ignored("1", "0", "1"), api.Critical, "because of on-fail=ignore", false},
	{"a service has no place", typed("crm resource ban web a", "crm resource ban web b", "crm resource ban web c"), api.Critical, "web should run", false},
	{"a service waits for a stopped one", typed("crm resource stop db"), api.Critical, "web should run", false},
	{"no instance is promoted", configured("primitive pg ocf:test:Dummy\nclone pgs pg meta promotable=true"), api.Critical, "pgs (promoted) should run", false},
	{"an instance of a unique clone has no place", configured("primitive u ocf:test:Dummy\nclone us u meta globally-unique=true clone-max=4"),
		api.Critical, "u:3 should run", false},
	{"a start is not dispatched", func(c *cluster) {
		c.must("crm resource stop web")
		c.edit(func(*command.State) { c.stuck = true })
		c.must("crm resource start web")
	}, api.Recovering, "web should run, and has not been started yet", false},
	{"an operation gives no result", func(c *cluster) {
		c.edit(func(st *command.State) {
			c.stuck = true
			st.Pending = []command.Pending{{Node: "a", Task: "stop", Key: "web_stop_0", Resource: "web", Class: "ocf", Provider: "test", Type: "Dummy",
				TimeoutMS: 20_000, Since: time.Now().Unix() - 60}}
		})
	}, api.Critical, "a has given no result within the timeout: stop web", false},
	{"the node has just started", func(c *cluster) {
		c.edit(func(*command.State) { c.local.Starting, c.local.Decision = true, "it broke" })
	}, api.Recovering, "The last decision failed", false},
	{"a runner hangs", typed("crm node status-attr b set #runner-silent true"), api.Critical, "The runner of b does not answer", false},
	{"the policy fails", func(c *cluster) { c.edit(func(*command.State) { c.local.Decision = "it broke" }) }, api.Critical, "The last decision failed", false},
}

func decode[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.NewDecoder(strings.NewReader(text)).Decode(&v); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return v
}

// Each front end gives the same verdict with the same notices, and none calls a cluster with a fault healthy.
func TestVerdict_EachFrontEnd(t *testing.T) {
	for _, row := range faults {
		t.Run(row.name, func(t *testing.T) {
			c := newCluster(t, protected)
			row.cause(c)
			answer, _ := c.api(api.PathVerdict, nil)
			want := decode[api.Verdict](t, answer)
			if want.Health != row.health || !strings.Contains(answer, row.says) {
				t.Fatalf("the verdict is %s, want %s with %q", answer, row.health, row.says)
			}
			page, _ := c.web("/api/view", nil)
			checked, _ := c.run("crm cluster health --output json")
			for name, got := range map[string]api.Verdict{
				"status":         decode[api.Verdict](t, c.must("crm status --output json")),
				"cluster health": decode[api.Verdict](t, checked),
				"the page":       decode[struct{ Status api.Verdict }](t, page).Status,
			} {
				if got.Health != want.Health || !slices.Equal(got.Notices, want.Notices) {
					t.Errorf("%s says %+v, and the API %+v", name, got, want)
				}
			}
			if text := c.must("crm status"); !strings.Contains(text, "Health: "+health.Word(row.health)) || !strings.Contains(text, row.says) {
				t.Errorf("crm status:\n%s", text)
			}
			if metrics, _ := c.web("/metrics", nil); !strings.Contains(metrics, `quorate_health{state="`+row.health+`"} 1`) {
				t.Errorf("the metrics lack the verdict:\n%s", metrics)
			}
			if line, ok := c.run("crm status simple"); ok != row.simpleOK || strings.Contains(line, "CLUSTER OK") != ok {
				t.Errorf("crm status simple: %s", line)
			}
			if text, ok := c.run("crm cluster health"); ok != (c.local.Decision == "") || strings.Contains(text, "Healthy") != (row.health == api.Healthy) {
				t.Errorf("crm cluster health: success = %v: %s", ok, text)
			}
		})
	}
}

// A command that takes protection away says so, and others say nothing.
func TestWeakening(t *testing.T) {
	for line, want := range map[string]string{
		"crm resource stop power":                                "Nothing can fence a, b, c",
		"crm resource meta power set target-role Stopped":        "Nothing can fence a, b, c",
		"crm resource param power set pcmk_host_list a,b":        "Nothing can fence c",
		"crm configure property fencing-enabled=false":           "Fencing is off",
		"crm configure location only web rule -inf: #uname ne a": "If a is lost, no other node can run web",
		"crm resource stop db":                                   "web can run nowhere",
		"crm resource unmanage web":                              "not recovered: web",
		"crm maintenance on":                                     "not recovered: db, web",
		"crm node standby b c":                                   "If a is lost",
		"crm node standby b c reboot":                            "If a is lost",
		"crm node standby b":                                     "",
		"crm resource stop web":                                  "",
		"crm resource ban web b":                                 "",
	} {
		c := newCluster(t, protected)
		said := c.must(line)
		if strings.Contains(said, "WARNING: after this change") != (want != "") || !strings.Contains(said, want) {
			t.Errorf("%s says %q, want %q", line, said, want)
		}
	}
	c := newCluster(t, protected)
	if said, _ := c.web("/api/plan", map[string]string{"do": "stop", "on": "power"}); !strings.Contains(said, "Nothing can fence") {
		t.Errorf("the page says %s", said)
	}
}
