package runner

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

// After a boot with a full disk the runner starts and stops resources without copies of their agents. If its records in /run
// are lost then, it does not take that for another boot.
func TestStarted_FullDisk(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	if err := syscall.Mount("none", l.path("copies"), "tmpfs", 0, "size=64k,mode=700"); err != nil {
		t.Skipf("a small file system needs root: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(l.path("copies"), syscall.MNT_DETACH) })
	// Blocks that have no name are out of the runner's reach, as are those of other programs.
	filler := must(os.Create(l.path("copies/filler")))
	t.Cleanup(func() { _ = filler.Close() })
	if err := os.Remove(filler.Name()); err != nil {
		t.Fatal(err)
	}
	fill := func() {
		t.Helper()
		if _, err := filler.Write(make([]byte, 128<<10)); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("Write() = %v, want a full disk", err)
		}
	}
	l.write("copies/"+bootFile, l.boot, 0o600)
	fill()

	l.boot = "2"
	l.restart()
	fill()
	l.want("start", l.ask("start", addr("10.1")), 0, "10.1")
	l.want("stop", stop(l), 0)

	asked := false
	l.earlier = func() ([]string, error) {
		asked = true
		return nil, nil
	}
	if err := os.RemoveAll(l.path("run")); err != nil {
		t.Fatal(err)
	}
	l.restart()
	if !asked {
		t.Error("a runner without records does not ask what ran before it in this boot")
	}
}
