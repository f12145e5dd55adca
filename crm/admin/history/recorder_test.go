package history

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// scene plays entries of the log to a recorder on node a. Times are milliseconds after the last heartbeat of each node.
type scene struct {
	recorder *Recorder
	state    *command.State
	calls    int64
}

var zero = time.Date(2030, 1, 1, 12, 0, 0, 0, time.Local)

func at(ms int) time.Time { return zero.Add(time.Duration(ms) * time.Millisecond) }

// newScene has web on c, and a clone pg whose promoted instance is on the node primary.
func newScene(primary string) *scene {
	s := &scene{recorder: NewRecorder("a", nil), state: &command.State{Index: 9, Document: &cib.Document{}}}
	for i, name := range []string{"a", "b", "c"} {
		s.state.Members = append(s.state.Members, command.Member{Name: name, NodeID: uint16(i + 1), Online: true})
		s.state.Document.Status.Nodes = append(s.state.Document.Status.Nodes, cib.NodeState{ID: name, Name: name})
		s.record(s.state, name, "pg", "start", 0)
	}
	s.record(s.state, primary, "pg", "promote", 0)
	s.record(s.state, "c", "web", "start", 0)
	return s
}

func (s *scene) record(next *command.State, node, resource, task string, rc int) {
	n := next.Document.Status.Node(node)
	n.History = slices.Clone(n.History)
	i := slices.IndexFunc(n.History, func(h cib.ResourceHistory) bool { return h.ID == resource })
	if i < 0 {
		i, n.History = len(n.History), append(n.History, cib.ResourceHistory{ID: resource, Class: "ocf"})
	}
	s.calls++
	op := cib.HistoryOp{Operation: task, RC: rc, CallID: s.calls, TransitionKey: "1:1:0:x"}
	if task == "monitor" {
		op.Interval = 1000
	}
	if rc != 0 {
		op.ExitReason = "<b>broken</b>"
	}
	n.History[i].Operations = append(slices.Clone(n.History[i].Operations), op)
}

func (s *scene) apply(ms int, change func(next *command.State)) {
	next, doc := *s.state, *s.state.Document
	doc.Status.Nodes = slices.Clone(doc.Status.Nodes)
	next.Index, next.Document, next.Members, next.Pending = next.Index+1, &doc, slices.Clone(next.Members), slices.Clone(next.Pending)
	change(&next)
	s.recorder.Observe(Observation{Now: at(ms), Before: s.state, After: &next, Events: api.Events(s.state, &next),
		Heard: func(string) time.Time { return zero }})
	s.state = &next
}

func (s *scene) lose(ms int) {
	s.apply(ms, func(next *command.State) { next.Members[2].Online, next.Members[2].Lost = false, []int64{1} })
}

// action dispatches something at one time, and ends it at another.
func (s *scene) action(from, to int, p command.Pending, result func(next *command.State, id command.ActionID)) {
	p.ID = command.ActionID{Term: 1, Transition: s.state.Index}
	s.apply(from, func(next *command.State) { next.Pending = append(next.Pending, p) })
	s.apply(to, func(next *command.State) {
		next.Pending = nil
		result(next, p.ID)
	})
}

func (s *scene) run(from, to int, task, resource, node string, rc int) {
	s.action(from, to, command.Pending{Task: task, Resource: resource, Node: node}, func(next *command.State, _ command.ActionID) {
		s.record(next, node, resource, task, rc)
	})
}

func fenced(next *command.State, f command.FencingRecord) {
	f.Target, f.Op, f.Index, f.Ended = "c", "reboot", next.Index, int64(next.Index)
	next.Fencing = append(slices.Clone(next.Fencing), f)
	if f.OK {
		next.Document.Status.Node("c").History = nil
	}
}

func (s *scene) fence(from, to int, ok bool) {
	s.action(from, to, command.Pending{Task: "stonith", Target: "c", FenceOp: "reboot", Node: "b"}, func(next *command.State, id command.ActionID) {
		fenced(next, command.FencingRecord{ID: id, By: "b", OK: ok, Device: "ipmi", Detail: "no answer"})
	})
}

func (s *scene) fail(ms int, resource, node string) {
	s.apply(ms, func(next *command.State) { s.record(next, node, resource, "monitor", 7) })
}

// told writes all incidents, oldest first, with the rows of their charts.
func (s *scene) told() string {
	var lines []string
	for _, in := range slices.Backward(s.recorder.Incidents(at(1e8))) {
		r := Describe(&in, at(1e8))
		lines = append(lines, fmt.Sprintf("%s: %s: %s", r.Title, r.State, r.Impact))
		for _, b := range slices.Concat(r.Outages, r.Steps) {
			lines = append(lines, fmt.Sprintf("%s %s, %d +%s", b.Kind, b.Label, b.From, b.Took))
		}
	}
	return strings.Join(lines, "\n")
}

func TestRecorder(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name, primary string
		play          func(s *scene)
		want          string
	}{
		{"the loss of a replica is no outage, and later work is no part of the incident", "a", func(s *scene) {
			s.lose(1500)
			s.fence(1510, 2000, true)
			s.run(2010, 2500, "start", "web", "a", 0)
			s.run(60000, 60100, "stop", "web", "a", 0)
		}, `Node c was lost: recovered: web was down for 2.50 s
outage web, 0 +2.50 s
detection Detect loss of c, 0 +1.50 s
fencing Fence c, 1510 +490 ms
operation Start web, 2010 +490 ms`},
		{"the loss of the primary lasts until the promotion, and a failed start does not end an outage", "c", func(s *scene) {
			s.lose(1500)
			s.fence(1500, 2000, true)
			s.run(2000, 3000, "promote", "pg", "b", 0)
			s.run(3000, 3100, "start", "web", "b", 1)
		}, `Node c was lost: not recovered: 1 service did not come back
outage pg (promoted), 0 +3.00 s
outage web, 0 +not back
detection Detect loss of c, 0 +1.50 s
fencing Fence c, 1500 +500 ms
operation Promote pg, 2000 +1.00 s
failed Start web, 3000 +100 ms`},
		{"a fencing that fails, and a confirmation much later, are one incident", "a", func(s *scene) {
			s.lose(1500)
			s.fence(1500, 2000, false)
			s.apply(600000, func(next *command.State) { fenced(next, command.FencingRecord{OK: true, Actor: "joe"}) })
			s.run(600000, 601000, "start", "web", "a", 0)
		}, `Node c was lost: recovered: web was down for 10 min 1 s
outage web, 0 +10 min 1 s
detection Detect loss of c, 0 +1.50 s
failed Fence c, 1500 +500 ms
fencing Confirm c is off, 600000 +0 ms
operation Start web, 600000 +1.00 s`},
		{"a failure takes down what is restarted with it, and a later one is another incident", "a", func(s *scene) {
			s.fail(0, "pg", "a")
			s.run(10, 100, "stop", "web", "c", 0)
			s.run(100, 500, "promote", "pg", "b", 0)
			s.run(500, 910, "start", "web", "b", 0)
			s.fail(60000, "pg", "c")
		}, `pg failed on a: recovered: 2 services were down for up to 900 ms
outage pg (promoted), 0 +500 ms
outage web, 10 +900 ms
failed Monitor pg, 0 +0 ms
operation Stop web, 10 +90 ms
operation Promote pg, 100 +400 ms
operation Start web, 500 +410 ms
pg failed on c: recovered: No service was down
failed Monitor pg, 0 +0 ms`},
		{"what somebody stops during a recovery is no outage", "a", func(s *scene) {
			meta := []cib.AttributeSet{{Pairs: []cib.NVPair{{Name: "target-role", Value: "Stopped"}}}}
			s.state.Document.Config.Resources = []*cib.Resource{{Kind: cib.Primitive, ID: "web", Meta: meta}}
			s.fail(0, "pg", "b")
			s.run(10, 100, "stop", "web", "c", 0)
		}, `pg failed on b: recovered: No service was down
failed Monitor pg, 0 +0 ms
operation Stop web, 10 +90 ms`},
		{"one of two nodes fences the other, which is heard until its power goes", "a", func(s *scene) {
			s.lose(1500)
			s.apply(1500, func(next *command.State) {
				fenced(next, command.FencingRecord{By: "a", OK: true})
				f := &next.Fencing[0]
				f.Started, f.Ended = at(-18500).UnixMilli(), at(1500).UnixMilli()
			})
			s.run(1500, 2000, "start", "web", "a", 0)
		}, `Node c was fenced: recovered: web was down for 2.00 s
outage web, 18500 +2.00 s
fencing Fence c, 0 +20.0 s
operation Start web, 20000 +500 ms`},
		{"a node that leaves in order makes none", "a", func(s *scene) {
			s.run(0, 100, "stop", "web", "c", 0)
			s.apply(200, func(next *command.State) { next.Members[2].Online = false })
		}, ""},
		{"what follows a restart of the observer ends no outage, since it may have ended earlier", "a", func(s *scene) {
			s.lose(1500)
			var kept []api.Incident
			data, _ := json.Marshal(s.recorder.Incidents(at(1600)))
			_ = json.Unmarshal(data, &kept)
			s.recorder = NewRecorder("a", kept)
			s.run(90000, 90100, "start", "web", "a", 0)
		}, `Node c was lost: incomplete: 1 service went down
outage web, 0 +end not seen
detection Detect loss of c, 0 +1.50 s`},
	} {
		s := newScene(row.primary)
		row.play(s)
		if got := s.told(); got != row.want {
			t.Errorf("%s:\n%s\nwant:\n%s", row.name, got, row.want)
		}
	}
}

func TestRecorder_Bounded(t *testing.T) {
	t.Parallel()
	s := newScene("a")
	for i := range MaxIncidents + 5 {
		s.fail(i*60000, fmt.Sprint("r", i), "a")
	}
	list := s.recorder.Incidents(at(1e8))
	if len(list) != MaxIncidents || list[0].ID != s.state.Index {
		t.Errorf("%d incidents, the first is %d; want %d, and %d", len(list), list[0].ID, MaxIncidents, s.state.Index)
	}
}

func TestMerge(t *testing.T) {
	t.Parallel()
	var got []string
	for _, in := range Merge([]api.Incident{{ID: 7, Observer: "c"}, {ID: 5, Observer: "c"}}, []api.Incident{{ID: 9, Observer: "a"}, {ID: 7, Observer: "a", Partial: true}},
		[]api.Incident{{ID: 7, Observer: "b"}}) {
		got = append(got, fmt.Sprint(in.ID, in.Observer))
	}
	if want := []string{"9a", "7b", "5c"}; !slices.Equal(got, want) {
		t.Errorf("Merge() = %v, want %v", got, want)
	}
}

// returnAndFail plays a failover after which the lost node is back, and fails to start its instance.
func returnAndFail() api.Incident {
	s := newScene("c")
	s.lose(1500)
	s.fence(1500, 2000, true)
	s.apply(2500, func(next *command.State) { next.Members[2].Online = true })
	s.run(2600, 3000, "promote", "pg", "b", 0)
	s.run(3000, 3500, "start", "web", "b", 0)
	s.run(4000, 6000, "start", "pg", "c", 1)
	return s.recorder.Incidents(at(1e8))[0]
}

// The node that was lost sees only the end of the incident. That is no second one.
func TestMerge_LateObserver(t *testing.T) {
	t.Parallel()
	whole := returnAndFail()
	failure := func(node string, ms int) api.IncidentStep {
		return api.IncidentStep{Task: "start", Resource: "pg", Node: node, Ended: at(ms), Result: resultFailed}
	}
	fencing := func(ms int) api.IncidentStep {
		return api.IncidentStep{Task: api.TaskFencing, Node: "c", Ended: at(ms), Result: resultOK}
	}
	for name, row := range map[string]struct {
		steps   []api.IncidentStep
		partial bool
		want    int
	}{
		"the same failure":           {steps: []api.IncidentStep{failure("c", 6040)}, want: 1},
		"the same again later":       {steps: []api.IncidentStep{failure("c", 12000)}, want: 2},
		"and one more":               {steps: []api.IncidentStep{failure("c", 6040), failure("a", 7000)}, want: 2},
		"the same fencing":           {steps: []api.IncidentStep{fencing(2020)}, want: 1},
		"a later fencing":            {steps: []api.IncidentStep{fencing(9000)}, want: 2},
		"the first record has a gap": {steps: []api.IncidentStep{failure("c", 6040)}, partial: true, want: 2},
	} {
		whole.Partial = row.partial
		got := Merge([]api.Incident{whole}, []api.Incident{{ID: whole.ID + 20, Observer: "c", Steps: row.steps}})
		if len(got) != row.want || got[len(got)-1].ID != whole.ID {
			t.Errorf("%s: Merge() has %d incidents, want %d with the failover", name, len(got), row.want)
		}
	}
}

// A failure after the outage must not read as its cause, nor count as a part of it.
func TestDescribe_InOrder(t *testing.T) {
	t.Parallel()
	in := returnAndFail()
	r := Describe(&in, at(1e8))
	want := []string{"c sent its last heartbeat", "b fenced c", "c joined", "pg (promoted), web moved", "The start of pg on c failed"}
	if !slices.EqualFunc(r.Story, want, strings.HasPrefix) {
		t.Errorf("the story is %q, want %q", r.Story, want)
	}
	if !slices.Contains(r.Figures, Figure{"Operations", "900 ms"}) {
		t.Errorf("the figures are %v, want 900 ms of operations", r.Figures)
	}
}

// What an agent wrote stays text in the exported file.
func TestReport_HTML(t *testing.T) {
	t.Parallel()
	s := newScene("a")
	s.fail(0, "web", "c")
	file := string(Describe(&s.recorder.Incidents(at(1))[0], at(1)).HTML("<script>"))
	if !strings.Contains(file, "&lt;b&gt;broken") || strings.Contains(file, "<b>broken") || strings.Contains(file, "<script") || strings.Contains(file, "%!") {
		t.Errorf("HTML() =\n%s", file)
	}
}

func TestAxis(t *testing.T) {
	t.Parallel()
	for span := time.Duration(0); span < 1000*time.Hour; span = span*3/2 + time.Millisecond {
		if length, ticks := axis(span); length <= span.Milliseconds() || len(ticks) < 2 || len(ticks) > 6 {
			t.Errorf("axis(%v) = %d, %v", span, length, ticks)
		}
	}
}
