package controller

import (
	"maps"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// sentNotifications are the notifications of operations to come that instances of clones have got, for operations that have not ended since. A newer
// decision that wants the same operation does not notify of it again.
type sentNotifications map[notice]bool

type notice struct {
	to        string // the node of the instance that was notified
	resource  string // that instance
	operation string
	of        string // see instance
}

// instance is the name by which notices know the instance of a clone: its node, or its id where each instance is one of its own.
func instance(resource, node string) string {
	if strings.Contains(resource, ":") {
		return resource
	}
	return node
}

// notifyType is "pre" or "post" for a notification, and notifyOperation the operation that it is about.
func notifyType(p *command.Pending) string { return p.Attributes["CRM_meta_notify_type"] }

func notifyOperation(p *command.Pending) string { return p.Attributes["CRM_meta_notify_operation"] }

// about lists what a notification to an instance on the node tells of; nil when it is none, or tells of what has ended.
func about(resource, node string, attr func(name string) string) (list []notice) {
	if attr("CRM_meta_notify_type") != "pre" {
		return nil
	}
	operation := attr("CRM_meta_notify_operation")
	of := "_uname"
	if strings.Contains(resource, ":") {
		of = "_resource"
	}
	for _, name := range strings.Fields(attr("CRM_meta_notify_" + operation + of)) {
		list = append(list, notice{node, resource, operation, name})
	}
	return list
}

// finished takes note of a result. An operation that has ended is told of anew when it is to come again, and an instance that was
// started or stopped knows nothing of what was told before.
func (n sentNotifications) finished(f *command.Finished) {
	node := f.Node
	if f.Task == cib.OpNotify {
		if f.Expected {
			for _, told := range about(f.Resource, node, func(name string) string { return f.Attributes[name] }) {
				n[told] = true
			}
		}
		return
	}
	if !changes(f.Task, f.IntervalMS) {
		return
	}
	maps.DeleteFunc(n, func(told notice, _ bool) bool {
		return familyName(told.resource) == familyName(f.Resource) &&
			(told.operation == f.Task && told.of == instance(f.Resource, node) || told.to == node && (f.Task == cib.OpStart || f.Task == cib.OpStop))
	})
}

// decided forgets what was told of operations that a new decision does not want.
func (n sentNotifications) decided(graph *transition.Graph) {
	if len(n) == 0 {
		return
	}
	type operation struct{ resource, task, of string }
	wanted := map[operation]bool{}
	for i := range graph.Synapses {
		if a := &graph.Synapses[i].Action; a.Kind == transition.ResourceOp && a.Resource != nil && changes(a.Task, number(a, "CRM_meta_interval")) {
			wanted[operation{familyName(a.Resource.ID), a.Task, instance(a.Resource.ID, a.Node)}] = true
		}
	}
	maps.DeleteFunc(n, func(told notice, _ bool) bool {
		return !wanted[operation{familyName(told.resource), told.operation, told.of}]
	})
}

// knows reports whether the instance that a notifies has been told all of it.
func (n sentNotifications) knows(a *transition.Action) bool {
	if len(n) == 0 || a.Task != cib.OpNotify || a.Resource == nil {
		return false
	}
	return n.has(about(a.Resource.ID, a.Node, attributesOf(a)))
}

// sent is knows for a pending operation.
func (n sentNotifications) sent(p *command.Pending) bool {
	return n.has(about(p.Resource, p.Node, func(name string) string { return p.Attributes[name] }))
}

func (n sentNotifications) has(list []notice) bool {
	for _, told := range list {
		if !n[told] {
			return false
		}
	}
	return len(list) > 0
}
