package raftlog

import (
	"errors"
	"math"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// The log shares its disk with the audit log and with whatever else is in /var, and a node that cannot write it ends. So the
// blocks for its next entries and for its next snapshot are allocated ahead, beyond the ends of the files (fallocate(2),
// FALLOC_FL_KEEP_SIZE). They belong to these files, and no other writer can take them, not even root.
//
// Without the reserve the log works as long as the disk has room. So an allocation that fails, on a disk that is full or on a
// file system that cannot do it, is no error.

const (
	// spareFile is empty and holds the blocks for the next snapshot, whose file it becomes.
	spareFile = "spare"
	// entryReserve is the room ahead of the last used page of logFile. A snapshot is taken after as many bytes of entries, and
	// from then on their pages are used again.
	entryReserve = 16 << 20
	// snapshotReserve is the room for the next snapshot beyond twice the size of the present one.
	snapshotReserve = 1 << 20
	// allocateStep is how much is asked for at a time on a disk that is nearly full.
	allocateStep = 64 << 10
)

// renewReserve follows each save. The caller holds saving.
func (l *Log) renewReserve(newSnapshot bool) {
	if newSnapshot || l.reserved == 0 {
		l.reserveSnapshot() // first, since the former snapshot has just given its blocks back
	}
	l.reserveEntries()
}

// reserveEntries renews the room ahead of the used bytes of logFile when a quarter of it is gone.
func (l *Log) reserveEntries() {
	if l.used+entryReserve*3/4 <= l.reserved {
		return
	}
	switch err := allocate(filepath.Join(l.dir, logFile), 0, l.reserved, l.used+entryReserve); {
	case err == nil:
		l.reserved = l.used + entryReserve
	case errors.Is(err, unix.EOPNOTSUPP):
		l.reserved = math.MaxInt64 // no later save need try it
	}
}

// reserveSnapshot makes room for the next snapshot. The present one gets as much, which it leaves to the one after that.
func (l *Log) reserveSnapshot() {
	m := &l.view.snapshot
	size := 2*int64(m.size) + snapshotReserve
	_ = allocate(filepath.Join(l.dir, spareFile), os.O_CREATE, 0, size)
	if m.index > 0 {
		_ = allocate(filepath.Join(l.dir, snapshotName(m.index, m.term)), 0, 0, size)
	}
}

// takeSpare opens the spare file under a temporary name, so that Open removes what a crash leaves of it.
func takeSpare(dir, temporary string) (*os.File, error) {
	name := filepath.Join(dir, temporary)
	if err := os.Rename(filepath.Join(dir, spareFile), name); err != nil {
		return nil, err
	}
	return os.OpenFile(name, os.O_WRONLY, 0)
}

// fillSpare writes a snapshot into the spare file, closes that and gives it its name, durably.
func fillSpare(f *os.File, name string, header, data []byte) error {
	_, headerErr := f.Write(header)
	_, dataErr := f.Write(data)
	if err := errors.Join(headerErr, dataErr, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), name); err != nil {
		return err
	}
	return syncDir(filepath.Dir(name))
}

// allocate gives a file the blocks for a range of bytes, or as many of them as are free, and leaves its length as it is.
func allocate(name string, flag int, from, to int64) error {
	f, err := os.OpenFile(name, os.O_WRONLY|flag, 0o600)
	if err != nil {
		return err
	}
	err = unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, from, to-from)
	if errors.Is(err, unix.ENOSPC) {
		// Some file systems give all or nothing.
		for from < to && unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, from, allocateStep) == nil {
			from += allocateStep
		}
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return err
}

// HasReserve reports whether the log in dir can grow although its disk is full.
func HasReserve(dir string) bool {
	const blockSize = 512 // the unit of st_blocks
	var st unix.Stat_t
	err := unix.Stat(filepath.Join(dir, logFile), &st)
	return err == nil && st.Blocks*blockSize >= st.Size+allocBytes
}
