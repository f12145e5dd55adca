package acl

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/meta"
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
