package watchdog

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// fakeDriver answers as drivers do that cannot keep every time.
type fakeDriver struct {
	identity   string
	action     string // of IPMI
	least      int    // timeout that it takes
	flags      uint32
	noWayOut   bool
	refuses    uint // this request
	fixed      int  // the timeout, whatever is set; 0 = as set
	fixedEarly int  // the same for a pre-timeout that is not 0

	timeout, early int
}

const usualFlags = unix.WDIOF_SETTIMEOUT | unix.WDIOF_MAGICCLOSE

func (d *fakeDriver) answer(request uint) error {
	if request == d.refuses {
		return unix.EOPNOTSUPP
	}
	return nil
}

func (d *fakeDriver) support(int) (string, uint32, error) {
	return d.identity, d.flags, d.answer(unix.WDIOC_GETSUPPORT)
}
func (d *fakeDriver) ipmiAction() string { return d.action }
func (d *fakeDriver) nowayout(int) bool  { return d.noWayOut }

func (d *fakeDriver) set(_ int, request uint, seconds int) error {
	switch {
	case request == d.refuses:
	case request == unix.WDIOC_SETTIMEOUT && seconds < d.least:
		return unix.EINVAL
	case request == unix.WDIOC_SETTIMEOUT:
		d.timeout = seconds
	case seconds > 0 && d.fixedEarly > 0:
		d.early = d.fixedEarly
	default:
		d.early = seconds
	}
	return d.answer(request)
}

func (d *fakeDriver) get(_ int, request uint) (int, error) {
	switch {
	case request == unix.WDIOC_GETPRETIMEOUT:
		return d.early, d.answer(request)
	case d.fixed > 0:
		return d.fixed, d.answer(request)
	}
	return d.timeout, d.answer(request)
}

// deviceFile stands for the device, and shows what was written to it since it was opened last.
func deviceFile(t *testing.T) (path string, written func() string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "watchdog")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return path, func() string {
		data, _ := os.ReadFile(path)
		return string(data)
	}
}

func TestKernel(t *testing.T) {
	t.Parallel()
	const early = usualFlags | unix.WDIOF_PRETIMEOUT
	for _, tc := range []struct {
		name       string
		seconds    int
		driver     fakeDriver
		pretimeout int
		refusal    string
	}{
		{"as asked", 20, fakeDriver{flags: early}, 5, ""},
		{"short time", 3, fakeDriver{flags: early}, 1, ""},
		{"without a pre-timeout", 20, fakeDriver{flags: usualFlags}, 0, ""},
		{"resets sooner", 20, fakeDriver{flags: early, fixed: 16}, 5, ""},
		{"fixed time that fits", 20, fakeDriver{flags: unix.WDIOF_MAGICCLOSE, fixed: 20, refuses: unix.WDIOC_SETTIMEOUT}, 0, ""},
		{"pre-timeout rounded to 9 s", 10, fakeDriver{flags: early, fixedEarly: 9}, 0, ""},
		{"9 s are little of a long time", 60, fakeDriver{flags: early, fixedEarly: 9}, 9, ""},
		{"no magic close, but nowayout", 5, fakeDriver{flags: unix.WDIOF_SETTIMEOUT, noWayOut: true}, 0, ""},
		{"pre-timeout that stays", 10, fakeDriver{flags: early, early: 9, refuses: unix.WDIOC_SETPRETIMEOUT}, 9, "acts after 1 s"},
		{"resets much sooner", 60, fakeDriver{flags: usualFlags, fixed: 16}, 0, "acts after 16 s"},
		{"resets later", 20, fakeDriver{flags: usualFlags, fixed: 30}, 0, "resets after 30 s"},
		{"refuses the time", 20, fakeDriver{flags: usualFlags, refuses: unix.WDIOC_SETTIMEOUT}, 0, "does not take a time of 20 s"},
		{"does not tell its time", 20, fakeDriver{flags: usualFlags, refuses: unix.WDIOC_GETTIMEOUT}, 0, "does not tell"},
		{"stops at a close", 5, fakeDriver{flags: unix.WDIOF_SETTIMEOUT}, 0, "nowayout=1"},
		// These answer as the drivers of Linux 6.1 do.
		{"ipmi_watchdog", 5, fakeDriver{identity: "IPMI", action: "reset", timeout: 10, early: 8}, 0, ""},
		{"ipmi_watchdog without an action", 5, fakeDriver{identity: "IPMI", action: "none"}, 0, "action=reset"},
		{"ipmi_watchdog without a BMC", 5, fakeDriver{identity: "IPMI", action: "reset", refuses: unix.WDIOC_SETPRETIMEOUT}, 0, "BMC does not answer"},
		{"iTCO_wdt, version 1", 3, fakeDriver{identity: "iTCO_wdt", flags: usualFlags, least: 5}, 0, "from 5 to 76 s"},
		{"diag288_wdt", 15, fakeDriver{identity: "z Watchdog", flags: usualFlags, least: 15}, 0, ""},
		{"diag288_wdt with the default time", 5, fakeDriver{identity: "z Watchdog", flags: usualFlags, least: 15}, 0, "needs 15 s"},
		{"alarm only", 5, fakeDriver{flags: usualFlags | unix.WDIOF_ALARMONLY}, 0, "resets nothing"},
	} {
		path, written := deviceFile(t)
		d, err := openKernel(path, time.Duration(tc.seconds)*time.Second, &tc.driver)
		want := "V" // one that is refused must not reset the machine
		switch {
		case tc.refusal == "" && err == nil:
			want, err = "\x00V", d.Disarm()
		case tc.refusal != "" && err != nil && strings.Contains(err.Error(), tc.refusal):
			err = nil
		}
		if err != nil || written() != want || tc.driver.early != tc.pretimeout {
			t.Errorf("%s: error %v, written %q, pre-timeout %d; want %q, %q, %d", tc.name, err, written(), tc.driver.early, tc.refusal, want, tc.pretimeout)
		}
	}
}

// After the last keepalive the file is closed, and the device can still be fed again or disarmed.
func TestKernel_FeedLast(t *testing.T) {
	t.Parallel()
	path, written := deviceFile(t)
	d := &kernel{path: path, seconds: 5, driver: &fakeDriver{flags: usualFlags}}
	for range 2 {
		if err := d.FeedLast(); err != nil || d.file != nil || written() != "\x00" {
			t.Fatalf("FeedLast() = %v, open %v, written %q", err, d.file != nil, written())
		}
	}
	if err := d.Disarm(); err != nil || written() != "V" {
		t.Errorf("Disarm() = %v, written %q", err, written())
	}
}

// A watchdog that an earlier process has armed is not stopped because this one cannot use it.
func TestInherit_Unfit(t *testing.T) {
	t.Parallel()
	path, written := deviceFile(t)
	if err := Inherit(path, 5*time.Second).Feed(); err == nil || written() != "" {
		t.Errorf("Feed() = %v, written %q", err, written())
	}
}
