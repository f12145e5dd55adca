package simtest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
)

// verdict is what the leader says of the cluster, or nil if there is none.
func (w *world) verdict() *api.Verdict {
	if m := w.leader(); m != nil {
		return m.proc.verdict()
	}
	return nil
}

// Goal: the verdict agrees with the truth. Method: faults that keep services down; once the detection time has passed,
// each service that the machines do not provide is named as down, and the cluster is not healthy.
func TestVerdict_AgainstTheTruth(t *testing.T) {
	for name, fault := range map[string]func(w *world, m *machine){
		"a lost node cannot be fenced": func(w *world, m *machine) {
			w.power.refuse = true
			w.dark(m)
		},
		"a service fails and starts nowhere": func(w *world, m *machine) {
			for _, other := range w.machines {
				other.service("solo").noStart = true
			}
			m.service("solo").broken = true
		},
		"a service fails under a runner that hangs": func(w *world, m *machine) {
			w.power.refuse = true
			m.frozen, m.service("solo").broken = true, true
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := Config{Seed: 1, Nodes: 3, kind: fencePlain, script: func(w *world) {
				v := w.verdict()
				w.want(v != nil && len(v.Down) == 0 && v.Health == api.Healthy, "at rest: %+v", v)
				m := w.machineByName(w.ledger.holders("solo")[0])
				fault(w, m)
				judged, served := 0, map[string]time.Duration{}
				for began := w.now; w.now < began+20*time.Second && w.run(w.now+time.Second); {
					for _, name := range exclusives {
						if w.provided(name) {
							served[name] = w.now
						}
						if w.now-max(served[name], began) < verdictDelay {
							continue
						}
						if v := w.verdict(); v != nil {
							judged++
							// What a runner that hangs has not seen cannot be named.
							w.want(v.Health != api.Healthy && (slices.Contains(v.Down, name) || m.frozen && v.Health == api.Critical), "%s is down: %+v", name, v)
						}
					}
				}
				w.want(judged > 0, "no service was down for long")
				w.power.refuse, m.noPower = false, false
			}}
			fail(t, simulate(t, cfg), cfg)
		})
	}
}

// After a loss of power of all machines the state says what ran before. While the machine that ran everything is still booting,
// the others do not call the cluster healthy (I23).
func TestVerdict_AfterBlackout(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 3, kind: fencePlain, script: func(w *world) {
		late := w.holder("solo")
		for _, m := range w.machines {
			m.powerOff("all machines lose power")
		}
		w.run(w.now + verdictDelay)
		for _, m := range w.machines {
			if m != late {
				m.powerOn()
			}
		}
		if w.reach(10*time.Second, "there is a leader", func() bool { return w.leader() != nil }) {
			w.run(w.now + 2*time.Second)
			v := w.verdict()
			unknown := func(n api.Notice) bool { return strings.Contains(n.What, "what runs on "+late.name+" is not known") }
			w.want(v != nil && slices.ContainsFunc(v.Notices, unknown), "the verdict is %+v", v)
		}
		late.powerOn()
	}}
	fail(t, simulate(t, cfg), cfg)
}
