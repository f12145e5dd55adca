package controller

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/rule"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// property sets cluster properties.
func (b *bench) property(pairs ...string) {
	b.t.Helper()
	set := cib.AttributeSet{ID: cib.BootstrapSet}
	for i := 0; i < len(pairs); i += 2 {
		set.Pairs = append(set.Pairs, cib.NVPair{ID: pairs[i], Name: pairs[i], Value: pairs[i+1]})
	}
	change := cib.Change{Kind: cib.KindProperties, ID: set.ID, Object: &cib.Object{Set: &set}}
	if out := b.apply(&command.Entry{Kind: command.KindConfig, Config: &command.Config{Force: true, Changes: []cib.Change{change}}}); out.Err != nil {
		b.t.Fatal(out.Err)
	}
}

func migrate(number int, resource, source, target string, inputs ...int) transition.Synapse {
	s := op(number, resource+"_migrate_0 "+source, inputs...)
	s.Action.Task, s.Action.Key = "migrate_to", resource+"_migrate_to_0"
	s.Action.Attributes = []transition.Attr{{Name: "CRM_meta_migrate_source", Value: source}, {Name: "CRM_meta_migrate_target", Value: target}}
	return s
}

func TestLeader_Limits(t *testing.T) {
	t.Parallel()
	starts := []transition.Synapse{op(1, "a_start_0 n1"), op(2, "b_start_0 n1"), op(3, "c_start_0 n2"), op(4, "d_start_0 n2")}
	for _, c := range []struct {
		property, value string
		graph           []transition.Synapse
		first, then     []string // dispatched at first, and when the first of these has ended
	}{
		{"batch-limit", "0", starts, []string{"a_start_0 n1", "b_start_0 n1", "c_start_0 n2", "d_start_0 n2"}, nil},
		{"batch-limit", "3", starts, []string{"a_start_0 n1", "b_start_0 n1", "c_start_0 n2"}, []string{"d_start_0 n2"}},
		{"node-action-limit", "1", starts, []string{"a_start_0 n1", "c_start_0 n2"}, []string{"b_start_0 n1"}},
		{"migration-limit", "1", []transition.Synapse{migrate(1, "a", "n1", "n2"), migrate(2, "b", "n1", "n2"), migrate(3, "c", "n2", "n1"), op(4, "d_start_0 n1")},
			[]string{"a_migrate_to_0 n1", "d_start_0 n1"}, []string{"b_migrate_to_0 n1"}},
		{"migration-limit", "-1", []transition.Synapse{migrate(1, "a", "n1", "n2"), migrate(2, "b", "n1", "n2")},
			[]string{"a_migrate_to_0 n1", "b_migrate_to_0 n1"}, nil},
	} {
		b := newBench(t, "n1", "n2")
		b.property(c.property, c.value)
		b.graph = graph(c.graph...)
		b.change()
		b.now = time.Second
		b.expect(c.property+"="+c.value, b.settle(), c.first...)
		if list, _ := b.l.Deferred(); len(c.then) > 0 && (len(list) == 0 || list[0].Reason != WaitsForRoom) {
			t.Errorf("%s=%s: deferred %+v, want the limit as the reason", c.property, c.value, list)
		}
		b.finish(b.s.Pending[0].Key, 0)
		b.expect("then with "+c.property+"="+c.value, b.settle(), c.then...)
	}
}

func TestLeader_RechecksAndWaits(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1")
	b.property("cluster-recheck-interval", "10min", "transition-delay", "2s")
	b.now = 10 * time.Second
	b.settle()
	b.now += 2 * time.Second
	b.settle()
	decided := b.decided
	if at := b.l.Deadline(); !at.Equal(b.wall.Add(10 * time.Minute)) {
		t.Fatalf("looks again at %v, want in 10 minutes", at)
	}
	b.wall = b.wall.Add(10 * time.Minute)
	b.settle()
	if b.decided != decided || b.l.WaitsUntil() != b.now+2*time.Second {
		t.Fatalf("decided %d times more and waits until %v, want the delay of 2 s first", b.decided-decided, b.l.WaitsUntil())
	}
	b.now += 2 * time.Second
	b.settle()
	if b.decided != decided+1 {
		t.Errorf("decided %d times more, want once", b.decided-decided)
	}
}

// A busy node gets its starts one after the other; its stops, and other nodes, do not wait.
func TestLeader_LoadThreshold(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1", "n2")
	b.property("load-threshold", "80%")
	b.settle() // the nodes join
	b.apply(LoadReport(b.s.Document, b.s.Now(), "n1", 3))
	b.graph = graph(op(1, "a_start_0 n1"), op(2, "b_start_0 n1"), op(3, "c_stop_0 n1"), op(4, "d_start_0 n2"), op(5, "e_start_0 n2"))
	b.now = time.Second
	b.expect("at first", b.settle(), "a_start_0 n1", "c_stop_0 n1", "d_start_0 n2", "e_start_0 n2")
	if list, _ := b.l.Deferred(); len(list) != 1 || !strings.Contains(list[0].Ends, "load-threshold") {
		t.Errorf("deferred %+v, want the load as the reason", list)
	}
	b.finish("a_start_0", 0)
	b.finish("c_stop_0", 0)
	b.expect("then", b.settle(), "b_start_0 n1")
}

func TestLoadReport(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1")
	had := 0
	for _, c := range []struct {
		threshold string
		load      float64
		want      int
	}{{"0%", 50, 0}, {"80%", 0.79, 0}, {"80%", 0.81, 4}, {"80%", 0.75, 4}, {"80%", 1.15, 4}, {"80%", 1.7, 1}, {"80%", 1.5, 1}, {"80%", 1.3, 2},
		{"80%", 0.7, 0}, {"80%", 9, 1}, {"0%", 9, 0}} {
		b.property("load-threshold", c.threshold)
		e := LoadReport(b.s.Document, b.s.Now(), "n1", c.load)
		if e != nil {
			b.apply(e)
		}
		if got := loadLimit(b.s.Document, "n1"); got != c.want || (e != nil) != (had != c.want) {
			t.Fatalf("load %v with threshold %s and limit %d: limit %d by entry %v, want %d", c.load, c.threshold, had, got, e, c.want)
		}
		had = c.want
	}
}

// A rule with a date_spec wakes the leader, and the limits that it sets count from then on.
func TestLeader_WakesForDateSpec(t *testing.T) {
	t.Parallel()
	b := newBench(t, "n1")
	b.decide = policy.Decide
	b.wall = time.Date(2030, 1, 1, 8, 59, 0, 0, time.UTC)
	hours := rule.Condition{Date: &rule.DateExpression{ID: "when", Operation: "date_spec", Spec: &rule.DateSpec{ID: "hours", Hours: "9"}}}
	set := cib.AttributeSet{ID: "window", Rules: []rule.Rule{{ID: "rule", Conditions: []rule.Condition{hours}}},
		Pairs: []cib.NVPair{{ID: "pair", Name: "cluster-recheck-interval", Value: "7min"}}}
	change := cib.Change{Kind: cib.KindProperties, ID: set.ID, Object: &cib.Object{Set: &set}}
	if out := b.apply(&command.Entry{Kind: command.KindConfig, Config: &command.Config{Force: true, Changes: []cib.Change{change}}}); out.Err != nil {
		t.Fatal(out.Err)
	}
	for _, wait := range []time.Duration{time.Minute, 7 * time.Minute} {
		b.now += time.Minute
		b.settle()
		if at := b.l.Deadline(); !at.Equal(b.wall.Add(wait)) {
			t.Fatalf("at %v it looks again at %v, want after %v", b.wall, at, wait)
		}
		b.wall = b.wall.Add(wait)
	}
}
