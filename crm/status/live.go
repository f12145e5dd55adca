package status

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// Describe fills in who changed the configuration of a live cluster last, which the summary shows. doc is what
// command.PolicyDocument made of s, and is changed.
func Describe(doc *cib.Document, s *command.State) {
	if len(s.Changes) == 0 {
		return
	}
	last := s.Changes[len(s.Changes)-1]
	doc.Head.LastWritten = time.UnixMilli(last.Time).Format("Mon Jan _2 15:04:05 2006")
	doc.Head.UpdateUser, doc.Head.UpdateClient, doc.Head.UpdateOrigin = last.Actor, last.Message, last.Origin
}

// FencingEvents lists the fencings of a live cluster that are under way or over, newest first. l is what the node that was
// asked knows beyond the state.
func FencingEvents(s *command.State, l *api.Local) (list []FencingEvent) {
	for i := range s.Pending {
		if p := &s.Pending[i]; p.Task == cib.OpFence {
			list = append(list, FencingEvent{Target: p.Target, Action: p.FenceOp, State: FencingPending, By: p.Node,
				Client: fencingClient, Origin: p.Node})
		}
	}
	for _, f := range l.Fencings {
		e := FencingEvent{Target: f.Target, Action: f.Action, State: FencingPending, By: f.By, Client: fencingClient, Origin: f.By}
		if !f.Ended.IsZero() {
			e.end(f.Ended, f.OK, f.Detail)
		}
		list = append(list, e)
	}
	for _, r := range slices.Backward(s.Fencing) {
		if r.CleanedUp {
			continue
		}
		e := FencingEvent{Target: r.Target, Action: r.Op, By: r.By, Client: cmp.Or(r.Actor, fencingClient), Origin: r.By, Confirmed: r.Confirmed()}
		e.end(time.UnixMilli(r.Ended), r.OK, r.Detail)
		list = append(list, e)
	}
	markLaterSuccesses(list)
	return list
}

// markLaterSuccesses fills in LaterBy. Of several successes Pacemaker names the newest, which is the first in the list.
func markLaterSuccesses(list []FencingEvent) {
	succeeded := map[[2]string]string{}
	for i := range list {
		e := &list[i]
		switch key := [2]string{e.Target, e.Action}; e.State {
		case FencingDone:
			succeeded[key] = cmp.Or(succeeded[key], e.delegate())
		case FencingFailed:
			e.LaterBy = succeeded[key]
		case FencingPending:
		}
	}
}

// fencingClient stands for the cluster where it has asked for a fencing itself.
const fencingClient = "quorated"

// end fills in how a fencing has ended.
func (e *FencingEvent) end(at time.Time, ok bool, detail string) {
	e.Completed, e.State = at, FencingDone
	if !ok {
		e.State, e.Detail = FencingFailed, detail
	}
}

// FeatureSets gives the members of a live cluster the feature set that its tools stand for. Pacemaker's nodes tell theirs in an
// attribute, and one that does not is shown as old.
func FeatureSets(c *model.Cluster) {
	for _, n := range c.Nodes {
		if n.Kind == model.ClusterNode && n.Online {
			n.Attributes["#feature-set"] = PacemakerFeatureSet
		}
	}
}
