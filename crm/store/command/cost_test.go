package command

import (
	"testing"
	"time"
)

// Ten thousand operations in a hundred entries once counted as a few milliseconds: no snapshot was taken, and each start applied them all again.
func TestCost_CountsDispatchedActions(t *testing.T) {
	t.Parallel()
	s := New()
	s.Index, s.Pending = 7, make([]Pending, 300)
	none := s.Cost(KindDispatch)
	for i := 200; i < 300; i++ {
		s.Pending[i].Index = s.Index
	}
	if got := s.Cost(KindDispatch); none > 100*time.Microsecond || got < time.Millisecond {
		t.Errorf("Cost() = %v with 100 new actions and %v with none, want milliseconds and next to nothing", got, none)
	}
}
