package fencecheck

import (
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func TestSchedule(t *testing.T) {
	t.Parallel()
	doc, at := &cib.Document{}, time.Unix(1e9, 0)
	apply := func(list []command.Attribute) {
		ed := cib.NewEditor(doc)
		for _, a := range list {
			if i := ed.Node(a.Node, a.Node); a.Delete {
				ed.DeleteTransient(i, a.Name)
			} else {
				ed.SetTransient(i, a.Name, a.Value)
			}
		}
		doc = ed.Document()
	}
	want := func(after time.Duration, due bool, failure string) {
		t.Helper()
		if s := ScheduleOf(doc); s.Due(at.Add(after)) != due || s.Failure != failure {
			t.Errorf("after %v: %+v, want due %v and failure %q", after, s, due, failure)
		}
	}
	want(0, false, "")
	cib.SetValue(&doc.Config, &doc.Config.Properties, "o", "fencing-test-interval", "1h")
	want(0, true, "")
	apply(Record(doc, "alpha", at, nil))
	apply(Record(doc, "beta", at, errors.New("dead")))
	want(time.Minute, false, "dead")
	want(afterFailure, true, "dead")
	apply(Record(doc, "alpha", at, nil)) // another leader ends the alarm
	want(59*time.Minute, false, "")
	want(time.Hour, true, "")
	want(-24*time.Hour, true, "")
	apply(Forget(doc))
	want(0, true, "")
}

func TestConclusive(t *testing.T) {
	with := func(online bool, incarnation uint64) *command.State {
		return &command.State{Members: []command.Member{{Name: "alpha", Online: online, Incarnation: incarnation}}}
	}
	if !Conclusive(with(true, 1), with(true, 1)) || Conclusive(with(true, 1), with(false, 1)) || Conclusive(with(true, 1), with(true, 2)) {
		t.Error("a test counts unless a node was lost or restarted during it")
	}
}
