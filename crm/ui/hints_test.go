package ui

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/simulate"
)

// advised finds the command at the end of a notice's advice.
var advised = regexp.MustCompile(`: (crm .*)$`)

// The command that a notice recommends ends that notice.
func TestNotices_AdviceWorks(t *testing.T) {
	for what, cause := range map[string]func(c *cluster){
		"In standby: c":        typed("crm node standby c"),
		"In standby: b":        typed("crm node standby b reboot"),
		"with on-fail=standby": standbyByFailure,
		"in maintenance mode":  typed("crm maintenance on"),
		"stop-all-resources":   typed("crm configure property stop-all-resources=true"),
		"Fencing is off":       configured("property fencing-enabled=false"),
		"start of web failed":  func(c *cluster) { c.inject(simulate.Injection{Operations: []string{"web_start_0@a=1"}}) },
		"in standby": func(c *cluster) {
			configured("rsc_ticket web-here t: web")(c)
			typed("crm site ticket grant t", "crm site ticket standby t")(c)
		},
	} {
		t.Run(what, func(t *testing.T) {
			c := newCluster(t, protected)
			cause(c)
			find := func() *api.Notice {
				answer, _ := c.api(api.PathVerdict, nil)
				for _, n := range decode[api.Verdict](t, answer).Notices {
					if strings.Contains(n.What, what) {
						return &n
					}
				}
				return nil
			}
			n := find()
			if n == nil || !advised.MatchString(n.Do) {
				t.Fatalf("the notice is %+v:\n%s", n, c.must("crm status"))
			}
			c.must(advised.FindStringSubmatch(n.Do)[1])
			if left := find(); left != nil {
				t.Errorf("after %q there is still: %s", n.Do, left.What)
			}
		})
	}
}

// A hint names the way to force a change that works where the command was typed.
func TestHint_Force(t *testing.T) {
	c := newCluster(t, protected)
	const wrong = "primitive x ocf:test:Dummy params prot=1"
	if said, ok := c.run("crm configure " + wrong); ok || strings.Contains(said, "commit force") || !strings.Contains(said, "crm -F") {
		t.Errorf("on the command line: %s", said)
	}
	if said, ok := c.script("configure\n" + wrong + "\ncommit\n"); ok || !strings.Contains(said, "commit force") {
		t.Errorf("in a session: %s", said)
	}
	c.must("crm -F configure " + wrong)
	if said, _ := c.script("configure\nprimitive y ocf:test:Dummy params prot=1\ncommit force\n"); !strings.Contains(c.stored(), "primitive y") {
		t.Errorf("commit force: %s", said)
	}
}

// No command of the level configure takes a running resource away unless it is forced, and each does when the resource has stopped.
func TestDelete_Running(t *testing.T) {
	dir := t.TempDir()
	file, filter := filepath.Join(dir, "other.crm"), filepath.Join(dir, "drop")
	for name, text := range map[string]string{file: "property fencing-enabled=false\nprimitive other ocf:test:Dummy\n", filter: "#!/bin/sh\ngrep -v 'primitive one'\n"} {
		if err := os.WriteFile(name, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, words := range []string{"delete one", "delete base", "erase", "load replace " + file, "load push " + file, "filter " + filter} {
		for _, way := range []string{"forced", "stopped"} {
			c := newCluster(t, "property fencing-enabled=false\nrsc_template base ocf:test:Dummy\nprimitive one @base")
			if said, ok := c.run("crm configure " + words); ok || len(c.done) > 0 || !strings.Contains(said, "crm -w resource stop one") {
				t.Errorf("%s: done %v: %s", words, c.done, said)
			}
			if way == "forced" {
				c.must("crm -F configure " + words)
			} else {
				typed("crm resource stop one", "crm configure "+words)(c)
			}
			if strings.Contains(c.stored(), "primitive one") {
				t.Errorf("%s, %s: left is %s", words, way, c.stored())
			}
		}
	}
	c := newCluster(t, protected)
	for _, session := range []string{"erase\n" + protected, "delete --force web"} {
		if said, ok := c.script("configure\n" + session + "\ncommit\n"); !ok {
			t.Errorf("%s: %s", session, said)
		}
	}
}

// The policy goes by the fail count that was set, and every front end shows it.
func TestFailCount(t *testing.T) {
	c := newCluster(t, ordered+"\nrsc_defaults migration-threshold=3")
	c.inject(simulate.Injection{Operations: []string{"g2_monitor_10000@a=7"}})
	for _, step := range []struct{ line, count, node string }{
		{"crm resource failcount g2 show a", "1", "a"},
		{"crm resource failcount g2 set a 2", "2", "a"},
		{"crm resource failcount g2 set a 3", "3", "b"},
		{"crm resource failcount g2 set a 0", "0", "a"},
		{"crm resource failcount g2 set a INFINITY", "INFINITY", "b"},
		{"crm_failcount -D -r g -N a", "0", "a"},
	} {
		c.must(step.line)
		for _, query := range []string{"crm resource failcount g2 show a", "crm resource failcount g show a", "crm_failcount -G -r g2 -N a"} {
			if said := c.must(query); !strings.HasSuffix(said, "value="+step.count+"\n") {
				t.Errorf("after %s, %s says %s", step.line, query, said)
			}
		}
		if said := c.must("crm resource locate g2"); strings.HasSuffix(said, ": a\n") != (step.node == "a") {
			t.Errorf("after %s: %s", step.line, said)
		}
	}
	if said, ok := c.run("crm resource failcount g set a 1"); ok || !strings.Contains(said, "name one of g1, g2") {
		t.Errorf("the count of a group: %s", said)
	}
}

// A refused rename recommends maintenance only where that keeps the services in their places.
func TestRename_Hint(t *testing.T) {
	for id, keeps := range map[string]bool{"far": true, "vm": false, "r": false, "box": false} {
		c := newRemoteCluster(t)
		configured("bundle box podman image=box\nlocation box-on-a box inf: a")(c)
		if said, ok := c.run("crm configure delete " + id); ok {
			t.Errorf("%s is deleted while it runs: %s", id, said)
		}
		said, ok := c.run("crm configure rename " + id + " other")
		if ok || strings.Contains(said, "keep it running") != keeps {
			t.Errorf("rename %s: %s", id, said)
		}
		if keeps {
			c.done = nil
			typed("crm resource maintenance "+id+" on", "crm -F configure rename "+id+" other")(c)
			if done := strings.Join(c.done, ", "); strings.Contains(done, "start ") {
				t.Errorf("following the hint for %s: %s", id, done)
			}
		}
	}
}
