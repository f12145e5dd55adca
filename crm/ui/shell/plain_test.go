package shell

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/base/memcap"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// What a user writes reaches no terminal as an escape sequence, and begins no line of a listing.
func TestTextStaysText(t *testing.T) {
	const forged = "\x1b[2K\u009b\r\nFORGED"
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
		if text := out + errs; strings.ContainsAny(text, "\x1b\u009b\r") || strings.Contains(text, "\nFORGED") || !escaped {
			t.Errorf("crm %s:\n%q", line, text)
		}
	}
	if got := c.must("resource", "param", "evil", "show", "state"); got != forged+"\n" {
		t.Errorf("a program gets the value as %q", got)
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
