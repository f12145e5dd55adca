package disk

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// MaxDevices is the largest number of devices that a node watches.
const MaxDevices = 3

// separator stands between two absolute paths. sbd's settings have a semicolon there, and fence_sbd has a comma.
var separator = regexp.MustCompile(`\s*[;,]\s*/`)

// Paths splits a list of devices.
func Paths(list string) ([]string, error) {
	paths := strings.Split(separator.ReplaceAllString(strings.TrimRight(list, ";, "), "\x00/"), "\x00")
	if len(paths) > MaxDevices {
		return nil, fmt.Errorf("%d shared disks are named, and at most %d are supported", len(paths), MaxDevices)
	}
	for i, path := range paths {
		if path == "" {
			return nil, errors.New("the path of a shared disk is missing")
		}
		if slices.Contains(paths[:i], path) {
			return nil, fmt.Errorf("the shared disk %s is named twice", path)
		}
	}
	return paths, nil
}

// WriteQuorum is on how many of a node's devices a message must stand.
func WriteQuorum(devices int) int { return devices/2 + 1 }

// readQuorum is how many of its devices a node must read. One of them then has each message that stands on a write quorum.
func readQuorum(devices int) int { return devices - WriteQuorum(devices) + 1 }

// outcome is what came of work on one device.
type outcome[T any] struct {
	value T
	err   error
}

// onEach opens the devices and works on all at once, so that one that hangs holds up no other.
func onEach[T any](paths []string, work func(path string, d *Device) (T, error)) <-chan outcome[T] {
	out := make(chan outcome[T], len(paths))
	for _, path := range paths {
		go func() {
			var o outcome[T]
			var d *Device
			if d, o.err = Open(path); o.err == nil {
				o.value, o.err = work(path, d)
				o.err = errors.Join(o.err, d.Close())
			}
			out <- o
		}()
	}
	return out
}

// Reachable returns the nodes that have a slot on a majority of the devices, or an error if no majority can be read.
func Reachable(paths []string) (nodes []string, err error) {
	answers := onEach(paths, func(_ string, d *Device) ([]string, error) { return d.Names() })
	count, read := map[string]int{}, 0
	for range paths {
		a := <-answers
		if a.err != nil {
			err = errors.Join(err, a.err)
			continue
		}
		read++
		for _, name := range a.value {
			if count[name]++; name != "" && count[name] == WriteQuorum(len(paths)) {
				nodes = append(nodes, name)
			}
		}
		if read >= WriteQuorum(len(paths)) && len(nodes) == len(count)-min(1, count[""]) {
			return nodes, nil // the remaining devices may hang
		}
	}
	if read >= WriteQuorum(len(paths)) {
		return nodes, nil
	}
	return nil, err
}

// Send leaves a message on enough devices for a node that watches so many. It returns how long to wait for the effect.
func Send(paths []string, watched int, node string, m Message, from string) (wait time.Duration, err error) {
	type delivery struct {
		path string
		slot int
		wait time.Duration
	}
	answers := onEach(paths, func(path string, d *Device) (delivery, error) {
		slot, err := d.Slot(node, false)
		if err != nil {
			return delivery{}, fmt.Errorf("%s: %w", path, err) // a node that does not watch the device would not end
		}
		return delivery{path, slot, d.MsgWait}, d.Leave(slot, m, from)
	})
	// If the node watches fewer devices than are named, each one with a slot of it may be among those.
	all := watched < len(paths)
	var written []string
	slots := map[string]int{}
	for range paths {
		a := <-answers
		switch {
		case a.err == nil:
			written, slots[a.value.path], wait = append(written, a.value.path), a.value.slot, max(wait, a.value.wait)
		case all && !errors.Is(a.err, errNoSlot):
			return 0, a.err
		default:
			err = errors.Join(err, a.err)
		}
		if !all && len(written) == WriteQuorum(watched) {
			break
		}
	}
	switch {
	case len(written) < WriteQuorum(watched):
		return 0, errors.Join(err, fmt.Errorf("the message stands on %d of the %d shared disks of %s, and %d are needed", len(written), watched, node, WriteQuorum(watched)))
	case watched == 1:
		return wait, nil
	}
	// A node clears a device that it sees for the first time since its boot, and then reads the others. So the message counts only if
	// it still stands on each device after it was written to the last one.
	checks := onEach(written, func(path string, d *Device) (bool, error) {
		now, _, err := d.Message(slots[path])
		return now.Ends(), err
	})
	for range written {
		if c := <-checks; c.err != nil || !c.value {
			return 0, errors.Join(c.err, fmt.Errorf("the message for %s cannot be read back", node))
		}
	}
	return wait, nil
}
