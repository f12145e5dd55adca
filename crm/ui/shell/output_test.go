package shell

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/store/command"
)

// Every command whose table row says so answers a program in JSON, and nothing else on standard output.
func TestOutputJSON(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must("configure", "primitive", "web", "ocf:test:Dummy")
	c.must("configure", "alert", "mail", "/bin/true", "to", "a@b")
	c.apply(&command.Entry{Kind: command.KindTokenAdd, TokenAdd: &command.Token{ID: "t1", Hash: []byte("hash"), Expires: 1 << 32}})
	file := filepath.Join(t.TempDir(), "more.crm")
	if err := os.WriteFile(file, []byte("property fencing-enabled=false\nprimitive web ocf:test:Dummy\nprimitive two ocf:test:Dummy\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	// What a command needs behind its name; those that cannot answer here have their own tests, for the reason given.
	args := map[string]string{"plan": file, "resource locate": "web", "history node": "n1", "history resource": "web", "cluster watchdog": "test", "cluster token": "list",
		"ra test": "-", "cluster trace": "-", "access issue": "-", "history follow": "-", "audit verify": "-", "audit show": "-", "audit report": "-",
		"backup create": "-", "backup verify": "-", "backup list": t.TempDir(), "key status": "-",
		"migrate inspect": "-", "migrate status": "-"}
	var walk func(path string, l *level)
	count := 0
	walk = func(path string, l *level) {
		for _, r := range l.commands {
			name := strings.TrimSpace(path + " " + r.name)
			if r.level != nil && path == "" {
				walk(r.name, r.level())
			}
			if !r.json || args[name] == "-" {
				continue
			}
			count++
			words := append(strings.Fields(name), strings.Fields(args[name])...)
			code, out, errs := c.crm(append(words, "--output", "json")...)
			if !json.Valid([]byte(out)) {
				t.Errorf("%s: exit %d\n%s\n%s", name, code, out, errs)
			}
			if code, _, errs := c.crm(append(words, "--output=yaml")...); code == 0 || !strings.Contains(errs, "text or json") {
				t.Errorf("%s --output=yaml: exit %d, %s", name, code, errs)
			}
		}
	}
	walk("", root())
	if count < 20 {
		t.Errorf("%d commands answer in JSON", count)
	}
	if got := c.must("revisions", "1", "--output=json"); !strings.Contains(got, `"objects": [`) || !strings.Contains(got, "alert mail") {
		t.Errorf("revisions:\n%s", got)
	}
	if got := c.must("plan", file, "--output", "json"); !strings.Contains(got, `"+ primitive two"`) {
		t.Errorf("plan:\n%s", got)
	}
}
