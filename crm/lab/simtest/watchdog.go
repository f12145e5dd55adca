package simtest

import (
	"time"

	"github.com/quorate/quorate/membership"
)

const (
	// watchdogTime is that of the watchdogs of machines, and feedEvery how often their runners feed them.
	watchdogTime = 4 * time.Second
	feedEvery    = 500 * time.Millisecond
)

// watchdog is the time of the machines' watchdogs; 0 = they have none.
func (s *powerSwitch) watchdog() time.Duration {
	if s.kind == fenceWatchdog || s.kind == fenceDisk || s.w.cfg.watchdogs {
		return watchdogTime
	}
	return 0
}

// relied is the property that says how long the others wait.
func (s *powerSwitch) relied() string {
	if s.watchdog() > 0 && s.kind != fenceDisk {
		return "-1"
	}
	return "0"
}

// feed takes over until when the watchdog may be fed, and starts it if it does not run.
func (m *machine) feed(p *process, until membership.Instant) {
	m.feedUntil = p.when(until)
	if !m.on || m.fed == 0 && m.slot.lost {
		return
	}
	if m.fed == 0 {
		m.fed = max(m.w.now, 1)
		m.slot.poisoned = false // that was for an earlier boot
		boot := m.boot
		m.w.tell("%s watchdog armed", m.name)
		m.w.after(feedEvery, func() { m.watch(boot) })
	}
	p.n.WatchdogArmed(p.now(), p.wall())
}

// watch is the runner that feeds the watchdog while it may, and the watchdog that resets the machine when it was not fed for its time
// by a clock of its own.
func (m *machine) watch(boot int) {
	w := m.w
	if m.boot != boot || m.fed == 0 {
		return
	}
	ends := m.lookAtSlot()
	if w.now < max(m.feedUntil, m.slot.allowed) && !m.frozen {
		m.fed = w.now
	}
	expires := watchdogTime + watchdogTime/1e6*time.Duration(m.drift)
	if w.now < m.fed+expires && !ends {
		w.after(min(feedEvery, m.fed+expires-w.now), func() { m.watch(boot) })
		return
	}
	w.hit("reset by watchdog")
	m.powerOff("its watchdog resets it")
	w.power.back(m)
	w.topology()
}
