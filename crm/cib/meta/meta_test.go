package meta

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

func web(role string) (*cib.Document, *cib.Resource) {
	r := &cib.Resource{Kind: cib.Primitive, ID: "web", Class: "ocf", Provider: "test", Type: "Dummy"}
	doc := &cib.Document{Config: cib.Configuration{Resources: []*cib.Resource{r}}}
	if role != "" {
		cib.SetValue(&doc.Config, &r.Meta, "web-meta_attributes", targetRole, role)
	}
	return doc, r
}

// The mark alone is enough to make the configuration what it was.
func TestResume_FromTheMark(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"", "Started", "Unpromoted"} {
		doc, r := web(role)
		before := doc.Clone()
		stop(t, doc, r)
		if problems := cib.Check(doc); cib.HasErrors(problems) {
			t.Errorf("%q: %v", role, problems)
		}
		mark, _ := RestartOf(r)
		if want := (Restart{Role: role, Limit: time.Minute}); mark != want {
			t.Errorf("RestartOf() = %+v, want %+v", mark, want)
		}
		Resume(&doc.Config, r, mark.Role)
		if left := cib.Diff(before, doc); len(left) > 0 {
			t.Errorf("%q: left are %+v", role, r.Meta)
		}
	}
}

// A stop that is given while a restart waits is not undone by the restart.
func TestResume_KeepsALaterStop(t *testing.T) {
	t.Parallel()
	doc, r := web("Started")
	role := stop(t, doc, r)
	cib.SetValue(&doc.Config, &r.Meta, "web-meta_attributes", targetRole, "Stopped")
	Resume(&doc.Config, r, role)
	if got, _ := cib.Value(r.Meta, targetRole); got != "Stopped" || Restarting(r) {
		t.Errorf("target-role = %q, restarting = %v", got, Restarting(r))
	}
}

func TestRestarting_NotByTheSpellingAlone(t *testing.T) {
	t.Parallel()
	if _, r := web("stopped"); Restarting(r) {
		t.Error("a role that a user wrote in lower case is taken for a restart")
	}
}

func stop(t *testing.T, doc *cib.Document, r *cib.Resource) string {
	t.Helper()
	role, err := StopForRestart(doc, time.Time{}, r, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	return role
}
