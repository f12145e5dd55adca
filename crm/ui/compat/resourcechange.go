package compat

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/rule/iso8601"
)

// localTime formats seconds since 1970 as the C library's ctime does.
func localTime(seconds int64) string {
	return time.Unix(seconds, 0).Format("Mon Jan _2 15:04:05 2006")
}

// refuseInstance refuses the name of one instance where the command would act on all of them: constraints name no instance.
func (o *resourceOptions) refuseInstance(r *model.Resource) error {
	if strings.Contains(o.id, ":") && (!r.Unique || o.what != "restart") {
		return failedOperation(exitInvalid, "Cannot operate on clone resource instance '%s'", o.id)
	}
	return nil
}

// place makes the constraint of --move or --ban.
func (o *resourceOptions) place(c *cluster, r *model.Resource) error {
	if err := o.refuseInstance(r); err != nil {
		return err
	}
	end, err := o.constraintEnd()
	if err != nil {
		return err
	}
	from, unclear := o.here(r)
	switch {
	case o.node == "" && unclear != nil:
		return unclear
	case o.what == "ban" || o.node == "":
		return o.banFrom(c, r, cmp.Or(o.node, from), end)
	}
	if o.promoted && !ops.Promotable(r) {
		if o.promoted = false; !o.quiet {
			o.printf("Ignoring --promoted option: %s is not promotable\n", o.id)
		}
	}
	// The move comes before the ban, which alone would send the resource to any node.
	_, err = c.order(o.request(r, ops.Request{Order: "move", Node: o.node, Until: end, MustMove: !o.force, Message: o.message() + " to " + o.node}))
	if errors.Is(err, ops.ErrAlreadyThere) {
		return coded(exitExists, "%s is on %s already", o.id, o.node)
	}
	if err != nil || !o.force || unclear != nil || from == o.node {
		return err
	}
	return o.banFrom(c, r, from, end)
}

// request completes an order for a resource. An instance stands for its primitive.
func (o *resourceOptions) request(r *model.Resource, q ops.Request) ops.Request {
	q.Target, q.Futile, q.Message = ops.Resource, true, cmp.Or(q.Message, o.message())
	q.Promoted = o.promoted && slices.Contains([]string{"move", "ban", "clear"}, q.Order)
	if r != nil {
		q.Names = []string{cmp.Or(r.ConfigID, r.ID)}
	}
	return q
}

// here is the node that --move and --ban mean when they name none, and the one that --move --force bans.
func (o *resourceOptions) here(r *model.Resource) (string, error) {
	places := activeOn(r, false)
	if promoted := activeOn(r, true); len(places) != 1 && len(promoted) == 1 {
		return promoted[0], nil
	}
	if len(places) == 1 {
		return places[0], nil
	}
	return "", coded(exitUsage, "Resource '%s' not moved: active in %d locations.\nTo prevent '%s' from running on a specific location, specify a node.",
		o.id, len(places), o.id)
}

// activeOn lists the nodes where r runs, or where it is promoted.
func activeOn(r *model.Resource, promoted bool) (names []string) {
	eachPrimitive(r, func(p *model.Resource) {
		for _, n := range p.Active {
			if (!promoted || p.Role == model.RolePromoted) && !slices.Contains(names, n.Name) {
				names = append(names, n.Name)
			}
		}
	})
	slices.Sort(names)
	return names
}

func (o *resourceOptions) banFrom(c *cluster, r *model.Resource, node string, end time.Time) error {
	done, err := c.order(o.request(r, ops.Request{Order: "ban", Node: node, Until: end, Message: o.message() + " from " + node}))
	if err == nil && !o.quiet {
		what := "running"
		if o.promoted {
			what = "being promoted"
		}
		o.printf("WARNING: Creating rsc_location constraint '%s' with a score of -INFINITY for resource %s on %s.\n"+
			"\tThis will prevent %s from %s on %s until the constraint is removed using the clear option or by editing the CIB with an appropriate tool\n"+
			"\tThis will be the case even if %s is the last node in the cluster\n", done.Constraints[0], o.id, node, o.id, what, node, node)
	}
	return err
}

// constraintEnd is when the constraint ends by --lifetime; zero = never.
func (o *resourceOptions) constraintEnd() (time.Time, error) {
	if o.lifetime == "" {
		return time.Time{}, nil
	}
	d, err := iso8601.ParseDuration(o.lifetime)
	if err != nil {
		return time.Time{}, coded(exitUsage, "--lifetime %s: %w", o.lifetime, err)
	}
	end := d.AddTo(time.Now().UTC())
	if !o.quiet {
		o.printf("Migration will take effect until: %s\n", ops.EndText(end))
	}
	return end, nil
}

// clear takes back what --move and --ban did.
func (o *resourceOptions) clear(c *cluster, r *model.Resource) error {
	if err := o.refuseInstance(r); err != nil {
		return err
	}
	done, err := c.order(o.request(r, ops.Request{Order: "clear", Node: o.node, Expired: o.expired, AnyMove: o.force}))
	if errors.Is(err, errNotSet) {
		return nil // what the cluster makes of a bundle has no constraints
	}
	if err == nil && !o.quiet {
		for _, id := range done.Constraints {
			o.printf("Removing constraint: %s\n", id)
		}
	}
	return err
}

// clearExpired takes back the moves and bans of all resources that have expired.
func (o *resourceOptions) clearExpired(c *cluster, v *model.Cluster) error {
	cleared := make(map[string]bool)
	for i := range c.doc.Config.Constraints {
		p, placed := c.doc.Config.Constraints[i].Placement()
		if r, err := mustResource(v, p.Resource); placed && err == nil && !cleared[p.Resource] {
			cleared[p.Resource] = true
			if err := o.clear(c, r); err != nil {
				return err
			}
		}
	}
	return nil
}

// delete removes a resource of the named kind.
func (o *resourceOptions) delete(c *cluster) error {
	if o.kind == "" {
		return failedOperation(exitNoSuch, "You need to specify a resource type with -t")
	}
	return c.change(o.message(), func(doc *cib.Document) error {
		var from func(list []*cib.Resource) []*cib.Resource
		from = func(list []*cib.Resource) []*cib.Resource {
			list = slices.DeleteFunc(list, func(r *cib.Resource) bool { return r.ID == o.id && r.Kind.String() == o.kind })
			for _, r := range list {
				r.Members = from(r.Members)
			}
			return list
		}
		doc.Config.Resources = from(doc.Config.Resources)
		return nil
	})
}

// cleanup forgets history, so that the cluster looks again. On a file it only says what it would do, as the field's tool does.
func (o *resourceOptions) cleanup(c *cluster, v *model.Cluster, r *model.Resource) error {
	if r != nil {
		r = o.top(r)
	}
	q := o.request(r, ops.Request{Order: o.what, Node: o.node, Operation: o.operation})
	if r != nil && r.Unique && r.ID == o.id {
		q.Names = []string{o.id} // one instance, with --force
	}
	var err error
	if q.IntervalMS, err = parseInterval(o.interval); err != nil {
		return coded(exitUsage, "--interval: %w", err)
	}
	done := &ops.Result{}
	if c.client == nil {
		done.Resources, err = ops.HistoryNames(admin.FileView(c.doc), q.Names)
	} else {
		done, err = c.order(q)
	}
	if err != nil {
		return err
	}
	for _, name := range done.Resources {
		o.sayForgotten(c, v, name)
	}
	return nil
}

func (o *resourceOptions) sayForgotten(c *cluster, v *model.Cluster, name string) {
	for _, n := range v.Nodes {
		switch {
		case o.node != "" && n.Name != o.node:
		case c.client == nil && name != "":
			o.warn("Dry run: skipping clean-up of %s on %s due to CIB_file", name, n.Name)
		case c.client == nil:
			o.printf("Dry run: skipping clean-up of all nodes due to CIB_file\n")
			return
		case name == "":
			o.printf("Cleaned up all resources on %s\n", cmp.Or(o.node, "all nodes"))
			return
		default:
			o.printf("Cleaned up %s on %s\n", name, n.Name)
		}
	}
}

// parseInterval reads an interval of an operation in milliseconds; "" = 0.
func parseInterval(s string) (int64, error) {
	if s == "" || strings.Trim(s, "0ms ") == "" {
		return 0, nil
	}
	return cib.ParseTimeout(s)
}

// waitIdle waits until the cluster has nothing more to do.
func (c *cluster) waitIdle(limit time.Duration) error {
	live, ok := c.backend.(*editor.Live)
	if !ok {
		return errNeedsCluster
	}
	// The wait has a limit of its own, which may be longer than that of the tool's requests.
	err := live.WaitIdle(context.Background(), limit)
	var busy *editor.BusyError
	if errors.As(err, &busy) {
		return &codeError{exitTimeout, err}
	}
	return err
}

// restart stops a resource, waits, and starts it again. With a node, of a clone only the instances there are restarted.
func (o *resourceOptions) restart(c *cluster, r *model.Resource) error {
	if err := o.refuseInstance(r); err != nil {
		return err
	}
	switch places := activeOn(r, false); {
	case len(places) == 0:
		return coded(exitNoSuch, "%s is not running anywhere and so cannot be restarted", o.id)
	case o.node != "" && !slices.Contains(places, o.node):
		return coded(exitNoSuch, "%s is not running on %s and so cannot be restarted", o.id, o.node)
	}
	ctx, end := editor.UntilInterrupted(context.Background())
	defer end()
	_, err := c.orderUntil(ctx, o.request(r, ops.Request{Order: "restart", Node: o.node, Timeout: o.timeout}))
	return err
}
