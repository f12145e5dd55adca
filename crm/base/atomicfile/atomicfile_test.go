package atomicfile

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func content(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	must(t, err)
	return string(data)
}

func TestWrite_ReplacesLinkAndSetsMode(t *testing.T) {
	t.Chdir(t.TempDir())
	name := strings.Repeat("n", 255)
	must(t, os.WriteFile("target", []byte("other"), 0o600))
	must(t, os.Symlink("target", name))
	must(t, WriteDurably(name, 0o666, []byte("one "), []byte("two")))
	info, err := os.Lstat(name)
	must(t, err)
	if info.Mode() != 0o666 || content(t, name) != "one two" || content(t, "target") != "other" {
		t.Errorf("mode %v, content %q, and in the link's target %q", info.Mode(), content(t, name), content(t, "target"))
	}
	if err := Write("missing/file", 0o600); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Write() into no folder = %v", err)
	}
}

// The old content stays until the new one is on the disk, and a failure leaves nothing behind.
func TestWriteIn_SyncFails(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "file")
	must(t, Write(name, 0o600, []byte("old")))
	root, err := os.OpenRoot(dir)
	must(t, err)
	defer func() { must(t, root.Close()) }()
	broken := errors.New("broken")
	err = WriteIn(root, "file", 0o600, func(f *os.File) error {
		if !IsTemporary(filepath.Base(f.Name())) {
			t.Errorf("%s is not known as temporary", f.Name())
		}
		return broken
	}, []byte("new"))
	left, _ := os.ReadDir(dir)
	if !errors.Is(err, broken) || content(t, name) != "old" || len(left) != 1 {
		t.Errorf("WriteIn() = %v, and leaves %q among %v", err, content(t, name), left)
	}
}

func TestWrite_Concurrently(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	var group sync.WaitGroup
	for writer := range byte(4) {
		group.Go(func() {
			for range 30 {
				half := bytes.Repeat([]byte{writer}, 1000)
				err := Write(name, 0o600, half, half)
				got, readErr := os.ReadFile(name)
				if err != nil || readErr != nil || len(got) != 2000 || bytes.Count(got, got[:1]) != 2000 {
					t.Errorf("a mixed or cut file of %d bytes: %v, %v", len(got), err, readErr)
				}
			}
		})
	}
	group.Wait()
}
