package simtest

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
)

// TestQuarantine: a machine that loses its power again and again gets nothing to run for a while, and then again what all have.
func TestQuarantine(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		m := w.busiest()
		if w.power.kind == fenceWatchdog || m.witness {
			return // its cycles take longer than the run
		}
		w.property("node-quarantine", "40s")
		for range 5 {
			m.powerOff("it loses power")
			w.topology()
			w.run(w.now + 8*time.Second)
			m.powerOn() // if the fencing has not done so
			w.run(w.now + 15*time.Second)
			w.want(m.proc != nil, "%s is not back", m.name)
		}
		w.want(len(m.busy()) == 0, "%s was lost five times and runs %v", m.name, m.busy())
		w.run(w.now + 45*time.Second)
		w.want(len(m.busy()) > 0, "%s gets nothing to run after its quarantine", m.name)
	})
}

// TestNodeStartDelay: a machine that has booted gets nothing to run for a while, and then again what all have.
func TestNodeStartDelay(t *testing.T) {
	scriptedOf(t, 3, func(w *world) {
		m := w.busiest()
		if w.power.kind == fenceWatchdog || m.witness {
			return // its cycle takes longer than the run
		}
		w.property("node-start-delay", "40s")
		m.powerOff("it loses power")
		w.topology()
		w.run(w.now + 8*time.Second)
		m.powerOn() // if the fencing has not done so
		w.run(w.now + 20*time.Second)
		w.want(m.proc != nil, "%s is not back", m.name)
		w.want(len(m.busy()) == 0, "%s has just booted and runs %v", m.name, m.busy())
		w.run(w.now + 40*time.Second)
		w.want(len(m.busy()) > 0, "%s gets nothing to run after the delay", m.name)
	})
}

// property sets a cluster property.
func (w *world) property(name, value string) {
	set := false
	w.operator.do(name, func(s *command.State) *command.Entry {
		obj, ok := cib.FindObject(&s.Document.Config, cib.KindProperties, "options")
		if !ok {
			return nil
		}
		options := obj.Clone()
		options.Set.Pairs = slices.DeleteFunc(options.Set.Pairs, func(p cib.NVPair) bool { return p.Name == name })
		options.Set.Pairs = append(options.Set.Pairs, cib.NVPair{ID: "options-" + name, Name: name, Value: value})
		return config(s, cib.Change{Kind: cib.KindProperties, ID: "options", Object: &options})
	}, func(*process, node.Reply) { set = true })
	w.run(w.now + 2*time.Second)
	w.want(set, "the property %s is not set", name)
}

// busy lists the services that run on the machine.
func (m *machine) busy() (list []string) {
	for _, name := range sortedServices(m) {
		if m.services[name].active {
			list = append(list, name)
		}
	}
	return list
}
