package ops

import (
	"context"
	"slices"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// confirmStopped records the word of an administrator that resources do not run on a node.
func confirmStopped(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
	if r.Node == "" {
		return nil, admin.Failf("bad-usage", "clearstate needs the node on which %s does not run", r.Names[0])
	}
	v, err := c.Read(ctx)
	if err != nil {
		return nil, err
	}
	out := &Result{}
	if out.Node, err = nodeName(v.Document, r.Node); err != nil {
		return nil, err
	}
	if v.State == nil || v.State.Feature < command.Level4 {
		return nil, admin.Failf("refused", "only a running cluster at feature level 4 records where resources may still run")
	}
	claimed := v.State.ClaimedOn(out.Node)
	names := r.Names // a resource that has left the configuration is known by its claim alone
	if slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(claimed, name) }) {
		if names, err = HistoryNames(v, r.Names); err != nil {
			return nil, err
		}
	}
	for _, id := range claimed {
		if base := cib.WithoutInstance(id); !slices.Contains(names, id) && !slices.Contains(names, base) {
			continue
		}
		confirm := &command.ConfirmStopped{Resource: id, Node: out.Node}
		if err := c.Propose(ctx, &command.Entry{Kind: command.KindConfirmStopped, ConfirmStopped: confirm}); err != nil {
			return nil, err
		}
		out.Resources = append(out.Resources, id)
	}
	if len(out.Resources) == 0 {
		return nil, admin.Failf("refused", "%s is not thought to be active on %s", admin.Some(r.Names), out.Node)
	}
	return out, nil
}
