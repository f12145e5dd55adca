package daemon

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestGroupCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c groupCommit
		began := time.Now()
		for range 10 {
			c.joinAttribute()()
		}
		defer c.joinAttribute()()
		if waited := time.Since(began); waited != 0 {
			t.Fatalf("changes without company waited for %v", waited)
		}
		var group sync.WaitGroup
		for i := range 5 {
			group.Go(func() {
				time.Sleep(time.Duration(i) * time.Millisecond)
				defer c.joinAttribute()()
				if at := time.Since(began); at != attributeWait {
					t.Errorf("change %d went after %v, want all after %v", i, at, attributeWait)
				}
			})
		}
		group.Wait()
	})
}

func TestGroupCommit_Config(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c groupCommit
		together := func(clients int) time.Duration {
			began, answers := time.Now(), make(chan func())
			for range clients {
				go func() { answers <- c.joinConfig() }()
			}
			for range clients {
				defer (<-answers)()
			}
			return time.Since(began)
		}
		together(16)
		if half, fewer := together(8), together(7); half != 0 || fewer != configWait {
			t.Errorf("half of the clients waited for %v, fewer for %v; want 0 and %v", half, fewer, configWait)
		}
		time.Sleep(groupCommitMemory)
		if waited := together(1); waited != 0 {
			t.Errorf("the last client waited for %v", waited)
		}
	})
}
