package fencing

import (
	"cmp"
	"time"
)

// UntilOff is how long the device may take at most until the target is off: the question whether it knows the target,
// and switching off. timeout counts for operations that have none of their own.
func (d *Device) UntilOff(target string, timeout time.Duration) time.Duration {
	sum := cmp.Or(d.Off.or(d.Reboot).Timeout, timeout)
	if k, _ := d.Knows(target); k == Ask {
		sum += cmp.Or(d.tries(d.question()).Timeout, timeout)
	}
	return sum
}

// BaseDelay is the fixed part of the delay before the target is fenced.
func (d *Device) BaseDelay(target string) time.Duration { return d.delay(target, 0) }

// Longest is how long the device may take at most until it has confirmed that the target is off, or is given up: its delay, when it is the
// first that is tried; UntilOff; and the question whether the target is off.
func (d *Device) Longest(target string, timeout time.Duration, first bool) time.Duration {
	if d.Elapsed > 0 {
		return d.Elapsed
	}
	sum := d.UntilOff(target, timeout)
	if d.Verifies {
		sum += cmp.Or(d.Status.Timeout, timeout)
	}
	if first {
		sum += max(d.BaseDelay(target), d.DelayMax)
	}
	return sum
}
