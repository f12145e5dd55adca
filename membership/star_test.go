package membership

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Voters see everybody as before, workers the voters; nobody is isolated, and the number of heartbeats is that of the pairs
// with a voter.
func TestStar_WhoHearsWhom(t *testing.T) {
	t.Parallel()
	const voters, workers = 3, 80
	w := newWorldOf(t, 1, voters, voters+workers, 1, DefaultTiming)
	w.run(2 * time.Second)
	w.sent = 0
	w.run(time.Second)
	w.wantAll(Reachable)
	if pairs := voters*(voters-1) + 2*voters*workers; w.sent > 11*pairs || w.sent < 9*pairs {
		t.Errorf("%d heartbeats in a second, want 10 for each of %d pairs", w.sent, pairs)
	}
	for _, nd := range w.nodes {
		v := nd.core.View()
		if want := voters + workers - 1; nd.id <= voters && len(v.Members) != want || nd.id > voters && len(v.Members) != voters {
			t.Errorf("node %d sees %d members", nd.id, len(v.Members))
		}
		if nd.id <= voters && len(v.Together) != voters+workers || len(v.Isolate) > 0 {
			t.Errorf("node %d: together %v, isolate %v", nd.id, v.Together, v.Isolate)
		}
	}
}

// A worker that ends is lost after the dead time, as in a cluster where all pairs talk, and one that a voter cannot hear is isolated.
func TestStar_Faults(t *testing.T) {
	t.Parallel()
	w := newWorldOf(t, 2, 3, 13, 1, DefaultTiming)
	w.run(3 * time.Second)
	at := w.now
	w.kill(8)
	w.run(DefaultTiming.Dead + 2*DefaultTiming.Interval)
	for id := NodeID(1); id <= 3; id++ {
		if s := w.node(id).core.State(8); s != Lost {
			t.Errorf("node %d calls node 8 %v after %v", id, s, time.Duration(w.now-at))
		}
	}
	w.cutBoth(2, 9, true)
	w.run(20 * time.Second)
	for id := NodeID(1); id <= 3; id++ {
		if v := w.node(id).core.View(); !slices.Equal(v.Isolate, []NodeID{9}) {
			t.Errorf("node %d isolates %v, want node 9", id, v.Isolate)
		}
	}
	w.cutBoth(2, 9, false)
	w.run(3 * time.Second)
	if v := w.node(1).core.View(); len(v.Isolate) > 0 {
		t.Errorf("isolate %v after the fault", v.Isolate)
	}
}

// With workers that all are connected with each other, the set is that of the rule for all pairs.
func TestBestStar_LikeBest(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		rng := rand.New(rand.NewPCG(seed, 3))
		voters, workers := 3+rng.IntN(3), rng.IntN(6)
		var members []Member
		for i := range voters + workers {
			members = append(members, Member{ID: NodeID(i + 1), Links: 1, Voter: i < voters})
		}
		cut := map[[2]int]bool{}
		for range rng.IntN(5) {
			a, b := rng.IntN(voters), rng.IntN(voters+workers)
			cut[[2]int{min(a, b), max(a, b)}] = true
		}
		var m Matrix
		for a := range members {
			r := Row{Node: NodeID(a + 1)}
			for b := range members {
				if a != b && !cut[[2]int{min(a, b), max(a, b)}] {
					r.Heard = append(r.Heard, Heard{NodeID(b + 1), 1})
				}
			}
			m = append(m, r)
		}
		leader := NodeID(1 + rng.IntN(voters))
		a, b := m.Best(members, voters/2+1, leader), m.BestStar(members, voters/2+1, leader)
		if len(a) != len(b) || slices.Contains(a, leader) != slices.Contains(b, leader) {
			t.Fatalf("seed %d, cut %v: Best %v, BestStar %v", seed, cut, a, b)
		}
	}
}

// A row comes through in as many heartbeats as it needs.
func TestRuns_Parts(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		r := Row{Node: 7}
		id := 0
		for range rapid.IntRange(0, MaxMembers-1).Draw(t, "heard") {
			id += rapid.IntRange(1, 3).Draw(t, "step")
			r.Heard = append(r.Heard, Heard{NodeID(id), LinkSet(rapid.IntRange(1, 3).Draw(t, "links"))})
		}
		known := &storedRow{row: Row{Node: 7, Heard: []Heard{{1, 1}, {500, 1}, {4000, 1}}}}
		part := 0
		for n := 1; ; n++ {
			h := sample()
			b, next := appendRunRow([]byte{1}, &r, 0, part, MaxHeartbeat-maxHead)
			b = append(h.appendHead(nil), b...)
			b[0] = heartbeatRuns
			got, err := decodeHeartbeat(b)
			if err != nil {
				t.Fatal(err)
			}
			known.row = got.rows[0].whole(known)
			if part = next; part == 0 {
				break
			}
			if n > 10 {
				t.Fatal("it does not come to an end")
			}
		}
		if got := known.row.Heard; fmt.Sprint(got) != fmt.Sprint(r.Heard) {
			t.Fatalf("received %v, want %v", got, r.Heard)
		}
	})
}

// A worker that becomes a voter has the streams that it had to other workers.
func TestStar_StreamsStay(t *testing.T) {
	t.Parallel()
	cfg := Config{Self: 4, Incarnation: 1, Star: true}
	for id := NodeID(1); id <= 5; id++ {
		cfg.Members = append(cfg.Members, Member{ID: id, Links: 1, Voter: id < 4})
	}
	c, err := New(cfg, 0)
	if err != nil {
		t.Fatal(err)
	}
	c.StreamUp(5, 0, 1)
	cfg.Members[3].Voter = true
	if err := c.SetConfig(cfg, 2); err != nil {
		t.Fatal(err)
	}
	v := c.View()
	if p, ok := v.Member(5); !ok || !p.Stream {
		t.Errorf("node 5 = %+v, %v, want its stream", p, ok)
	}
}

// A node that has no vote for a moment drops the workers. One that did not learn of that moment goes on hearing it.
func TestStar_VoteLostAndBack(t *testing.T) {
	t.Parallel()
	w := newWorldOf(t, 1, 3, 4, 1, DefaultTiming)
	w.run(20 * time.Second)
	nd := w.node(3)
	for _, votes := range []bool{false, true} {
		cfg := nd.core.cfg
		cfg.Members = slices.Clone(cfg.Members)
		cfg.Members[2].Voter = votes
		w.input(nd, func() {
			if err := nd.core.SetConfig(cfg, w.local(nd)); err != nil {
				t.Fatal(err)
			}
		})
	}
	w.run(5 * time.Second)
	w.wantAll(Reachable)
}
