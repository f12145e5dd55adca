package attribute

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// backlogRig is the backlog of node a with a log of its own.
type backlogRig struct {
	t *testing.T
	s *command.State
	b *Backlog
}

func newBacklogRig(t *testing.T, level uint32) *backlogRig {
	r := &backlogRig{t: t, s: command.New(), b: NewBacklog(BacklogConfig{Node: "a", Boot: "boot", Incarnation: 1})}
	member := func(name string) command.MemberAdd {
		return command.MemberAdd{Name: name, Key: []byte(name), Feature: level, Links: []cib.NodeLink{{Link: "lan", Address: "10.0.0." + strconv.Itoa(int(name[0]))}}}
	}
	r.must(&command.Entry{Kind: command.KindBootstrap, Bootstrap: &command.Bootstrap{ClusterID: "c", Name: "c", CA: []byte{1}, First: member("a")}})
	r.must(&command.Entry{Kind: command.KindMemberAdd, MemberAdd: new(member("b"))})
	r.s.Feature = level
	r.node(command.NodeJoined, 1)
	return r
}

func (r *backlogRig) apply(e *command.Entry) error {
	e.Origin = "a"
	data, err := e.Encode()
	if err != nil {
		r.t.Fatal(err)
	}
	var out command.Outcome
	r.s, out = command.Apply(r.s, r.s.Index+1, 1, data)
	r.b.Applied(r.s)
	return out.Err
}

func (r *backlogRig) must(e *command.Entry) {
	r.t.Helper()
	if err := r.apply(e); err != nil {
		r.t.Fatal(err)
	}
}

func (r *backlogRig) node(change command.NodeEvent, incarnation uint64) {
	r.must(&command.Entry{Kind: command.KindNodes, Nodes: &command.Nodes{Facts: []command.NodeFact{{Name: "a", Change: change, Incarnation: incarnation, Boot: "boot"}}}})
}

func transient(node, name, value string) *command.Entry {
	return &command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: node, Name: name, Value: value}}}
}

// permanent is the entry of a client that sets permanent attributes, given as names and values.
func (r *backlogRig) permanent(node string, pairs ...string) *command.Entry {
	view := r.b.View(r.s)
	doc := view.Document.Clone()
	for i := 0; i < len(pairs); i += 2 {
		cib.SetValue(&doc.Config, &doc.Config.Node(node).Attributes, "nodes", pairs[i], pairs[i+1])
	}
	changes := cib.Diff(view.Document, doc)
	based := map[string]uint64{changes[0].Key(): view.Objects.Of(changes[0].Key())}
	return &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: changes, Based: based}}
}

// write adds an entry's write, which is accepted at once unless a leader answers.
func (r *backlogRig) write(e *command.Entry, leaderAnswers bool) {
	r.t.Helper()
	w, ok := OwnWrite(r.b.View(r.s), "a", e)
	if !ok {
		r.t.Fatalf("%+v is no own write", e)
	}
	if _, err := r.b.Add(w, time.Second); err != nil {
		r.t.Fatal(err)
	}
	r.b.Tick(r.s, 0, leaderAnswers)
}

// flush commits the backlog.
func (r *backlogRig) flush() {
	for e, p := r.b.Next(r.s); e != nil; e, p = r.b.Next(r.s) {
		err := r.apply(e)
		r.b.Outcome(p, r.s.Index, err)
	}
}

func (r *backlogRig) want(name, value string) {
	r.t.Helper()
	got := r.s.TransientValue("a", name)
	if !got.Set {
		got = permanentValue(r.s.Document.Config.Node("a"), name)
	}
	if got.Value != value {
		r.t.Errorf("%s = %q, want %q", name, got.Value, value)
	}
}

func TestOwnWrite(t *testing.T) {
	r := newBacklogRig(t, command.Level4)
	for name, c := range map[string]struct {
		entry *command.Entry
		want  bool
	}{
		"own transient":           {transient("a", "x", "1"), true},
		"own permanent score":     {r.permanent("a", "master-db", "1"), true},
		"transient of another":    {transient("b", "master-db", "1"), false},
		"score of another":        {r.permanent("b", "master-db", "1"), false},
		"own permanent":           {r.permanent("a", "db-data-status", "DISCONNECT"), false},
		"own score with standby":  {r.permanent("a", "master-db", "1", "standby", "on"), false},
		"request for fencing":     {transient("a", "terminate", "1"), false},
		"standby until next boot": {transient("a", "standby", "on"), false},
		"ticket":                  {&command.Entry{Kind: command.KindTickets, Tickets: []cib.TicketState{{ID: "t"}}}, false},
	} {
		if _, got := OwnWrite(r.s, "a", c.entry); got != c.want {
			t.Errorf("%s: OwnWrite() = %v, want %v", name, got, c.want)
		}
	}
}

func TestBacklog_NewerValueWins(t *testing.T) {
	for _, level := range []uint32{command.Level3, command.Level4} {
		r := newBacklogRig(t, level)
		theirs := r.permanent("a", "master-db", "-1000")
		for _, e := range []*command.Entry{transient("a", "x", "1"), transient("a", "y", "1"), transient("a", "x", "2"), r.permanent("a", "master-db", "1")} {
			r.write(e, false)
		}
		r.write(r.permanent("a", "master-web", "5"), false)
		r.must(transient("a", "x", "9"))
		r.must(theirs)
		r.flush()
		r.want("x", "9")
		r.want("y", "1")
		r.want("master-db", "-1000")
		r.want("master-web", "5")
		if out := r.b.Take(); len(out.Dropped) != 3 || len(out.Answers) != 5 {
			t.Errorf("level %d: %+v, want 5 answers and 3 dropped writes", level, out)
		}
	}
}

// A proposal may arrive after a newer write of somebody else, twice, or after its successor.
func TestBacklog_LateProposal(t *testing.T) {
	r := newBacklogRig(t, command.Level4)
	r.write(transient("a", "x", "1"), false)
	overtaken, _ := r.b.Next(r.s)
	r.must(transient("a", "x", "9"))
	r.write(transient("a", "n", "value++"), false)
	twice, _ := r.b.Next(r.s)
	if err := r.apply(overtaken); !errors.Is(err, command.ErrOutdated) {
		t.Errorf("after a newer write: %v", err)
	}
	r.flush()
	if err := r.apply(twice); !errors.Is(err, command.ErrOutdated) {
		t.Errorf("the second copy: %v", err)
	}
	r.want("x", "9")
	r.want("n", "1")
}

// A write that was not acknowledged yet is the newer one, whatever comes between its proposal and the log.
func TestBacklog_WaitingWriteIsRepeated(t *testing.T) {
	r := newBacklogRig(t, command.Level4)
	r.write(transient("a", "x", "1"), true)
	e, p := r.b.Next(r.s)
	r.must(transient("a", "x", "9"))
	r.b.Outcome(p, r.s.Index+1, r.apply(e))
	r.flush()
	r.want("x", "1")
	if out := r.b.Take(); len(out.Answers) != 1 || out.Answers[0].Index != r.s.Index || out.Changed {
		t.Errorf("Take() = %+v, want one answer with index %d", out, r.s.Index)
	}
}

func TestBacklog_RefusalHitsOneWrite(t *testing.T) {
	r := newBacklogRig(t, command.Level4)
	r.write(transient("a", "x", "value+=many"), true)
	r.write(transient("a", "y", "1"), true)
	r.flush()
	r.want("y", "1")
	if a := r.b.Take().Answers; len(a) != 2 || a[0].Err == nil || a[1].Err != nil {
		t.Errorf("answers = %+v, want a refusal and a success", a)
	}
}

// After fabric fencing the machine runs on, and a new process finds the backlog.
func TestBacklog_DroppedAtFencing(t *testing.T) {
	r := newBacklogRig(t, command.Level4)
	r.write(r.permanent("a", "master-db", "1001"), false)
	r.b = NewBacklog(BacklogConfig{Node: "a", Boot: "boot", Incarnation: 2, Inherited: r.b.Accepted()})
	r.node(command.NodeLost, 1)
	r.must(&command.Entry{Kind: command.KindConfirmDown, ConfirmDown: &command.ConfirmDown{Node: "a"}})
	r.node(command.NodeJoined, 2)
	r.flush()
	r.want("master-db", "")
}

// A machine that has booted learns late of the fencing that made it boot. That one ends none of its writes.
func TestBacklog_FencingOfEarlierBoot(t *testing.T) {
	r := newBacklogRig(t, command.Level4)
	r.b = NewBacklog(BacklogConfig{Node: "a", Boot: "next", Incarnation: 2})
	r.write(transient("a", "x", "1"), false)
	r.b = NewBacklog(BacklogConfig{Node: "a", Boot: "next", Incarnation: 3, Inherited: r.b.Accepted()})
	r.node(command.NodeLost, 1)
	r.must(&command.Entry{Kind: command.KindConfirmDown, ConfirmDown: &command.ConfirmDown{Node: "a"}})
	joined := command.NodeFact{Name: "a", Change: command.NodeJoined, Incarnation: 3, Boot: "next"}
	r.must(&command.Entry{Kind: command.KindNodes, Nodes: &command.Nodes{Facts: []command.NodeFact{joined}}})
	r.flush()
	r.want("x", "1")
}

func TestBacklog_Bounded(t *testing.T) {
	r := newBacklogRig(t, command.Level4)
	for i := range maxWrites + 1 {
		r.write(transient("a", "clock", strconv.Itoa(i)), false)
	}
	r.flush()
	r.want("clock", strconv.Itoa(maxWrites))
	var err error
	for range maxWrites + 1 {
		_, err = r.b.Add(Write{}, 0)
	}
	if !errors.Is(err, ErrFull) {
		t.Errorf("Add() = %v, want ErrFull", err)
	}
}
