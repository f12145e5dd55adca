package simtest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// fenceKind is what the fence devices of a world are like.
type fenceKind int

const (
	fencePlain    fenceKind = iota // one device for all nodes, that reboots
	fenceList                      // its agent lists the plugs
	fenceStatus                    // its agent is asked for the status of a plug
	fenceNoReboot                  // its agent switches off and on only, and starts after a random delay
	fenceLevels                    // the device of the first level of the topology never works
	fenceWatchdog                  // there is none: machines have watchdogs
	fenceKinds                     // the number of those that a seed chooses from
	fenceDisk                      // machines have watchdogs and a shared disk
)

// powerSwitch is the fence device with its log.
type powerSwitch struct {
	w      *world
	kind   fenceKind
	refuse bool // operations fail
	crash  bool // the process that asks for the next cut ends in the middle
	lies   bool // the next cuts are confirmed, and not made
	astray bool // with lies: it switches plugs of nobody, and says of them that they are off
	slow   time.Duration
	// refusesTo is a machine whose operations fail at once.
	refusesTo *machine
	// unreachable is until when the network to the switch is down: what is asked meanwhile hangs until its timeout.
	unreachable time.Duration
	boots       time.Duration // how long a machine takes that is given power again; 0 = some seconds
	log         []fencing
}

type fencing struct {
	at     time.Duration
	target string
	by     string
}

// definition gives the devices and the topology.
func (s *powerSwitch) definition() (devices, topology string) {
	const device = `<primitive id="%s" class="stonith" type="fence_sim"><instance_attributes id="%[1]s-a">` +
		`<nvpair id="%[1]s-passwd" name="passwd" value="` + canary + `"/>%s</instance_attributes>` +
		`<operations><op id="%[1]s-m" name="monitor" interval="60s" timeout="20s"/></operations></primitive>`
	const parameter = `<nvpair id="%s-%s" name="%[2]s" value="%s"/>`
	switch s.kind {
	case fenceNoReboot:
		return fmt.Sprintf(device, "power", fmt.Sprintf(parameter, "power", "pcmk_delay_max", "200ms")), ""
	case fenceWatchdog:
		return "", ""
	case fenceDisk:
		return strings.Replace(fmt.Sprintf(device, "power", ""), "fence_sim", command.DiskAgent, 1), ""
	case fenceLevels:
		return fmt.Sprintf(device, "dead", fmt.Sprintf(parameter, "dead", "works", "no")) + fmt.Sprintf(device, "power", ""),
			`<fencing-level id="l1" index="1" target-pattern="n.*" devices="dead"/><fencing-level id="l2" index="2" target-pattern="n.*" devices="power"/>`
	}
	return fmt.Sprintf(device, "power", ""), ""
}

// metadata is that of the device's agent.
func (s *powerSwitch) metadata() string {
	actions := []string{"off", "on", "monitor"}
	if s.kind != fenceNoReboot {
		actions = append(actions, "reboot")
	}
	if s.kind == fenceList {
		actions = append(actions, "list")
	}
	if s.honest() {
		actions = append(actions, "status")
	}
	return `<resource-agent name="fence_sim"><parameters><parameter name="plug"/></parameters><actions><action name="` +
		strings.Join(actions, `"/><action name="`) + `"/></actions></resource-agent>`
}

// honest reports whether the agent can be asked whether a plug is on. Its answer is what is so.
func (s *powerSwitch) honest() bool { return s.kind == fenceStatus || s.kind == fenceList }

// run carries out an operation of the fence device.
func (s *powerSwitch) run(m *machine, r *run) {
	w := s.w
	req := r.req
	took := w.between(20*time.Millisecond, 300*time.Millisecond) + s.slow
	target := req.Params["plug"]
	refuse := func() bool {
		return s.refuse || req.Params["works"] == "no" && req.Operation != agents.OpMonitor && req.Operation != agents.OpStart
	}
	if hangs := w.now < s.unreachable; (hangs || m == s.refusesTo) && req.Operation != agents.OpMetadata {
		w.hit("switch unreachable")
		wait, status := 10*time.Millisecond, agents.StatusDone
		if hangs {
			wait, status = req.Timeout, agents.StatusTimeout
		}
		w.after(wait, func() {
			if !r.gone && !r.killed && r.result == nil {
				m.finish(r, status, agents.RCGeneric)
			}
		})
		return
	}
	switch req.Operation {
	case agents.OpOff, agents.OpReboot:
		w.tell("%s asks the switch: %s %s", m.name, req.Operation, target)
		w.hit("switch asked")
		if s.kind == fenceDisk {
			s.poison(m, r)
			return
		}
		w.checkFencing(w.machineByName(target))
		s.twice(m, r)
		s.early(m, target)
		if s.crash {
			s.crash = false
			w.after(w.between(0, took+50*time.Millisecond), func() { w.crashOf(m) })
		}
		helped := w.helped(m)
		w.after(took, func() {
			// The switch acts even if the one who asked is gone meanwhile.
			if refuse() {
				w.hit("fencing refused")
				status := agents.StatusDone
				if w.chance(30) {
					status = agents.StatusTimeout // it did not answer, and did nothing
				}
				if !r.gone {
					m.finish(r, status, agents.RCGeneric)
				}
				return
			}
			t := w.machineByName(target)
			if t == nil && slices.Contains(w.retired, target) {
				if !r.gone && r.result == nil {
					m.finish(r, agents.StatusDone, agents.RCOK)
				}
				return
			}
			if t == nil {
				w.violate("contract", "%s fences %q, which is no machine", m.name, target)
				return
			}
			if t == m && helped {
				w.violate("contract", "%s fences itself", m.name)
				return
			}
			if s.lies {
				w.hit("fence device lied")
				if !r.gone && r.result == nil {
					m.finish(r, agents.StatusDone, agents.RCOK)
				}
				return
			}
			t.powerOff("fenced by " + m.name)
			s.log = append(s.log, fencing{w.now, target, m.name})
			w.ledger.fenced(t)
			w.hit("fenced")
			if req.Operation == agents.OpReboot {
				s.back(t)
			} else {
				boot := t.boot
				w.after(w.between(15*time.Second, 25*time.Second), func() {
					if t.boot == boot { // who was to switch it on has gone, or cannot: somebody notices
						t.powerOn()
					}
				})
			}
			if took > req.Timeout {
				if !r.gone {
					m.finish(r, agents.StatusTimeout, agents.RCGeneric)
				}
				return
			}
			// The answer takes its way back; the one who asked may have died of it meanwhile.
			w.after(w.between(time.Millisecond, 50*time.Millisecond), func() {
				if !r.gone && r.result == nil {
					m.finish(r, agents.StatusDone, agents.RCOK)
				}
			})
		})
	default: // start, monitor, on, questions: the switch answers
		rc := agents.RCOK
		switch {
		case req.Operation == agents.OpMetadata:
			r.output = s.metadata()
		case refuse():
			rc = agents.RCGeneric
		case req.Operation == agents.OpOn:
			if t := w.machineByName(target); t != nil {
				w.hit("switched on again")
				s.back(t)
			}
		case req.Operation == agents.OpList:
			for _, t := range w.hosts() {
				r.output += t.name + ",\n"
			}
			w.hit("fence device asked")
		case req.Operation == agents.OpStatus:
			w.hit("fence device asked")
			if t := w.machineByName(target); s.lies && s.astray {
				rc = 2
			} else if t == nil || !t.on {
				rc = 2
				if t != nil {
					w.ledger.fenced(t) // that it is off is proved, whoever did it
				}
			}
		}
		w.after(w.between(10*time.Millisecond, 100*time.Millisecond), func() {
			if !r.gone && !r.killed && r.result == nil {
				m.finish(r, agents.StatusDone, rc)
			}
		})
	}
}

// bootTime is how long a machine that lost its power together with all others is given to come back.
const bootTime = 20 * time.Second

// early checks that nobody fences a machine for not being there yet after all have lost their power: it has nothing to lose but its boot.
func (s *powerSwitch) early(m *machine, target string) {
	w := s.w
	state := m.proc.n.State()
	if state.Member(target) == nil {
		return
	}
	if st := state.Document.Status.Node(target); st != nil {
		_, ordered := cib.Value(st.Attributes, "terminate")
		failed := slices.ContainsFunc(st.History, func(h cib.ResourceHistory) bool {
			last := command.LastChange(&h)
			return last != nil && last.Operation == "stop" && last.RC != int(agents.RCOK)
		})
		if ordered || failed {
			return // it was to be fenced before, and not for being late
		}
	}
	if t := w.machineByName(target); w.blackAt != 0 && w.now < w.blackAt+bootTime && t != nil && t.lives == t.livesDark {
		w.violate("I20", "%s fences %s, which lost its power together with all others %v ago and is booting", m.name, target, w.now-w.blackAt)
	}
}

// back gives a machine power again; it takes a while to boot.
func (s *powerSwitch) back(t *machine) {
	boot := t.boot
	s.w.after(cmp.Or(s.boots, s.w.between(3*time.Second, 8*time.Second)), func() {
		if t.boot != boot {
			return
		}
		if t.powerOn(); s.boots != 0 {
			t.start()
		}
	})
}

// twice checks that a process does not begin anew what an earlier one of its machine has under way with the switch, or has
// done, if the target has not been on since.
func (s *powerSwitch) twice(m *machine, r *run) {
	for _, id := range m.runOrder {
		old := m.runs[id]
		if old == nil || old == r || old.owner == r.owner || old.req.Params["plug"] != r.req.Params["plug"] ||
			old.req.Operation != agents.OpOff && old.req.Operation != agents.OpReboot {
			continue
		}
		t := s.w.machineByName(r.req.Params["plug"])
		done := old.result != nil && old.result.RC == agents.RCOK && old.result.Status == agents.StatusDone
		if done && len(m.proc.n.Members().Voters) == 2 && strings.HasPrefix(r.id, "fence:0.") {
			continue // one of two goes on alone by a proof of its own process only, and the target has nothing to lose but its boot
		}
		if (old.result == nil || done) && t != nil && t.proc == nil && t.remote == nil {
			s.w.violate("I13", "%s asks the switch to cut %s by %s, and %s of its earlier process does or did so", m.name, t.name, r.id, old.id)
		}
	}
}

// settledAfter is how long a process that others hear takes at most to be one of them.
const settledAfter = 10 * time.Second

// helped reports whether another machine could fence this one: a node fences itself only when there is none. A witness runs no
// fence devices.
func (w *world) helped(m *machine) bool {
	return slices.ContainsFunc(w.machines, func(o *machine) bool {
		return o != m && !o.witness && o.proc != nil && w.now >= max(o.proc.began, o.proc.pausedUntil)+settledAfter &&
			w.net.together(m, o) && !m.givenUp(o.name)
	})
}
