package raftlog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/crm/base/atomicfile"
)

// sealFile says when log.db was made on this disk, as the file system tells it (statx(2), stx_btime). A file that was copied back is
// made anew, and the seal that came with it tells another time. So a folder that was restored is known as a copy, whoever else is there to say so.
// A whole disk that was set back looks the same as before: that only the other members can tell.
const sealFile = "seal"

// broken is the seal of a log that is known to lack something.
const broken = "broken"

// sealOf gives the seal that a log in dir must have; "" where the file system does not tell when a file was made.
func sealOf(dir string) (string, error) {
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, filepath.Join(dir, logFile), unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME, &st)
	if errors.Is(err, unix.ENOSYS) || err == nil && (st.Mask&unix.STATX_BTIME == 0 || st.Btime.Sec == 0) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("when %s was made: %w", logFile, err)
	}
	return fmt.Sprintf("%d.%09d", st.Btime.Sec, st.Btime.Nsec), nil
}

// checkSeal reports whether the log is a copy, or was known to lack something when it was closed. A log without a seal gets one.
func checkSeal(dir string) (doubted bool, err error) {
	want, err := sealOf(dir)
	if err != nil {
		return false, err
	}
	have, err := os.ReadFile(filepath.Join(dir, sealFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, seal(dir, want)
	case err != nil:
		return false, err
	}
	return string(have) == broken || want != "" && string(have) != want, nil
}

// seal writes the seal of the log.
func seal(dir, text string) error {
	if text == "" {
		err := os.Remove(filepath.Join(dir, sealFile))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return syncDir(dir)
	}
	return atomicfile.WriteDurably(filepath.Join(dir, sealFile), 0o600, []byte(text))
}

// setDoubted breaks or renews the seal.
func (l *Log) setDoubted(doubted bool) error {
	text := broken
	if !doubted {
		var err error
		if text, err = sealOf(l.dir); err != nil {
			return err
		}
	}
	if err := seal(l.dir, text); err != nil {
		return err
	}
	l.mu.Lock()
	l.doubted = doubted
	l.mu.Unlock()
	return nil
}

// Doubted reports whether the log may lack what it had once: its folder was copied, or a Save said so.
func (l *Log) Doubted() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.doubted
}
