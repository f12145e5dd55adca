package watchdog

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"
	"time"

	"github.com/quorate/quorate/crm/base/atomicfile"
)

// The others rely on a watchdog also when the daemon is killed, stands still or cannot start again. A Soft ends with its process; one of the
// kernel is fed once more by that end, and does not count the time in which a virtual machine is paused. So each
// keeps a note of its deadline in a file, and a backstop in another process does its work when that has passed. The file has the
// deadline, in 8 bytes, and then the Note as JSON. It is there while the watchdog is armed.

// Note says what the backstop does. It does not read the configuration, which may be another one by then.
type Note struct {
	Boot   string   // of the machine
	Reset  []string // the program in place of the kernel's reset
	Kernel bool     `json:",omitempty"` // the watchdog is one of the kernel
}

const (
	// backstopLead is how long before the deadline the backstop begins: later than a Soft that works, and in time.
	backstopLead = endLimit / 2
	// backstopLook is how soon it notices that the watchdog was disarmed.
	backstopLook = time.Second
)

// ReadNote gives the note and its deadline. There is none unless it was made in this boot.
func ReadNote(path, boot string) (n Note, deadline time.Duration, ok bool) {
	data, err := os.ReadFile(path)
	if err != nil || len(data) < 8 || json.Unmarshal(data[8:], &n) != nil || n.Boot != boot {
		return Note{}, 0, false
	}
	return n, time.Duration(binary.BigEndian.Uint64(data)), true
}

// noted is a device with a note.
type noted struct {
	Device
	path string
	file *os.File
	time time.Duration
}

// Noted writes the note for a device that resets after t, and keeps it. The deadline of an earlier process stays until the device is fed.
func Noted(open func() Device, path string, n Note, t time.Duration) (Device, error) {
	_, deadline, armed := ReadNote(path, n.Boot)
	if !armed {
		deadline = Now() + t
	}
	text, err := json.Marshal(n)
	if err != nil {
		return nil, err
	}
	if err := atomicfile.Write(path, 0o600, binary.BigEndian.AppendUint64(nil, uint64(deadline)), text); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return nil, err
	}
	return &noted{open(), path, f, t}, nil
}

// Feed implements Device.
func (d *noted) Feed() error { return d.renew(d.Device.Feed) }

// FeedLast implements Device.
func (d *noted) FeedLast() error { return d.renew(d.Device.FeedLast) }

// renew moves the deadline and feeds the device. It takes no new room, so a full file system does not matter.
func (d *noted) renew(feed func() error) error {
	_, err := d.file.WriteAt(binary.BigEndian.AppendUint64(nil, uint64(Now()+d.time)), 0)
	return errors.Join(err, feed())
}

// Disarm implements Device.
func (d *noted) Disarm() error {
	if err := os.RemoveAll(d.path); err != nil {
		return err
	}
	return errors.Join(d.Device.Disarm(), d.file.Close())
}

// Backstop returns when the note is gone, or after it has called end and reset as a Soft does. read is ReadNote, and now is Now.
func Backstop(read func() (Note, time.Duration, bool), now func() time.Duration, end func(), reset func(Note)) {
	for late := false; ; {
		n, deadline, armed := read()
		left := deadline - backstopLead - now()
		switch {
		case !armed:
			return
		case left > 0:
			late = false
			time.Sleep(min(left, backstopLook))
		case !late:
			late = true // it is read again: Linux does not promise that a read sees all or nothing of a write
			time.Sleep(time.Millisecond)
		default:
			expire(backstopLead-time.Millisecond, end, func() { reset(n) })
			return
		}
	}
}
