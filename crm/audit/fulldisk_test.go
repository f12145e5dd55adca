package audit

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// The disk that has torn the tail of the log is still full at the next start. The log opens, and is whole once there is room.
func TestOpen_DiskFull(t *testing.T) {
	t.Parallel()
	disk := t.TempDir()
	if err := unix.Mount("none", disk, "tmpfs", 0, "size=64k"); err != nil {
		t.Skipf("a small file system needs root: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(disk, unix.MNT_DETACH) })
	filler, d := filepath.Join(disk, "filler"), filepath.Join(disk, "audit")
	if err := os.WriteFile(filler, make([]byte, 32<<10), 0o600); err != nil {
		t.Fatal(err)
	}
	l := open(t, Config{Dir: d})
	var err error
	for err == nil {
		_, err = l.Append("config-write", nil, false)
	}
	if !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("Append() = %v, want no space", err)
	}
	_ = l.Close()

	l = open(t, Config{Dir: d})
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	head, err := l.Append("config-write", nil, true)
	if err := errors.Join(err, l.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := Verify(d, Expect{Heads: []Head{head}}); err != nil {
		t.Errorf("Verify() = %v", err)
	}
}
