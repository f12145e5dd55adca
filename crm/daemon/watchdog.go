package daemon

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/fencing/disk"
	"github.com/quorate/quorate/fencing/watchdog"
)

// WatchdogConfig is [watchdog] of quorated.toml.
type WatchdogConfig struct {
	// Device is a watchdog of the kernel, such as /dev/watchdog, or "software"; "" = none, and nothing resets this machine.
	Device string `toml:"device"`
	// Time is after what time without food it resets; "" = 5 s. The others wait at least twice as long.
	Time string `toml:"time"`
	// Reset is a program, with its arguments, that "software" starts in place of the kernel's reset.
	Reset []string `toml:"reset"`

	// Disk is a shared block device on which others leave this node the message that it has to end; "" = none. Slot is the name
	// of its slot; "" = the short host name.
	Disk string `toml:"disk"`
	Slot string `toml:"slot"`

	time time.Duration
}

// softwareWatchdog is the device of machines that have none.
const softwareWatchdog = "software"

func (c *WatchdogConfig) validate(name string) error {
	if c.Device == "" {
		if c.Time != "" || len(c.Reset) > 0 || c.Disk != "" {
			return fmt.Errorf("%s: watchdog: name a device, such as /dev/watchdog, or %q", name, softwareWatchdog)
		}
		return nil
	}
	if c.Device != softwareWatchdog && !filepath.IsAbs(c.Device) {
		return fmt.Errorf("%s: watchdog: device %q must be an absolute path, or %q", name, c.Device, softwareWatchdog)
	}
	if len(c.Reset) > 0 && (c.Device != softwareWatchdog || !filepath.IsAbs(c.Reset[0])) {
		return fmt.Errorf("%s: watchdog: reset is a program with an absolute path, and for the device %q only", name, softwareWatchdog)
	}
	if c.Disk != "" && !filepath.IsAbs(c.Disk) {
		return fmt.Errorf("%s: watchdog: disk %q must be an absolute path, the same on all nodes", name, c.Disk)
	}
	c.time = 5 * time.Second
	if c.Time != "" {
		ms, err := cib.ParseInterval(c.Time)
		if err != nil {
			return fmt.Errorf("%s: watchdog: time: %w", name, err)
		}
		c.time = time.Duration(ms) * time.Millisecond
	}
	if c.time < watchdog.MinTime || c.time > watchdog.MaxTime || c.time%time.Second != 0 {
		return fmt.Errorf("%s: watchdog: time %v must be whole seconds from %v to %v", name, c.time, watchdog.MinTime, watchdog.MaxTime)
	}
	return nil
}

// keeper makes what feeds the watchdog; nil = none is configured.
func (c *WatchdogConfig) keeper(p Paths, back *backstop, launcher *subprocess.Launcher, log hclog.Logger) *watchdog.Keeper {
	if c.Device == "" {
		return nil
	}
	open := func() (watchdog.Device, error) { return watchdog.Open(c.Device, c.time) }
	if c.Device == softwareWatchdog {
		open = func() (watchdog.Device, error) {
			dev, err := watchdog.Noted(func() watchdog.Device { return watchdog.NewSoft(c.time, launcher.EndAll, func() { c.resetOnce(p) }) },
				p.watchdogNote(), watchdog.Note{Boot: machineBoot(), Reset: c.Reset}, c.time)
			return backed{dev, back}, err
		}
	}
	k := watchdog.NewKeeper(c.time, open, func(text string, err error) { log.Error(text, "error", err) })
	if c.Disk != "" { // armed all the same, one of two nodes would be reset again and again
		k.Unallowed = fmt.Errorf("the slot of this node on the shared disk %s has not been read", c.Disk)
	}
	if _, _, armed := p.readWatchdogNote(); armed && c.Device == softwareWatchdog {
		if err := k.Arm(); err != nil {
			log.Error("the watchdog of the daemon that was killed is not armed again", "error", err)
		}
	}
	return k
}

// watcher makes what looks at the shared disk.
func (c *WatchdogConfig) watcher(p Paths, keeper *watchdog.Keeper, launcher *subprocess.Launcher, log hclog.Logger) (*disk.Watcher, error) {
	host, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	host, _, _ = strings.Cut(host, ".")
	// The folder is empty after a boot; where it is not, the mark has the boot in it.
	mark := filepath.Join(p.Run, "disk-watched")
	last, _ := os.ReadFile(mark)
	if err := os.WriteFile(mark, []byte(machineBoot()), 0o600); err != nil {
		return nil, err
	}
	return &disk.Watcher{Path: c.Disk, Node: cmp.Or(c.Slot, host), Watchdog: c.time, Booted: string(last) != machineBoot(), Now: watchdog.Now, Allow: keeper.Allow,
		Memo:   filepath.Join(p.runnerDir(), "disk-slot"),
		Tested: func(from string) { log.Info("a test message has come by the shared disk", "from", from) },
		End: func(m disk.Message, from string) {
			log.Error("another node has left the message that this one has to end", "message", int(m), "from", from)
			launcher.EndAll()
			if m == disk.Off && len(c.Reset) == 0 {
				_ = unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF)
			}
			c.reset()
		},
		Say: func(err error) {
			if err != nil {
				log.Error("the shared disk cannot be read", "error", err)
			} else {
				log.Info("the shared disk can be read again")
			}
		}}, nil
}

// reset resets the machine without a look back: what is not on disk yet is not written any more.
func (c *WatchdogConfig) reset() {
	for len(c.Reset) > 0 { // it has the place of the kernel's reset, also when it cannot be started at once
		if _, err := os.StartProcess(c.Reset[0], c.Reset, &os.ProcAttr{}); err == nil {
			return
		}
		time.Sleep(time.Second)
	}
	_ = unix.Reboot(unix.LINUX_REBOOT_CMD_RESTART)
}

// feedWatchdog tells the runner until when it may feed, and the node that the watchdog is armed.
func (d *instance) feedWatchdog(until time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), d.config.Watchdog.time)
	defer cancel()
	switch err := d.client.FeedWatchdog(ctx, until); {
	case err != nil:
		if text := err.Error(); d.unarmed.Swap(&text) == nil { // once: it is tried again and again
			d.log.Error("the watchdog is not armed: this node does not fence itself", "error", err)
		}
	case until != 0:
		d.unarmed.Store(nil)
		d.loop.post(func() { d.loop.n.WatchdogArmed(d.loop.now(), time.Now()) })
	}
}
