package ui

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin/upgrade"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/store/command"
)

// Of two upgrades that have both seen a whole cluster, only the first releases its node. The second leaves no standby behind.
func TestUpgrade_OneNodeAtATime(t *testing.T) {
	for _, level := range []uint32{command.Level4, command.Level5} {
		c := newCluster(t, ordered)
		c.edit(func(st *command.State) { st.Feature = level })
		seen := c.now()
		run := func(node string, released func()) error {
			ctx, end := context.WithCancel(t.Context())
			defer end()
			step := upgrade.Step{Client: client.New(c.socket), Node: node, Limit: time.Hour, Force: true,
				InStandby: func([]string) { released(); end() }, Empty: func() {}}
			return step.Run(ctx, seen, "a")
		}
		var second error
		_ = run("b", func() { // it ends as interrupted
			second = run("c", func() { t.Errorf("level %d: c is released beside b", level) })
			if values, _ := c.now().AttributeValues("standby"); len(values) != 1 || values[0].Node != "b" {
				t.Errorf("level %d: in standby are %v", level, values)
			}
		})
		if second == nil || !strings.Contains(second.Error(), "b is in standby until its restart") {
			t.Errorf("level %d: the second upgrade ends with %v", level, second)
		}
		released := false
		if err := run("c", func() { released = true }); !released {
			t.Errorf("level %d: c is not released after b: %v", level, err)
		}
	}
}
