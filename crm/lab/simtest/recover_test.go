package simtest

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/raftlog/simdisk"
)

// recoverOn does what "crm cluster recover" does: it goes on without machines, and removes them as soon as that is taken.
func (w *world) recoverOn(m *machine, dead ...*machine) (err error) {
	var names []string
	for _, d := range dead {
		names = append(names, d.name)
	}
	p := m.proc
	if p.input(func() { _, err = p.n.Recover(p.now(), p.wall(), names, "uid:0") }); err != nil {
		return err
	}
	for _, d := range dead {
		w.ledger.fenced(d)
		w.retired = append(w.retired, d.name)
	}
	w.machines = slices.DeleteFunc(slices.Clone(w.machines), func(o *machine) bool { return slices.Contains(dead, o) })
	for end := w.now + 10*time.Second; len(names) > 0 && w.run(w.now+time.Millisecond); {
		w.topology()
		w.want(w.now < end, "%v are not removed: %s", names, p.n.Waits())
		names = slices.DeleteFunc(names, func(name string) bool { return p.n.State().Member(name) == nil })
		for _, name := range names {
			if p.n.Role().Leader != 0 {
				p.input(func() {
					_, _ = p.n.Propose(p.now(), p.wall(), &command.Entry{Kind: command.KindMemberRemove, MemberRemove: &command.MemberRemove{Name: name}})
				})
			}
		}
	}
	return nil
}

// goesOn wants all services up without another fencing, and one opinion on who votes.
func (w *world) goesOn() {
	fenced := len(w.power.log)
	w.run(w.now + 40*time.Second)
	if w.want(len(w.power.log) == fenced, "fencings: %v", w.power.log[fenced:]); w.err != nil {
		return
	}
	first := w.machines[0]
	for _, f := range first.proc.n.State().Fencing {
		w.want(f.Confirmed() == (f.Actor == "uid:0"), "Confirmed() = %v for %+v", f.Confirmed(), f)
	}
	for _, m := range w.machines {
		got, want := m.proc.n.Members(), first.proc.n.Members()
		w.want(reflect.DeepEqual(got, want), "%s has the members %+v, %s has %+v", m.name, got, first.name, want)
		m.diskLost = false
	}
	for _, name := range exclusives {
		w.want(len(w.ledger.holders(name)) == 1, "%s does not run", name)
	}
}

// TestRecover_OtherSurvivors: those that did not recover come to the same voters, also when the one that did had no vote.
func TestRecover_OtherSurvivors(t *testing.T) {
	for name, at := range map[string]int{"on a voter": 0, "on a learner": 3} {
		t.Run(name, func(t *testing.T) {
			scriptedOf(t, 5, func(w *world) {
				all := w.machines
				w.setVoter(all[4], "no")
				w.setVoter(all[3], "no")
				w.quiet()
				w.dark(all[1])
				w.dark(all[2])
				w.run(w.now + 20*time.Second)
				w.want(w.recoverOn(all[at], all[1], all[2], all[4]) != nil, "a node that runs was taken for off")
				err := w.recoverOn(all[at], all[1], all[2])
				w.want(err == nil, "recover: %v", err)
				all[0].fsync = 50 * time.Millisecond // a slow successor
				w.run(w.now + 3*time.Second)
				w.want(all[0].proc.n.Leader() != nil, "a node that is not to vote still leads")
				all[0].fsync = usualFsync
				if w.goesOn(); w.err != nil {
					return
				}
				w.setVoter(all[3], "")
				w.setVoter(all[4], "")
				w.goesOn()
			})
		})
	}
}

// quiet ends the writes of clients, and lets all machines get the last one.
func (w *world) quiet() {
	for _, c := range w.clients {
		c.stopped = true
	}
	w.run(w.now + 2*time.Second)
}

// TestRecover_OlderCopies: voters are copies, and a member that they wait for is gone for good. What another one has is kept (I3).
func TestRecover_OlderCopies(t *testing.T) {
	for name, tc := range map[string]struct{ copies, gone int }{"all voters": {3, 4}, "most voters": {2, 4}, "one, and a voter is gone": {1, 2}} {
		t.Run(name, func(t *testing.T) {
			scriptedOf(t, 5, func(w *world) {
				all := w.machines
				a, whole, gone := all[0], all[3], all[tc.gone]
				w.setVoter(all[4], "no")
				w.setVoter(whole, "no")
				var old []*simdisk.Image
				for _, m := range all[:tc.copies] {
					old = append(old, m.disk.Image())
				}
				w.run(w.now + 3*time.Second)
				w.quiet()
				for _, m := range all {
					w.dark(m)
				}
				for i, m := range all {
					if m.diskLost = i < len(old); m.diskLost {
						w.want(m.disk.Copy(old[i]) == nil, "the copy cannot be put back")
					}
					if m != gone {
						w.lit(m)
					}
				}
				w.run(w.now + 10*time.Second)
				w.dark(whole)
				w.run(w.now + 5*time.Second)
				w.want(strings.Contains(a.proc.n.Waits(), whole.name), "%s is not named: %s", whole.name, a.proc.n.Waits())
				w.want(w.recoverOn(a, gone) != nil, "recovered without a word on %s", whole.name)
				w.lit(whole)
				w.run(w.now + 10*time.Second)
				err := w.recoverOn(a, gone)
				w.want(err == nil, "recover: %v", err)
				w.goesOn()
				for _, m := range w.machines {
					w.setVoter(m, "")
				}
			})
		})
	}
}
