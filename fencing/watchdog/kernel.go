package watchdog

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// kernel is a device as in Documentation/watchdog/watchdog-api.rst: opening it starts it, every write feeds it, and it
// runs on after a close unless "V" was written last ("magic close") and the driver allows to stop it. A close that
// leaves it running feeds it once more, also the one at the death of a process.
type kernel struct {
	path    string
	seconds int
	driver  driver
	file    *os.File // nil = closed, and running
	checked bool     // this process has set its times and read them back
}

// driver is the ioctl interface of a watchdog.
type driver interface {
	support(fd int) (identity string, options uint32, err error)
	set(fd int, request uint, seconds int) error
	get(fd int, request uint) (int, error)
	// nowayout reports whether the watchdog is known to run on whatever is done to it.
	nowayout(fd int) bool
	// ipmiAction is what the IPMI watchdog does when its time is over; "" = that is not known.
	ipmiAction() string
}

// Open arms a watchdog of the kernel, such as /dev/watchdog, if it can be relied on to reset the machine after t.
func Open(path string, t time.Duration) (Device, error) { return openKernel(path, t, ioctls{}) }

func openKernel(path string, t time.Duration, drv driver) (Device, error) {
	d := &kernel{path: path, seconds: int(t / time.Second), driver: drv}
	if err := d.Feed(); err != nil {
		if d.file != nil {
			err = errors.Join(err, d.Disarm()) // nobody relies on it yet
		}
		return nil, err
	}
	return d, nil
}

// Inherit returns a watchdog of the kernel that an earlier process has left running. It is not touched until it is fed
// or disarmed, and never stopped because it turns out to be unfit: the others rely on it.
func Inherit(path string, t time.Duration) Device {
	return &kernel{path: path, seconds: int(t / time.Second), driver: ioctls{}}
}

func (d *kernel) open() error {
	if d.file != nil {
		return nil
	}
	f, err := os.OpenFile(d.path, os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("watchdog: %w", err)
	}
	d.file = f
	return nil
}

// knownTimes says, by the identity of a driver, which times it takes.
var knownTimes = map[string]string{
	"z Watchdog": "diag288 needs 15 s or more",
	"iTCO_wdt":   "some chipsets need from 5 to 76 s",
}

// configure sets the times of the open device, and checks by its own answers that it does what the node will report.
func (d *kernel) configure() error {
	fd := int(d.file.Fd())
	identity, options, err := d.driver.support(fd)
	if err == nil && identity == ipmiIdentity {
		if err := d.prepareIPMI(fd); err != nil {
			return err
		}
		options = ipmiOptions
	}
	switch {
	case err != nil:
		return fmt.Errorf("it does not say what it supports: %w", err)
	case options&unix.WDIOF_ALARMONLY != 0:
		return errors.New("it only raises an alarm, and resets nothing")
	case options&unix.WDIOF_MAGICCLOSE == 0 && !d.driver.nowayout(fd):
		return errors.New("it would stop when the daemon is killed: load its driver with nowayout=1")
	}
	if options&unix.WDIOF_SETTIMEOUT != 0 {
		if err := d.driver.set(fd, unix.WDIOC_SETTIMEOUT, d.seconds); err != nil {
			return fmt.Errorf("it does not take a time of %d s (%s): %w", d.seconds, cmp.Or(knownTimes[identity], "set another one"), err)
		}
	}
	early := 0
	if options&unix.WDIOF_PRETIMEOUT != 0 {
		early = d.setPretimeout(fd)
	}
	timeout, err := d.driver.get(fd, unix.WDIOC_GETTIMEOUT)
	switch {
	case err != nil:
		return fmt.Errorf("it does not tell its time: %w", err)
	case timeout > d.seconds:
		return fmt.Errorf("it resets after %d s, not %d s: set a time that it can keep", timeout, d.seconds)
	case feeds*(timeout-early) < 2*d.seconds: // one keepalive may come late
		return fmt.Errorf("it acts after %d s (timeout %d s, pre-timeout %d s), which is too soon for a time of %d s: set another one",
			timeout-early, timeout, early, d.seconds)
	}
	return nil
}

// setPretimeout has the kernel say where it hangs shortly before the reset, and returns how many seconds before that
// is. A pre-timeout usually ends in a panic, so one that the driver makes longer (HPE's always has 9 s) is switched off.
func (d *kernel) setPretimeout(fd int) int {
	want := max(d.seconds/4, 1)
	got := 0
	for _, seconds := range []int{want, 0} {
		_ = d.driver.set(fd, unix.WDIOC_SETPRETIMEOUT, seconds) // what counts is what it says afterwards
		var err error
		if got, err = d.driver.get(fd, unix.WDIOC_GETPRETIMEOUT); err == nil && got <= want {
			break
		}
	}
	return got
}

// Feed implements Device.
func (d *kernel) Feed() error {
	if err := d.open(); err != nil {
		return err
	}
	if !d.checked {
		if err := d.configure(); err != nil {
			return fmt.Errorf("watchdog %s: %w", d.path, err)
		}
		d.checked = true
	}
	_, err := d.file.Write([]byte{0})
	return err
}

// FeedLast implements Device. It closes the file now, so that the end of this process cannot feed the device later.
func (d *kernel) FeedLast() error {
	if err := d.Feed(); err != nil {
		return err
	}
	return d.close()
}

// Disarm implements Device.
func (d *kernel) Disarm() error {
	if err := d.open(); err != nil {
		return err
	}
	if _, err := d.file.WriteString("V"); err != nil {
		return err
	}
	return d.close()
}

func (d *kernel) close() error {
	f := d.file
	d.file = nil
	return f.Close()
}

// ioctls is the driver of a real device.
type ioctls struct{}

func (ioctls) ipmiAction() string { return IPMI("/sys", "action") }

func (ioctls) support(fd int) (string, uint32, error) {
	info, err := unix.IoctlGetWatchdogInfo(fd)
	if err != nil {
		return "", 0, err
	}
	return unix.ByteSliceToString(info.Identity[:]), info.Options, nil
}

func (ioctls) set(fd int, request uint, seconds int) error {
	return unix.IoctlSetPointerInt(fd, request, seconds)
}

func (ioctls) get(fd int, request uint) (int, error) {
	seconds, err := unix.IoctlGetUint32(fd, request)
	return int(seconds), err
}

// miscMajor is the major number of /dev/watchdog, which is another name of /dev/watchdog0.
const miscMajor = 10

func (ioctls) nowayout(fd int) bool {
	var st unix.Stat_t
	if unix.Fstat(fd, &st) != nil {
		return false
	}
	dir := "/sys/class/watchdog/watchdog0"
	if major := unix.Major(st.Rdev); major != miscMajor {
		dir = fmt.Sprintf("/sys/dev/char/%d:%d", major, unix.Minor(st.Rdev))
	}
	text, _ := os.ReadFile(filepath.Join(dir, "nowayout")) // without the file nothing is known
	return strings.TrimSpace(string(text)) == "1"
}
