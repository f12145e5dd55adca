package raftlog

import (
	"runtime"
	"testing"
	"weak"

	"go.etcd.io/raft/v3/raftpb"
)

// Large entries after many small ones find room in the array of the cache, which must not keep them all.
func TestCache_LetsGo(t *testing.T) {
	const limit = 1 << 20
	v := &view{cache: make([]*raftpb.Entry, 0, 1000)}
	var all []weak.Pointer[raftpb.Entry]
	for range 100 {
		e := &raftpb.Entry{Data: make([]byte, limit/10)}
		all = append(all, weak.Make(e))
		v.push(e, 0, limit)
	}
	runtime.GC()
	kept := 0
	for _, p := range all {
		kept += len(p.Value().GetData())
	}
	if kept < v.bytes/2 || kept > limit+limit/8 {
		t.Errorf("%d bytes are in memory for a cache of %d entries, want about %d", kept, len(v.cache), limit)
	}
	runtime.KeepAlive(v)
}
