package command

import (
	"testing"

	"github.com/quorate/quorate/membership/tiebreak"
)

func TestTieBreaker_SetAndRemoved(t *testing.T) {
	t.Parallel()
	c := found(t, "alpha", "beta")
	set := func(s *tiebreak.Settings) *Entry {
		return &Entry{Kind: KindTieBreaker, TieBreaker: &TieBreakerChange{Settings: s}}
	}
	secret := func(check string, all bool) *Entry {
		return &Entry{Kind: KindSecretSet, SecretSet: &Secret{Name: "token", All: all, Check: []byte(check), Sealed: []Sealed{{Node: "alpha", Data: []byte("x")}}}}
	}
	drop := &Entry{Kind: KindSecretDrop, SecretDrop: &SecretDrop{Name: "token"}}
	arbiter := &tiebreak.Settings{Kind: tiebreak.Arbiter, Address: "127.0.0.1:5403", Secret: "ref:store:token"}

	c.refused(set(nil), "has no tie-breaker")
	c.refused(set(&tiebreak.Settings{Kind: "coin"}), "no kind of tie-breaker")
	c.refused(set(arbiter), "not stored")
	c.must(secret("one", false))
	c.refused(set(arbiter), "some nodes only")
	c.must(secret("one", true))
	c.must(set(arbiter))
	if !c.s.TieBreaker.Equal(arbiter) {
		t.Fatalf("the tie-breaker is %v, want %v", c.s.TieBreaker, arbiter)
	}
	c.must(secret("one", true))
	c.refused(secret("two", true), "uses the secret")
	c.refused(drop, "uses the secret")
	c.must(set(nil))
	c.must(drop)

	c.s.Feature = Level4
	c.refused(set(&tiebreak.Settings{Kind: tiebreak.Disk, Disks: []string{"/dev/shared"}}), "unknown kind")
}
