package watchdog

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// kernel is a device as in Documentation/watchdog/watchdog-api.rst: opening it starts it, every write feeds it, and it
// runs on after a close unless "V" was written last ("magic close") and the driver allows to stop it.
type kernel struct{ file *os.File }

// Open arms a watchdog of the kernel, such as /dev/watchdog.
func Open(path string, t time.Duration) (Device, error) {
	return openKernel(path, t, unix.IoctlSetPointerInt, unix.IoctlGetUint32)
}

func openKernel(path string, t time.Duration, set func(fd int, request uint, value int) error, get func(fd int, request uint) (uint32, error)) (Device, error) {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return nil, fmt.Errorf("watchdog: %w", err)
	}
	d, fd, seconds := &kernel{f}, int(f.Fd()), int(t/time.Second)
	if err := set(fd, unix.WDIOC_SETTIMEOUT, seconds); err != nil {
		_ = d.Disarm()
		return nil, fmt.Errorf("watchdog %s does not take a time of %d s: %w", path, seconds, err)
	}
	// A device may take another time than it was asked for.
	if took, err := get(fd, unix.WDIOC_GETTIMEOUT); err != nil || int(took) > seconds {
		_ = d.Disarm()
		return nil, fmt.Errorf("watchdog %s resets after %d s, not %d s: set a time that it can keep (%v)", path, took, seconds, err)
	}
	// So many seconds before the reset the kernel says where it hangs. Few devices have it; the reset does not depend on it.
	_ = set(fd, unix.WDIOC_SETPRETIMEOUT, max(seconds/4, 1))
	return d, nil
}

// Feed implements Device.
func (d *kernel) Feed() error {
	_, err := d.file.Write([]byte{0})
	return err
}

// Disarm implements Device.
func (d *kernel) Disarm() error {
	if _, err := d.file.Write([]byte("V")); err != nil {
		return err
	}
	return d.file.Close()
}
