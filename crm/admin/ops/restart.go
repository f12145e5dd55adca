package ops

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/meta"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy/model"
)

// DefaultTimeout is how long a restart waits for the stop, and then for the start.
const DefaultTimeout = 5 * time.Minute

// constraintMargin is how much longer than the waits of a restart its constraints last, should nobody be left to remove
// them. It allows for clocks that differ.
const constraintMargin = time.Minute

// restarter has what a restart changes for a while, and what it expects.
type restarter struct {
	cluster admin.Cluster
	request *Request
	// ids are the resources that are restarted.
	ids []string
	// running counts the instances that ran before, by the id of their primitive.
	running map[string]int
	// bans stop the instances of a clone on one node. Other resources are stopped by their target-role.
	bans []cib.Placement
	// pins bring resources back to where they ran: while they are stopped, nothing else speaks for that node.
	pins []cib.Placement
	// roles has the target-role that each changed resource had before. It is empty for one that had none.
	roles map[string]string
	// deadline is zero if the request has no timeout.
	deadline time.Time
}

// restart stops resources, waits, and starts them. It succeeds only if all that ran was stopped and runs again. The
// resources are released also when the stop takes too long, or ctx ends. If this process ends, the leader releases them
// by the marks of package meta.
func restart(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
	v, err := c.Read(ctx)
	if err != nil {
		return nil, err
	}
	s := &restarter{cluster: c, request: r}
	if r.Timeout > 0 {
		s.deadline = time.Now().Add(r.Timeout)
	}
	if err := s.prepare(v); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	err = s.changeAnyway(ctx, s.stop)
	if admin.Code(err) == api.CodeDenied && len(s.pins) > 0 {
		s.pins = nil // the user may stop and start, but not move
		err = s.changeAnyway(ctx, s.stop)
	}
	if err != nil {
		return nil, err
	}
	names := strings.Join(s.ids, " ")
	stopped := s.await(ctx, s.checkStopped)
	err = s.changeAnyway(ctx, func(doc *cib.Document) error {
		if stopped != nil {
			removePlacements(doc, s.pins)
		}
		return s.release(doc)
	})
	switch {
	case err != nil:
		failure := &admin.Error{Code: "still-stopped", Err: errors.Join(stopped, err)}
		return nil, failure.Next("%s is still to be stopped: \"crm resource start %s\" lets it run again", names, names).
			NextByAPI("%s is still to be stopped: the order start lets it run again", names)
	case ctx.Err() != nil && stopped != nil:
		return nil, admin.Failf("interrupted", "interrupted: %s may run again, as before", names)
	case stopped != nil:
		return nil, stopped
	}
	started := s.await(ctx, s.checkStarted)
	if len(s.pins) > 0 {
		err = s.changeAnyway(ctx, func(doc *cib.Document) error {
			removePlacements(doc, s.pins)
			return nil
		})
	}
	return &Result{Resources: s.ids}, errors.Join(started, err)
}

// prepare finds out what is to be done, and refuses what the cluster would not do.
func (s *restarter) prepare(v *admin.View) error {
	if v.State == nil {
		return admin.ErrNeedsCluster
	}
	list, err := carriers(v.Document, s.request.Names)
	if err != nil {
		return err
	}
	m, err := v.Model()
	if err != nil {
		return err
	}
	if s.request.Node != "" {
		if s.request.Node, err = nodeName(v.Document, s.request.Node); err != nil {
			return err
		}
	}
	reader := options.At(v.Document, time.Now())
	wanted := func(p *model.Resource) bool { return reader.Resource(p.ConfigID) != nil && !reader.Stopped(p.ConfigID) }
	for _, x := range list {
		if meta.Restarting(x) {
			return admin.Failf("wrong-state", "%s is being restarted already", x.ID)
		}
		if reader.Stopped(x.ID) && !slices.ContainsFunc(admin.Primitives(m, x.ID), wanted) {
			return admin.Failf("wrong-state", "%s is stopped by its target-role: start it instead", x.ID)
		}
		if err := s.add(m, x.ID); err != nil {
			return err
		}
	}
	if len(s.bans) > 0 && len(s.bans) != len(s.ids) {
		return admin.Failf("bad-usage", "on one node, clones are restarted apart from other resources")
	}
	s.running = s.count(m, "")
	return nil
}

// add takes one resource into the restart.
func (s *restarter) add(m *model.Cluster, id string) error {
	node := s.request.Node
	nodes := admin.ActiveNodes(m, id)
	if node != "" && !slices.Contains(nodes, node) {
		return admin.Failf("wrong-state", "%s does not run on %s", id, node)
	}
	s.ids = append(s.ids, id)
	primitives := admin.Primitives(m, id)
	for _, p := range primitives {
		if !p.Managed && activeOn(p, node) > 0 {
			return admin.Failf("wrong-state", "%s is %s, so the cluster would not restart it", p.ID, admin.WhyUnmanaged(p))
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	top := primitives[0].Top(true)
	stopped := time.Now().Add(s.limit() + constraintMargin)
	switch cloned := top.Kind == cib.Clone || top.Kind == cib.Bundle; {
	case cloned && node != "":
		s.bans = append(s.bans, cib.Placement{Resource: top.ID, Node: node, Ban: true, End: EndText(stopped)})
	case !cloned && len(nodes) == 1:
		s.pins = append(s.pins, cib.Placement{Resource: top.ID, Node: nodes[0], End: EndText(stopped.Add(s.limit()))})
	}
	return nil
}

// activeOn counts where a primitive is active: on the node, or without one anywhere.
func activeOn(p *model.Resource, node string) (count int) {
	for _, n := range p.Active {
		if node == "" || n.Name == node {
			count++
		}
	}
	return count
}

// count returns how many instances of each primitive are active on a node, or without one anywhere.
func (s *restarter) count(m *model.Cluster, node string) map[string]int {
	counts := map[string]int{}
	seen := map[*model.Resource]bool{}
	for _, id := range s.ids {
		for _, p := range admin.Primitives(m, id) {
			if !seen[p] && activeOn(p, node) > 0 {
				counts[p.ConfigID]++
			}
			seen[p] = true
		}
	}
	return counts
}

// changeAnyway makes a change also when ctx ends: of one that is broken off, nobody knows whether it has to be taken back.
func (s *restarter) changeAnyway(ctx context.Context, edit func(doc *cib.Document) error) error {
	ctx, done := editor.TakingBack(ctx)
	defer done()
	return s.cluster.Change(ctx, s.request.Message, client.Scope{}, edit)
}

// limit is how long the stop may take, and then the start.
func (s *restarter) limit() time.Duration { return cmp.Or(s.request.Timeout, DefaultTimeout) }

// stop has the resources stop. A member's own target-role overrides that of its group or clone, so it is changed, too.
func (s *restarter) stop(doc *cib.Document) error {
	// A move or a ban by hand says where the resource is to run, also if the cluster has not yet carried it out.
	s.pins = slices.DeleteFunc(s.pins, func(pin cib.Placement) bool {
		return slices.ContainsFunc(relatedPlacements(&doc.Config, pin.Resource), func(p cib.Placement) bool {
			return !p.Ban || strings.EqualFold(p.Node, pin.Node)
		})
	})
	for _, p := range s.pins {
		cib.PlaceResource(&doc.Config, p)
	}
	for _, p := range s.bans {
		addBan(&doc.Config, p)
	}
	s.roles = map[string]string{}
	if len(s.bans) > 0 {
		return nil
	}
	for _, id := range s.ids {
		r, err := admin.FindResource(doc, id)
		if err != nil {
			return err
		}
		eachWithin(r, func(x *cib.Resource) {
			if now := time.Now(); err == nil && !options.At(doc, now).Stopped(x.ID) {
				s.roles[x.ID], err = meta.StopForRestart(doc, now, x, s.limit())
			}
		})
		if err != nil {
			return admin.Overridden(err)
		}
	}
	return nil
}

// addBan adds the ban of a restart. It keeps a ban from that node that is there already, such as one of the promoted role.
func addBan(c *cib.Configuration, p cib.Placement) {
	node := p.Node
	if slices.ContainsFunc(c.Constraints, func(k cib.Constraint) bool {
		old, ok := k.Placement()
		return ok && old.Ban && old.Resource == p.Resource && old.Node == node
	}) {
		p.Node += "_restart" // the ids are made from it, and a ban with the same id would be replaced
	}
	cib.PlaceResource(c, p)
	c.Constraints[len(c.Constraints)-1].Rules[0].Conditions[0].Attribute.Value = node
}

// release takes back what stop did to stop the resources.
func (s *restarter) release(doc *cib.Document) error {
	removePlacements(doc, s.bans)
	cib.EachResource(&doc.Config, func(x, _ *cib.Resource) {
		if role, changed := s.roles[x.ID]; changed {
			meta.Resume(&doc.Config, x, role)
		}
	})
	return nil
}

// removePlacements removes constraints of a restart, unless somebody has replaced them meanwhile.
func removePlacements(doc *cib.Document, list []cib.Placement) {
	doc.Config.Constraints = slices.DeleteFunc(doc.Config.Constraints, func(k cib.Constraint) bool {
		p, ok := k.Placement()
		return ok && slices.Contains(list, p)
	})
}

// await waits for the resources alone, since another one that fails again and again would keep them down, and checks
// what has come of it.
func (s *restarter) await(ctx context.Context, check func(m *model.Cluster) error) error {
	limit := s.limit()
	if !s.deadline.IsZero() {
		limit = time.Until(s.deadline)
	}
	if err := s.cluster.WaitFor(ctx, limit, s.ids); err != nil {
		return err
	}
	v, err := s.cluster.Read(ctx)
	if err != nil {
		return err
	}
	m, err := v.Model()
	if err != nil {
		return err
	}
	return check(m)
}

func (s *restarter) checkStopped(m *model.Cluster) error {
	var left []string
	for id := range s.count(m, s.request.Node) {
		left = append(left, id)
	}
	return restartFailure(left, "did not stop, and was not restarted")
}

func (s *restarter) checkStarted(m *model.Cluster) error {
	var down []string
	now := s.count(m, "")
	if len(now)+len(s.running) == 0 {
		return restartFailure(slices.Clone(s.ids), "did not run, and does not start")
	}
	for id, before := range s.running {
		if now[id] < before {
			down = append(down, id)
		}
	}
	return restartFailure(down, "was stopped, and did not start again")
}

func restartFailure(ids []string, what string) error {
	if len(ids) == 0 {
		return nil
	}
	slices.Sort(ids)
	return admin.Failf("wrong-state", "%s %s", strings.Join(ids, ", "), what).Next("\"crm explain %s\" says why", ids[0]).
		NextByAPI("GET %s?resource=%s says why", api.PathExplain, ids[0])
}
