package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/node/pair"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing"
)

// A reboot is an "off" and then an "on", and the cluster continues after the first. If the process that carries it out
// is killed in between, the next process of its node gives the machine its power back.

// restoreWithin is how long after a reboot its target is still switched on. Later an administrator may be at work on it.
const restoreWithin = 2 * time.Minute

// complete switches on again what an earlier process of this node has switched off for a reboot. With quorum this process is given
// the order anew; without it the other node is needed for there to be one again.
func (f *fencer) complete() {
	for i := range f.n.con.state.Pending {
		p := &f.n.con.state.Pending[i]
		id := orderID(p)
		if p.Task != "stonith" || p.Node != f.n.cfg.Name || p.FenceOp != string(fencing.Reboot) || !f.cut[id] || f.orders[id] != nil || f.learning() {
			continue
		}
		delete(f.cut, id)
		f.n.note(Warn, "a node that was switched off for a reboot is switched on again", "target", p.Target)
		f.configure()
		f.core.Start(fencing.Order{ID: id + "+", Target: p.Target, Action: fencing.On}, f.n.now)
	}
}

// restorePower does the same for the reboots that the log has recorded already. The log does not say whether their
// "on" was done, and a second one changes nothing.
func (f *fencer) restorePower() {
	n := f.n
	if f.restored || !n.started || f.learning() {
		return
	}
	f.restored, f.peerOff = true, nil
	var seen []string
	for _, r := range slices.Backward(n.con.state.Fencing) {
		if !r.OK || slices.Contains(seen, r.Target) {
			continue
		}
		seen = append(seen, r.Target)
		target := n.con.state.Node(r.Target)
		recent := n.wall.Sub(time.UnixMilli(r.Ended)).Abs() < restoreWithin
		if r.By != n.cfg.Name || r.Op != string(fencing.Reboot) || !recent || target == nil || target.Incarnation != 0 ||
			f.attends(r.ID) || pendingFencing(n.con.state, r.Target) != nil {
			continue
		}
		f.configure()
		id := orderID(&command.Pending{ID: r.ID, Index: n.con.state.Index}) + "+"
		f.core.SwitchOn(id, r.Target, strings.Split(r.Device, ","), n.now)
	}
}

// restorePeer does the same for the other one of two voters, where the earlier process has not lived to record its
// fencing and this one may not repeat it. Without that machine there will be no quorum again.
func (f *fencer) restorePeer() {
	n := f.n
	if len(f.peerOff) == 0 || n.survivor.machine.State() != pair.Starting || n.votes.partner() == 0 || f.learning() {
		return
	}
	if options.Property(n.con.state.Document, n.wall, "fencing-action") == string(fencing.Reboot) {
		target := n.nameOf(n.votes.partner())
		n.note(Warn, "a node that was switched off for a reboot is switched on again", "target", target)
		f.configure()
		f.core.SwitchOn(fmt.Sprintf("%x+", uint64(n.cfg.Incarnation)), target, f.peerOff, n.now)
	}
	f.peerOff = nil
}

// inherited takes the result of a run that an earlier process has asked for.
func (f *fencer) inherited(r *agents.Result) {
	order := orderOf(r.ID)
	switchedOff := strings.Contains(r.ID, ":"+string(fencing.Off)+":") && r.Status == agents.StatusDone && r.RC == agents.RCOK
	if switchedOff {
		f.cut[order] = true
	}
	device := r.ID[strings.LastIndexByte(r.ID, ':')+1:]
	ownOrder := strings.HasPrefix(order, "0.") // no leader has the term 0
	if ownOrder && !f.restored && (switchedOff || strings.Contains(r.ID, ":verify:")) && !slices.Contains(f.peerOff, device) {
		f.peerOff = append(f.peerOff, device)
	}
}

// attend notes that this process carries an order out itself, or has seen its "on".
func (f *fencer) attend(order string) {
	if !f.restored {
		f.attended = append(f.attended, order)
	}
}

// attendRun does that for the order of a run, if the run is an "on".
func (f *fencer) attendRun(run string) {
	if isFenceRun(run) && strings.Contains(run, ":"+string(fencing.On)+":") {
		f.attend(orderOf(run))
	}
}

// attends reports whether one of those orders is of the action. A record does not have the index that ends an order's id.
func (f *fencer) attends(id command.ActionID) bool {
	prefix := strings.TrimSuffix(orderID(&command.Pending{ID: id}), "0")
	return slices.ContainsFunc(f.attended, func(order string) bool { return strings.HasPrefix(order, prefix) })
}
