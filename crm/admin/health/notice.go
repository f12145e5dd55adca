// Package health judges a cluster: does everything run that should, and would it survive the loss of each node right
// now? The shell, the API, the page and the metrics all show its Verdict. Each kind of notice is one function of Outlook,
// which Notices calls. The package asks nobody and prints nothing.
package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// notice is something that whoever looks at the cluster should know.
type notice = api.Notice

// Outlook is what a cluster is judged by.
type Outlook struct {
	Cluster *model.Cluster
	// State and Local are nil for a file.
	State   *command.State
	Local   *api.Local
	Quorate bool
	// Placement is nil if it was not worked out. The verdict then says nothing of other places for services.
	Placement *Placement
}

// Read makes the Outlook of a view at a time.
func Read(v *admin.View, now time.Time) (*Outlook, error) {
	c, err := policy.Read(v.Input(now))
	if err != nil {
		return nil, err
	}
	return &Outlook{Cluster: c, State: v.State, Local: v.Local, Quorate: v.Quorate}, nil
}

// Levels of notices, the most urgent first.
const (
	levelAct  = "act"  // the cluster does not get on by itself
	levelWait = "wait" // the cluster is at it
	levelLook = "look" // the cluster has coped, or still does
)

var noticeLevels = []string{levelAct, levelWait, levelLook}

// shownNotices is how many kinds of failures are told one by one.
const shownNotices = 8

// Notices lists what is to be known, the most urgent first.
func (o *Outlook) Notices() []notice {
	out := o.quorum()
	var remote []notice
	for _, n := range o.Cluster.Nodes {
		switch {
		case n.IsRemoteKind():
			remote = append(remote, o.remote(n)...)
		case n.Unclean:
			out = append(out, o.unclean(n))
		case !n.Online && (o.State == nil || !leftOn(n)): // else the claims say what is known
			out = append(out, o.down(n))
		}
	}
	out = slices.Concat(out, summarized(remote), o.disconnected(), o.replicas())
	out = append(out, o.claims()...)
	out = append(out, o.failures()...)
	out = append(out, o.Homeless()...)
	out = append(out, o.stalls()...)
	out = append(out, o.missing()...)
	out = append(out, o.restarts()...)
	out = append(out, o.work()...)
	out = slices.Concat(out, o.tieBreaker(), o.sharedDisks(), o.settings())
	slices.SortStableFunc(out, func(a, b notice) int {
		return slices.Index(noticeLevels, a.Level) - slices.Index(noticeLevels, b.Level)
	})
	return out
}

func (o *Outlook) quorum() []notice {
	if o.Quorate || o.Local == nil {
		return nil
	}
	n := notice{Level: levelWait, Severity: api.Critical, What: "No quorum: this node cannot reach enough of the other nodes.",
		Does: "It starts nothing new until there is a majority again, so that nothing runs twice.", Do: "Wait a moment: it may pass by itself."}
	// Where somebody can help, the text ends with what he may do.
	waits, last, mayHelp := strings.Cut(o.Local.Waits, "; when you have seen")
	if waits != "" {
		n.Does += " Now: " + waits
	}
	if mayHelp {
		n.Level, n.Do = levelAct, "Bring back the nodes that are offline: look whether they are on and connected. Only if they do not come back: when you have seen"+last
	}
	return []notice{n}
}

// lost is what is known of how a node went; nil = nothing.
func (o *Outlook) lost(node string) *api.Lost {
	if o.Local != nil {
		for i := range o.Local.Lost {
			if o.Local.Lost[i].Node == node {
				return &o.Local.Lost[i]
			}
		}
	}
	return nil
}

// unclean tells of a node that may still run something.
func (o *Outlook) unclean(n *model.Node) notice {
	out := notice{Level: levelWait, What: n.Name + " does not answer", Node: n.Name}
	if n.IsRemoteKind() && !n.Absent && (n.Connection == nil || n.Connection.Removed || stoppedOnPurpose(n.Connection)) {
		out.What = n.Name + " is not connected, and may still run managed resources"
	}
	if n.Online {
		out.What = n.Name + " is online, but the state of its resources is unknown"
	}
	if l := o.lost(n.Name); l != nil {
		out.What += " since " + admin.Clock(l.Time)
	}
	var left []string
	for _, r := range n.Running {
		switch c := cloneOf(r); {
		case r.FenceDevice:
		case c == nil:
			left = append(left, r.ID)
		case r.Role == model.RolePromoted: // other instances have their like on the other nodes
			left = append(left, c.ID+" (promoted)")
		}
	}
	slices.Sort(left)
	left = slices.Compact(left)
	elsewhere := ""
	if len(left) > 0 {
		elsewhere = ": " + admin.Some(left)
	}
	const vouch = "Look at %s itself, at its console or its power switch: is it really off? If not, switch it off. When it is off for certain, tell the cluster, which then starts its services at once: crm node clearstate %[1]s"
	switch failures := o.fencingFailures(n.Name); {
	case len(failures) > 0:
		last := &failures[0]
		out.Level, out.Offer = levelAct, "clearstate"
		out.What += fmt.Sprintf(", and fencing it (to switch it off for certain) has FAILED %sat %s by %s: %s", times(len(failures)), admin.Clock(time.UnixMilli(last.Ended)), last.By, last.Detail)
		out.Does = fmt.Sprintf("It tries again and again. Until it succeeds, what may still run on %s starts nowhere else%s.", n.Name, elsewhere)
		out.Do = fmt.Sprintf(vouch, n.Name)
	case o.Local != nil && slices.ContainsFunc(o.Local.Fencings, func(f api.OwnFencing) bool { return f.Target == n.Name && !f.OK && !f.Ended.IsZero() }):
		out.Level = levelAct
		out.Does = fmt.Sprintf("It tries again and again to fence %s. Until it succeeds, what may still run there starts nowhere else%s.", n.Name, elsewhere)
		out.Do = fmt.Sprintf("Repair the fence device. If you cannot, make sure that %s is off and run: crm cluster recover %[1]s", n.Name)
	case !o.Quorate && (o.Local == nil || strings.Contains(o.Local.Waits, "crm cluster recover")):
		out.Level = levelAct
		out.Does = fmt.Sprintf("Without quorum it cannot fence %s, and what may still run there starts nowhere else%s.", n.Name, elsewhere)
		out.Do = "Bring the nodes back that are offline."
	default:
		out.Does = fmt.Sprintf("It fences %s first (switches it off or restarts it), so that nothing runs twice; then it starts elsewhere what ran there%s.", n.Name, elsewhere)
		out.Do = "Nothing now. Should the fencing fail, it says here what to do."
		if o.Local != nil {
			for _, d := range o.Local.Deferred {
				if d.Operation == "stonith" && d.Node == n.Name && d.Reason == "no-fencer" {
					out.Level, out.Offer = levelAct, "clearstate"
					out.Does = fmt.Sprintf("It cannot fence %s: %s. What may still run there starts nowhere else%s.", n.Name, d.Text, elsewhere)
					out.Do = fmt.Sprintf(vouch, n.Name)
				}
			}
		}
	}
	if !n.Online && n.State != nil && n.State.Expected == "down" {
		out.What = strings.Replace(out.What, " does not answer", " has stopped and left managed resources running", 1)
		if out.Level == levelAct {
			out.Do = fmt.Sprintf("Run crm cluster start on %s. If that is not possible: %s", n.Name, out.Do)
		}
	}
	return out
}

func (o *Outlook) fencingFailures(node string) []command.FencingRecord {
	if o.State == nil {
		return nil
	}
	return o.State.FencingFailures(node)
}

// fenced is the newest fencing of a node that succeeded; nil = there is none.
func (o *Outlook) fenced(node string) *command.FencingRecord {
	if o.State == nil {
		return nil
	}
	for _, f := range slices.Backward(o.State.Fencing) {
		if f.Target == node && f.OK && f.Op != "on" {
			return &f
		}
	}
	return nil
}

// down tells of a node that runs nothing.
func (o *Outlook) down(n *model.Node) notice {
	out := notice{Level: levelLook, What: n.Name + " is down", Node: n.Name,
		Do: fmt.Sprintf("Find out why %s failed, and start it again. The cluster takes it back by itself.", n.Name)}
	l := o.lost(n.Name)
	if l != nil {
		out.What += " since " + admin.Clock(l.Time)
	}
	switch f := o.fenced(n.Name); {
	case l != nil && (f == nil || f.Index < l.Index):
		if len(l.Services) == 0 {
			out.What += "; it left in order, or ran nothing"
			out.Do = fmt.Sprintf("If it is to work again, start it: crm cluster start on %s.", n.Name)
		}
	case f == nil:
	case f.Confirmed():
		out.What += fmt.Sprintf("; %s confirmed at %s that it was off", cmp.Or(f.Actor, "an administrator"), admin.Clock(time.UnixMilli(f.Ended)))
	default:
		out.What += fmt.Sprintf("; it was fenced at %s (%s by %s)", admin.Clock(time.UnixMilli(f.Ended)), f.Op, f.By)
		if f.Op == "reboot" {
			out.Do = fmt.Sprintf("If %s does not come back by itself in some minutes, look at the machine. The cluster takes it back by itself.", n.Name)
		}
	}
	if l != nil {
		out.Does = o.moved(l)
	}
	return out
}

// moved says where the services of a lost node are now.
func (o *Outlook) moved(l *api.Lost) string {
	on := map[string][]string{}
	var nodes, nowhere, left []string
	for _, id := range l.Services {
		r := o.find(id)
		if r == nil || r.Connection {
			continue // it was removed since, or is no service
		}
		if o.State != nil && o.State.Claim(id, l.Node).Holds() && len(sure(r)) == 0 {
			left = append(left, id)
			continue
		}
		if c := cloneOf(r); c != nil { // its other instances run where they ran, and one of them may be promoted now
			if !slices.Contains(l.Promoted, id) {
				continue
			}
			id = c.ID + " (promoted)"
			if r = promoted(c); r == nil {
				nowhere = append(nowhere, id)
				continue
			}
		}
		if where := sure(r); len(where) == 0 {
			nowhere = append(nowhere, id)
		} else if to := strings.Join(where, " and "); !slices.Contains(on[to], id) {
			if on[to] == nil {
				nodes = append(nodes, to)
			}
			on[to] = append(on[to], id)
		}
	}
	var parts []string
	for _, n := range nodes {
		parts = append(parts, fmt.Sprintf("%s on %s", admin.Some(on[n]), n))
	}
	text := ""
	if len(parts) > 0 {
		text = "What ran there runs now: " + strings.Join(parts, "; ") + "."
	}
	if len(left) > 0 {
		text += fmt.Sprintf(" May still run there: %s.", admin.Some(left))
	}
	if len(nowhere) > 0 {
		text += fmt.Sprintf(" Not running: %s.", admin.Some(nowhere))
	}
	return strings.TrimSpace(text)
}

// sure are the nodes on which a service runs for certain.
func sure(r *model.Resource) (out []string) {
	if r.PendingTask == "start" {
		return nil
	}
	for _, n := range r.Active {
		if n.Online && !n.Unclean {
			out = append(out, n.Name)
		}
	}
	return out
}

func cloneOf(r *model.Resource) *model.Resource {
	if r.Kind == cib.Clone {
		return r
	}
	return r.InClone()
}

// promoted is the promoted instance of a clone; nil = there is none.
func promoted(clone *model.Resource) (found *model.Resource) {
	EachPrimitive(clone.Children, func(r *model.Resource) {
		if r.Role == model.RolePromoted {
			found = r
		}
	})
	return found
}

// EachPrimitive calls f for each primitive in a list of resources.
func EachPrimitive(list []*model.Resource, f func(r *model.Resource)) {
	for _, r := range list {
		EachPrimitive(r.Children, f)
		if r.Kind == cib.Primitive {
			f(r)
		}
	}
}

// find returns the primitive of an id, with or without the number of an instance.
func (o *Outlook) find(id string) (found *model.Resource) {
	EachPrimitive(o.Cluster.Resources, func(r *model.Resource) {
		if r.ID == id || found == nil && (r.HistoryID == id || r.ConfigID == id) {
			found = r
		}
	})
	return found
}

// failure is what failed alike, on one node or several.
type failure struct {
	task, reason string
	resource     *model.Resource
	nodes        []string
	last         int64 // second
}

func (o *Outlook) failures() (out []notice) {
	var list []*failure
	for i := range o.Cluster.FailedOps {
		f := &o.Cluster.FailedOps[i]
		if f.Resource == nil || o.unprobed(f) || o.toldOfItsNode(f) {
			continue
		}
		why := agents.Result{Status: agents.Status(f.Op.Status), RC: agents.ExitCode(f.Op.RC), Reason: f.Op.ExitReason}.Describe()
		task := admin.Task(f.Op.Operation)
		at := slices.IndexFunc(list, func(x *failure) bool {
			return x.task == task && x.reason == why && x.resource.ConfigID == f.Resource.ConfigID
		})
		if at < 0 {
			at = len(list)
			list = append(list, &failure{task: task, reason: why, resource: f.Resource})
		}
		x := list[at]
		if !slices.Contains(x.nodes, f.Node.Name) {
			x.nodes = append(x.nodes, f.Node.Name)
		}
		x.last = max(x.last, f.Op.LastRCChange)
	}
	for _, f := range list[:min(len(list), shownNotices)] {
		out = append(out, o.failed(f))
	}
	if more := len(list) - shownNotices; more > 0 {
		out = append(out, notice{Level: levelAct, What: fmt.Sprintf("%d more kinds of failures", more), Do: "crm status lists them."})
	}
	return out
}

func (o *Outlook) failed(f *failure) notice {
	id := cmp.Or(f.resource.ConfigID, f.resource.ID)
	out := notice{Level: levelAct, Resource: f.resource.ID, What: fmt.Sprintf("%s of %s failed on %s", f.task, id, admin.Some(f.nodes)),
		Do: fmt.Sprintf("Fix the cause, then have the cluster forget the failure: crm resource cleanup %s", id)}
	if f.last > 0 {
		out.What += " at " + admin.Clock(time.Unix(f.last, 0))
	}
	out.What += ": " + f.reason
	var where []string
	stopped, blocked, failing, pending := false, false, false, ""
	EachPrimitive(o.Cluster.Resources, func(r *model.Resource) {
		if r.ID != f.resource.ID && (r.ConfigID == "" || r.ConfigID != f.resource.ConfigID) {
			return
		}
		where = append(where, sure(r)...)
		stopped = stopped || strings.EqualFold(r.TargetRole, "Stopped")
		blocked = blocked || r.Blocked || slices.ContainsFunc(r.Active, leftOn)
		failing = failing || r.Failed
		pending = cmp.Or(pending, r.PendingTask)
	})
	slices.Sort(where)
	switch where = slices.Compact(where); {
	case blocked:
		out.Does = fmt.Sprintf("It leaves %s alone: it may still run, and to start it elsewhere could damage its data.", id)
	case pending != "":
		out.Level, out.Does, out.Do = levelWait, fmt.Sprintf("It is running the %s of %s.", pending, id), "Wait a moment."
	case failing:
		out.Level, out.Does, out.Do = levelWait, fmt.Sprintf("It stops %s and starts it again.", id), "Wait a moment."
	case failingIgnored(o.Cluster)[f.resource]:
		out.Does = fmt.Sprintf("Nothing, because of on-fail=ignore: %s is shown as started, but has not worked since.", id)
		out.Do = fmt.Sprintf("Fix the cause, then: crm resource restart %s", id)
	case len(where) > 0:
		out.Level, out.Does = levelLook, fmt.Sprintf("%s runs on %s.", id, admin.Some(where))
	case stopped:
		out.Level, out.Does = levelLook, fmt.Sprintf("Nothing: %s is to be stopped.", id)
	default:
		out.Does = fmt.Sprintf("%s runs NOWHERE: the cluster has tried, and does not try there again before the failure is forgotten.", id)
	}
	return out
}

// work tells what is under way and what waits.
func (o *Outlook) work() (out []notice) {
	if o.State != nil {
		var doing []string
		for _, p := range o.State.Pending {
			switch target := o.Cluster.NodeByName(p.Target); {
			case p.Task == "notify" || o.State.Awaits(p.Resource):
			case p.Task != "stonith":
				doing = append(doing, fmt.Sprintf("%s %s on %s", p.Task, p.Resource, cmp.Or(p.RunsOn, p.Node)))
			case target != nil && !target.Unclean: // an unclean node has a notice of its own
				doing = append(doing, fmt.Sprintf("%s of %s by %s", p.FenceOp, p.Target, p.Node))
			}
		}
		if len(doing) > 0 {
			out = append(out, notice{Level: levelWait, What: "Operations are under way", Does: admin.Some(doing)})
		}
	}
	if o.Local == nil {
		return out
	}
	var waits []api.Deferral
	for _, d := range o.Local.Deferred {
		if d.Reason != "operation" && d.Operation != "stonith" { // what is under way is told already, and so is a lost node
			waits = append(waits, d)
		}
	}
	for _, text := range editor.DescribeDeferrals(waits, shownDeferrals) {
		out = append(out, notice{Level: levelWait, What: text})
	}
	return out
}

// settings tells what somebody has switched off, and what is weaker than it should be.
func (o *Outlook) settings() (out []notice) {
	look := func(what, does, do string) {
		out = append(out, notice{Level: levelLook, What: what, Does: does, Do: do})
	}
	if o.State != nil && o.State.Held() {
		look("The cluster is held for a move from or to Pacemaker", "Quorate starts, stops and watches no service.", "To see who does: crm migrate status")
	} else if o.Cluster.Options.Maintenance {
		look("The cluster is in maintenance mode", "It starts, stops and watches no service.", "When the work is done: crm maintenance off")
	}
	if o.Cluster.Options.StopAll {
		look("The property stop-all-resources is true", "It lets no service run.", "To end that: crm configure property stop-all-resources=false")
	}
	for _, text := range LinkTroubles(o.Local) {
		look(text, "", "")
	}
	if o.State != nil && (o.Local == nil || !o.Local.StatusOnly) { // they quote parameters
		for _, p := range verify.FenceHosts(o.State.Document, time.Now()) {
			look(fmt.Sprintf("%s: %s", p.Where, p.Text), "", p.Hint)
		}
	}
	if o.Local != nil {
		for _, text := range o.Local.Warnings {
			if strings.HasPrefix(text, api.SplitBrain) {
				out = append(out, notice{Level: levelAct, What: text})
				continue
			}
			look(text, "", "")
		}
	}
	return out
}

// RunningServices counts the services that run for certain, and all.
func RunningServices(c *model.Cluster) (running, total int) {
	failing := failingIgnored(c)
	EachPrimitive(c.Resources, func(r *model.Resource) {
		total++
		if len(sure(r)) > 0 && !failing[r] {
			running++
		}
	})
	return running, total
}

// shownDeferrals is how many of the things that wait are shown; the node knows more of them.
const shownDeferrals = 5
