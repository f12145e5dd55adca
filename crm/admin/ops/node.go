package ops

import (
	"cmp"
	"context"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
)

// setNodeAttribute makes an order that sets a permanent attribute of nodes: of all, or of none where one is not known.
// It then removes a transient attribute that would override it.
func setNodeAttribute(name, value string) func(context.Context, admin.Cluster, *Request) (*Result, error) {
	return func(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
		v, names, err := readNodes(ctx, c, r)
		if err != nil {
			return nil, err
		}
		var overriding []command.Attribute
		for _, node := range names {
			transient, set := options.At(v.Document, time.Now()).Transient(node).Get(name)
			switch {
			case !set || cib.IsTrue(transient.Text) == cib.IsTrue(value):
			case v.State == nil:
				return nil, admin.Failf("overridden", "nothing was changed: %w", &options.OverriddenError{Object: node, By: transient}).
					Next("crm_attribute --node %s --lifetime reboot --name %s --delete", node, name)
			default:
				overriding = append(overriding, command.Attribute{Node: node, Name: name, Delete: true})
			}
		}
		out, err := setPermanent(ctx, c, r, name, value)
		if err == nil && len(overriding) > 0 {
			err = setTransient(ctx, c, overriding)
		}
		return out, err
	}
}

func setPermanent(ctx context.Context, c admin.Cluster, r *Request, name, value string) (*Result, error) {
	var scope client.Scope
	if len(r.Names) == 1 {
		scope.Node = r.Names[0]
	}
	out := &Result{}
	return out, c.Change(ctx, r.Message, scope, func(doc *cib.Document) error {
		out.Warnings = nil
		for _, node := range r.Names {
			n, err := admin.FindNode(doc, node)
			if err != nil {
				return err
			}
			place := options.Place{Kind: options.NodeAttributes, ID: doc.Config.Enter(n).Name}
			if err := admin.SetOption(doc, place, name, value); err != nil {
				return err
			}
			out.caveat(doc, place, name, value)
		}
		return nil
	})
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
	if !options.Enabled(st.Document, time.Now(), "fencing-enabled") {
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
	devices := len(options.At(st.Document, time.Now()).FenceDevices()) > 0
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
