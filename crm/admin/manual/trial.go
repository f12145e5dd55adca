package manual

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// Trial tries resources out: on one node after the other it starts them in order, monitors them and stops them.
type Trial struct {
	Client *client.Client
	// Edited is the configuration as XML, if it is not the committed one.
	Edited []byte
	// Ran is called with the result of each operation.
	Ran func(resource, operation string, r *api.RunReply)

	// errs has what went wrong so far. It may hold nil.
	errs []error
}

// probation is one resource of a test.
type probation struct {
	id         string
	promotable bool // what comes after it counts on it being promoted
	fence      bool // a fence device, which is only asked whether it answers
}

// Run tries the resources of doc that names begins with, on the nodes that follow them or else on all that are online. It
// returns these nodes. What was started is stopped also when ctx ends.
func (t *Trial) Run(ctx context.Context, st *command.State, doc *cib.Document, names []string) (nodes []string, err error) {
	in := input(st)
	view, err := policy.State(in)
	if err != nil {
		return nil, err
	}
	list, nodes, err := splitTest(doc, online(view), names)
	if err != nil {
		return nil, err
	}
	for _, p := range list {
		if managed, ok := errors.AsType[*policy.HandError](policy.LeftAlone(in, p.id)); ok && !p.fence {
			return nil, &admin.Error{Code: "wrong-state", Err: errors.New(managed.Message), Hint: managed.Hint}
		}
	}
	if err := t.idle(ctx, list, nodes); err != nil {
		return nil, err
	}
	for _, node := range nodes {
		if stuck := t.node(ctx, list, node); stuck {
			failure := &admin.Error{Code: "still-active", Err: admin.Join(t.errs...)}
			return nil, failure.Next("a resource may still be active on %s: the test ends here, so that nothing runs twice", node)
		}
		if ctx.Err() != nil {
			return nil, cmp.Or(admin.Join(t.errs...), ctx.Err())
		}
	}
	return nodes, admin.Join(t.errs...)
}

// splitTest tells the resources of a test from its nodes.
func splitTest(doc *cib.Document, all, args []string) (list []probation, nodes []string, err error) {
	for _, id := range args {
		if slices.Contains(all, id) {
			nodes = append(nodes, id)
			continue
		}
		r, err := admin.FindResource(doc, id)
		if err != nil {
			return nil, nil, admin.Failf("which-node", "%w", err).Next("the nodes that are online are %s", strings.Join(all, ", "))
		}
		if len(nodes) > 0 {
			return nil, nil, admin.Failf("bad-usage", "the resource %s comes after the node %s: name the resources first", id, nodes[len(nodes)-1])
		}
		reader := options.At(doc, time.Now())
		cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{r}}, func(p, _ *cib.Resource) {
			if p.Kind == cib.Primitive {
				list = append(list, probation{id: p.ID, promotable: reader.Promotable(p.ID), fence: cmp.Or(reader.Resource(p.ID), p).Class == "stonith"})
			}
		})
	}
	if len(list) == 0 {
		return nil, nil, admin.Failf("bad-usage", "no resource is named, or those named are empty")
	}
	if nodes == nil {
		nodes = all
	}
	if len(nodes) == 0 {
		return nil, nil, admin.Failf("no-node", "no node is online").Next("look at \"crm status\"")
	}
	return list, nodes, nil
}

// idle makes sure that nothing is active on any of the nodes.
func (t *Trial) idle(ctx context.Context, list []probation, nodes []string) error {
	var found []error
	for _, node := range nodes {
		for _, p := range list {
			if p.fence {
				continue
			}
			r, err := t.ask(ctx, p.id, "monitor", node)
			switch {
			case err != nil:
				return err // it has its own advice
			case !r.Complete || r.RC != 7:
				t.Ran(p.id, "monitor", r)
				found = append(found, admin.Failf("still-active", "%s is not stopped on %s: %s", p.id, node, Outcome(r)))
			}
		}
	}
	if len(found) > 0 {
		return &admin.Error{Code: "still-active", Err: admin.Join(found...),
			Hint: `nothing was started; stop what runs with "crm maintenance action RESOURCE stop NODE"`}
	}
	return nil
}

func (t *Trial) ask(ctx context.Context, id, op, node string) (*api.RunReply, error) {
	r, err := t.Client.Run(ctx, api.RunRequest{Resource: id, Operation: op, Node: node, Edited: t.Edited})
	if err != nil {
		return nil, fmt.Errorf("%s %s on %s: %w", id, op, node, err)
	}
	return r, nil
}

// step runs one operation and expects it to end with a code.
func (t *Trial) step(ctx context.Context, id, op, node string, want int) error {
	r, err := t.ask(ctx, id, op, node)
	if err != nil {
		return err
	}
	t.Ran(id, op, r)
	if !r.Complete || r.RC != want {
		return admin.Failf("agent-failed", "%s %s on %s: %s", id, op, node, Outcome(r))
	}
	return nil
}

// node starts all resources on a node, as far as that goes, and stops them again in reverse. stuck says that one may still be active.
func (t *Trial) node(ctx context.Context, list []probation, node string) (stuck bool) {
	begun := 0
	for _, p := range list {
		begun++
		if err := t.up(ctx, p, node); err != nil {
			t.errs = append(t.errs, err)
			break
		}
	}
	// What was started is stopped also when the command was interrupted.
	ctx = context.WithoutCancel(ctx)
	for _, p := range slices.Backward(list[:begun]) {
		if p.fence {
			continue
		}
		if err := t.down(ctx, p, node); err != nil {
			t.errs = append(t.errs, err)
			return true // what it depends on must stay
		}
	}
	return false
}

// up starts one resource and looks at it.
func (t *Trial) up(ctx context.Context, p probation, node string) error {
	if p.fence {
		return t.step(ctx, p.id, "monitor", node, 0)
	}
	if err := t.step(ctx, p.id, "start", node, 0); err != nil {
		return err
	}
	if err := t.step(ctx, p.id, "monitor", node, 0); err != nil || !p.promotable {
		return err
	}
	if err := t.step(ctx, p.id, "promote", node, 0); err != nil {
		return err
	}
	return t.step(ctx, p.id, "monitor", node, 8)
}

// down stops one resource. One that cannot be demoted can perhaps be stopped.
func (t *Trial) down(ctx context.Context, p probation, node string) error {
	var err error
	if p.promotable {
		err = t.step(ctx, p.id, "demote", node, 0)
	}
	if stopped := t.step(ctx, p.id, "stop", node, 0); stopped != nil {
		return errors.Join(err, stopped)
	}
	t.errs = append(t.errs, err)
	return nil
}
