package command

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/rule"
)

// between9And10 is a set whose rule applies from 9 to 10 o'clock.
func between9And10(name, value string) []cib.AttributeSet {
	hours := rule.Condition{Date: &rule.DateExpression{ID: "when", Operation: "date_spec", Spec: &rule.DateSpec{ID: "hours", Hours: "9"}}}
	return []cib.AttributeSet{{ID: "window", Rules: []rule.Rule{{ID: "rule", Conditions: []rule.Condition{hours}}},
		Pairs: []cib.NVPair{{ID: "pair", Name: name, Value: value}}}}
}

// Rules count at the time of the entry, in the zone of the leader, and only from Level5.
func TestOptions_AtTheTimeOfTheEntry(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		level      uint32
		hour, zone int
		applies    bool
	}{{Level5, 9, 0, true}, {Level5, 10, 0, false}, {Level5, 7, 2, true}, {Level5, 9, 2, false}, {Level4, 9, 0, false}} {
		begin := func(change func(c *cib.Configuration)) *claimLab {
			l := newClaimLab(t, row.level)
			l.edit(func(s *State) { change(&s.Document.Config) })
			at := time.Date(2030, 1, 1, row.hour, 30, 0, 0, time.UTC).UnixMilli()
			l.must(&Entry{Kind: KindDispatch, Time: at, Dispatch: &Dispatch{Term: 1, Transition: 1, BaseIndex: l.s.Index, Zone: row.zone * 3600}})
			return l
		}
		l := begin(func(c *cib.Configuration) { c.Properties = between9And10("start-failure-is-fatal", "false") })
		l.run("start", "alpha", 1)
		if count := l.attribute("alpha", "fail-count-db#start_0"); (count == "1") != row.applies {
			t.Errorf("%+v: the fail count is %s", row, count)
		}
		for what, change := range map[string]func(c *cib.Configuration){
			"cluster":  func(c *cib.Configuration) { c.Properties = between9And10("maintenance-mode", "true") },
			"node":     func(c *cib.Configuration) { c.Node("alpha").Attributes = between9And10("maintenance", "true") },
			"defaults": func(c *cib.Configuration) { c.ResourceDefaults = between9And10("is-managed", "false") },
		} {
			l := begin(change)
			l.run("start", "alpha", 0)
			l.edit(func(s *State) { s.Document.Config.Resources = nil })
			l.refresh()
			// Earlier releases took the attributes of nodes and the defaults whatever their rules said.
			want := row.applies || row.level < Level5 && what != "cluster"
			if givenUp := !l.s.Claim("db", "alpha").Holds(); givenUp != want {
				t.Errorf("%+v, %s: a refresh gives up the deleted resource: %v", row, what, givenUp)
			}
		}
	}
}

// A deleted resource is stopped with the timeout that it had, also from a set that it borrowed.
func TestRemoved_KeepsBorrowedTimeout(t *testing.T) {
	t.Parallel()
	l := newClaimLab(t, Level5)
	l.edit(func(s *State) {
		c := &s.Document.Config
		slow := cib.AttributeSet{ID: "slow", Pairs: []cib.NVPair{{ID: "slow-timeout", Name: "timeout", Value: "400s"}}}
		other := *c.Resources[0]
		other.ID, other.Operations.List = "other", []cib.Operation{{ID: "other-stop", Name: "stop", Interval: "0", Meta: []cib.AttributeSet{slow}}}
		c.Resources[0].Operations.List = []cib.Operation{{ID: "db-stop", Name: "stop", Interval: "0", Meta: []cib.AttributeSet{{IDRef: "slow"}}}}
		c.Resources = append(c.Resources, &other)
	})
	if out := l.setConfig(func(doc *cib.Document) { doc.Config.Resources = doc.Config.Resources[1:] }); out.Err != nil {
		t.Fatal(out.Err)
	}
	if want := (cib.Attr{Name: cib.RemovedOption("stop", "timeout"), Value: "400s"}); len(l.s.Removed) != 1 || !slices.Contains(l.s.Removed[0].Attributes, want) {
		t.Errorf("Removed = %+v, want %+v", l.s.Removed, want)
	}
}
