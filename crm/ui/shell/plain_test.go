package shell

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/base/memcap"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// What a user writes reaches no terminal as an escape sequence, and begins no line of a listing.
func TestTextStaysText(t *testing.T) {
	const forged = "\x1b[2K\u009b\u202e\r\nFORGED"
	c := newCluster(t).online()
	after := c.now().Document.Clone()
	r := &cib.Resource{ID: "evil", Class: "ocf", Provider: "heartbeat", Type: "Dummy", Description: forged}
	after.Config.Resources = append(after.Config.Resources, r)
	node := &after.Config.Nodes[0]
	cib.SetValue(&after.Config, &r.Params, "evil-p", "state", forged)
	cib.SetValue(&after.Config, &node.Attributes, "evil-n", "rack", forged)
	after.Config.Constraints = append(after.Config.Constraints, cib.Constraint{Kind: cib.Ticket, ID: "k", Resource: "evil", Ticket: forged})
	c.apply(&command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: node.Name, Name: "note", Value: forged}}})
	c.apply(&command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: cib.Diff(c.now().Document, after), Force: true, Message: forged}})
	for _, line := range []string{"revisions", "history events", "node show", "node attribute " + node.Name + " show rack", "configure show",
		"node status-attr " + node.Name + " show note", "explain evil"} {
		_, out, errs := c.crm(strings.Fields(line)...)
		escaped := strings.Contains(out, `\u001b[2K`) || line == "configure show" // that has the escapes of XML
		if text := out + errs; strings.ContainsAny(text, "\x1b\u009b\u202e\r") || strings.Contains(text, "\nFORGED") || !escaped {
			t.Errorf("crm %s:\n%q", line, text)
		}
	}
	if got := c.must("resource", "param", "evil", "show", "state"); got != forged+"\n" {
		t.Errorf("a program gets the value as %q", got)
	}
}

// Controls of the direction of writing are escaped in every form, and what is shown loads as what it was.
func TestShow_DirectionOfWriting(t *testing.T) {
	const value = "a\u202eb\u2066c\u200f\u061c שלום"
	o := newOffline(t)
	o.must("-F", "configure", "primitive", "turned", "ocf:heartbeat:Dummy", "params", "state="+value)
	for _, form := range []struct{ show, load, file string }{
		{"show turned", "configure load update", "c.crm"}, {"show xml", "configure load update", "c.xml"}, {"show toml", "apply --yes", "c.toml"},
	} {
		shown := o.must(strings.Fields("configure " + form.show)...)
		if strings.ContainsAny(shown, "\u202e\u2066\u200f\u061c") || !strings.Contains(shown, "שלום") {
			t.Errorf("configure %s:\n%q", form.show, shown)
		}
		file := filepath.Join(t.TempDir(), form.file)
		if err := os.WriteFile(file, []byte(shown), 0o600); err != nil {
			t.Fatal(err)
		}
		o.must("-F", "resource", "param", "turned", "set", "state", "other")
		o.must(append(strings.Fields("-F "+form.load), file)...)
		if got := o.must("resource", "param", "turned", "show", "state"); got != value+"\n" {
			t.Errorf("what configure %s prints loads as %q, want %q", form.show, got, value)
		}
	}
}

func TestReport_ProblemsStayLines(t *testing.T) {
	var errs strings.Builder
	s := &Shell{err: &errs}
	err := s.report([]cib.Problem{{Severity: cib.Warning, Text: "a\nFORGED"}, {Severity: cib.Error, Text: "b\nFORGED"}})
	if text := errs.String() + err.Error(); strings.Count(text, `\u000aFORGED`) != 2 {
		t.Errorf("the problems are shown as %q", text)
	}
}

func TestLint_InputWithoutEnd(t *testing.T) {
	if memcap.Rerun(t, 512) {
		return
	}
	o := newOffline(t)
	for _, name := range []string{"/dev/zero", "/dev/urandom"} {
		if code, _, errs := o.crm("", "lint", name); code == 0 || !strings.Contains(errs, name) {
			t.Errorf("crm lint %s: exit %d: %s", name, code, errs)
		}
	}
}
