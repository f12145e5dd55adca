package raftlog

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/crm/store/replica"
)

// fillDisk appends to a file until its file system is full, as the audit log would.
func fillDisk(t *testing.T, name string) {
	t.Helper()
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	for block := make([]byte, 64<<10); err == nil; {
		_, err = f.Write(block)
	}
	if cerr := f.Close(); !errors.Is(err, unix.ENOSPC) || cerr != nil {
		t.Fatalf("fill the disk: %v, %v", err, cerr)
	}
}

// Another writer takes every block of the disk that becomes free. The log takes entries and snapshots all the same, also
// after it was opened again.
func TestReserve(t *testing.T) {
	disk := t.TempDir()
	if err := unix.Mount("none", disk, "tmpfs", 0, "size=32m"); err != nil {
		t.Skipf("a small file system needs root: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(disk, unix.MNT_DETACH) })
	dir := filepath.Join(disk, "log")
	l, err := Create(dir, Identity{ClusterID: "c", NodeID: 1, RaftID: 1}, replica.Founding(1, []byte("state")), Options{})
	if err != nil {
		t.Fatal(err)
	}
	conf := &raftpb.ConfState{Voters: []uint64{1}}
	for index := uint64(2); index < 130; index++ {
		if index > 2 { // the first save makes the reserve
			fillDisk(t, filepath.Join(disk, "audit"))
		}
		s := replica.Save{
			Entries:   []*raftpb.Entry{{Index: new(index), Term: new(uint64(1)), Data: make([]byte, 64<<10)}},
			HardState: &raftpb.HardState{Term: new(uint64(1)), Commit: new(index)}, Applied: index, ConfState: conf,
		}
		if index%20 == 1 {
			s.Snapshot = &raftpb.Snapshot{Data: make([]byte, index<<10),
				Metadata: &raftpb.SnapshotMetadata{Index: new(index - 1), Term: new(uint64(1)), ConfState: conf}}
			s.CompactTo = index - 1
		}
		if err := l.Save(s); err != nil {
			t.Fatalf("entry %d: %v", index, err)
		}
		if index == 30 {
			if err := l.Close(); err != nil || !HasReserve(dir) {
				t.Fatalf("Close() = %v, HasReserve() = %v", err, HasReserve(dir))
			}
			if l, err = Open(dir, Options{}); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}
