package command

import (
	"slices"
	"testing"
	"time"
)

// Where Quorate watches the slots, fence_sbd proves nothing of a node that does not.
func TestUnguarded_Sbd(t *testing.T) {
	t.Parallel()
	c := found(t, "alpha", "beta")
	if got := Unguarded(c.s, "fence_sbd"); got != nil {
		t.Errorf("Unguarded() = %v where the daemon of sbd watches", got)
	}
	c.must(&Entry{Kind: KindAttributes, Attributes: []Attribute{{Node: "alpha", Name: WatchdogAttribute, Value: Guard{Within: time.Second, Process: 1, Disk: true}.String()}}})
	if got := Unguarded(c.s, "fence_sbd"); !slices.Equal(got, []string{"beta"}) {
		t.Errorf("Unguarded() = %v, want beta", got)
	}
	c.must(joinRemote("r", ""))
	if got := Unguarded(c.s, DiskAgent); !slices.Equal(got, []string{"beta", "r"}) {
		t.Errorf("Unguarded() = %v, want the remote node too: it does not read the disk", got)
	}
}
