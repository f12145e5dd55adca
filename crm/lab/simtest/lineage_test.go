package simtest

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
)

// errScriptEnded ends a run that cannot come to rest as one cluster.
var errScriptEnded = errors.New("the script has ended")

// splitBrain runs a script in which an administrator or a fence device says "off" of a node that is not.
func splitBrain(t *testing.T, cfg Config, script func(w *world)) {
	t.Helper()
	cfg.script = func(w *world) {
		w.quiet()
		w.misled = true
		script(w)
		if w.err == nil {
			w.err = errScriptEnded
		}
	}
	if r := simulate(t, cfg); !errors.Is(r.Err, errScriptEnded) {
		t.Errorf("seed %d: %v\n%s", cfg.Seed, r.Err, strings.Join(r.Trace, "\n"))
	}
}

// propose hands an entry to the node of a machine, and lets it take effect.
func (w *world) propose(m *machine, e *command.Entry) {
	p := m.proc
	p.input(func() {
		_, err := p.n.Propose(p.now(), p.wall(), e)
		w.want(err == nil, "%s takes no entry: %v", m.name, err)
	})
	w.run(w.now + time.Second)
}

// apartForGood wants each of two machines to lead, to warn of the other, and to keep the token that only it was given.
func (w *world) apartForGood(when string, a, b *machine) {
	for m, other := range map[*machine]*machine{a: b, b: a} {
		if w.want(m.proc != nil, "%s does not run %s", m.name, when); w.err != nil {
			return
		}
		n := m.proc.n
		w.want(n.Role().Acting, "%s does not lead %s", m.name, when)
		w.want(slices.Equal(n.DivergedMembers(), []string{other.name}), "%s: %s takes %v for diverged", when, m.name, n.DivergedMembers())
		w.want(strings.Contains(strings.Join(n.Warnings(), ""), "crm cluster remove "+other.name), "%s: %s warns %q", when, m.name, n.Warnings())
		tokens := n.State().Tokens
		w.want(len(tokens) == 1 && tokens[0].ID == m.name, "%s: %s has the tokens %v", when, m.name, tokens)
		w.want(!n.State().Member(other.name).Online, "%s: %s has let %s join", when, m.name, other.name)
	}
}

// TestLineage_BothContinue: each of two nodes continues alone during a cut. Afterwards both find out, and neither takes an
// entry of the other or fences it, whichever restarts. The alarm outlasts another cut, and ends with the removal of the other.
func TestLineage_BothContinue(t *testing.T) {
	for _, how := range []string{"recover", "wrong plugs"} {
		t.Run(how, func(t *testing.T) {
			splitBrain(t, Config{Seed: 1, Nodes: 2, kind: fenceStatus}, func(w *world) {
				a, b := w.pair()
				w.power.refuse = how == "recover"
				w.power.lies, w.power.astray = !w.power.refuse, !w.power.refuse
				w.cutFor(30*time.Second, both(a, b))
				w.run(w.now + 20*time.Second)
				for _, pair := range [][2]*machine{{a, b}, {b, a}} {
					if p := pair[0].proc; how == "recover" {
						p.input(func() {
							_, err := p.n.Recover(p.now(), p.wall(), []string{pair[1].name}, "uid:0")
							w.want(err == nil, "recover: %v", err)
						})
					}
					w.run(w.now + time.Second)
					w.propose(pair[0], &command.Entry{Kind: command.KindTokenAdd, TokenAdd: &command.Token{ID: pair[0].name, Hash: make([]byte, 32), Expires: 1 << 40}})
				}
				w.power.refuse, w.power.lies = false, false
				w.run(w.now + 15*time.Second)
				w.apartForGood("after the cut", a, b)
				b.powerOff("it reboots")
				b.powerOn()
				w.run(w.now + 15*time.Second)
				w.apartForGood("after a boot of "+b.name, a, b)
				w.want(len(w.held(b)) == 0 && !b.proc.n.Quorate(), "%s has quorum after its boot, or runs %v", b.name, w.held(b))
				w.cutFor(10*time.Second, both(a, b))
				w.crashOf(a)
				w.run(w.now + 10*time.Second)
				w.run(w.now + 2*time.Second)
				w.apartForGood("after a restart during another cut", a, b)
				w.want(len(w.power.log) == 0, "fencings: %v", w.power.log)
				if w.err != nil {
					return
				}
				w.propose(a, &command.Entry{Kind: command.KindMemberRemove, MemberRemove: &command.MemberRemove{Name: b.name}})
				w.want(len(a.proc.n.Warnings()) == 0, "%s still warns %q", a.name, a.proc.n.Warnings())
			})
		})
	}
}

// TestLineage_LaggingMember: a member without a vote is off while each of two voters in turn survives the other, more often
// than the state remembers. It has the same history, and joins again.
func TestLineage_LaggingMember(t *testing.T) {
	cfg := Config{Seed: 2, Nodes: 3, kind: fenceStatus, script: func(w *world) {
		lags := w.machines[2]
		w.setVoter(lags, "no")
		w.quiet()
		for round := range command.MaxRecoveries + 2 {
			if round == 1 {
				w.dark(lags)
			}
			w.machines[round%2].powerOff("it loses power")
			w.run(w.now + 10*time.Second)
			w.machines[round%2].powerOn()
			for end := w.now + 3*time.Minute; len(w.voters()) != 2 && w.run(w.now+time.Second); {
				w.want(w.now < end, "the vote does not come back in round %d", round)
			}
			w.run(w.now + 3*time.Second)
		}
		w.lit(lags)
		if !w.run(w.now + 10*time.Second) {
			return
		}
		s := lags.proc.n.State()
		w.want(len(s.Lineage) == command.MaxRecoveries && s.Member(lags.name).Online, "%s has %d recoveries, or is not online", lags.name, len(s.Lineage))
		w.setVoter(lags, "")
	}}
	fail(t, simulate(t, cfg), cfg)
}

// TestTwin: another boot of a member is refused while the original is heard, and stays refused when that is off. The
// original is let in after a reboot.
func TestTwin(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 3, script: func(w *world) {
		p, original := w.machines[0].proc, w.machines[1]
		check := func(boot string, want error, when string) {
			p.input(func() {
				err := p.n.CheckBoot(p.now(), original.id, boot)
				w.want(errors.Is(err, want), "%s: the boot %q gets %v, want %v", when, boot, err, want)
			})
		}
		check(original.bootID(), nil, "at first")
		check("copy", node.ErrEarlierBoot, "at first")
		w.run(w.now + 4*time.Second)
		check("copy", node.ErrTwin, "beside the original")
		w.run(w.now + time.Second)
		alarm := command.TwinAlarm(w.machines[2].proc.n.State(), p.m.name)
		w.want(strings.Contains(alarm, "a copy of node "+original.name), "the alarm is %q", alarm)
		original.powerOff("it loses power")
		w.run(w.now + 2*time.Second)
		check("copy", node.ErrTwin, "after the original")
		check("next boot", nil, "after the original")
	}}
	fail(t, simulate(t, cfg), cfg)
}
