package ui

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
)

// newReplicated makes a cluster whose primaries are on a.
func newReplicated(t *testing.T) *cluster {
	c := newCluster(t, protected)
	typed("crm -F configure primitive pg ocf:test:pgsql", "crm -F configure primitive kv ocf:test:redis",
		"crm_attribute -l forever -N a -n pg-data-status -v LATEST", "crm_attribute -l forever -N b -n pg-data-status -v STREAMING",
		"crm_attribute --type crm_config -s redis_replication -n kv_REPL_INFO -v a")(c)
	return c
}

// failover is what the agents and DRBD's handler record when b takes over.
var failover = typed("crm_attribute -l forever -N a -n pg-data-status -v DISCONNECT", "crm_attribute -l forever -N b -n pg-data-status -v LATEST",
	"crm_attribute -l forever -N c -n pg-data-status -v STREAMING", "crm_attribute --type crm_config -s redis_replication -n kv_REPL_INFO -v b",
	"crm configure location drbd-fence-by-handler-r0 db -inf: a")

// A configuration from before a failover does not set back which node has current data, whichever way it comes.
func TestOldConfiguration_KeepsAgentState(t *testing.T) {
	type way struct {
		save  string
		apply func(c *cluster, text string, revision uint64) (string, bool)
	}
	ways := map[string]way{
		"rollback": {"crm revisions", func(c *cluster, _ string, revision uint64) (string, bool) {
			return c.run(fmt.Sprint("crm rollback --yes ", revision))
		}},
		"statements": {"crm configure show", func(c *cluster, text string, _ uint64) (string, bool) {
			return c.run("crm apply --yes " + writeFile(c.t, "site.crm", text))
		}},
		"import": {"crm export xml", func(c *cluster, text string, _ uint64) (string, bool) {
			return c.run("crm -F import " + writeFile(c.t, "site.xml", text))
		}},
	}
	for name, apply := range appliers {
		ways[name] = way{"crm export toml", func(c *cluster, text string, _ uint64) (string, bool) { return apply(c, text) }}
	}
	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			c := newReplicated(t)
			old, revision := c.must(way.save), c.now().Revision
			failover(c)
			want := c.must("crm configure show")
			c.must("crm resource param db set port 1")
			if said, ok := way.apply(c, old, revision); !ok {
				t.Fatal(said)
			}
			if got := c.must("crm configure show"); got != want {
				t.Errorf("the configuration is\n%s\nwant\n%s", got, want)
			}
		})
	}
}

// A plan says what it leaves alone, also if nothing else differs. Statements may change it, and are warned of.
func TestAgentState_Warnings(t *testing.T) {
	c := newReplicated(t)
	old := c.must("crm export toml")
	failover(c)
	answer, _ := c.api(api.PathPlan, api.Definition{Text: old})
	if p := decode[api.Plan](t, answer); len(p.Changes) > 0 || len(p.Risks) != 4 {
		t.Errorf("the plan is %s", answer)
	}
	for line, want := range map[string]string{
		"crm apply --yes " + c.file(old):                 "the attribute pg-data-status of a is left as it is",
		"crm node attribute a set pg-data-status LATEST": "stale data of pg may be promoted",
		"crm configure delete drbd-fence-by-handler-r0":  "stale data of db may be promoted",
		"crm node attribute a set rack 1":                "",
	} {
		c := newReplicated(t)
		failover(c)
		if said := c.must(line); !strings.Contains(said, want) || want == "" && said != "" {
			t.Errorf("%s says %q, want %q", line, said, want)
		}
	}
}

// What belongs to a resource that comes or goes is applied as it is written.
func TestAgentState_OfNewResources(t *testing.T) {
	text := newReplicated(t).must("crm export toml")
	c := newCluster(t, protected)
	c.must("crm -F apply " + c.file(text))
	if got := c.must("crm configure show"); !strings.Contains(got, "pg-data-status=LATEST") || !strings.Contains(got, "kv_REPL_INFO=a") {
		t.Errorf("the configuration is\n%s", got)
	}
}
