package node

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// A copy of a machine has the keys, the addresses and the log of the original; only its boot id is another one. So it looks
// like the original after a reboot, and a reboot makes the cluster forget what ran there. What tells them apart is that
// the original goes on sending heartbeats. These can be read only until the copy gets a connection, which brings other keys.

var (
	// ErrEarlierBoot says that a machine has to wait until its earlier boot has fallen silent.
	ErrEarlierBoot = errors.New("the node was heard with another boot id a moment ago")
	// ErrTwin says that a machine is a copy of a member that is running.
	ErrTwin = errors.New("this machine is a copy of a node that is running: give it another address and an empty state folder")
)

const (
	// silentBeats is how many heartbeats of a boot must have failed to come before another boot is believed, if the dead time is
	// longer than that.
	silentBeats = 15
	// maxTwins bounds the copies of one member that are remembered.
	maxTwins = 8
)

// twins is what this node knows of machines that have shown the identity of a member.
type twins struct {
	of map[membership.NodeID]*memberTwins
	// alarm is the text of the alarm that the state does not have yet, and proposeAt the earliest time to propose it.
	alarm     string
	proposeAt membership.Instant
}

type memberTwins struct {
	// waiting is the boot id that waits for the silence of the one before, and since is when it came first.
	waiting string
	since   membership.Instant
	// proven are boot ids that have run beside the original. They stay refused when that is gone: it is the original that a
	// fence device switches off.
	proven []string
}

// CheckBoot says whether a process of a member that runs in the given boot may have a connection. The error is ErrEarlierBoot or ErrTwin.
func (n *Node) CheckBoot(now membership.Instant, id membership.NodeID, boot string) error {
	t := n.twins.of[id]
	if t != nil && slices.Contains(t.proven, boot) {
		return ErrTwin
	}
	running, heardAt := n.mem.core.LastHeard(id)
	silence := min(n.mem.timing.Dead, silentBeats*n.mem.timing.Interval)
	if boot == "" || running == "" || boot == running || now >= heardAt.Add(silence) || n.mem.core.State(id) == membership.Left {
		return nil
	}
	if m := n.con.state.MemberByID(uint16(id)); m != nil && m.Online && m.Boot == boot {
		return nil // the cluster counts on this one, so the copy is the one that this node met first
	}
	if t == nil {
		t = &memberTwins{}
		n.twins.of[id] = t
	}
	if t.waiting != boot {
		t.waiting, t.since = boot, now
	}
	// Heartbeats that were on their way at a reboot prove nothing.
	if heardAt < t.since.Add(2*silence) {
		return ErrEarlierBoot
	}
	t.proven = append(t.proven[max(0, len(t.proven)+1-maxTwins):], boot)
	n.note(Warn, "a copy of a member runs beside the original, and is refused", "peer", n.mem.names[id], "boot", boot, "original", running)
	n.twins.alarm = fmt.Sprintf("%s a copy of node %s ran beside the original and was refused (boot id %s)",
		n.wall.UTC().Format(time.RFC3339), n.mem.names[id], boot)
	return ErrTwin
}

// Admitted reports whether the cluster has let this process join.
func (n *Node) Admitted() bool { return n.started }

// raiseTwinAlarm proposes the alarm about a copy until the state has it.
func (n *Node) raiseTwinAlarm() {
	t := &n.twins
	if t.alarm == "" || n.now < t.proposeAt {
		return
	}
	if command.TwinAlarm(n.con.state, n.cfg.Name) == t.alarm {
		t.alarm = ""
		return
	}
	t.proposeAt = n.now.Add(resendAfter + 2*n.con.rep.Exchange())
	n.con.proposeOwn(n.now, &command.Entry{Kind: command.KindAttributes, Actor: "cluster", Time: wallMS(n.wall),
		Attributes: []command.Attribute{{Node: n.cfg.Name, Name: command.TwinAttribute, Value: t.alarm}}})
}
