// Package atomicfile replaces files in one step: a reader sees the old content or the new one, never a part.
//
// The content goes to a new file with a random name in the same folder, which is then renamed (rename(2)). So writers
// do not disturb each other, and a symbolic link in the file's place is replaced, not followed. A process that is
// killed meanwhile leaves the new file behind; IsTemporary recognizes it.
package atomicfile

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// The released versions clean up by these, too: key folders by the prefix, and the raft log by the suffix.
const tempPrefix, tempSuffix = ".new-", ".tmp"

// IsTemporary reports whether a name without its folder is that of a file which has not been renamed yet.
func IsTemporary(name string) bool {
	return strings.HasPrefix(name, tempPrefix) && strings.HasSuffix(name, tempSuffix)
}

// Write replaces a file with the parts as its content, and gives it exactly that mode. It does not wait for the disk,
// so after a crash of the machine the file may be empty: it is for /run, and for what may be lost.
func Write(name string, mode fs.FileMode, parts ...[]byte) error {
	return write(name, mode, func(*os.File) error { return nil }, parts)
}

// WriteDurably is Write, but returns only when the new content is on the disk. After a crash the old or the new
// content is there in full.
func WriteDurably(name string, mode fs.FileMode, parts ...[]byte) error {
	return write(name, mode, (*os.File).Sync, parts)
}

func write(name string, mode fs.FileMode, sync func(*os.File) error, parts [][]byte) error {
	folder, base := filepath.Split(name)
	dir, err := os.OpenRoot(cmp.Or(folder, "."))
	if err == nil {
		err = errors.Join(WriteIn(dir, base, mode, sync, parts...), dir.Close())
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

// WriteIn replaces a file of a folder that is open. It calls sync for the new file before that is renamed, and for the
// folder afterwards.
func WriteIn(dir *os.Root, name string, mode fs.FileMode, sync func(*os.File) error, parts ...[]byte) error {
	temp := tempPrefix + rand.Text() + tempSuffix
	f, err := dir.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	err = errors.Join(fill(f, mode, sync, parts), f.Close())
	if err == nil {
		err = dir.Rename(temp, name)
	}
	if err != nil {
		_ = dir.Remove(temp)
		return err
	}
	folder, err := dir.Open(".")
	if err != nil {
		return err
	}
	return errors.Join(sync(folder), folder.Close())
}

func fill(f *os.File, mode fs.FileMode, sync func(*os.File) error, parts [][]byte) error {
	for _, part := range parts {
		if _, err := f.Write(part); err != nil {
			return err
		}
	}
	if err := f.Chmod(mode); err != nil { // the umask may have taken bits away
		return err
	}
	return sync(f)
}
