package simulate

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/rule"
)

// InjectLive is Inject with the effects that a running cluster has on nodes that are no members. Their state follows from their
// connections, so Inject alone changes nothing of it.
//
// A remote node that goes down or fails stays away. A guest or container that fails is recovered by a restart, and one that goes down
// stays off. Each is off when its host is down.
func InjectLive(doc *cib.Document, c *model.Cluster, in Injection, now time.Time) (*cib.Document, []string) {
	var changes []func(w *cib.Editor)
	members := func(names []string, change func(w *cib.Editor, n *model.Node)) []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			n := c.NodeByName(name)
			if n == nil || n.Connection == nil {
				return false
			}
			changes = append(changes, func(w *cib.Editor) { change(w, n) })
			return true
		})
	}
	guests := GuestsOn(c, in.Down)
	in.Up = members(in.Up, comeBack)
	in.Down = members(in.Down, goDown)
	in.Fail = members(in.Fail, func(w *cib.Editor, n *model.Node) { fail(w, c, n, now) })
	out, _, problems := Inject(doc, c, in, now)
	w := cib.NewEditor(out)
	for _, change := range changes {
		change(w)
	}
	for _, n := range guests {
		w.Forget(w.Node(n.Name, n.ID))
	}
	return w.Document(), problems
}

// GuestsOn returns the guests and containers that run on some nodes, or in other guests there.
func GuestsOn(c *model.Cluster, hosts []string) (guests []*model.Node) {
	found := map[string]bool{}
	for _, name := range hosts {
		found[name] = true
	}
	for again := c.HaveRemoteNodes; again; {
		again = false
		for _, n := range c.Nodes {
			if n.Connection == nil || n.Connection.Launcher == nil || found[n.Name] {
				continue
			}
			if slices.ContainsFunc(n.Connection.Launcher.Active, func(host *model.Node) bool { return found[host.Name] }) {
				guests = append(guests, n)
				found[n.Name], again = true, true
			}
		}
	}
	return guests
}

func comeBack(w *cib.Editor, n *model.Node) {
	w.DeleteTransient(w.Node(n.Name, n.ID), cib.AbsentAttribute)
}

func goDown(w *cib.Editor, n *model.Node) {
	at := w.Node(n.Name, n.ID)
	w.Forget(at)
	w.SetTransient(at, cib.VacantAttribute, "true")
	w.SetTransient(at, cib.AbsentAttribute, "true")
	if launcher := n.Connection.Launcher; launcher != nil {
		keepStopped(w, launcher, n.Name+"-is-off")
	} else {
		keepStopped(w, n.Connection, n.Name+"-is-off")
	}
}

func fail(w *cib.Editor, c *model.Cluster, n *model.Node, now time.Time) {
	conn := n.Connection
	switch relay := conn.Current(); {
	case n.IsGuestKind() && relay != nil:
		spec := OpSpec{Resource: conn.ID, Task: cib.OpMonitor, Node: relay.Name, RC: 1}
		for _, op := range conn.Ops {
			if op.Name == cib.OpMonitor {
				spec.IntervalMS = op.IntervalMS
			}
		}
		injectResult(w, w.Node(relay.Name, relay.ID), conn, spec, now)
	case n.IsGuestKind() || relay == nil && len(n.Running) == 0: // it is off already
	case !c.Options.FencingEnabled: // a lost node is taken for switched off
		goDown(w, n)
	default:
		at := w.Node(n.Name, n.ID)
		w.DeleteTransient(at, cib.VacantAttribute)
		w.DeleteTransient(at, cib.ResumableAttribute)
		w.SetTransient(at, cib.AbsentAttribute, "true")
		keepStopped(w, conn, n.Name+"-is-lost")
	}
}

// keepStopped bans a resource from all nodes, by a constraint of that id.
func keepStopped(w *cib.Editor, r *model.Resource, id string) {
	every := &rule.AttributeExpression{ID: id + "-node", Attribute: "#uname", Operation: "defined"}
	config := &w.Document().Config
	config.Constraints = append(slices.Clip(config.Constraints), cib.Constraint{Kind: cib.Location, ID: id, Resource: r.ID,
		Rules: []rule.Rule{{ID: id + "-rule", Score: "-INFINITY", Conditions: []rule.Condition{{Attribute: every}}}}})
}
