package audit

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/crm/base/atomicfile"
)

// keptFile stands beside the copies and says which records each has, as JSON by the name of its folder. A chain does not show by itself that its
// beginning, its end or all of it is gone.
const keptFile = "kept.json"

// settlePause is the least time between two syncs of the copies.
const settlePause = time.Minute

// span is the first and the last record of a copy.
type span struct {
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
}

// load reads what the copies should have, once. The caller holds mu.
func (c *Copies) load() error {
	if c.kept != nil {
		return nil
	}
	kept := map[string]span{}
	data, err := os.ReadFile(filepath.Join(c.Dir, keptFile))
	if err == nil {
		err = json.Unmarshal(data, &kept)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", filepath.Join(c.Dir, keptFile), err)
	}
	c.kept, c.unsynced = kept, map[string]bool{}
	return nil
}

// Settle puts the copies on the disk, and then what they have: a loss of power must not look like a cut.
func (c *Copies) Settle() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.settle()
}

func (c *Copies) settle() error {
	if c.kept == nil {
		return nil
	}
	for path := range c.unsynced {
		for _, name := range []string{path, filepath.Dir(path)} {
			if err := syncPath(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		delete(c.unsynced, path)
	}
	data, err := json.Marshal(c.kept)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(c.Dir, 0o700); err != nil {
		return err
	}
	return atomicfile.WriteDurably(filepath.Join(c.Dir, keptFile), 0o600, data)
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// span returns what a copy should have; zero = nothing is known of it.
func (x Copy) span() span {
	x.of.mu.Lock()
	defer x.of.mu.Unlock()
	return x.of.kept[filepath.Base(x.Dir)]
}

// lacks names the first record that a copy should have and has not; nil = it has all.
func (s span) lacks(r *Report) *BadRecord {
	reason := fmt.Sprintf("missing: records %d to %d were copied", s.First, s.Last)
	switch {
	case s.First == 0:
	case r.Records == 0 || r.First.Seq > s.First:
		return &BadRecord{Seq: s.First, Reason: reason}
	case r.Last.Seq < s.Last:
		return &BadRecord{Seq: r.Last.Seq + 1, Reason: reason}
	}
	return nil
}
