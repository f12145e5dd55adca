package disk

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// createdSlots is the number of slots on a new device.
const createdSlots = 255

// ErrOccupied says that Create would destroy something, and does so only if it is forced.
var ErrOccupied = errors.New("it may hold data")

// Create makes a device. Unless it is forced, it refuses one that this machine uses or that has a known signature.
func Create(path string, watchdog time.Duration, force bool) (err error) {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	block := info.Mode().Type() == os.ModeDevice
	flags := 0
	if block && !force {
		flags = unix.O_EXCL // fails while the device or a partition of it is mounted, or part of another device (open(2))
	}
	f, err := open(path, flags)
	if errors.Is(err, unix.EBUSY) {
		return fmt.Errorf("%s is in use (mounted, swap, or part of a volume, array or multipath device): %w", path, ErrOccupied)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	d := &Device{file: f, sector: 512}
	if block {
		sector, err := unix.IoctlGetUint32(int(f.Fd()), unix.BLKSSZGET)
		if err != nil {
			return fmt.Errorf("%s: size of a sector: %w", path, err)
		}
		d.sector = int64(sector)
		if err := checkSize(size, d.sector); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	if !force {
		name, err := findSignature(f, size)
		if err != nil {
			return fmt.Errorf("look for data on %s: %w", path, err)
		}
		if name != "" {
			return fmt.Errorf("%s has the signature of %s: %w", path, name, ErrOccupied)
		}
	}
	return d.format(watchdog)
}

// checkSize refuses a device on which the header and the slots have no room.
func checkSize(size, sector int64) error {
	if sector > align {
		return fmt.Errorf("it has sectors of %d bytes, and at most %d are supported", sector, align)
	}
	if need := (1 + 2*createdSlots) * sector; size < need {
		return fmt.Errorf("it has %d KiB, and with sectors of %d bytes it needs %d KiB", size>>10, sector, (need+sector)>>10)
	}
	return nil
}

// format writes empty slots and the header.
func (d *Device) format(watchdog time.Duration) error {
	head := buffer(d.sector)
	copy(head, magic)
	head[8], head[9], head[32] = 2, createdSlots, 1
	seconds := int64(watchdog / time.Second)
	for at, v := range map[int]int64{12: d.sector, 16: seconds, 20: 2, 24: 1, 28: 2 * seconds} {
		binary.BigEndian.PutUint32(head[at:], uint32(v))
	}
	if _, err := rand.Read(head[33:49]); err != nil {
		return err
	}
	if err := d.write(1, buffer(2*createdSlots*d.sector)); err != nil {
		return err
	}
	return d.write(0, head) // last, so that half a device is none
}
