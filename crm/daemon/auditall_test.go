package daemon

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
)

// Each node can be asked for the audit logs of all, and one changed byte on another node is found.
func TestAudit_All(t *testing.T) {
	c := newHandCluster(t)
	_, err := c.b.client().Propose(c.ctx, &command.Entry{Kind: command.KindForget, Forget: &command.Forget{Resource: "nothing"}})
	must(t, err)
	// A record is written beside the answer, so it may come a moment later.
	records, list := map[string]int{}, []audit.Answer(nil)
	for records["beta"] == 0 && c.ctx.Err() == nil {
		clear(records)
		list, err = c.a.client().Audits(c.ctx, audit.Query{Event: "change"})
		must(t, err)
		for _, a := range list {
			for _, line := range a.Lines {
				r, err := audit.Parse([]byte(line))
				must(t, err)
				if r.Event != "change" {
					t.Errorf("%s tells of %s", a.Node, r.Event)
				}
				if r.Text("entry") == "forget" {
					records[a.Node]++
				}
			}
		}
	}
	if len(list) != 2 || records["beta"] != 1 || records["alpha"] != 0 {
		t.Fatalf("%d logs, the change is in %v, want it in that of beta alone", len(list), records)
	}
	files, err := filepath.Glob(filepath.Join(c.b.paths.runnerDir(), "audit", "*.jsonl"))
	must(t, err)
	text, err := os.ReadFile(files[0])
	must(t, err)
	must(t, os.WriteFile(files[0], bytes.Replace(text, []byte(`"entry":"forget"`), []byte(`"entry":"forgot"`), 1), 0o600))
	if list, err = c.a.client().Audits(c.ctx, audit.Query{Verify: true}); err != nil || len(list) != 2 {
		t.Fatal(list, err)
	}
	for _, a := range list {
		if bad := strings.Contains(a.Bad, "hash does not match"); bad != (a.Node == "beta") {
			t.Errorf("%s: %q", a.Node, a.Bad)
		}
	}
}

// A record that is taken out of the middle of a log is listed from its copy.
func TestAudit_ShowsWhatWasRemoved(t *testing.T) {
	t.Parallel()
	c := newHandCluster(t)
	_, err := c.b.client().Propose(c.ctx, &command.Entry{Kind: command.KindForget, Forget: &command.Forget{Resource: "nothing"}})
	must(t, err)
	read := func(pattern ...string) (name, text string) {
		if files, _ := filepath.Glob(filepath.Join(pattern...)); len(files) > 0 {
			data, _ := os.ReadFile(files[0])
			return files[0], string(data)
		}
		return "", ""
	}
	var record string
	c.a.wait(c.da, func(*api.Local) bool {
		_, text := read(c.a.paths.nodeDir(), "audit-copies", "*", "*.jsonl")
		record = regexp.MustCompile(`.*"entry":"forget".*\n`).FindString(text)
		return record != ""
	})
	name, text := read(c.b.paths.runnerDir(), "audit", "*.jsonl")
	must(t, os.WriteFile(name, []byte(strings.Replace(text, record, "", 1)), 0o600))
	list, err := c.a.client().Audits(c.ctx, audit.Query{Copies: true})
	if must(t, err); len(list) != 3 {
		t.Fatalf("%d answers, want those of both logs and of the copy of one", len(list))
	}
	for _, a := range list {
		if has := slices.Contains(a.Lines, strings.TrimSpace(record)); has != (a.Keeper == "alpha") || (a.Bad != "") != (a.Node == "beta" && a.Keeper == "") {
			t.Errorf("%s, kept by %q: has the record %v, bad %q", a.Node, a.Keeper, has, a.Bad)
		}
	}
}

// A record of what is no change says who asked for it, too.
func TestAudit_WhoAsked(t *testing.T) {
	t.Parallel()
	c := newHandCluster(t)
	c.a.wait(c.da, func(*api.Local) bool {
		list, err := c.a.client().Audits(c.ctx, audit.Query{Event: "token-issued", Node: "alpha"})
		return err == nil && strings.Contains(strings.Join(list[0].Lines, ""), `"user":`)
	})
}

// Who stopped a node is known while it is off.
func TestAudit_StopIsCopied(t *testing.T) {
	t.Parallel()
	c := newHandCluster(t)
	c.a.wait(c.da, func(*api.Local) bool { // beta knows its keeper
		files, _ := filepath.Glob(filepath.Join(c.a.paths.nodeDir(), "audit-copies", "*", "*.jsonl"))
		return len(files) > 0
	})
	must(t, c.b.client().Stop(c.ctx))
	a, err := audit.Ask(filepath.Join(c.a.paths.nodeDir(), "audit-copies", "2-000001"), audit.Query{Event: "stop"})
	if err != nil || len(a.Lines) != 1 || !strings.Contains(a.Lines[0], `"user":`) {
		t.Errorf("the copy has %+v, %v", a, err)
	}
}
