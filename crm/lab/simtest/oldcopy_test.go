package simtest

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/raftlog/simdisk"
)

// until runs in small steps until a condition holds.
func (w *world) until(what string, holds func() bool) {
	for end := w.now + time.Minute; !holds() && w.run(w.now+100*time.Microsecond); {
		w.want(w.now < end, "waited a minute until %s", what)
	}
}

// setVoter configures whether a machine may vote, and lets that take effect.
func (w *world) setVoter(m *machine, value string) {
	w.operator.do("vote", func(s *command.State) *command.Entry {
		obj, _ := cib.FindObject(&s.Document.Config, cib.KindNode, m.name)
		obj = obj.Clone()
		obj.Node.Voter = value
		return config(s, cib.Change{Kind: cib.KindNode, ID: m.name, Object: &obj})
	}, nil)
	w.run(w.now + 10*time.Second)
}

// setBack cuts the power of all machines, and gives one of them an older disk.
func (w *world) setBack(m *machine, restore func(*simdisk.Image) error, old *simdisk.Image) {
	for _, o := range w.machines {
		o.powerOff("all machines lose power")
	}
	w.want(restore(old) == nil, "the disk of %s cannot be set back", m.name)
	m.diskLost = true
	for _, o := range w.machines {
		o.powerOn()
	}
	w.regain("a disk was set back")
}

// TestOldCopy_OfTheMomentOfSurvival: raft's configuration in that copy names nobody else. The other node is asked all the same.
func TestOldCopy_OfTheMomentOfSurvival(t *testing.T) {
	scripted(t, func(w *world) {
		a, b := w.pair()
		w.dark(b)
		w.until("one goes on alone", func() bool { return len(a.proc.n.Members().Voters) == 1 && a.disk.Image().Voters() == 1 })
		old := a.disk.Image()
		w.lit(b)
		w.run(w.now + 30*time.Second)
		w.until("both have the same log", w.sameLogs)
		w.setBack(a, a.disk.Copy, old)
	})
}

// TestOldCopy_BeforeTheVoteIsBack: the copy takes both for voters, and the node that has the whole log knows that it has no vote.
func TestOldCopy_BeforeTheVoteIsBack(t *testing.T) {
	scripted(t, func(w *world) {
		a, b := w.pair()
		old := a.disk.Image()
		w.dark(b)
		w.run(w.now + 20*time.Second)
		b.noPower = false
		b.powerOn()
		w.until("both vote", func() bool { return b.proc != nil && len(a.proc.n.Members().Voters) == 2 && w.sameLogs() })
		w.setBack(a, a.disk.Copy, old)
	})
}

// TestOldCopy_OfAllVoters: both voters come back from copies, before the member without a vote that has all of the log. It has a vote by then, or none.
func TestOldCopy_OfAllVoters(t *testing.T) {
	for _, votes := range []bool{true, false} {
		scriptedOf(t, 3, func(w *world) {
			late := w.busiest()
			w.setVoter(late, "no")
			old := map[*machine]*simdisk.Image{}
			for _, m := range w.machines {
				old[m] = m.disk.Image()
			}
			w.want(old[late].Voters() == 2, "%s still votes", late.name)
			if w.run(w.now + 3*time.Second); votes {
				w.setVoter(late, "")
			}
			w.until("all have the same log", w.sameLogs)
			for _, m := range w.machines {
				m.powerOff("all machines lose power")
				if m != late {
					w.want(m.disk.Copy(old[m]) == nil, "the copy cannot be put back")
					m.diskLost = true
					m.powerOn()
				}
			}
			w.run(w.now + 10*time.Second)
			late.powerOn()
			w.setVoter(late, "")
			w.regain("the folders were copied back")
		})
	}
}

// TestOldCopy_FirstWitnessLags: most voters come back from copies, with a member that is no copy but was off when the last changes were made.
// Only a member without a vote has these, and it boots last.
func TestOldCopy_FirstWitnessLags(t *testing.T) {
	for name, at := range map[string]int{"a voter": 2, "a learner": 3} {
		t.Run(name, func(t *testing.T) {
			scriptedOf(t, 5, func(w *world) {
				lags, late := w.machines[at], w.machines[4]
				w.setVoter(late, "no")
				w.setVoter(w.machines[3], "no")
				old := map[*machine]*simdisk.Image{}
				for _, m := range w.machines {
					old[m] = m.disk.Image()
				}
				w.dark(lags)
				w.run(w.now + 10*time.Second)
				w.until("the last one has the whole log", func() bool {
					index, term := late.disk.Image().Last()
					return !slices.ContainsFunc(w.machines, func(m *machine) bool {
						i, t := m.disk.Image().Last()
						return m != lags && (i != index || t != term)
					})
				})
				lags.noPower = false
				for _, m := range w.machines {
					m.powerOff("all machines lose power")
				}
				for _, m := range w.machines[:4] {
					if m != lags {
						w.want(m.disk.Copy(old[m]) == nil, "the copy cannot be put back")
						m.diskLost = true
					}
					m.powerOn()
				}
				w.run(w.now + 10*time.Second)
				late.powerOn()
				w.setVoter(late, "")
				w.setVoter(w.machines[3], "")
				w.regain("the folders were copied back")
			})
		})
	}
}

// TestOldCopy_OutdatedVoters: a copy is from when three voted, and five have since. The two that lack the last change
// would be enough of the three to answer for it; the change must wait for the one that has it (I3).
func TestOldCopy_OutdatedVoters(t *testing.T) {
	scriptedOf(t, 5, func(w *world) {
		all := w.machines
		a, lagging, whole, e := all[0], all[1:3], all[3], all[4]
		w.setVoter(e, "no")
		w.setVoter(whole, "no")
		old := map[*machine]*simdisk.Image{e: e.disk.Image()}
		w.setVoter(whole, "")
		w.setVoter(e, "")
		w.until("all vote", func() bool { return w.unhealthy() == "" })
		for w.err == nil && slices.Contains(lagging, w.leader()) {
			w.crashLeader()
			w.run(w.now + 10*time.Second)
		}
		old[a] = a.disk.Image()
		for _, m := range lagging {
			m.setApart(false, true)
		}
		w.run(w.now + time.Second)
		for _, m := range all {
			w.dark(m)
			m.setApart(false, false)
		}
		for _, m := range all {
			if old[m] != nil {
				w.want(m.disk.Copy(old[m]) == nil, "the copy cannot be put back")
				m.diskLost = true
			}
			if m != whole {
				w.lit(m)
			}
		}
		w.run(w.now + 15*time.Second)
		w.want(w.leader() == nil, "there is a leader without %s", whole.name)
		w.lit(whole)
		w.regain("the folders were copied back")
	})
}
