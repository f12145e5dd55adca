package command

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// ascends reports whether each element comes after the one before it.
func ascends[T any](list []T, compare func(a, b T) int) bool {
	for i := 1; i < len(list); i++ {
		if compare(list[i-1], list[i]) >= 0 {
			return false
		}
	}
	return true
}

// distinct reports whether no two elements have the same key.
func distinct[T any, K comparable](list []T, key func(T) K) bool {
	seen := map[K]bool{}
	for _, x := range list {
		seen[key(x)] = true
	}
	return len(seen) == len(list)
}

// invariants are those that parts.go states.
var invariants = map[string]func(s *State) bool{
	"members": func(s *State) bool {
		live := slices.DeleteFunc(slices.Clone(s.Members), func(m Member) bool { return m.Removed })
		return ascends(s.Members, func(a, b Member) int { return cmp.Compare(a.NodeID, b.NodeID) }) &&
			distinct(s.Members, func(m Member) uint64 { return m.RaftID }) && distinct(live, func(m Member) string { return m.Name })
	},
	"orders": func(s *State) bool {
		return len(s.Pending) <= MaxPending && slices.IsSortedFunc(s.Pending, func(a, b Pending) int { return cmp.Compare(a.Index, b.Index) })
	},
	"history": func(s *State) bool {
		twice := func(h cib.ResourceHistory) bool {
			return !distinct(h.Operations, func(op cib.HistoryOp) string { return op.ID })
		}
		return !slices.ContainsFunc(s.Document.Status.Nodes, func(st cib.NodeState) bool {
			return !distinct(st.History, func(h cib.ResourceHistory) string { return h.ID }) || slices.ContainsFunc(st.History, twice)
		})
	},
	"definitions": func(s *State) bool {
		return ascends(s.Untried, func(a, b Untried) int { return strings.Compare(a.Resource, b.Resource) }) &&
			ascends(s.Removed, func(a, b Removed) int { return strings.Compare(a.Resource, b.Resource) })
	},
	"fencing": func(s *State) bool {
		old := s.Fencing[:max(0, len(s.Fencing)-keptEvidence)]
		return len(s.Fencing) <= maxFencingHistory && !slices.ContainsFunc(old, func(f FencingRecord) bool { return f.Evidence != nil }) &&
			slices.IsSortedFunc(s.Fencing, func(a, b FencingRecord) int { return cmp.Compare(a.Index, b.Index) })
	},
	"claims": func(s *State) bool {
		return ascends(s.Claims, func(a, b *Claim) int {
			return cmp.Or(strings.Compare(a.Resource, b.Resource), strings.Compare(a.Node, b.Node))
		})
	},
	"remotes": func(s *State) bool {
		return ascends(s.Remotes, func(a, b *RemoteNode) int { return strings.Compare(a.Node.Name, b.Node.Name) })
	},
	"secrets": func(s *State) bool {
		return ascends(s.Secrets, func(a, b Secret) int { return strings.Compare(a.Name, b.Name) })
	},
}

// checkInvariants fails the test if a part of the state breaks its invariant. Every entry that a test's cluster applies is checked.
func checkInvariants(t testing.TB, s *State) {
	t.Helper()
	for part, holds := range invariants {
		if !holds(s) {
			t.Fatalf("after entry %d the invariant of the part %q does not hold", s.Index, part)
		}
	}
}

// A random log with late, doubled and wrong entries keeps the invariants at the newest feature level.
func TestParts_Invariants(t *testing.T) {
	t.Parallel()
	g := &scribe{rng: rand.New(rand.NewPCG(11, 1)), s: New(), term: 1, left: 1500}
	claims := 0
	g.write = func(term uint64, data []byte) *State {
		s, _ := Apply(g.s, g.s.Index+1, term, data)
		s.Feature = FeatureLevel // the scribe founds a cluster of the first level
		checkInvariants(t, s)
		claims = max(claims, len(s.Claims))
		g.left--
		return s
	}
	g.mixed()
	if claims < 2 || len(g.s.Fencing) <= keptEvidence {
		t.Errorf("the log made only %d claims and %d fencings, which shows nothing", claims, len(g.s.Fencing))
	}
}
