package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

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

	// Disk is a shared block device on which others leave this node the message that it has to end, or up to three with commas
	// between them; "" = none. Slot is the name of its slot; "" = the short host name.
	Disk string `toml:"disk"`
	Slot string `toml:"slot"`

	// Sbd says that device and disk are those of sbd, which "crm migrate" hands over. Neither is touched while sbd has them.
	Sbd bool `toml:"sbd"`

	time      time.Duration
	moreDisks int // beside the first
}

// softwareWatchdog is the device of machines that have none.
const softwareWatchdog = "software"

func (c *WatchdogConfig) validate(name string) error {
	if c.Device == "" {
		if c.Time != "" || len(c.Reset) > 0 || c.Disk != "" || c.Sbd {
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
	if c.Disk != "" {
		paths, err := disk.Paths(c.Disk)
		if err != nil {
			return fmt.Errorf("%s: watchdog: disk: %w", name, err)
		}
		c.moreDisks = len(paths) - 1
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
	open := func() (watchdog.Device, error) {
		dev, err := c.open(p, launcher)
		return backed{dev, back}, err
	}
	k := watchdog.NewKeeper(c.time, open, func(text string, err error) { log.Error(text, "error", err) })
	if c.Disk != "" { // armed all the same, one of two nodes would be reset again and again
		k.Unallowed = fmt.Errorf("the slot of this node on the shared disk %s has not been read", c.Disk)
	}
	if _, _, armed := p.readWatchdogNote(); armed {
		if err := k.Arm(); err != nil {
			log.Error("the watchdog of the daemon that was killed is not armed again", "error", err)
		}
	}
	return k
}

// open arms the device, with the note for its backstop.
func (c *WatchdogConfig) open(p Paths, launcher *subprocess.Launcher) (watchdog.Device, error) {
	note := watchdog.Note{Boot: machineBoot(), Reset: c.Reset, Kernel: c.Device != softwareWatchdog}
	noted := func(open func() watchdog.Device) (watchdog.Device, error) {
		return watchdog.Noted(open, p.watchdogNote(), note, c.time)
	}
	if !note.Kernel {
		return noted(func() watchdog.Device {
			return watchdog.NewSoft(c.time, launcher.EndAll, func() { resetOnce(p, note) })
		})
	}
	if _, _, armed := p.readWatchdogNote(); armed {
		return noted(func() watchdog.Device { return watchdog.Inherit(c.Device, c.time) })
	}
	kernel, err := watchdog.Open(c.Device, c.time) // first: a note without a device would reset the machine
	if err != nil {
		return nil, err
	}
	dev, err := noted(func() watchdog.Device { return kernel })
	if err != nil {
		return nil, errors.Join(err, kernel.Disarm())
	}
	return dev, nil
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
			go log.Error("another node has left the message that this one has to end", "message", int(m), "from", from)
			c.endMachine(p, keeper, launcher.EndAll, m == disk.Off, log)
		},
		Say: func(err error) {
			if err != nil {
				log.Error("the shared disk cannot be read", "error", err)
			} else {
				log.Info("the shared disk can be read again")
			}
		}}, nil
}

// feedWatchdog tells the runner until when it may feed, and the node that the watchdog is armed. With 0 it disarms.
func (d *instance) feedWatchdog(until time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), d.config.Watchdog.time)
	defer cancel()
	d.feeding.Lock()
	defer d.feeding.Unlock()
	switch err := d.client.FeedWatchdog(ctx, until); {
	case until == 0:
		if err != nil {
			d.log.Error("the watchdog stays armed", "error", err)
		}
		d.unarmed.Store(nil)
		d.loop.post(func() { d.loop.n.WatchdogDisarmed(d.loop.now(), time.Now()) })
	case err != nil:
		if text := err.Error(); d.unarmed.Swap(&text) == nil { // once: it is tried again and again
			d.log.Error("the watchdog is not armed: this node does not fence itself", "error", err)
		}
	default:
		d.unarmed.Store(nil)
		d.loop.post(func() { d.loop.n.WatchdogArmed(d.loop.now(), time.Now()) })
	}
}
