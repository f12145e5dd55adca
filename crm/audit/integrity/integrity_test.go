package integrity

import (
	"crypto/md5"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestWatch changes files as a person, a thief and a package do. Goal: each change is told once; those of a package are marked.
func TestWatch(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name, text string, mode os.FileMode) {
		t.Helper()
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	write("agents/heartbeat/IPaddr2", "one", 0o755)
	write("agents/heartbeat/Filesystem", "one", 0o755)
	write("sbin/quorated", "one", 0o755)
	write("share/SHA256SUMS", "", 0o644)
	if err := os.Symlink("quorated", filepath.Join(dir, "sbin/quorum")); err != nil {
		t.Fatal(err)
	}
	fresh := func() *Watch {
		return &Watch{Paths: []string{filepath.Join(dir, "agents"), filepath.Join(dir, "sbin/quo*")}, Store: filepath.Join(dir, "digests"),
			Manifests: []string{filepath.Join(dir, "share/SHA256SUMS")}, Packages: filepath.Join(dir, "dpkg")}
	}
	w := fresh()
	look := func(want string) {
		t.Helper()
		list, err := w.Look(time.Now())
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, c := range list {
			got += fmt.Sprintf("%s %s %v;", filepath.Base(c.Path), c.What, c.Upgraded)
		}
		if got != want {
			t.Errorf("told %q, want %q", got, want)
		}
	}
	look("")
	look("")
	write("agents/heartbeat/IPaddr2", "two", 0o755)
	write("agents/heartbeat/evil", "two", 0o755)
	w = fresh() // another process
	look("IPaddr2 was changed false;evil is new false;")
	look("")
	if err := os.Chmod(filepath.Join(dir, "agents/heartbeat/IPaddr2"), 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "agents/heartbeat/evil")); err != nil {
		t.Fatal(err)
	}
	look(fmt.Sprintf("IPaddr2 has owner %d and mode 0777, had %d and 0755 false;evil is gone false;", os.Getuid(), os.Getuid()))
	// Upgrades: of an agent by dpkg, of the daemon by an installation.
	write("agents/heartbeat/Filesystem", "three", 0o755)
	write("dpkg/resource-agents.md5sums", fmt.Sprintf("%x  %s\n", md5.Sum([]byte("three")), filepath.Join(dir, "agents/heartbeat/Filesystem")[1:]), 0o644)
	write("sbin/quorated", "three", 0o755)
	write("share/SHA256SUMS", fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte("three")), filepath.Join(dir, "sbin/quorated")), 0o644)
	look("Filesystem was changed true;quorated was changed true;quorum was changed true;")
	// One that is under way is told when it is over.
	w.Settle = time.Hour
	write("sbin/quorated", "four", 0o755)
	look("")
	w.Settle = 0
	look("quorated was changed false;quorum was changed false;")
}
