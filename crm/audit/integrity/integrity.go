// Package integrity notices that files were changed that only an upgrade changes: programs, agents, units, keys and configuration. It keeps a digest
// of each. A look costs one stat a file; only a file whose size, owner, mode or times differ is read again.
//
// A Watch belongs to one goroutine.
package integrity

import (
	"bytes"
	"crypto/fips140"
	"crypto/md5" // what dpkg keeps; it is no proof, and only says that nobody needs to be woken
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/base/atomicfile"
)

// Watch has the files as they were last seen.
type Watch struct {
	Paths []string // files, folders with all that is in them, and patterns
	Store string   // file that keeps the digests
	// Manifests are lists as sha256sum prints them, of what an installation has put there; Packages is dpkg's folder of lists. What is as one of
	// them says was upgraded.
	Manifests []string
	Packages  string
	// Ask returns such a list for files, from a package manager that keeps none as text; nil = there is none.
	Ask func(paths []string) []byte
	// Except are files that programs renew by themselves.
	Except []string
	// Settle is how old a change must be to be told: an upgrade writes its files before its lists.
	Settle time.Duration

	files map[string]file
}

// file is what is known of one file.
type file struct {
	SHA256 string `json:"sha256"`
	MD5    string `json:"md5"`
	Size   int64  `json:"size"`
	Mode   uint32 `json:"mode"`
	UID    uint32 `json:"uid"`
	Time   int64  `json:"changed"` // of its content or its owner and mode, in nanoseconds since 1970; nobody can set it
	Inode  uint64 `json:"inode"`
}

// Change is a file that is not what it was.
type Change struct {
	Path     string
	What     string // changed, new, gone, or its owner or mode
	Was, Now string // SHA-256; "" = it was or is not there
	Upgraded bool   // as a package or an installation says
}

// maxFiles bounds what is watched.
const maxFiles = 20_000

// Look compares the files with what is known of them, and then knows them as they are. The first time it only takes them down.
func (w *Watch) Look(now time.Time) ([]Change, error) {
	first := false
	if w.files == nil {
		data, err := os.ReadFile(w.Store)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			first, w.files = true, map[string]file{}
		case err != nil:
			return nil, err
		default:
			if err := json.Unmarshal(data, &w.files); err != nil {
				return nil, fmt.Errorf("%s: %w; remove it to take the files as they are now", w.Store, err)
			}
		}
	}
	seen := map[string]bool{}
	var out []Change
	next := make(map[string]file, len(w.files))
	read := map[file]file{} // by what stat says: the tools are links to one program
	for _, path := range w.list() {
		seen[path] = true
		old, known := w.files[path]
		f, err := stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			seen[path] = false
			continue
		}
		if err != nil {
			return nil, err
		}
		if known && f.same(&old) {
			next[path] = old
			continue
		}
		if !first && now.Sub(time.Unix(0, f.Time)) < w.Settle {
			if known {
				next[path] = old
			}
			continue // told with the next look
		}
		as := f
		if same, ok := read[as]; ok {
			f = same
		} else if err := f.read(path); err != nil {
			return nil, err
		}
		read[as], next[path] = f, f
		switch {
		case first:
		case !known:
			out = append(out, Change{Path: path, What: "is new", Now: f.SHA256})
		case f.SHA256 != old.SHA256:
			out = append(out, Change{Path: path, What: "was changed", Was: old.SHA256, Now: f.SHA256})
		case f.UID != old.UID || f.Mode != old.Mode:
			out = append(out, Change{Path: path, What: fmt.Sprintf("has owner %d and mode %04o, had %d and %04o", f.UID, f.Mode, old.UID, old.Mode), Was: old.SHA256, Now: f.SHA256})
		}
	}
	for path, old := range w.files {
		if !seen[path] && !slices.Contains(w.Except, path) {
			out = append(out, Change{Path: path, What: "is gone", Was: old.SHA256})
		}
	}
	slices.SortFunc(out, func(a, b Change) int { return strings.Compare(a.Path, b.Path) })
	if len(out) > 0 {
		w.judge(out, next)
	}
	changed := first || len(out) > 0 || len(next) != len(w.files)
	for path, f := range next {
		changed = changed || w.files[path] != f
	}
	w.files = next
	if !changed {
		return nil, nil
	}
	return out, w.save()
}

func (w *Watch) save() error {
	data, err := json.Marshal(w.files)
	if err != nil {
		return err
	}
	return atomicfile.WriteDurably(w.Store, 0o600, data)
}

// list names the files that are there now. Symbolic links are not followed below folders.
func (w *Watch) list() (out []string) {
	for _, pattern := range w.Paths {
		found, _ := filepath.Glob(pattern) // a bad pattern names nothing
		for _, top := range found {
			_ = filepath.WalkDir(top, func(path string, e fs.DirEntry, err error) error {
				if err != nil || len(out) >= maxFiles {
					return nil // what cannot be listed counts as gone
				}
				if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && path != w.Store && !slices.Contains(w.Except, path) {
					out = append(out, path)
				}
				return nil
			})
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func stat(path string) (file, error) {
	info, err := os.Stat(path)
	if err != nil {
		return file{}, err
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return file{}, fmt.Errorf("%s: no owner is known", path)
	}
	return file{Size: info.Size(), Mode: st.Mode & 0o7777, UID: st.Uid, Time: st.Ctim.Nano(), Inode: st.Ino}, nil
}

// same reports whether a file need not be read again.
func (f *file) same(old *file) bool {
	return f.Size == old.Size && f.Mode == old.Mode && f.UID == old.UID && f.Time == old.Time && f.Inode == old.Inode
}

func (f *file) read(path string) error {
	in, err := os.Open(path)
	if err != nil {
		return err
	}
	defer in.Close()
	sha, sum := sha256.New(), md5.New()
	fips140.WithoutEnforcement(func() { // for MD5
		if _, err = io.Copy(io.MultiWriter(sha, sum), in); err == nil {
			f.SHA256, f.MD5 = hex.EncodeToString(sha.Sum(nil)), hex.EncodeToString(sum.Sum(nil))
		}
	})
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}

// judge marks what packages and installations say themselves.
func (w *Watch) judge(changes []Change, now map[string]file) {
	listed := map[string]bool{} // files that a package has now
	good := map[string]bool{}   // those that are as it says
	look := func(text []byte, digest func(f file) string) {
		for i := range changes {
			path := changes[i].Path
			names := []string{path, strings.TrimPrefix(path, "/"), strings.TrimPrefix(path, "/usr/")}
			if real, err := filepath.EvalSymlinks(path); err == nil && real != path {
				names = append(names, real) // lists have no links
			}
			for _, name := range names {
				at := bytes.Index(text, []byte("  "+name+"\n"))
				if at < 0 {
					continue
				}
				listed[path] = true
				start := bytes.LastIndexByte(text[:at], '\n') + 1
				if f, there := now[path]; there && string(text[start:at]) == digest(f) {
					good[path] = true
				}
			}
		}
	}
	for _, name := range w.Manifests {
		if text, err := os.ReadFile(name); err == nil {
			look(text, func(f file) string { return f.SHA256 })
		}
	}
	if w.Ask != nil {
		var paths []string
		for _, c := range changes {
			paths = append(paths, c.Path)
		}
		look(w.Ask(paths), func(f file) string { return f.SHA256 })
	}
	lists, _ := filepath.Glob(filepath.Join(w.Packages, "*.md5sums"))
	for _, name := range lists {
		if text, err := os.ReadFile(name); w.Packages != "" && err == nil {
			look(text, func(f file) string { return f.MD5 })
		}
	}
	for i := range changes {
		c := &changes[i]
		// What a package had and has no more is gone with it, if it was not changed by hand.
		c.Upgraded = good[c.Path] || c.Now == "" && !listed[c.Path] && w.packaged(c.Path) || slices.Contains(w.Manifests, c.Path) && len(good) > 0
	}
}

// packaged reports whether a file that is gone lay where packages put theirs.
func (w *Watch) packaged(path string) bool {
	return strings.HasPrefix(path, "/usr/") && !strings.HasPrefix(path, "/usr/local/")
}
