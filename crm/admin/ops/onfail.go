package ops

import (
	"context"

	"github.com/quorate/quorate/crm/admin"
)

// stillInStandby refuses to call nodes online that a failure with on-fail=standby keeps in standby.
func stillInStandby(ctx context.Context, c admin.Cluster, names []string) error {
	v, err := c.Read(ctx)
	if err != nil {
		return err
	}
	m, err := v.Model()
	if err != nil {
		return err
	}
	for _, name := range names {
		if name, err = nodeName(v.Document, name); err != nil {
			return err
		}
		if n := m.NodeByName(name); n != nil && n.StandbyOnFail {
			return admin.Failf("wrong-state", "%s stays in standby, because %s has failed there with on-fail=standby", name, n.StandbyCause).
				Next("fix the cause, then: crm resource cleanup %s %s", n.StandbyCause, name).
				NextByAPI("fix the cause, then give the order cleanup for %s", n.StandbyCause)
		}
	}
	return nil
}

// backOnline is the order online. It fails if a node stays in standby for a reason that the order does not end.
func backOnline(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
	out, err := online(ctx, c, r)
	if err != nil {
		return out, err
	}
	return out, stillInStandby(ctx, c, r.Names)
}
