package command

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// Notification is a notification that instances of a clone are still to get. It is recorded with the dispatch of the operation that it
// is about, because only the transition of that leader knows of it, and the next decision finds nothing left to do. So a later leader can
// send it. A clone has one at a time. A fencing stands for the demote and the stop of its target's instances, so for each node that is being
// fenced there are up to four more, before and after each of the two, in the order in which they are to be sent.
type Notification struct {
	// Term and Transition name the decision whose graph has the notification.
	Term       uint64 `cbor:"1,keyasint"`
	Transition uint64 `cbor:"2,keyasint"`
	Operation  string `cbor:"3,keyasint"` // start, stop, promote or demote
	// Subject tells it from those of other clones in that graph: it lists the instances that the graph wants to change.
	Subject string `cbor:"4,keyasint"`
	// Fenced is the node whose fencing stands for the stops; "" = agents carry the operation out.
	Fenced string `cbor:"5,keyasint,omitempty"`
	// Of are the instances for which the operation has been dispatched so far.
	Of []Instance `cbor:"6,keyasint,omitempty"`
	// To are the notify operations that have no result yet, without ID and without Data. A Dispatch leaves both out when it only adds to Of.
	To []Pending `cbor:"7,keyasint,omitempty"`
	// Data are the attributes that all of To share: the lists of instances and nodes.
	Data map[string]string `cbor:"8,keyasint,omitempty"`
	// Pre says that it is the notification before the operation. Only a fencing has these recorded.
	Pre bool `cbor:"230,keyasint,omitempty"`
}

// Instance is an instance of a clone on a node, as the lists of notifications name it.
type Instance struct {
	ID   string `cbor:"1,keyasint"` // with its number
	Node string `cbor:"2,keyasint"`
}

// Same reports whether n and o are the same notification.
func (n *Notification) Same(o *Notification) bool {
	return n.sameDecision(o) && n.Operation == o.Operation && n.Pre == o.Pre && n.Subject == o.Subject && n.Fenced == o.Fenced
}

func (n *Notification) sameDecision(o *Notification) bool {
	return n.Term == o.Term && n.Transition == o.Transition
}

// supersedes reports whether o, which is older, would tell of what is not true any more once the operation of n has begun.
func (n *Notification) supersedes(o *Notification) bool {
	if n.Fenced != o.Fenced || len(n.To) == 0 || n.Fenced != "" && n.sameDecision(o) {
		return false
	}
	return slices.ContainsFunc(o.To, func(p Pending) bool { return cib.WithoutInstance(p.Resource) == cib.WithoutInstance(n.To[0].Resource) })
}

// oweNotifications records the notifications that the actions of a dispatch call for, and drops those that it withdraws.
func (n orderPart) oweNotifications(d *Dispatch) {
	for i := range d.Withdrawn {
		n.notified(&d.Withdrawn[i])
	}
	n.addNotifications(d.Notifications)
}

// addNotifications records notifications, in place of those that they supersede.
func (n orderPart) addNotifications(added []Notification) {
	if len(added) == 0 {
		return
	}
	list := slices.Clone(n.Notifications)
	for _, x := range added {
		if at := slices.IndexFunc(list, func(o Notification) bool { return o.Same(&x) }); at >= 0 {
			list[at].Of = slices.Concat(list[at].Of, x.Of)
			continue
		}
		list = slices.DeleteFunc(list, func(o Notification) bool { return x.supersedes(&o) })
		if len(x.To) > 0 {
			list = append(list, x)
		}
	}
	n.Notifications = list[max(0, len(list)-MaxPending):]
}

// FencingStages are the notifications of a demote and a stop that a fencing stands for, in their order.
var FencingStages = [...]string{"pre-demote", "post-demote", "pre-stop", "post-stop"}

// fencingStage is the place of a notify operation in FencingStages; -1 = it has none.
func fencingStage(p *Pending) int {
	return slices.Index(FencingStages[:], p.Attributes["CRM_meta_notify_type"]+"-"+p.Attributes["CRM_meta_notify_operation"])
}

// settledBy reports whether q, which is one of n.To, is not owed any more after the notify operation p. That of a fencing stays owed if
// p is about other nodes only, and is not sent after a later stage. A withdrawn p has no lists.
func (n *Notification) settledBy(q, p *Pending) bool {
	nodes := strings.Fields(p.Attributes["CRM_meta_notify_"+p.Attributes["CRM_meta_notify_operation"]+"_uname"])
	if n.Fenced == "" || len(nodes) == 0 {
		return q.Same(p)
	}
	return q.Node == p.Node && q.Resource == p.Resource && slices.Contains(nodes, n.Fenced) && fencingStage(q) <= fencingStage(p)
}

// notified records that a notify operation is not owed any more.
func (n orderPart) notified(p *Pending) {
	if p.Task != cib.OpNotify {
		return
	}
	owes := func(x Notification) bool {
		return slices.ContainsFunc(x.To, func(q Pending) bool { return x.settledBy(&q, p) })
	}
	if !slices.ContainsFunc(n.Notifications, owes) {
		return
	}
	var list []Notification
	for _, x := range n.Notifications {
		if owes(x) {
			x.To = slices.DeleteFunc(slices.Clone(x.To), func(q Pending) bool { return x.settledBy(&q, p) })
		}
		if len(x.To) > 0 {
			list = append(list, x)
		}
	}
	n.Notifications = list
}
