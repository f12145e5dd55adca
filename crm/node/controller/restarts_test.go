package controller

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/meta"
	"github.com/quorate/quorate/crm/store/command"
)

// The leader completes a restart only when its client has had the time to, and never undoes a stop.
func TestRestarts(t *testing.T) {
	t.Parallel()
	const never = time.Hour
	for _, row := range []struct {
		name string
		// busy is how long the leader has something to do, and later is a role that somebody sets meanwhile.
		busy  time.Duration
		later string
		at    time.Duration
		want  string
	}{
		{"the stop is over", 40 * time.Second, "", 40*time.Second + restartGrace, "Started"},
		{"the cluster stays busy", never, "", 5*time.Minute + restartGrace, "Started"},
		{"somebody has stopped it", never, "Stopped", 0, "Stopped"},
	} {
		member := &cib.Resource{Kind: cib.Primitive, ID: "web"}
		s := command.New()
		s.Feature, s.Revision = command.Level2, 7
		s.Document = &cib.Document{Config: cib.Configuration{Resources: []*cib.Resource{{Kind: cib.Group, ID: "g", Members: []*cib.Resource{member}}}}}
		cib.SetValue(&s.Document.Config, &member.Meta, member.ID+"-meta_attributes", "target-role", "Started")
		if _, err := meta.StopForRestart(s.Document, s.Now(), member, 5*time.Minute); err != nil {
			t.Fatal(err)
		}
		if row.later != "" {
			cib.SetValue(&s.Document.Config, &member.Meta, member.ID+"-meta_attributes", "target-role", row.later)
		}
		var r restarts
		var e *command.Entry
		now := -time.Second
		for e == nil && now < never {
			now += time.Second
			e = r.tick(now, s, func() bool { return now > row.busy })
		}
		if e == nil || now != row.at {
			t.Fatalf("%s: proposed after %v, want %v", row.name, now, row.at)
		}
		after := e.Config.Changes[0].Object.Resource.Members[0]
		_, marked := meta.RestartOf(after)
		if role, _ := cib.Value(after.Meta, "target-role"); role != row.want || marked {
			t.Errorf("%s: left are %+v, want the role %s", row.name, after.Meta, row.want)
		}
		if _, marked := meta.RestartOf(member); !marked {
			t.Errorf("%s: the state was changed", row.name)
		}
		if r.tick(now+time.Second, s, func() bool { return true }) != nil {
			t.Errorf("%s: proposed twice", row.name)
		}
	}
}
