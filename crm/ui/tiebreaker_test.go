package ui

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
)

// tieBreakerReports gives two voters a tie-breaker, of which b reports this.
func tieBreakerReports(report string) func(c *cluster) {
	return func(c *cluster) {
		c.edit(func(st *command.State) {
			st.TieBreaker, c.local.Voters = &tiebreak.Settings{Kind: tiebreak.Disk, Disks: []string{"/dev/a"}}, []string{"a", "b"}
		})
		typed("crm node status-attr a set #tie-breaker ok", "crm node status-attr c set #tie-breaker ok", "crm node status-attr b set #tie-breaker "+report)(c)
	}
}

// Two nodes with watchdogs and a tie-breaker need no fence device, and no front end says that they do.
func TestTieBreaker_WithWatchdogs(t *testing.T) {
	c := newCluster(t, "property fencing-watchdog-timeout=-1")
	tieBreakerReports("unreachable")(c)
	c.edit(func(st *command.State) {
		st.Members, st.Agreement = st.Members[:2], command.Agreement{Round: 1, Watchdogs: true}
	})
	for _, node := range []string{"a", "b"} {
		guard := command.Attribute{Node: node, Name: command.WatchdogAttribute, Value: command.Guard{Within: 10 * time.Second}.String()}
		if _, out, err := c.propose(t.Context(), &command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{guard}}); err != nil || out.Err != nil {
			t.Fatal(err, out.Err)
		}
	}
	if text := c.must("crm status"); strings.Contains(text, "CANNOT") || !strings.Contains(text, "would reset itself if it lost the other") {
		t.Errorf("crm status:\n%s", text)
	}
	if text := c.must("crm cluster watchdog test"); !strings.Contains(text, "would start elsewhere after 10s") {
		t.Errorf("crm cluster watchdog test:\n%s", text)
	}
}

func TestTieBreaker_InEachFrontEnd(t *testing.T) {
	c := newCluster(t, protected)
	has := func(text string, want ...string) {
		t.Helper()
		for _, part := range want {
			if !strings.Contains(text, part) {
				t.Errorf("%q is not in:\n%s", part, text)
			}
		}
	}
	has(c.must("crm cluster tie-breaker"), "no tie-breaker")
	tieBreakerReports("unreachable")(c)
	has(c.must("crm status"), "Tie-breaker: disk /dev/a (a ok, b unreachable, c ok)\n")
	has(c.must("crm cluster tie-breaker show --output json"), `"reach": "unreachable"`)
	page, _ := c.web("/api/view", nil)
	has(page, `"tie_breaker":{"kind":"disk"`)
	metrics, _ := c.web("/metrics", nil)
	has(metrics, `quorate_tie_breaker_reachable{node="a"} 1`, `quorate_tie_breaker_reachable{node="b"} 0`)

	// A definition that says nothing of the tie-breaker leaves it, and one that differs only in it is a change.
	dir, exported := t.TempDir(), c.must("crm export")
	const table = "[tie-breaker]\nkind = \"disk\"\ndisks = [\"/dev/a\"]\n"
	has(exported, table)
	file := func(text string) string {
		name := filepath.Join(dir, "site.toml")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	has(c.must("crm plan "+file(exported)), "Nothing to change")
	has(c.must("crm plan "+file(strings.Replace(exported, table, "", 1))), "Nothing to change")
	saved := filepath.Join(dir, "plan.json")
	has(c.must("crm plan -o "+saved+" "+file(strings.Replace(exported, "/dev/a", "/dev/b", 1))), "~ tie-breaker disk /dev/b")
	has(c.must("crm apply "+saved), "1 object changed")
	has(c.now().TieBreaker.String(), "disk /dev/b")
	for text, want := range map[string]string{table: "defines nothing", strings.Replace(exported, "/dev/a", "sda", 1): "absolute path"} {
		out, _ := c.run("crm apply --yes " + file(text))
		has(out, want)
	}
	if out, ok := c.api(api.PathApply, api.ApplyRequest{Text: strings.Replace(exported, table, "[tie-breaker]\nkind = \"none\"\n", 1)}); !ok || c.now().TieBreaker != nil {
		t.Errorf("the tie-breaker is not removed: %s", out)
	}
	if out, ok := c.api(api.PathTieBreaker, api.TieBreakerSettings{Kind: "disk", Disks: []string{"/dev/c"}}); !ok {
		t.Fatal(out)
	}
	has(c.now().TieBreaker.String(), "disk /dev/c")
	has(c.must("crm cluster tie-breaker remove"), "no tie-breaker")

	for line, want := range map[string]string{"add": "needs the kind", "add coin x": "no kind", "add arbiter h token": "standard input", "drop": "none of",
		"add disk /a --region x": "only their paths", "add s3 https://h/b --ca": "needs a value", "add arbiter h --secret ref:store:gone": "not stored", "test": "no tie-breaker"} {
		out, ok := c.run("crm cluster tie-breaker " + line)
		if has(out, want); ok {
			t.Errorf("%s succeeds", line)
		}
	}
}
