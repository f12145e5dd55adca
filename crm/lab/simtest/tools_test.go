package simtest

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// Agents write attributes in every operation, under the random faults that take leaders, processes and proposals away.
// See tools.go for what must hold.
func TestTools_UnderFaults(t *testing.T) {
	accepted := 0
	for seed := uint64(7001); seed <= 7006; seed++ {
		cfg := usual(seed)
		cfg.Tools, cfg.Nodes = true, 2+int(seed%2)
		cfg.Only = []string{"partition", "isolate", "one way", "loss", "delay", "crash", "crash leader", "leave",
			"power loss", "power loss of leader", "pause", "slow disk", "log unheard"}
		r := simulate(t, cfg)
		fail(t, r, cfg)
		accepted += r.Hits["attribute accepted without a leader"]
	}
	if accepted == 0 {
		t.Error("no seed had a write without a leader")
	}
}

// withoutQuorum runs a script on the last one of three nodes that have lost their processes. back starts them again.
func withoutQuorum(t *testing.T, script func(w *world, last *machine, back func())) {
	t.Helper()
	for seed := uint64(1); seed <= 3; seed++ {
		cfg := Config{Seed: seed, Nodes: 3, Tools: true, script: func(w *world) {
			last, others := w.machines[0], w.machines[1:]
			for _, m := range others {
				m.noProcess = true
				m.kill(true)
			}
			w.run(w.now + 30*time.Second)
			script(w, last, func() {
				for _, m := range others {
					m.noProcess = false
					m.start()
				}
				w.run(w.now + 20*time.Second)
			})
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}

func (m *machine) permanentScore(s *command.State) string {
	value, _ := cib.Value(s.Document.Config.Node(m.name).Attributes, "master-cp")
	return value
}

// acknowledged returns a callback that breaks the run unless a write is acknowledged at once.
func (w *world) acknowledged() func(*process) {
	asked := w.now
	return func(p *process) { w.want(p != nil && w.now == asked, "a write was not acknowledged at once") }
}

// A node without quorum stops services whose agents call tools. What it accepted outlives its process and reaches the log.
func TestTools_WritesOutliveTheProcess(t *testing.T) {
	withoutQuorum(t, func(w *world, m *machine, back func()) {
		w.want(m.clones("cp") == 0, "the clone still runs without quorum")
		m.writeAttribute(command.Attribute{Name: "x", Value: "1"}, w.acknowledged())
		m.writeScore("7", w.acknowledged())
		m.kill(true)
		m.start()
		w.run(w.now + time.Second)
		w.want(number(m.proc.n.View(), m, "x") == 1 && m.permanentScore(m.proc.n.View()) == "7", "the new process does not show the writes")
		w.want(number(m.proc.n.State(), m, "x") == 0, "the state has a write that is not committed")
		back()
		s := w.leader().proc.n.State()
		w.want(number(s, m, "x") == 1 && m.permanentScore(s) == "7", "the log lacks the writes")
	})
}

func TestTools_WritesEndWithTheBoot(t *testing.T) {
	withoutQuorum(t, func(w *world, m *machine, back func()) {
		m.writeScore("7", w.acknowledged())
		m.powerOff("it is reset")
		m.powerOn()
		w.run(w.now + 5*time.Second)
		w.want(number(m.proc.n.View(), m, serialAttribute) == 0, "an attribute of the previous boot is shown")
		back()
		w.want(m.permanentScore(w.leader().proc.n.State()) == "", "a write of the previous boot has reached the log")
	})
}

// A stall that is shorter than dead-after has no consequences, whichever of two or three nodes has it.
func TestLongDeadTime_Stall(t *testing.T) {
	for seed := uint64(1); seed <= 4; seed++ {
		cfg := Config{Seed: seed, Nodes: 2 + int(seed%2), script: func(w *world) {
			w.operator.do("timing", func(s *command.State) *command.Entry {
				doc := s.Document.Clone()
				doc.Config.Cluster.Timing = cib.TimingSettings{Heartbeat: "1s", DeadAfter: "30s", QuorumTimeout: "60s"}
				return &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: cib.Diff(s.Document, doc), Force: true}}
			}, nil)
			w.run(w.now + 10*time.Second)
			for _, c := range w.clients {
				c.stopped = true // two nodes answer no request while one stands still
			}
			w.run(w.now + 20*time.Second)
			w.untouched = true
			for _, m := range w.machines {
				m.proc.pause(25 * time.Second)
				w.run(w.now + 60*time.Second)
			}
			w.untouched = false
			w.want(len(w.power.log) == 0, "%d fencings, want none", len(w.power.log))
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}
