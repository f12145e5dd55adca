package disk

import (
	"errors"
	"fmt"
	"io"

	"golang.org/x/sys/unix"
)

// spareStart is the first sector behind the most slots that a device can have. sbd uses nothing from there on.
const spareStart = 512

// UUID reads the id that the device got when it was initialised.
func (d *Device) UUID() (id [16]byte, err error) {
	head, err := d.read(0)
	if err != nil {
		return id, err
	}
	if copy(id[:], head[33:]); string(head[:len(magic)]) != magic || id == [16]byte{} {
		return id, errors.New("its header has no UUID: initialise it with \"fence_disk create\"")
	}
	return id, nil
}

// ReadSpare reads the first sectors behind the slots.
func (d *Device) ReadSpare(count int) ([][]byte, error) {
	all := buffer(int64(count) * d.sector)
	if _, err := d.file.ReadAt(all, spareStart*d.sector); errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("it is too small: it needs %d KiB", (spareStart+int64(count))*d.sector>>10)
	} else if err != nil {
		return nil, err
	}
	sectors := make([][]byte, count)
	for i := range sectors {
		sectors[i] = all[int64(i)*d.sector:][:d.sector]
	}
	return sectors, nil
}

// LockSpare keeps other processes of this machine from locking a sector behind the slots, until the device is closed. A process that was
// killed keeps the lock as long as a write of it hangs in the kernel.
func (d *Device) LockSpare(index int) error {
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: (spareStart + int64(index)) * d.sector, Len: d.sector}
	if err := unix.FcntlFlock(d.file.Fd(), unix.F_OFD_SETLK, &lock); err != nil {
		return fmt.Errorf("an earlier process may still write to it, or it is named twice: %w", err)
	}
	return nil
}

// WriteSpare writes at most 512 bytes to a sector behind the slots, and fills the rest with zeros.
func (d *Device) WriteSpare(index int, data []byte) error {
	b := buffer(d.sector)
	copy(b, data)
	return d.write(spareStart+int64(index), b)
}
