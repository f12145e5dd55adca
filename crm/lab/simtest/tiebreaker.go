package simtest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
)

// tieBreaker keeps the first holder of each key.
type tieBreaker struct {
	claims map[tiebreak.Key]string
	// down says that it takes no claim, and mute that it takes them and its answers are lost.
	down, mute bool
}

// holds reports whether the present boot of a machine has a claim.
func (t *tieBreaker) holds(m *machine) bool {
	return slices.Contains(slices.Collect(maps.Values(t.claims)), fmt.Sprintf("%d/%s", m.raft, m.bootID()))
}

// addTieBreaker has the operator give the cluster a tie-breaker, and waits until it is at rest.
func (w *world) addTieBreaker() bool {
	w.tieBreaker.claims = map[tiebreak.Key]string{}
	w.operator.do("tie-breaker", func(*command.State) *command.Entry {
		return &command.Entry{Kind: command.KindTieBreaker, TieBreaker: &command.TieBreakerChange{Settings: &tiebreak.Settings{Kind: tiebreak.Disk, Disks: []string{"/dev/shared"}}}}
	}, nil)
	return w.run(w.now+time.Second) && w.settle(joinLimit, "after the tie-breaker was added")
}

// claim carries a claim to the tie-breaker, and its answer back.
func (p *process) claim(r tiebreak.Request) {
	w := p.m.w
	t := &w.tieBreaker
	w.after(w.between(time.Millisecond, 30*time.Millisecond), func() {
		if _, taken := t.claims[r.Key]; !taken && !t.down && r.Holder != "" {
			w.hit("claim written")
			t.claims[r.Key] = r.Holder
		}
		answer, took := tiebreak.Answer{ID: r.ID, Holder: t.claims[r.Key]}, w.between(time.Millisecond, 30*time.Millisecond)
		if t.down || t.mute {
			answer, took = tiebreak.Answer{ID: r.ID, Error: "no answer"}, tiebreak.Timeout
		}
		w.after(took, func() { p.input(func() { p.n.ClaimAnswered(p.now(), p.wall(), answer) }) })
	})
}
