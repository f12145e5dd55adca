package node

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fencing"
	"github.com/quorate/quorate/membership"
)

// A machine that is heard is not off, whatever a device says: one whose cable leads to another plug says "off" also when it is asked.

const (
	// doubtPause is how often it is looked whether a target has fallen silent.
	doubtPause = 50 * time.Millisecond
	// darkBeats is how many heartbeats longer than the dead time a reboot leaves a target off: all members have called it silent by then.
	darkBeats = 5
)

// unconfirmedOff holds back a success while the target is still heard.
type unconfirmedOff struct {
	answer fencing.Answer
	until  membership.Instant // a machine that is off is silent by then
}

// doubted holds an answer back that says that the target is off, while it is heard.
func (f *fencer) doubted(o *fenceOrder, a fencing.Answer) bool {
	leased := f.n.self.leasedUntil(o, &a)
	if !a.OK || a.Late && leased <= f.n.now || !a.Action.Confirms() || a.RunsOn || !f.lives(o, &a) {
		return false
	}
	o.doubt = &unconfirmedOff{answer: a, until: max(f.n.now, leased).Add(3 * f.n.mem.timing.Dead)}
	return true
}

// peer is what membership knows of a member; the zero value where it knows nothing.
func (f *fencer) peer(name string) (p membership.NodeView) {
	if mem := f.n.con.state.Member(name); mem != nil {
		view := f.n.mem.core.View()
		p, _ = view.Member(membership.NodeID(mem.NodeID))
	}
	return p
}

// lives reports whether the target of an order has neither been silent for the dead time nor booted. A shorter silence proves nothing: a
// daemon that is started again makes one, too. This node lives: what is told to a node that was switched off reaches nobody.
func (f *fencer) lives(o *fenceOrder, a *fencing.Answer) bool {
	if o.p.Target == f.n.cfg.Name || f.n.now < f.n.self.leasedUntil(o, a) {
		return true
	}
	p := f.peer(o.p.Target)
	switch {
	case !here(p.State) && p.State != membership.Cut:
		return false
	case p.Incarnation != o.running && (p.Boot == "" || p.Boot != o.boot):
		return false
	case slices.Equal(a.Devices, []string{watchdogID}) && f.booted(o.p.Target, &p):
		return false // it feeds its watchdog while it waits to join, and would never fall silent
	case p.Cause == membership.HeardElsewhere:
		return p.Unbroken // the others do not say which process they hear: after a silence it may be that of the next boot
	}
	return true
}

// bootOf is the boot of a member's machine as it was heard last, or else as the log has it.
func (f *fencer) bootOf(name string) string {
	boot := f.peer(name).Boot
	if mem := f.n.con.state.Member(name); boot == "" && mem != nil {
		return mem.Boot
	}
	return boot
}

// booted reports whether a member says that its machine has booted since the cluster gave it anything to run.
func (f *fencer) booted(name string, p *membership.NodeView) bool {
	mem := f.n.con.state.Member(name)
	return mem != nil && mem.Boot != "" && p.Boot != "" && p.Boot != mem.Boot
}

// dark is how long a target that is heard stays off: one that is back sooner would join before its fencing is told.
func (f *fencer) dark(o *fenceOrder) time.Duration {
	if !f.lives(o, &fencing.Answer{}) {
		return 0
	}
	return f.n.mem.timing.Dead + darkBeats*f.n.mem.timing.Interval + doubtPause
}

// doubting reports whether a device has said that a node is off, and only its silence is waited for.
func (f *fencer) doubting(target string) bool {
	for _, o := range f.orders {
		if o.doubt != nil && !o.cancelled && o.p.Target == target {
			return true
		}
	}
	return false
}

// doubts tells the answers that were held back as successes once the target is silent, or has booted. When it goes on, the next level
// is tried, and after the last one the fencing has failed.
func (f *fencer) doubts() {
	for _, id := range slices.Sorted(maps.Keys(f.orders)) {
		o := f.orders[id]
		if o.doubt == nil {
			continue
		}
		a := o.doubt.answer
		switch {
		case !f.lives(o, &a):
			a.Late = o.cancelled
		case f.n.now < o.doubt.until:
			continue
		case !o.cancelled:
			a.Problems = append(a.Problems, fmt.Sprintf("%s confirmed off, but %s is still heard", strings.Join(a.Devices, ","), o.p.Target))
			a.OK, a.Devices = false, nil
			if a.Next > 0 {
				a.Problems = slices.Concat(o.belied.Problems, a.Problems)
				o.belied, o.doubt, o.begun = a, nil, false
				continue
			}
		}
		delete(f.orders, id)
		if !o.cancelled || a.Late {
			f.finish(o, a)
		}
	}
}
