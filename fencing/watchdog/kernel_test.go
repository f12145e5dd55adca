package watchdog

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A file stands for the device, and shows what was written to it.
func TestKernel(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name       string
		seconds    int
		refuses    uint   // this request
		takes      uint32 // seconds
		pretimeout int    // 0 = it is not armed
	}{
		{"as asked", 20, 0, 20, 5},
		{"short time", 3, 0, 3, 1},
		{"resets sooner", 20, 0, 16, 5},
		{"without a pre-timeout", 20, unix.WDIOC_SETPRETIMEOUT, 20, 5},
		{"resets later", 20, 0, 30, 0},
		{"fixed time", 20, unix.WDIOC_SETTIMEOUT, 20, 0},
		{"does not tell its time", 20, unix.WDIOC_GETTIMEOUT, 0, 0},
	} {
		path := filepath.Join(t.TempDir(), "watchdog")
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		asked := map[uint]int{}
		answer := func(request uint) error {
			if request == tc.refuses {
				return unix.EOPNOTSUPP
			}
			return nil
		}
		d, err := openKernel(path, time.Duration(tc.seconds)*time.Second,
			func(_ int, request uint, value int) error { asked[request] = value; return answer(request) },
			func(_ int, request uint) (uint32, error) { return tc.takes, answer(request) })
		want, written := map[uint]int{unix.WDIOC_SETTIMEOUT: tc.seconds}, "V" // one that is refused must not reset the machine
		if tc.pretimeout > 0 {
			want[unix.WDIOC_SETPRETIMEOUT], written = tc.pretimeout, "\x00V"
			if err != nil || d.Feed() != nil || d.Disarm() != nil {
				t.Fatalf("%s: it cannot be armed, fed and disarmed: %v", tc.name, err)
			}
		} else if err == nil {
			t.Errorf("%s: it is armed", tc.name)
		}
		if got, _ := os.ReadFile(path); !maps.Equal(asked, want) || string(got) != written {
			t.Errorf("%s: requests %v, written %q; want %v, %q", tc.name, asked, got, want, written)
		}
	}
}
