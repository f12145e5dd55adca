package ops

import (
	"context"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// forget makes an order that has the cluster forget the history of resources, or only of those that have failed, and
// probe them again.
func forget(onlyFailed bool) func(context.Context, admin.Cluster, *Request) (*Result, error) {
	return func(ctx context.Context, c admin.Cluster, r *Request) (*Result, error) {
		v, err := c.Read(ctx)
		if err != nil {
			return nil, err
		}
		out := &Result{}
		if r.Node != "" {
			if out.Node, err = nodeName(v.Document, r.Node); err != nil {
				return nil, err
			}
		}
		if out.Resources, err = HistoryNames(v, r.Names); err != nil {
			return nil, err
		}
		for _, name := range out.Resources {
			f := &command.Forget{Resource: name, Node: out.Node, OnlyFailed: onlyFailed, Operation: r.Operation, IntervalMS: r.IntervalMS}
			if err := c.Propose(ctx, &command.Entry{Kind: command.KindForget, Forget: f}); err != nil {
				return nil, err
			}
		}
		return out, nil
	}
}

// HistoryNames returns the names under which the history may know resources: their primitives, the numbered instances of
// those, and what the cluster makes of a bundle or a guest. Without ids it returns the empty name, which stands for all.
func HistoryNames(v *admin.View, ids []string) ([]string, error) {
	if len(ids) == 0 {
		return []string{""}, nil
	}
	m, err := v.Model()
	if err != nil {
		return nil, err
	}
	recorded := recordedNames(v.Document)
	var names []string
	add := func(id string) {
		for _, name := range slices.Concat([]string{id}, recorded[id]) {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	for _, id := range ids {
		_, missing := admin.FindResource(v.Document, id)
		primitives := admin.Primitives(m, id)
		switch {
		case missing != nil && Recorded(v.Document, id):
			add(id)
		case missing != nil && len(primitives) == 0:
			return nil, missing
		default:
			for _, p := range primitives {
				add(p.ConfigID)
				if guest := p.RemoteNode; guest != nil && guest.Connection != nil {
					add(guest.Connection.ID) // its failures count for the machine
				}
			}
		}
	}
	return names, nil
}

// recordedNames lists the names that have a history or a fail count, by the name without the number of an instance.
func recordedNames(doc *cib.Document) map[string][]string {
	names := map[string][]string{}
	add := func(name string) {
		base, _, _ := strings.Cut(name, ":")
		if !slices.Contains(names[base], name) {
			names[base] = append(names[base], name)
		}
	}
	for i := range doc.Status.Nodes {
		n := &doc.Status.Nodes[i]
		for j := range n.History {
			add(n.History[j].ID)
		}
		for j := range n.Attributes {
			for _, p := range n.Attributes[j].Pairs {
				if rest, ok := strings.CutPrefix(p.Name, failCountPrefix); ok {
					name, _, _ := strings.Cut(rest, "#")
					add(name)
				}
			}
		}
	}
	return names
}

// Recorded reports whether a node has a history or fail counts of a resource. It may have some of one that is not in the
// configuration, such as a resource that was deleted and could not be stopped.
func Recorded(doc *cib.Document, id string) bool {
	base, _, numbered := strings.Cut(id, ":")
	names := recordedNames(doc)[base]
	return len(names) > 0 && (!numbered || slices.Contains(names, id))
}
