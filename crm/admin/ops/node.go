package ops

import (
	"cmp"
	"context"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// setNodeAttribute makes an order that sets a permanent attribute of nodes: of all, or of none where one is not known.
func setNodeAttribute(name, value string) func(context.Context, admin.Cluster, *Request) (*Result, error) {
	return func(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
		var scope client.Scope
		if len(r.Names) == 1 {
			scope.Node = r.Names[0]
		}
		return &Result{}, c.Change(ctx, r.Message, scope, func(doc *cib.Document) error {
			for _, node := range r.Names {
				n, err := admin.FindNode(doc, node)
				if err != nil {
					return err
				}
				cib.SetValue(&doc.Config, &doc.Config.Enter(n).Attributes, "nodes-"+n.ID, name, value)
			}
			return nil
		})
	}
}

// readNodes returns the cluster, and the configured names of the nodes of a request.
func readNodes(ctx context.Context, c admin.Cluster, r *Request) (*admin.View, []string, error) {
	v, err := c.Read(ctx)
	if err != nil {
		return nil, nil, err
	}
	names := make([]string, len(r.Names))
	for i, name := range r.Names {
		if names[i], err = nodeName(v.Document, name); err != nil {
			return nil, nil, err
		}
	}
	return v, names, nil
}

func setTransient(ctx context.Context, c admin.Cluster, list []command.Attribute) error {
	return c.Propose(ctx, &command.Entry{Kind: command.KindAttributes, Attributes: list})
}

func standby(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
	if !r.UntilReboot {
		return setNodeAttribute("standby", "on")(ctx, c, r)
	}
	_, names, err := readNodes(ctx, c, r)
	if err != nil {
		return nil, err
	}
	var list []command.Attribute
	for _, name := range names {
		list = append(list, command.Attribute{Node: name, Name: "standby", Value: "on"})
	}
	return &Result{}, setTransient(ctx, c, list)
}

// online ends a standby of either lifetime, a quarantine, and the delay after a boot.
func online(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
	v, names, err := readNodes(ctx, c, r)
	if err != nil {
		return nil, err
	}
	var list []command.Attribute
	for _, name := range names {
		if v.State != nil {
			list = append(list, v.State.Resume(name)...)
		}
	}
	if len(list) > 0 {
		if err := setTransient(ctx, c, list); err != nil {
			return nil, err
		}
	}
	return setNodeAttribute("standby", "off")(ctx, c, r)
}

// fence asks the cluster to fence a node. It does not wait for that.
func fence(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
	name, err := r.only()
	if err != nil {
		return nil, err
	}
	v, err := c.Read(ctx)
	if err != nil {
		return nil, err
	}
	if v.State == nil {
		return nil, admin.ErrNeedsCluster
	}
	n, err := admin.FindNode(v.Document, name)
	if err != nil {
		return nil, err
	}
	if err := Fenceable(v.State, n.Name); err != nil {
		return nil, err
	}
	// The policy fences a node that has this attribute.
	terminate := command.Attribute{Node: n.Name, Name: "terminate", Value: cmp.Or(r.FenceAction, "true")}
	return &Result{Node: n.Name}, setTransient(ctx, c, []command.Attribute{terminate})
}

// Fenceable says why asking for the fencing of a node would have no effect. It returns nil if it has one.
func Fenceable(st *command.State, name string) error {
	if !cib.IsTrue(cib.EffectiveProperty(st.Document, "fencing-enabled")) {
		return admin.Failf("no-fencing", "%s cannot be fenced: fencing is off in this cluster", name).
			Next("crm configure property fencing-enabled=true, with a device").
			NextByAPI("apply a definition with fencing-enabled=true and a fence device")
	}
	if guest := st.Document.Config.RemoteNode(name); guest != nil && guest.Launcher != "" { // the stop of its launcher fences it
		if st.Remote(guest.Name).Vacant() {
			return admin.Failf("wrong-state", "%s is not connected, and runs nothing of the cluster", name).
				Next("crm resource stop %s switches it off", guest.Launcher)
		}
		return nil
	}
	devices := false
	cib.EachResource(&st.Document.Config, func(r, _ *cib.Resource) { devices = devices || strings.EqualFold(r.Class, "stonith") })
	_, watched := command.Watchdog(st, name)
	if _, relied := command.WatchdogTimeout(st.Document); !devices && (!relied || !watched) {
		return admin.Failf("no-fencing", "%s cannot be fenced: no fence device is configured", name).
			Next("crm configure primitive NAME stonith:AGENT ...").NextByAPI("apply a definition with a fence device")
	}
	if x := st.Document.Status.Node(name); x != nil && x.Join == "down" && (st.Node(name) == nil || !st.Node(name).Online) {
		return admin.Failf("wrong-state", "%s is off already, as the cluster knows it", name)
	}
	return nil
}

// confirmDown records an administrator's word that a node is off, in place of fencing it.
func confirmDown(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
	name, err := r.only()
	if err != nil {
		return nil, err
	}
	return &Result{Node: name}, c.Propose(ctx, &command.Entry{Kind: command.KindConfirmDown, ConfirmDown: &command.ConfirmDown{Node: name}})
}
