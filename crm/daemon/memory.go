package daemon

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// Between two looks, unless a collection ends before: while there is something to give back, and else.
	memoryLook, memoryRest = 3 * time.Second, 15 * time.Second
	// Bytes allocated a second, from which on a process is busy, and below which it is idle.
	busyGarbage, idleGarbage = 4 << 20, 512 << 10
	// busyRoom is the garbage that may come together in a busy process, unless a share of what is in use is more.
	busyRoom = 16 << 20
	// That share in percent. Services wait for the decisions of a voter; other processes have time for collections.
	decidingShare, plainShare = 200, 50
	// idleRoom is by how much an idle process may grow before it gives memory back, unless an eighth of what is in use is more.
	idleRoom = 1536 << 10
	// smallestHeap is what the runtime takes for a heap that is smaller ("A Guide to the Go Garbage Collector", GOGC).
	smallestHeap = 4 << 20
)

// heap is what the runtime says of its memory, in bytes.
type heap struct {
	at        time.Time
	allocated uint64 // ever
	live      uint64
	held      uint64 // of the system's
}

func readHeap() heap {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	return heap{time.Now(), s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64() - s[3].Value.Uint64()}
}

// advice says how much garbage may come together from now on, in percent of what is in use, and whether memory is to be given back.
// before is the last look, and least what was held after memory was last given back.
func (h heap) advice(before heap, least uint64, decides bool) (percent int, release bool) {
	rate := float64(h.allocated-before.allocated) / h.at.Sub(before.at).Seconds()
	if rate >= busyGarbage {
		share := plainShare
		if decides {
			share = decidingShare
		}
		return max(share, int(100*busyRoom/max(h.live, smallestHeap))), false
	}
	return 100, rate < idleGarbage && h.at.Sub(before.at) >= memoryLook && h.grown(least)
}

func (h heap) grown(least uint64) bool { return h.held > least+max(idleRoom, h.live/8) }

// tendMemory trades memory for time while this process is busy, and gives it back afterwards, until ctx ends. By itself the runtime collects a
// small heap many times a second under load, and keeps twice of what is in use for good. decides says whether this process may have to run the policy.
func tendMemory(ctx context.Context, decides func() bool) {
	collected := make(chan struct{}, 1)
	watch := func() { runtime.AddCleanup(new(*int), func(c chan struct{}) { c <- struct{}{} }, collected) }
	watch()
	before, least, set := readHeap(), uint64(0), 100
	for {
		wait := memoryRest
		if before.grown(least) {
			wait = memoryLook
		}
		select {
		case <-ctx.Done():
			return
		case <-collected:
			watch()
		case <-time.After(wait):
		}
		h := readHeap()
		percent, release := h.advice(before, least, decides())
		if percent != set {
			set = percent
			debug.SetGCPercent(percent)
		}
		if release {
			if h.held > least+busyRoom/4 {
				runtime.GC() // pools lose what busy times left in them with the second collection, and stacks halve with each
			}
			debug.FreeOSMemory()
			h = readHeap()
			least = h.held
		}
		before = h
	}
}
