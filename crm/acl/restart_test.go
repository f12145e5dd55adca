package acl

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/meta"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/rule"
)

// The mark of a restart needs no right beyond stopping, and taking it back none beyond starting.
func TestAuthorize_Restart(t *testing.T) {
	t.Parallel()
	for _, pair := range []string{"", nv("target-role", "Started")} {
		before := filled(t, "meta", pair)
		stopped := before.Clone()
		r, _, _ := cibcrm.Find(&stopped.Config, "web-1")
		role, err := meta.StopForRestart(stopped, time.Time{}, r, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		resumed := stopped.Clone()
		r, _, _ = cibcrm.Find(&resumed.Config, "web-1")
		meta.Resume(&resumed.Config, r, role)
		if got := whoMay(t, before, stopped, cib.Diff(before, stopped), false); got != "web wider stopper operator" {
			t.Errorf("role %q: may stop: %s", role, got)
		}
		if got := whoMay(t, stopped, resumed, cib.Diff(stopped, resumed), false); got != "web wider starter operator" {
			t.Errorf("role %q: may start again: %s", role, got)
		}
	}
}

// A stop needs no further right where the value that it writes is not the first of the resource.
func TestAuthorize_StopInALaterSet(t *testing.T) {
	t.Parallel()
	before := filled(t, "meta", nv("target-role", "Stopped"))
	r, _, _ := cibcrm.Find(&before.Config, "web-1")
	past := rule.Condition{Date: &rule.DateExpression{ID: "past-end", Operation: "lt", End: "2001-01-01"}}
	for i := range r.Meta {
		r.Meta[i].Rules = []rule.Rule{{ID: r.Meta[i].ID + "-past", Conditions: []rule.Condition{past}}}
	}
	after := before.Clone()
	if err := options.Set(after, time.Unix(2e9, 0), options.Place{Kind: options.Meta, ID: r.ID}, "target-role", "Stopped"); err != nil {
		t.Fatal(err)
	}
	if got := whoMay(t, before, after, cib.Diff(before, after), false); got != "web wider stopper operator" {
		t.Errorf("may stop: %s", got)
	}
}
