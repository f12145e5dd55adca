package simtest

import (
	"time"

	"github.com/quorate/quorate/agents"
)

// slot is a machine's place on the shared disk.
type slot struct {
	lost     bool          // the machine does not reach the disk
	poisoned bool          // there is the message that it has to end
	allowed  time.Duration // until when its last look lets the watchdog be fed
}

// lookAtSlot is the runner's look at the disk; it reports whether the machine has to end.
func (m *machine) lookAtSlot() bool {
	if m.w.power.kind != fenceDisk || m.slot.lost {
		return false
	}
	m.slot.allowed = m.w.now + watchdogTime
	return m.slot.poisoned
}

// poison is the agent of the shared disk: it leaves the message, waits, and confirms without knowing what has become of the target.
func (s *powerSwitch) poison(m *machine, r *run) {
	wait, rc := 100*time.Millisecond, agents.RCGeneric
	if !m.slot.lost && !s.refuse {
		s.w.hit("message left")
		s.w.machineByName(r.req.Params["plug"]).slot.poisoned = true
		wait, rc = 2*watchdogTime+watchdogTime/100, agents.RCOK
	}
	s.w.after(wait, func() {
		if !r.gone && r.result == nil {
			m.finish(r, agents.StatusDone, rc)
		}
	})
}
