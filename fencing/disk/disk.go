// Package disk is the poison pill: a small shared block device on which each node has a slot, and others leave it a message that it
// has to end. It is the device that people know from SBD, to the byte: those that Debian's sbd has made are read and written as they are, and
// the other way round.
//
// The form, as sbd writes it (version 2.1; numbers are big-endian, a sector is as long as the header says):
//
//	sector 0       "SBD_SBD_", version 2, number of slots, 2 bytes, sector size (4), seconds of watchdog, allocate, loop and
//	               msgwait (4 each), minor version 1, UUID (16)
//	sector 1+2n    slot n: 1 when it is in use, then the name of the node, ended by a zero
//	sector 2+2n    message to slot n: its number, then the name of who left it
//
// Every read and write goes past the caches of this machine, since another one writes what is read. A Device may be used by several
// goroutines at once.
package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Message is what is left in a slot. The numbers are those of sbd.
type Message byte

// Messages.
const (
	Clear Message = 0
	Test  Message = 1
	Reset Message = 2
	Off   Message = 3
	Exit  Message = 4
	Crash Message = 5
)

// Ends reports whether the node has to end at once.
func (m Message) Ends() bool { return m == Reset || m == Off || m == Crash }

const (
	magic   = "SBD_SBD_"
	maxName = 63 // bytes, as sbd takes them
	align   = 4096
)

var errNoSlot = errors.New("has no slot on the shared device")

// Device is an open shared device.
type Device struct {
	file   *os.File
	sector int64
	slots  int
	// Watchdog is after what time without this device a node is reset, MsgWait how long who left a message waits for its effect.
	Watchdog, MsgWait time.Duration
}

// open opens a device past the caches. Files of tests may lie on a file system that cannot do that.
func open(path string, flags int) (*os.File, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.Mode().Type() != os.ModeDevice && !info.Mode().IsRegular() { // to open a watchdog would arm it
		return nil, fmt.Errorf("%s is neither a block device nor a file", path)
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_SYNC|unix.O_DIRECT|flags, 0)
	if errors.Is(err, unix.EINVAL) && info.Mode().IsRegular() {
		f, err = os.OpenFile(path, os.O_RDWR|os.O_SYNC, 0)
	}
	return f, err
}

// buffer returns n bytes at an address that direct input and output take.
func buffer(n int64) []byte {
	b := make([]byte, n+align)
	at := int64(uintptr(unsafe.Pointer(&b[0])) % align)
	return b[align-at:][:n:n]
}

// Open reads the header of a device.
func Open(path string) (*Device, error) {
	f, err := open(path, 0)
	if err != nil {
		return nil, err
	}
	d := &Device{file: f, sector: align}
	head, err := d.read(0)
	if errors.Is(err, io.EOF) || err == nil && (!bytes.HasPrefix(head, []byte(magic)) || head[8] != 2) {
		err = fmt.Errorf("%s is no device of sbd: make it one with \"fence_disk create %s\", which destroys what is on it", path, path)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	number := func(at int) int64 { return int64(binary.BigEndian.Uint32(head[at:])) }
	d.slots, d.sector = int(head[9]), number(12)
	d.Watchdog, d.MsgWait = time.Duration(number(16))*time.Second, time.Duration(number(28))*time.Second
	if d.sector < 512 || d.sector > align || d.sector&(d.sector-1) != 0 || d.slots == 0 || d.Watchdog <= 0 || d.MsgWait < 2*d.Watchdog {
		f.Close()
		return nil, fmt.Errorf("%s: %d slots, sectors of %d bytes, watchdog %v, msgwait %v: msgwait must be twice the watchdog or more", path, d.slots, d.sector, d.Watchdog, d.MsgWait)
	}
	return d, nil
}

// Close closes the device.
func (d *Device) Close() error { return d.file.Close() }

func (d *Device) read(sector int64) ([]byte, error) {
	b := buffer(d.sector)
	_, err := d.file.ReadAt(b, sector*d.sector)
	return b, err
}

func (d *Device) write(sector int64, b []byte) error {
	_, err := d.file.WriteAt(b, sector*d.sector)
	return err
}

func text(b []byte) string {
	name, _, _ := bytes.Cut(b, []byte{0})
	return string(name)
}

// Names are the nodes that have a slot, by number; "" = it is free.
func (d *Device) Names() ([]string, error) {
	names := make([]string, d.slots)
	for i := range names {
		b, err := d.read(1 + 2*int64(i))
		if err != nil {
			return nil, err
		}
		if b[0] == 1 {
			names[i] = text(b[1:])
		}
	}
	return names, nil
}

// Slot finds the slot of a node; with allocate it is given one. Nodes should be given theirs one after the other.
func (d *Device) Slot(node string, allocate bool) (int, error) {
	if node == "" || len(node) > maxName {
		return 0, fmt.Errorf("%q cannot have a slot: names have 1 to %d bytes", node, maxName)
	}
	names, err := d.Names()
	if err != nil {
		return 0, err
	}
	free := -1
	for i, name := range names {
		if strings.EqualFold(name, node) {
			return i, nil
		}
		if name == "" && free < 0 {
			free = i
		}
	}
	if !allocate || free < 0 {
		return 0, fmt.Errorf("%s %w", node, errNoSlot)
	}
	if err := d.Leave(free, Clear, node); err != nil {
		return 0, err
	}
	b := buffer(d.sector)
	b[0] = 1
	copy(b[1:], node)
	if err := d.write(1+2*int64(free), b); err != nil {
		return 0, err
	}
	if again, err := d.read(1 + 2*int64(free)); err != nil || text(again[1:]) != node {
		return 0, fmt.Errorf("slot %d was taken by another node at the same moment: try again (%v)", free, err)
	}
	return free, nil
}

// has reports whether a slot is that of a node.
func (d *Device) has(slot int, node string) (bool, error) {
	b, err := d.read(1 + 2*int64(slot))
	return err == nil && strings.EqualFold(text(b[1:]), node), err
}

// Message reads what was left for a slot, and by whom.
func (d *Device) Message(slot int) (Message, string, error) {
	b, err := d.read(2 + 2*int64(slot))
	if err != nil {
		return 0, "", err
	}
	return Message(b[0]), text(b[1:]), nil
}

// Leave leaves a message in a slot.
func (d *Device) Leave(slot int, m Message, from string) error {
	b := buffer(d.sector)
	b[0] = byte(m)
	copy(b[1:1+maxName], from)
	return d.write(2+2*int64(slot), b)
}
