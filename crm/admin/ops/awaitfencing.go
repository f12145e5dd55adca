package ops

import (
	"context"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
)

// fenceWait is how long AwaitFencing waits beyond the fencing-timeout of the cluster.
const fenceWait = 60 * time.Second

// AwaitFencing returns the first attempt to fence a node that is recorded after st, also if it has failed.
func AwaitFencing(ctx context.Context, cl *client.Client, st *command.State, name string) (*command.FencingRecord, error) {
	limit := fenceWait
	if ms, err := cib.ParseInterval(options.Property(st.Document, time.Now(), "fencing-timeout")); err == nil {
		limit += time.Duration(ms) * time.Millisecond
	}
	deadline := time.Now().Add(limit)
	wait, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for after := st.Index; ; {
		now, err := cl.Wait(wait, after, time.Until(deadline))
		if err != nil && ctx.Err() == nil && wait.Err() != nil {
			return nil, admin.Failf("not-fenced", "%s was not fenced within %v", name, limit)
		}
		if err != nil {
			return nil, err
		}
		for i := range now.Fencing {
			if f := &now.Fencing[i]; f.Target == name && f.Index > after && !f.Late && f.Op != "on" {
				return f, nil
			}
		}
		if f := now.GuestFencing(st, name); f != nil {
			return f, nil
		}
		after = now.Index
	}
}
