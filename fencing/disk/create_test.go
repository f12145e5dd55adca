package disk

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// What the system's own tools have made is left as it is, unless the creation is forced.
func TestCreate_Occupied(t *testing.T) {
	t.Parallel()
	for want, command := range map[string][]string{
		"ext4": {"mkfs.ext4", "-q", "-F"},
		"swap": {"mkswap"},
	} {
		t.Run(want, func(t *testing.T) {
			if _, err := exec.LookPath(command[0]); err != nil {
				t.Skip(err)
			}
			path := device(t)
			if out, err := exec.Command(command[0], append(command[1:], path)...).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			wantOccupied(t, path, want)
		})
	}
	t.Run("a device of a cluster", func(t *testing.T) {
		path := device(t)
		if err := Create(path, 5*time.Second, false); err != nil {
			t.Fatal(err)
		}
		wantOccupied(t, path, "for fencing")
	})
	t.Run("at the end of an odd size", func(t *testing.T) {
		path, data := device(t), make([]byte, 1<<20+1536)
		copy(data[len(data)-512:], "EFI PART")
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		wantOccupied(t, path, "GPT")
	})
}

func wantOccupied(t *testing.T, path, name string) {
	t.Helper()
	before, _ := os.ReadFile(path)
	err := Create(path, 5*time.Second, false)
	if after, _ := os.ReadFile(path); !errors.Is(err, ErrOccupied) || !strings.Contains(err.Error(), name) || !bytes.Equal(before, after) {
		t.Errorf("Create() = %v, changed %v; want it refused as %s", err, !bytes.Equal(before, after), name)
	}
	if err := Create(path, 5*time.Second, true); err != nil {
		t.Errorf("forced Create() = %v", err)
	}
}

func TestCheckSize(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		size, sector int64
		want         string
	}{{256 << 10, 512, ""}, {128 << 10, 512, "needs 256 KiB"}, {1 << 20, 4096, "needs 2048 KiB"}, {2 << 20, 4096, ""}, {1 << 30, 8192, "at most 4096"}} {
		if err := checkSize(tc.size, tc.sector); (err == nil) != (tc.want == "") || err != nil && !strings.Contains(err.Error(), tc.want) {
			t.Errorf("checkSize(%d, %d) = %v, want %q", tc.size, tc.sector, err, tc.want)
		}
	}
}
