package watchdog

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"
)

// fakeSystem notes what would have been done to the machine. No test may give a Machine the real one.
type fakeSystem struct {
	host, sysrq bool

	mu  sync.Mutex
	did []string
}

func (s *fakeSystem) note(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.did = append(s.did, what)
}

func (s *fakeSystem) onHost() bool         { return s.host }
func (s *fakeSystem) canResetAtOnce() bool { return s.sysrq }

func (s *fakeSystem) emergencyReset() error {
	if s.sysrq {
		s.note("sysrq")
	}
	return errors.New("still here")
}

func (s *fakeSystem) reboot(command int) error {
	if command == unix.LINUX_REBOOT_CMD_RESTART {
		s.note("reboot")
		return nil
	}
	s.note("off")
	time.Sleep(time.Minute) // a disk does not answer
	return nil
}

func TestMachine(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name                          string
		host, sysrq, nested, watchdog bool
		reset, off                    string // all that is tried when nothing ends the machine
	}{
		{"host", true, true, false, false, "sysrq reboot", "off sysrq reboot"},
		{"host with a watchdog", true, true, false, true, "sysrq", "off sysrq"},
		{"host without SysRq", true, false, false, false, "reboot", "off reboot"},
		{"host with a watchdog, without SysRq", true, false, false, true, "", ""},
		{"container", false, true, false, false, "reboot", "off reboot"},
		{"container with a watchdog", false, true, false, true, "reboot", "off reboot"},
		{"below a folder", true, true, true, false, "reboot", "off reboot"},
		{"below a folder, with a watchdog", true, true, true, true, "", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			sys := &fakeSystem{host: tc.host, sysrq: tc.sysrq}
			m := Machine{Nested: tc.nested, KernelWatchdog: tc.watchdog, system: sys}
			_ = m.Reset()
			if got := strings.Join(sys.did, " "); got != tc.reset {
				t.Errorf("%s: Reset() does %q, want %q", tc.name, got, tc.reset)
			}
			sys.did = nil
			began := time.Now()
			_ = m.PowerOff(2 * time.Second)
			if got := strings.Join(sys.did, " "); got != tc.off || time.Since(began) > 2*time.Second {
				t.Errorf("%s: PowerOff() does %q in %v, want %q within 2s", tc.name, got, time.Since(began), tc.off)
			}
			time.Sleep(time.Hour)
		})
	}
}
