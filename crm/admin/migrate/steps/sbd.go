package steps

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/crm/store/command"
)

// One process can hold a watchdog, and sbd ends only with corosync. So the watchdogs change hands while nobody manages:
// after detaching on the way over, and in holding on the way back.
//
// Pacemaker takes a lost node for reset without knowing that its sbd ran. So once an sbd has ended, Pacemaker's
// maintenance ends only through holding, with sbd running on all nodes. Quorate relies on reported watchdogs alone.

// sbd reports whether the cluster has watchdogs to hand over.
func (v *View) sbd() bool { return v.names(func(n *Node) bool { return n.Sbd }) != nil }

// arming waits for the watchdogs. If one cannot be armed, the cluster goes back while it can.
func (m *Machine) arming(v *View) Step {
	unarmed := v.names(func(n *Node) bool { return n.Sbd && n.Online && !n.Guarded })
	if unarmed == nil {
		return m.release()
	}
	if m.now-m.began <= m.limit/3 {
		// A node that was lost may have come back with all of the other stack.
		if s, due := m.clear(v); due {
			return s
		}
		return m.wait("no armed watchdog on " + list(unarmed))
	}
	err := fmt.Errorf("no watchdog was armed on %s: the log of quorated there says why", list(unarmed))
	if m.retreat != nil || v.names(func(n *Node) bool { return !n.Reached || !n.Online || n.Pacemaker }) != nil {
		m.unarmed = err
		return m.release()
	}
	m.retreat, m.failure = errors.Join(m.failure, err), nil
	return m.enter(command.PhaseHolding)
}

// clear returns the next step that ends the other stack with its sbd.
func (m *Machine) clear(v *View) (s Step, due bool) {
	if attached := v.attached(); attached != nil {
		return Step{Kind: Detach, Nodes: attached}, true
	}
	running := v.names(func(n *Node) bool { return n.Corosync })
	return Step{Kind: StopCorosync, Nodes: running}, running != nil && !v.unknown()
}

// returnWatchdogs starts Pacemaker with its sbd, when Quorate has let go of the watchdogs.
func (m *Machine) returnWatchdogs(v *View) Step {
	if busy := v.names(func(n *Node) bool { return n.Armed || n.Guarded || n.Phase != v.Phase }); busy != nil {
		return m.wait("Quorate has not disarmed the watchdog on " + list(busy))
	}
	return Step{Kind: Prepare, Nodes: v.all()}
}
