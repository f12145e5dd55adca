package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// This file judges remote nodes, guests and containers. A connection is no service: what is wrong with it is said of its node.

// record is what the cluster knows of such a node beyond its history. It is nil for a file, and before the node has joined.
func (o *Outlook) record(n *model.Node) *command.RemoteNode {
	if o.State == nil {
		return nil
	}
	return o.State.Remote(n.Name)
}

// remote tells of one node that is no member.
func (o *Outlook) remote(n *model.Node) []notice {
	conn, known := n.Connection, o.record(n)
	switch {
	case n.Unclean:
		out := o.unclean(n)
		if out.Level == levelWait && !n.Online && n.Resumable && conn != nil && !conn.Failed && (o.State == nil || !o.State.BeingFenced(n.Name)) {
			out = reconnecting(n)
		}
		return []notice{out}
	case (conn == nil || conn.Removed) && n.Config != nil && known.Vacant():
		return []notice{{Level: levelLook, Severity: api.Info, Node: n.Name, What: n.Name + " is in the list of nodes, and no resource connects to it",
			Do: "To forget it: crm cluster remove " + n.Name}}
	case conn == nil || !expected(n):
		return nil
	case o.cannotConnect(n):
		return []notice{o.notJoined(n)}
	case n.Online && (o.State == nil || known != nil && known.Node.Online):
		return o.unreached(n)
	case n.Online && !known.Vacant(): // to the policy a node is online as soon as its connection is being started
		return []notice{reconnecting(n)}
	case n.IsGuestKind():
		return o.guestDown(n)
	case o.State != nil && leftOn(n): // the claims say what is known
		return nil
	}
	return []notice{o.remoteDown(n)}
}

// summarized keeps the most urgent notices of many nodes, and names the rest in one. It leaves none out that offers a command.
func summarized(list []notice) (out []notice) {
	rank := func(n notice) int { return slices.Index(severities, cmp.Or(n.Severity, severityOfLevel[n.Level])) }
	slices.SortStableFunc(list, func(a, b notice) int { return rank(a) - rank(b) })
	var rest []notice
	var names []string
	for i, n := range list {
		if i < shownNotices || n.Offer != "" {
			out = append(out, n)
		} else {
			rest, names = append(rest, n), append(names, n.Node)
		}
	}
	if len(rest) < 2 {
		return append(out, rest...)
	}
	return append(out, notice{Level: rest[0].Level, Severity: rest[0].Severity, What: "More remote nodes or guests need a look: " + admin.Some(names),
		Do: "crm cluster status lists them."})
}

// expected reports whether a node that is no member should be online. A guest is not while its launcher is stopped on purpose.
func expected(n *model.Node) bool {
	conn := n.Connection
	switch {
	case conn == nil:
		return false
	case conn.Launcher != nil:
		return wanted(conn.Launcher)
	}
	return !conn.Removed && !lacksTicket(conn, model.RoleStarted)
}

// wanted reports whether the configuration wants a primitive to run at this site.
func wanted(r *model.Resource) bool {
	return !r.Removed && !stoppedOnPurpose(r) && !lacksTicket(r, model.RoleStarted)
}

// cannotConnect reports whether no member even tries to connect to a node.
func (o *Outlook) cannotConnect(n *model.Node) bool {
	return o.State != nil && o.record(n) == nil && (n.Kind != model.BundleNode || o.State.Feature < command.Level4)
}

func (o *Outlook) notJoined(n *model.Node) notice {
	out := notice{Level: levelAct, Severity: api.Warning, Node: n.Name, What: n.Name + " has not joined", Does: "It does not connect to it, and runs nothing there.",
		Do: fmt.Sprintf("On a member: crm cluster token create --remote %s. Then on %[1]s: crm cluster join TOKEN --remote --node %[1]s", n.Name)}
	if o.State.Feature < command.Level4 {
		out.What, out.Do = n.Name+" needs feature level 4", "Finish the upgrade: crm cluster upgrade status"
	}
	return out
}

func reconnecting(n *model.Node) notice {
	return notice{Level: levelWait, Node: n.Name, What: "No member is connected to " + n.Name + " at the moment",
		Does: "It connects again, and what runs there goes on meanwhile. It fences " + n.Name + " only if that fails.", Do: "Wait a moment."}
}

// unreached tells of the members that cannot hold the connection to a node that is online.
func (o *Outlook) unreached(n *model.Node) []notice {
	known := o.record(n)
	if known == nil || len(known.Unreached) == 0 {
		return nil
	}
	return []notice{{Level: levelLook, Node: n.Name, What: fmt.Sprintf("%s is not reached by %s%s", n.Name, admin.Some(known.Unreached), o.connectionFailure(n)),
		Does: "It keeps the connection on " + known.Relay + ", and notices by itself when the others reach the node again.",
		Do:   "Look at the network and the firewalls between them."}}
}

// connectionFailure is the newest reason for which the connection to a node has failed, after a colon. It is empty if there is none.
func (o *Outlook) connectionFailure(n *model.Node) (text string) {
	newest := int64(-1)
	for _, f := range o.Cluster.FailedOps {
		if f.Resource == n.Connection && f.Op.ExitReason != "" && f.Op.LastRCChange > newest {
			text, newest = ": "+f.Op.ExitReason, f.Op.LastRCChange
		}
	}
	return text
}

// remoteDown tells of a remote node that runs nothing.
func (o *Outlook) remoteDown(n *model.Node) notice {
	out, conn, failure := o.down(n), n.Connection, o.connectionFailure(n)
	switch {
	case stoppedOnPurpose(conn):
		out.What, out.Do = n.Name+" is down: its connection is stopped", "To connect it again: crm resource start "+conn.ID
	case !conn.Managed:
		out.What += failure
		out.Do = "Its connection is unmanaged or in maintenance, so nothing is recovered. Start quorated there before that ends."
	case conn.PendingTask == "start" && !n.Absent:
		out = notice{Level: levelWait, Node: n.Name, What: n.Name + " is being connected"}
	case n.Absent || failure != "":
		out.What += failure
		if o.lost(n.Name) == nil && o.fenced(n.Name) == nil {
			out.Do = fmt.Sprintf("See that quorated runs on %s, and that the members reach the server and port of its connection. "+
				"The cluster connects by itself then.", n.Name)
		}
	default:
		out.What, out.Do = n.Name+" is down: no member holds its connection", "See what stands in the way: crm explain "+conn.ID
	}
	return out
}

// guestDown tells of a guest or a container that is offline. That its launcher does not run is said of that service.
func (o *Outlook) guestDown(n *model.Node) []notice {
	launcher, failure := n.Connection.Launcher, o.connectionFailure(n)
	out := notice{Level: levelWait, Node: n.Name, Resource: launcher.ID, What: n.Name + " is not connected yet",
		Does: "It waits for quorated to answer there, and restarts " + launcher.ID + " if that takes too long."}
	switch {
	case len(launcher.Active) == 0 && failure == "":
		return nil
	case len(launcher.Active) == 0:
		out.Level, out.What, out.Does = levelLook, n.Name+" has failed", ""
		out.Do = "Fix the cause, then have the cluster forget the failure: crm resource cleanup " + launcher.Top(true).ID
	case n.Left && !n.Reset && len(n.Running) > 0:
		out.Level, out.What = levelAct, n.Name+" has stopped and left resources running"
		out.Does, out.Do = "Nothing monitors them. If one is managed again meanwhile, "+launcher.ID+" is restarted.", "Run crm cluster start on "+n.Name+"."
	case !launcher.Managed:
		out.Level, out.What = levelAct, n.Name+" is not connected"
		out.Does, out.Do = "Nothing, since "+launcher.ID+" is "+admin.WhyUnmanaged(launcher)+".", "See what to do: crm explain "+launcher.ID
	case n.Reset || n.Connection.Failed:
		out.What = n.Name + " has failed"
		out.Does = "It recovers what ran there once " + launcher.ID + " is known to have stopped, so that nothing runs twice."
	}
	out.What += failure
	return []notice{out}
}

// toldOfItsNode reports whether a failure is one of a connection that the notice of its node covers.
func (o *Outlook) toldOfItsNode(f *model.FailedOp) bool {
	n := f.Resource.RemoteNode
	if !f.Resource.Connection || n == nil {
		return false
	}
	if known := o.record(n); known != nil && slices.Contains(known.Unreached, f.Node.Name) {
		return true
	}
	return o.cannotConnect(n) || !n.Online && expected(n)
}

// disconnected tells of nodes on which resources may still run, and whose connection has left the configuration.
func (o *Outlook) disconnected() (out []notice) {
	if o.State == nil {
		return nil
	}
	for _, r := range o.State.Remotes {
		if n := o.Cluster.NodeByName(r.Node.Name); r.Vacant() || n != nil && (n.Online || n.Unclean || n.Connection != nil && !n.Connection.Removed) {
			continue
		}
		if left := o.State.ClaimedOn(r.Node.Name); len(left) > 0 {
			out = append(out, notice{Level: levelAct, Node: r.Node.Name, Offer: "clearstate",
				What: fmt.Sprintf("%s may still run on %s, to which no resource connects", admin.Some(left), r.Node.Name),
				Does: "It starts nowhere else, and nothing monitors it.",
				Do:   "Configure the connection again. If nothing runs there any more, confirm that: crm node clearstate " + r.Node.Name})
		}
	}
	return out
}

// Replicas counts the replicas of a bundle that work, and those that should.
func Replicas(bundle *model.Resource) (running, all int) {
	works := func(r *model.Resource) bool { return r == nil || !wanted(r) || new(service).provides(r) }
	for _, replica := range bundle.Bundle.Replicas {
		if !wanted(replica.Container) {
			continue
		}
		all++
		if works(replica.Container) && works(replica.Inner) {
			running++
		}
	}
	return running, all
}

// replicas tells of bundles that lack some of their replicas. One that lacks all is a service that is down.
func (o *Outlook) replicas() (out []notice) {
	for _, r := range o.Cluster.Resources {
		if r.Kind != cib.Bundle || r.Bundle == nil || o.Cluster.Options.StopAll {
			continue
		}
		if running, all := Replicas(r); running > 0 && running < all {
			out = append(out, notice{Level: levelLook, Resource: r.ID, What: fmt.Sprintf("%s runs %d of its %d replicas", r.ID, running, all),
				Do: "See what stands in the way of the others: crm explain " + r.ID})
		}
	}
	return out
}

// RemoteFaults lists the remote nodes that should be online and are not, as NodeFaults does for members. Guests count as services.
func RemoteFaults(nodes []*model.Node) (bad []error) {
	for _, n := range nodes {
		if n.Kind == model.RemoteNode && (n.Unclean || !n.Online && expected(n)) {
			bad = append(bad, admin.Failf("unhealthy", "remote node %s is not online", n.Name))
		}
	}
	return bad
}
