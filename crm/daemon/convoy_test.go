package daemon

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestConvoy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c convoy
		began := time.Now()
		for range 10 {
			c.join()()
		}
		defer c.join()()
		if waited := time.Since(began); waited != 0 {
			t.Fatalf("changes without company waited for %v", waited)
		}
		var group sync.WaitGroup
		for i := range 5 {
			group.Go(func() {
				time.Sleep(time.Duration(i) * time.Millisecond)
				defer c.join()()
				if at := time.Since(began); at != convoyTime {
					t.Errorf("change %d went after %v, want all after %v", i, at, convoyTime)
				}
			})
		}
		group.Wait()
	})
}
