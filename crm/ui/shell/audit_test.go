package shell

import (
	"bytes"
	"crypto/ed25519"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/audit"
)

// auditLog writes a log with the records of a short day and returns its folder.
func auditLog(t *testing.T, root string) string {
	t.Helper()
	dir := filepath.Join(root, "var", "runner", "audit")
	log, err := audit.Open(audit.Config{Dir: dir, Node: "n1", Boot: "b", Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)),
		Now: func() time.Time { return time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC) }})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range []struct {
		event string
		data  map[string]any
	}{
		{"daemon-start", map[string]any{"pid": 7}},
		{"change", map[string]any{"actor": "uid:0", "objects": []string{"resource web"}, "message": "more web"}},
		{"change", map[string]any{"actor": "uid:1000", "refused": "it conflicts"}},
		{"denied", map[string]any{"uid": 1000, "verb": "config:write", "repeated": 59}},
		{"denied", map[string]any{"uid": 0, "user": "root", "login": "ann", "verb": "resource:stop", "object": "db"}},
		{"change", map[string]any{"actor": "uid:0", "user": "root", "login": "ann", "objects": []string{"resource db"}}},
		{"agent-run", map[string]any{"resource": "web", "operation": "start", "rc": 1, "status": 0, "reason": "no disk"}},
		{"agent-run", map[string]any{"resource": "web", "operation": "monitor", "rc": 7, "status": 0}},
		{"fence-run", map[string]any{"resource": "power", "operation": "monitor", "rc": 0, "status": 0}},
		{"fence-run", map[string]any{"resource": "power", "operation": "off", "rc": 0, "status": 0, "target": "n2"}},
	} {
		if _, err := log.Append(r.event, r.data, false); err != nil {
			t.Fatal(err)
		}
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestAudit(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	o.env["QUORATE_ROOT"] = t.TempDir()
	dir := auditLog(t, o.env["QUORATE_ROOT"])
	for _, c := range []struct {
		name string
		args []string
		want []string
		not  string
	}{
		{"verify", []string{"audit", "verify"}, []string{"11 records in 1 file, 1 to 11", "signs the records up to 11", "Not compared with the cluster"}, ""},
		{"show", []string{"audit", "show"}, []string{"change", "actor=uid:0", `objects="resource web"`, "denied", "checkpoint"}, "signature"},
		{"last", []string{"audit", "show", "--last", "4"}, []string{"rc=7", "checkpoint"}, "daemon-start"},
		{"event", []string{"audit", "show", "--event=change"}, []string{"more web", "it conflicts"}, "agent-run"},
		{"resource", []string{"audit", "show", "--resource", "web"}, []string{"no disk", "more web"}, "checkpoint"},
		{"refused on a resource", []string{"audit", "show", "--resource", "db"}, []string{"user=root login=ann verb=resource:stop object=db"}, "config:write"},
		{"people", []string{"audit", "report"}, []string{"root (uid:0, logged in as ann): changes", "root (uid:0, logged in as ann): resource:stop db"}, ""},
		{"since", []string{"audit", "show", "--since", "2027-01-01"}, nil, "change"},
		{"days", []string{"audit", "show", "--since", "60000d", "--until", "2026-02-01"}, nil, "change"},
		{"json", []string{"audit", "show", "--output", "json", "--event", "denied"}, []string{`"verb":"config:write"`}, ""},
		{"report", []string{"audit", "report"}, []string{"uid:0: changes", "uid:1000: changes that were refused", "59  uid 1000: config:write", "web start: no disk", "daemon-start", "operation=off"}, "operation=monitor"},
	} {
		out := o.must(c.args...)
		for _, w := range c.want {
			if !strings.Contains(out, w) {
				t.Errorf("%s: %q is missing in:\n%s", c.name, w, out)
			}
		}
		if c.not != "" && strings.Contains(out, c.not) {
			t.Errorf("%s: %q is in:\n%s", c.name, c.not, out)
		}
	}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"audit", "show", "--last", "0"}, "a number from 1"},
		{[]string{"audit", "show", "--since", "soon"}, "is no time"},
		{[]string{"audit", "show", "--when"}, "is not known"},
		{[]string{"audit", "verify", "--dir", filepath.Join(dir, "none")}, "there is no audit log"},
	} {
		if code, _, text := o.crm("", c.args...); code == 0 || !strings.Contains(text, c.want) {
			t.Errorf("crm %v: exit %d, %q, want an error with %q", c.args, code, text, c.want)
		}
	}
	if code, _, text := o.crm("", "audit", "show", "--event", "chnage"); code != 0 || !strings.Contains(text, `did you mean "change"?`) {
		t.Errorf("a misspelt event: exit %d, %q", code, text)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(files[0], bytes.Replace(text, []byte("more web"), []byte("less web"), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	code, _, msg := o.crm("", "audit", "verify")
	if code == 0 || !strings.Contains(msg, "was changed or is damaged: record 2 ") {
		t.Errorf("verify of a changed log: exit %d, %q, want record 2 named", code, msg)
	}
}

// The logs of all nodes, from one of them.
func TestAudit_All(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	dir := auditLog(t, t.TempDir())
	c.audits = func(q audit.Query) ([]audit.Answer, error) {
		q.Node = "n2"
		a, err := audit.Ask(dir, q)
		if err != nil {
			return nil, err
		}
		return []audit.Answer{*a, {Node: "n3", Error: "old"}}, nil
	}
	for _, test := range []struct {
		args string
		want []string
	}{
		{"audit show --all --resource web", []string{"n2 ", "more web", "no disk", "n1 did not answer", "n3: old"}},
		{"audit report --all", []string{"uid:0: changes", "web start: no disk"}},
	} {
		code, out, msg := c.crm(strings.Fields(test.args)...)
		for _, want := range test.want {
			if code != 0 || !strings.Contains(out+msg, want) {
				t.Errorf("crm %s: exit %d, %q is missing in:\n%s%s", test.args, code, want, out, msg)
			}
		}
	}
	if code, out, msg := c.crm("audit", "verify", "--all"); code != 1 || !strings.Contains(out, "n2         11 records, 1 to 11: each is as it was written") ||
		!strings.Contains(msg, "neither the audit log of n1") {
		t.Errorf("a log that was not checked: exit %d, %s%s", code, out, msg)
	}
	c.audits = func(audit.Query) ([]audit.Answer, error) {
		return []audit.Answer{{Node: "n1", Report: &audit.Report{}}, {Node: "n2", Keeper: "n1", Report: &audit.Report{}}}, nil
	}
	if code, out, msg := c.crm("audit", "verify", "--all"); code != 0 {
		t.Errorf("all logs were checked: exit %d, %s%s", code, out, msg)
	}
	c.audits = func(audit.Query) ([]audit.Answer, error) { return []audit.Answer{{Node: "n1", Bad: "record 2"}}, nil }
	if code, out, _ := c.crm("audit", "verify", "--all"); code != 1 || !strings.Contains(out, "CHANGED OR DAMAGED: record 2") {
		t.Errorf("a changed log: exit %d, %s", code, out)
	}
	if _, _, msg := c.crm("audit", "show", "--all"); !strings.Contains(msg, "the log of n1 was changed") {
		t.Errorf("a changed log is listed with %q", msg)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.SplitAfter(string(text), "\n")
	lines[1] = ""
	if err := os.WriteFile(files[0], []byte(strings.Join(lines, "")), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, msg := c.crm("audit", "show", "--dir", dir); !strings.Contains(msg, "record 3 follows record 1") {
		t.Errorf("a log without a line is listed with %q", msg)
	}
}
