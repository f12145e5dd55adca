package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/fencecheck"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/membership/quorum"
)

// exposure is one way in which the cluster would not survive a failure.
type exposure struct {
	kind exposureKind
	// node and service are empty where the kind has none.
	node, service string
}

type exposureKind int

const (
	fencingOff exposureKind = iota
	unfenceable
	lastNode
	lastVote
	stranded
	unmanaged
	placeless
	unmonitored
)

// exposures lists how the cluster is unprotected. A cluster without services has nothing to protect.
func (o *Outlook) exposures() (list []exposure) {
	all := slices.DeleteFunc(services(o.Cluster), func(s *service) bool { return s.instances[0].FenceDevice })
	if len(all) == 0 {
		return nil
	}
	var online, remote []string
	for _, n := range o.Cluster.Nodes {
		switch {
		case !n.Online || n.Unclean || n.IsGuestKind():
		case n.IsRemoteKind():
			remote = append(remote, n.Name)
		default:
			online = append(online, n.Name)
		}
	}
	if !o.Cluster.Options.FencingEnabled {
		list = append(list, exposure{kind: fencingOff})
	}
	if len(online) == 1 && o.Quorate {
		list = append(list, exposure{kind: lastNode, node: online[0]})
		list = append(list, o.unfenceable(remote)...)
	} else if o.Quorate {
		list = slices.Concat(list, o.unfenceable(slices.Concat(online, remote)), o.lastVotes(online))
	}
	for _, s := range all {
		// An instance that is left alone is not recovered, and what is promoted has its own instance.
		if !s.promoted && slices.ContainsFunc(s.instances, func(r *model.Resource) bool { return !r.Managed && !r.Blocked }) {
			list = append(list, exposure{kind: unmanaged, service: s.name})
		}
		if !s.monitored() {
			list = append(list, exposure{kind: unmonitored, service: s.name})
		}
		if o.Placement != nil && o.Placement.Err == nil && s.managed() && !o.Placement.Served[s.name] {
			list = append(list, exposure{kind: placeless, service: s.name})
		}
	}
	if o.Placement == nil {
		return list
	}
	for _, node := range slices.Concat(online, remote) {
		for _, name := range o.Placement.Stranded[node] {
			list = append(list, exposure{kind: stranded, node: node, service: name})
		}
	}
	return list
}

// fenceCheck finds out what could fence each node. No device is asked: one counts as working on a node unless it
// has failed there and does not run there, or has failed and runs nowhere.
func (o *Outlook) fenceCheck() fencecheck.Result {
	if o.State == nil || !o.Cluster.Options.FencingEnabled {
		return fencecheck.Result{}
	}
	active, failed := map[string][]string{}, map[string][]string{}
	EachPrimitive(o.Cluster.Resources, func(r *model.Resource) {
		if r.FenceDevice && !r.Failed {
			active[r.ConfigID] = append(active[r.ConfigID], sure(r)...)
		}
	})
	for _, f := range o.Cluster.FailedOps {
		if f.Resource != nil && f.Resource.FenceDevice {
			failed[f.Resource.ConfigID] = append(failed[f.Resource.ConfigID], f.Node.Name)
		}
	}
	return fencecheck.Run(o.State, nil, func(device, node, operation string) fencecheck.Answer {
		works := len(failed[device]) == 0 || slices.Contains(active[device], node) || len(active[device]) > 0 && !slices.Contains(failed[device], node)
		return fencecheck.Answer{Node: node, OK: works && operation == cib.OpMonitor}
	})
}

// unfenceable finds the nodes that nothing could fence.
func (o *Outlook) unfenceable(online []string) (list []exposure) {
	if len(online) == 0 {
		return nil
	}
	for _, n := range o.Readiness() {
		if !n.Ready && slices.Contains(online, n.Node) {
			list = append(list, exposure{kind: unfenceable, node: n.Node})
		}
	}
	return list
}

// lastVotes finds the voters without which there would be no quorum. Of two, one continues alone when it has fenced the other.
func (o *Outlook) lastVotes(online []string) (list []exposure) {
	if o.Local == nil || len(o.Local.Voters) == 2 {
		return nil
	}
	present := slices.DeleteFunc(slices.Clone(o.Local.Voters), func(name string) bool { return !slices.Contains(online, name) })
	if len(present) > quorum.Needed(len(o.Local.Voters)) {
		return nil
	}
	for _, name := range present {
		list = append(list, exposure{kind: lastVote, node: name})
	}
	return list
}

// protection tells how the cluster would not survive a failure.
func (o *Outlook) protection() []notice {
	out := describe(slices.DeleteFunc(o.exposures(), func(e exposure) bool {
		return e.kind == placeless || e.kind == unmanaged && o.Cluster.Options.Maintenance // these have notices of their own
	}))
	if o.State != nil {
		if test := fencecheck.ScheduleOf(o.State.Document); test.Failure != "" {
			out = append(out, notice{Level: levelAct, Severity: api.Warning, Do: "Repair the device, then try it: crm fence test",
				What: fmt.Sprintf("The test of the fence devices has FAILED at %s: %s", admin.Clock(test.Last), test.Failure)})
		}
		for _, text := range quarantineTroubles(o.State, o.Cluster) {
			out = append(out, notice{Level: levelLook, What: text})
		}
	}
	switch p := o.Placement; {
	case p == nil:
	case p.Err != nil:
		first, _, _ := strings.Cut(p.Err.Error(), "\n")
		out = append(out, notice{Level: levelAct, What: "The places of the services cannot be worked out: " + first})
	case len(p.Unchecked) > 0:
		out = append(out, notice{Level: levelLook, What: "Whether each service has another place is not known for " + admin.Some(p.Unchecked),
			Does: "The cluster is too large to find that out at once.", Do: "Play the loss of each node: crm drill"})
	}
	return out
}

// describe puts exposures into words, those of one kind together.
func describe(list []exposure) (out []notice) {
	nodes, names := map[exposureKind][]string{}, map[exposureKind][]string{}
	on := map[string][]string{} // what is stranded, by node
	for _, e := range list {
		if !slices.Contains(nodes[e.kind], e.node) {
			nodes[e.kind] = append(nodes[e.kind], e.node)
		}
		names[e.kind] = append(names[e.kind], e.service)
		if e.kind == stranded {
			on[e.node] = append(on[e.node], e.service)
		}
	}
	add := func(kind exposureKind, n notice) {
		if len(nodes[kind]) > 0 {
			n.Level, n.Severity = cmp.Or(n.Level, levelLook), api.Warning
			out = append(out, n)
		}
	}
	add(placeless, notice{What: admin.Some(names[placeless]) + " can run nowhere"})
	add(unfenceable, notice{Level: levelAct, What: "Nothing can fence " + admin.Some(nodes[unfenceable]),
		Does: "If such a node is lost, its services start nowhere else.", Do: "Start, repair or add a fence device, then try it: crm fence test"})
	add(fencingOff, notice{What: "Fencing is off", Does: "It takes a lost node for switched off, so that two nodes may use the same data at once.",
		Do: "Add a fence device, then: crm configure property fencing-enabled=true"})
	add(lastNode, notice{What: admin.Some(nodes[lastNode]) + " is the only member that is online: no service survives its loss", Do: "Start or add another member."})
	add(lastVote, notice{What: "Quorum is lost if one more of these fails: " + admin.Some(nodes[lastVote]), Do: "Bring back the voters that are offline."})
	for _, node := range nodes[stranded][:min(len(nodes[stranded]), shownNotices)] {
		id, _, _ := strings.Cut(on[node][0], " ")
		add(stranded, notice{Node: node, What: fmt.Sprintf("If %s is lost, no other node can run %s", node, admin.Some(on[node])),
			Do: fmt.Sprintf("See what stands in the way: crm explain %s --if 'node %s lost'", id, node)})
	}
	if len(nodes[stranded]) > shownNotices {
		add(stranded, notice{What: "Services have no other place on more nodes: " + admin.Some(nodes[stranded][shownNotices:]), Do: "List them: crm drill"})
	}
	add(unmanaged, notice{What: "Unmanaged or in maintenance, and so not recovered: " + admin.Some(names[unmanaged]),
		Do: "When the work is done, end the maintenance of the resource or its node, or have it managed again."})
	add(unmonitored, notice{What: "No monitor checks " + admin.Some(names[unmonitored]),
		Does: "It would not notice a failure, and would still show the service as running.",
		Do:   "Add one: crm configure monitor RESOURCE 10s. The promoted role needs its own: crm configure monitor RESOURCE:Promoted 9s"})
	return out
}
