package simtest

import (
	"strconv"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/node/attribute"
	"github.com/quorate/quorate/crm/node/timing"
	"github.com/quorate/quorate/crm/store/command"
)

// The attributes that the agent of the promotable clone writes with Config.Tools.
const (
	serialAttribute = "serial" // is set to a rising number
	countAttribute  = "count"  // is incremented
)

// toolCalls is what the agents of one machine were told about their writes, since its attributes were last cleared.
type toolCalls struct {
	backlog []attribute.Write // as the node keeps it in /run

	serial       int // the last one that was written
	acked        int // the last serial that was acknowledged
	offline      int // the last serial that was acknowledged without a leader
	tried, added int // increments that were asked for, and those that were acknowledged
}

// clear forgets the writes when the machine loses power or its node leaves.
func (t *toolCalls) clear() { *t = toolCalls{serial: t.serial} }

// number reads a transient attribute as a number.
func number(s *command.State, m *machine, name string) int {
	n, _ := strconv.Atoi(s.TransientValue(m.name, name).Value)
	return n
}

// callTools has the agent of a run write its attributes, and calls then when it has its answers.
func (m *machine) callTools(r *run, then func()) {
	w, t := m.w, &m.tools
	quiet := r.req.Operation == agents.OpMonitor && (len(w.clients) == 0 || w.clients[0].stopped) // the cluster is to come to rest
	if !w.cfg.Tools || r.req.Resource != "cp" || quiet || r.gone || m.remote != nil {
		then()
		return
	}
	t.serial++
	serial := t.serial
	m.writeAttribute(command.Attribute{Name: serialAttribute, Value: strconv.Itoa(serial)}, func(p *process) {
		if p == nil {
			then()
			return
		}
		t.acked = max(t.acked, serial)
		if !p.n.LeaderAnswers() && len(p.n.Backlog()) > 0 {
			t.offline = t.acked
			w.hit("attribute accepted without a leader")
		}
		if got := number(p.n.View(), m, serialAttribute); got < serial {
			w.violate("I30", "%s acknowledged the attribute value %d and shows %d", m.name, serial, got)
		}
		t.tried++
		m.writeAttribute(command.Attribute{Name: countAttribute, Value: "value++"}, func(p *process) {
			if p != nil {
				t.added++
			}
			then()
		})
	})
}

// writeAttribute changes a transient attribute of the machine's node as a tool does. done gets the process that
// acknowledged the write, or nil if the tool failed because the process ended or stood still.
func (m *machine) writeAttribute(a command.Attribute, done func(*process)) {
	a.Node = m.name
	m.writeOwn(&command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{a}}, done)
}

// writeScore sets the permanent promotion score of the machine's node as crm_master does.
func (m *machine) writeScore(value string, done func(*process)) {
	view := m.proc.n.View()
	doc := view.Document.Clone()
	own := doc.Config.Node(m.name)
	cib.SetValue(&doc.Config, &own.Attributes, "nodes-"+own.ID, "master-cp", value)
	changes := cib.Diff(view.Document, doc)
	based := map[string]uint64{changes[0].Key(): view.Objects.Of(changes[0].Key())}
	m.writeOwn(&command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: changes, Based: based}}, done)
}

func (m *machine) writeOwn(e *command.Entry, done func(*process)) {
	w, p := m.w, m.proc
	if p == nil || w.now < p.pausedUntil {
		done(nil)
		return
	}
	e.Actor = "uid:0"
	asked, answered := w.now, false
	p.input(func() {
		id, err := p.n.WriteOwn(p.now(), p.wall(), e)
		if err != nil {
			w.violate("I30", "%s does not take a write to its own attribute: %v", m.name, err)
			return
		}
		p.wait(id, func(r node.Reply) {
			if !answered && r.Err == nil && r.Outcome.Err == nil {
				answered = true
				done(p)
			}
		})
	})
	w.after(timing.ToolWait+10*time.Millisecond, func() {
		if answered {
			return
		}
		answered = true
		if !p.dead && p.pausedUntil < asked {
			w.violate("I30", "%s has not acknowledged a write to its own attribute in time", m.name)
		}
		done(nil)
	})
}

// checkAttributes is called with each output of a process. The log must have each write in order and at most once.
func (p *process) checkAttributes(out *node.Output) {
	m := p.m
	if out.BacklogChanged {
		m.tools.backlog = p.n.Backlog()
	}
	if !m.w.cfg.Tools {
		return
	}
	for _, s := range out.States {
		serial := number(s, m, serialAttribute)
		if serial != 0 && serial < p.serial {
			m.w.violate("I30", "the attribute of %s goes back from %d to %d at index %d", m.name, p.serial, serial, s.Index)
		}
		p.serial = max(p.serial, serial)
	}
	for i := range out.Start {
		if got := number(p.n.State(), m, serialAttribute); out.Start[i].Operation == agents.OpPromote && got < m.tools.offline {
			m.w.violate("I30", "%s promotes while the log has the attribute value %d, and %d was accepted", m.name, got, m.tools.offline)
		}
	}
}

// attributesAtRest checks that the log has every write that was acknowledged.
func (w *world) attributesAtRest() {
	for _, m := range w.machines {
		if !w.cfg.Tools || m.proc == nil {
			continue
		}
		s, t := m.proc.n.State(), &m.tools
		if got := number(s, m, serialAttribute); got < t.acked {
			w.violate("I30", "at rest %s has the attribute value %d, and %d was acknowledged", m.name, got, t.acked)
		}
		if got := number(s, m, countAttribute); got < t.added || got > t.tried {
			w.violate("I30", "at rest %s has counted %d, of %d acknowledged and %d attempted increments", m.name, got, t.added, t.tried)
		}
	}
}
