package ops

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// CheckStopAll refuses to stop a whole cluster in which a managed resource cannot stop, because it waits for one that is unmanaged or
// blocked. Its node would stay behind without quorum, where nothing can be put right any more.
func CheckStopAll(ctx context.Context, v *admin.View) error {
	draft := &admin.Draft{View: v}
	if err := draft.Propose(ctx, command.StopAll(v.State)); err != nil {
		return err
	}
	after, _ := forecast.Settle(draft.View.Input(time.Now())) // an error says that something waits for ever, which is named below
	c, err := policy.State(after)
	if err != nil {
		return err
	}
	var stuck []string
	for _, r := range c.All {
		if r.Kind == cib.Primitive && r.Managed && !r.FenceDevice && len(r.Active) > 0 && r.Active[0].Online {
			stuck = append(stuck, r.ID)
		}
	}
	if len(stuck) == 0 {
		return nil
	}
	return fmt.Errorf("%s cannot stop, because a resource that has to stop first is unmanaged or blocked; nothing was stopped. "+
		"Manage that resource again, or set maintenance-mode to leave everything running", admin.Some(stuck))
}
