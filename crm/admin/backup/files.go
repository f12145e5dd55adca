package backup

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
)

// backupTime is the form of the time in the name of a backup.
const backupTime = "20060102T150405Z"

// Name is the name of a backup: CLUSTER-TIME.age.
func Name(cluster string, at time.Time) string {
	name := strings.Map(func(r rune) rune {
		if r == '.' || r == '_' || r == '-' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' {
			return r
		}
		return '_'
	}, cluster)
	return strings.TrimLeft(name, ".-") + "-" + at.UTC().Format(backupTime) + ".age"
}

// File is a backup in a folder.
type File struct {
	File    string    `json:"file"`
	Cluster string    `json:"cluster"`
	Time    time.Time `json:"time"`
	Bytes   int64     `json:"bytes"`
	Data    []string  `json:"data,omitempty"` // resources whose data stand beside it
}

// InFolder lists the backups of a folder, oldest first.
func InFolder(dir string) ([]File, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	list, names := []File{}, []string{}
	for _, e := range entries {
		names = append(names, e.Name())
		b, ok := namedBackup(filepath.Join(dir, e.Name()))
		if info, err := e.Info(); ok && err == nil && e.Type().IsRegular() {
			b.Bytes = info.Size()
			list = append(list, b)
		}
	}
	return oldestFirst(withData(list, names)), nil
}

// namedBackup reads what the name of a file says, if it is that of a backup.
func namedBackup(file string) (File, bool) {
	name, ok := strings.CutSuffix(filepath.Base(file), ".age")
	at := strings.LastIndexByte(name, '-')
	if !ok || at < 0 {
		return File{}, false
	}
	made, err := time.Parse(backupTime, name[at+1:])
	return File{File: file, Cluster: name[:at], Time: made}, err == nil
}

func oldestFirst(list []File) []File {
	slices.SortStableFunc(list, func(a, b File) int { return cmp.Or(a.Time.Compare(b.Time), strings.Compare(a.File, b.File)) })
	return list
}

// unfinished is what a file is called while it is written, and stays where crm was killed meanwhile.
const unfinished = ".backup-*"

// dropUnfinished removes what nobody has written to for a day: data of services are large, and each night there would be more.
func dropUnfinished(dir string, now time.Time) {
	list, _ := filepath.Glob(filepath.Join(dir, unfinished)) // the pattern is right
	for _, name := range list {
		if info, err := os.Lstat(name); err == nil && now.Sub(info.ModTime()) > 24*time.Hour {
			_ = os.Remove(name) // else with the next backup
		}
	}
}

// putFile writes a file whole or not at all.
func putFile(name string, data io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), unfinished) // mode 0600
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if _, err = io.Copy(f, data); err == nil {
		err = f.Sync()
	}
	if closed := f.Close(); err != nil || closed != nil {
		return cmp.Or(err, closed)
	}
	if err := os.Link(f.Name(), name); err != nil { // an earlier backup is never replaced
		if errors.Is(err, fs.ErrExist) {
			return admin.Failf("name-taken", "%s is there already: another backup was made in this second", name)
		}
		return os.Rename(f.Name(), name) // a file system without links
	}
	return nil
}
