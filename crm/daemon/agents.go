package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/server"
)

// directory answers what agents this machine has and what they say of themselves.
type directory struct {
	client interface {
		List(ctx context.Context, class string) ([]agents.Ref, error)
		Metadata(ctx context.Context, ref agents.Ref) ([]byte, error)
	}
}

// list returns the agents of a class, or of all that this machine can run.
func (d directory) list(ctx context.Context, class string) ([]string, error) {
	classes := []string{class}
	if class == "" {
		classes = agents.Classes
	}
	out := []string{}
	var failed error
	for _, c := range classes {
		refs, err := d.client.List(ctx, c)
		failed = errors.Join(failed, err)
		for _, r := range refs {
			out = append(out, r.String())
		}
	}
	if len(out) > 0 { // a machine without systemd has no units, and its other agents all the same
		return out, nil
	}
	return out, failed
}

func (d directory) metadata(ctx context.Context, agent string) ([]byte, error) {
	ref, err := agents.ParseRef(agent)
	if err != nil {
		return nil, &server.StateError{Message: err.Error()}
	}
	text, err := d.client.Metadata(ctx, ref)
	if err != nil {
		if all, e := d.list(ctx, ref.Class); e == nil && !slices.Contains(all, ref.String()) {
			return nil, &server.NotFoundError{Message: fmt.Sprintf("there is no agent %s on this node that could run: %v", ref, err), Hint: fmt.Sprintf("\"crm ra list %s\" lists them", ref.Class)}
		}
	}
	return text, err
}
