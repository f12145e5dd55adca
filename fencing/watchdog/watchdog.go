// Package watchdog resets this machine when nobody says in time that it may go on. A [Keeper] feeds a [Device] for as long as it is
// allowed to by FeedUntil, and not a moment longer: when the node process, its loop, its storage or its cluster is gone, the permission
// ends by itself, and the device resets the machine.
//
// Devices are the kernel's watchdogs ([Open]) and, for machines without one, a supervisor ([Soft]) that ends what agents have
// started and then resets the machine. Whether the node may go on is decided by crm/node.
//
// Times are those of CLOCK_BOOTTIME, which all processes of a machine share, and which runs on while it is suspended.
package watchdog

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Device resets the machine unless it is fed.
type Device interface {
	// Feed begins the time anew.
	Feed() error
	// FeedLast is Feed for when no more may be allowed: nothing but another Feed begins the time anew after it.
	FeedLast() error
	// Disarm stops it. An error means that it may still run.
	Disarm() error
}

// feeds is how often a device is fed in its time.
const feeds = 5

// Limits of the time of a watchdog. Kernel watchdogs count whole seconds; below three a busy machine would reset itself.
const (
	MinTime = 3 * time.Second
	MaxTime = 5 * time.Minute
)

// Keeper feeds a device while it may. It is safe for concurrent use.
type Keeper struct {
	// Unallowed, when set before the first use, is why the device is not armed unless Allow has given a permission that still holds.
	Unallowed error

	time time.Duration
	open func() (Device, error)
	now  func() time.Duration
	say  func(text string, err error)

	mu    sync.Mutex // guards what follows
	dev   Device     // nil = not armed
	until time.Duration
	other time.Duration // as until, by Allow
	ended bool          // see Starve
}

// NewKeeper makes a keeper of a device that is opened, and by that armed, with the first permission. say is told of what went
// wrong, and of the moment from which the device is not fed any more.
func NewKeeper(t time.Duration, open func() (Device, error), say func(text string, err error)) *Keeper {
	return &Keeper{time: t, open: open, now: Now, say: say}
}

// Now is the time by which permissions are given.
func Now() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		panic(fmt.Sprintf("CLOCK_BOOTTIME: %v", err)) // every Linux that Go runs on has it
	}
	return time.Duration(ts.Nano())
}

// FeedUntil lets the device be fed until then, and arms it if it is not. Without an error it is armed.
func (k *Keeper) FeedUntil(until time.Duration) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.ended {
		return errors.New("this machine is about to be reset")
	}
	if k.now() >= until {
		return errors.New("the permission to send the watchdog a keepalive came too late")
	}
	if k.Unallowed != nil && (k.other == 0 || k.dev == nil && k.now() >= k.other) {
		return k.Unallowed
	}
	if err := k.arm(); err != nil {
		return err
	}
	k.until = max(k.until, until) // permissions may overtake each other
	return k.feedDevice()
}

// feedDevice feeds the device while there is a permission, and tells it when that ends before the next keepalive is due.
func (k *Keeper) feedDevice() error {
	if k.now()+k.time/feeds >= max(k.until, k.other) {
		return k.dev.FeedLast()
	}
	return k.dev.Feed()
}

// Starve ends all feeding for good, so that the device resets the machine if nothing else does.
func (k *Keeper) Starve() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.ended = true
}

// Armed reports whether the device runs.
func (k *Keeper) Armed() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.dev != nil
}

// Arm arms the device without a permission to feed it: the machine is reset unless one comes in time.
func (k *Keeper) Arm() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.arm()
}

func (k *Keeper) arm() error {
	if k.dev != nil {
		return nil
	}
	dev, err := k.open()
	if err == nil {
		k.dev = dev
	}
	return err
}

// Allow lets the device be fed until then as well, for another reason. It does not arm it.
func (k *Keeper) Allow(until time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.other = until
}

// Disarm stops the device, after the node has stopped all that it ran.
func (k *Keeper) Disarm() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.dev == nil {
		return nil
	}
	err := k.dev.Disarm()
	if err == nil {
		k.dev = nil
	}
	return err
}

// Run feeds until ctx ends. It does not disarm: who ends without Disarm is reset.
func (k *Keeper) Run(ctx context.Context) {
	tick := time.NewTicker(k.time / feeds)
	defer tick.Stop()
	hungry := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			hungry = k.feed(hungry)
		}
	}
}

// feed feeds if that is allowed; it reports whether it was not, which is said once.
func (k *Keeper) feed(hungry bool) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.dev == nil {
		return false
	}
	if !k.ended && k.now() < max(k.until, k.other) {
		if err := k.feedDevice(); err != nil {
			k.say("the watchdog did not take a keepalive", err)
		}
		return false
	}
	if !hungry {
		k.say(fmt.Sprintf("the cluster has not counted on this node for too long, or it hangs: the watchdog gets no more keepalives and resets this machine within %v", k.time), nil)
	}
	return true
}
