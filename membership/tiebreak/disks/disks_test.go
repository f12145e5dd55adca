package disks

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/fencing/disk"
	"github.com/quorate/quorate/membership/tiebreak"
)

func threeDisks(t *testing.T) (paths []string) {
	for range 3 {
		path := filepath.Join(t.TempDir(), "disk")
		if err := errors.Join(os.WriteFile(path, make([]byte, 1<<20), 0o600), disk.Create(path, 5*time.Second, false)); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	return paths
}

// hang has a disk do nothing for a pool until the returned function is called.
func hang(p *Pool, path string) func() {
	release := make(chan struct{})
	p.device(path).submit(func() { <-release })
	return sync.OnceFunc(func() { close(release) })
}

func TestClaim_DisksHang(t *testing.T) {
	paths, pool := threeDisks(t), NewPool()
	store, key := pool.Store(paths, 0), tiebreak.Key{Cluster: "c", Trial: true}
	defer hang(pool, paths[0])()
	for key.Round = 1; key.Round < maxQueued; key.Round++ { // more work than may wait for the disk
		if got, err := store.Claim(t.Context(), key, "a"); got != "a" {
			t.Fatalf("with one disk that hangs, Claim() = %q, %v", got, err)
		}
	}
	defer hang(pool, paths[1])()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := store.Claim(ctx, key, "a"); err == nil || !strings.Contains(err.Error(), paths[1]+" does not answer") {
		t.Errorf("with two disks that hang, Claim() = %v", err)
	}
}

// Two nodes race while one disk of each hangs, and the writes that wait for it land in the middle of the next round.
func TestClaim_LateWritesChangeNothing(t *testing.T) {
	paths, random := threeDisks(t), rand.New(rand.NewPCG(1, 2))
	pools, release := []*Pool{NewPool(), NewPool()}, []func(){func() {}, func() {}}
	for round := uint64(1); round <= 40; round++ {
		key := tiebreak.Key{Cluster: "c", Round: round, Trial: true}
		var first [2]string
		for pass := range 2 {
			var got [2]string
			var group sync.WaitGroup
			for i, pool := range pools {
				release[i]()
				release[i] = hang(pool, paths[random.IntN(3)])
				group.Go(func() {
					var err error
					if got[i], err = pool.Store(paths, i).Claim(t.Context(), key, string(rune('a'+i))); err != nil {
						t.Error(err)
					}
				})
			}
			if group.Wait(); pass == 0 {
				first = got
			}
			if got[0] != got[1] || got != first {
				t.Fatalf("round %d has the holders %q, then %q", round, first, got)
			}
		}
	}
	release[0]()
	release[1]()
}
