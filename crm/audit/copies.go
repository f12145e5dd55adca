package audit

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// contradictedFile stands in a copy that its node's log does not continue, and says how.
const contradictedFile = "contradicted"

// Copies keeps the logs of other nodes, for the day when one of them is gone or lies.
//
// Each copy is a folder MEMBER-SERIES with an unbroken part of a chain, in files like those of a log. MEMBER is the number of the node,
// which no other gets. Nothing in a copy is ever replaced: where a log does not continue it, the next series begins. Copies are not synced,
// since the node sends again what a crash took. Methods may be called by several goroutines.
type Copies struct {
	Dir string
	// MaxSize bounds all copies together, MaxAge their files; 0 = no bound.
	MaxSize int64
	MaxAge  time.Duration

	mu   sync.Mutex // held while a copy is written
	ends map[uint16]*copyEnd
}

// Copy is one folder of Copies.
type Copy struct {
	Member uint16
	Dir    string
	series int
}

// copyEnd is where the newest copy of a node goes on.
type copyEnd struct {
	Copy
	next  link   // prev "" = any record from seq on
	file  string // "" = there is none yet
	size  int64
	began time.Time
}

func (c *Copies) copyOf(member uint16, series int) Copy {
	return Copy{member, filepath.Join(c.Dir, fmt.Sprintf("%d-%06d", member, series)), series}
}

// List returns all copies, those of one node oldest first.
func (c *Copies) List() (list []Copy, err error) {
	entries, err := os.ReadDir(c.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		var x Copy
		if _, err := fmt.Sscanf(e.Name(), "%d-%d", &x.Member, &x.series); err == nil && e.IsDir() {
			if x = c.copyOf(x.Member, x.series); filepath.Base(x.Dir) == e.Name() {
				list = append(list, x)
			}
		}
	}
	return list, err
}

// Add takes lines of a node's log, and returns the number of the record that it wants next. head is the newest record on that node's
// disk: what comes behind it is not taken, since a loss of power there would make it look like a lie. Lines and heads may be old or come twice.
// contradiction is set, once, when the log has another record than the copy: it was cut or rewritten.
func (c *Copies) Add(member uint16, head Head, lines []byte, now time.Time) (next uint64, contradiction string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	end, err := c.end(member, now)
	if err != nil {
		return 0, "", err
	}
	var taken []byte
	var first uint64
	// anew ends the series. Unless differs is 0, that record is another one now.
	anew := func(from, differs uint64) {
		err, taken = errors.Join(err, c.write(end, first, taken, now)), nil
		if differs > 0 {
			contradiction = fmt.Sprintf("record %d is not the one that was copied", differs)
			err = errors.Join(err, os.WriteFile(filepath.Join(end.Dir, contradictedFile), []byte(contradiction), 0o600))
		}
		*end = copyEnd{Copy: c.copyOf(member, end.series+1), next: link{seq: from}}
	}
	if end.file != "" && head.Seq < end.next.seq && head.Hash != end.next.prev {
		var hash string
		if hash, err = HashOf(end.Dir, head.Seq); hash != "" && hash != head.Hash {
			anew(1, head.Seq)
		}
	}
	for line := range bytes.Lines(lines) {
		text, whole := bytes.CutSuffix(line, []byte("\n"))
		l, ok := linkOf(text)
		switch {
		case !ok || !whole || l.seq < end.next.seq || l.seq > head.Seq:
			continue
		case end.next.prev == "" || l == end.next:
		case l.seq == end.next.seq:
			anew(l.seq, l.seq-1)
		default: // records were pruned there before they were copied
			anew(l.seq, 0)
		}
		if taken == nil {
			first = l.seq
		}
		taken, end.next = append(taken, line...), link{l.seq + 1, lineHash(text)}
	}
	if err = errors.Join(err, c.write(end, first, taken, now)); err != nil {
		delete(c.ends, member) // the disk knows what there is
	}
	return end.next.seq, contradiction, err
}

// end finds the end of a node's copy, and cuts off what a crash has torn.
func (c *Copies) end(member uint16, now time.Time) (*copyEnd, error) {
	if end := c.ends[member]; end != nil {
		return end, nil
	}
	list, err := c.List()
	if err != nil {
		return nil, err
	}
	end := &copyEnd{Copy: c.copyOf(member, 1), next: link{seq: 1}, began: now}
	for _, x := range list {
		if x.Member == member {
			end.Copy = x
		}
	}
	if end.Contradiction() != "" {
		end.Copy = c.copyOf(member, end.series+1)
	}
	names, err := fileNames(end.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for i := len(names) - 1; i >= 0 && end.file == ""; i-- {
		path := filepath.Join(end.Dir, names[i])
		var last []byte
		err := fileLinks(path, 0, func(l link, line []byte, at int64) bool {
			end.next.seq, end.file, end.size, last = l.seq+1, path, at, append(last[:0], line...)
			return true
		})
		if end.file != "" {
			end.next.prev = lineHash(last)
		}
		if err == nil && end.file == "" {
			err = os.Remove(path)
		} else if err == nil {
			err = os.Truncate(path, end.size)
		}
		if err != nil {
			return nil, err
		}
	}
	if c.ends == nil {
		c.ends = map[uint16]*copyEnd{}
	}
	c.ends[member] = end
	return end, nil
}

// write appends lines, the first of which has that number.
func (c *Copies) write(end *copyEnd, first uint64, lines []byte, now time.Time) error {
	if len(lines) == 0 {
		return nil
	}
	flags := os.O_WRONLY | os.O_APPEND
	if end.file == "" || end.size >= DefaultMaxFile || c.MaxSize > 0 && end.size >= c.MaxSize/16 || c.MaxAge > 0 && now.Sub(end.began) > c.MaxAge/8 {
		if err := errors.Join(c.prune(now), os.MkdirAll(end.Dir, 0o700)); err != nil {
			return err
		}
		end.file, end.size, end.began, flags = filepath.Join(end.Dir, fileName(first)), 0, now, flags|os.O_CREATE|os.O_EXCL
	}
	f, err := os.OpenFile(end.file, flags, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(lines)
	end.size += int64(len(lines))
	return errors.Join(err, f.Close())
}

// prune removes files that are too old, and then the oldest ones of whichever node has most: no node can push out the log of another.
func (c *Copies) prune(now time.Time) error {
	list, err := c.List()
	if err != nil {
		return err
	}
	type file struct {
		path string
		fs.FileInfo
	}
	files, sizes, total := map[uint16][]file{}, map[uint16]int64{}, int64(0)
	for _, x := range list {
		names, err := fileNames(x.Dir)
		if err != nil {
			return err
		}
		for _, name := range names {
			f := file{path: filepath.Join(x.Dir, name)}
			if f.FileInfo, err = os.Stat(f.path); err != nil {
				return err
			}
			files[x.Member] = append(files[x.Member], f)
			sizes[x.Member] += f.Size()
			total += f.Size()
		}
	}
	drop := func(member uint16) {
		f := files[member][0]
		files[member], sizes[member], total = files[member][1:], sizes[member]-f.Size(), total-f.Size()
		err = errors.Join(err, os.Remove(f.path))
		_ = os.Remove(filepath.Dir(f.path)) // if it is empty
	}
	for member := range files {
		for c.MaxAge > 0 && len(files[member]) > 0 && now.Sub(files[member][0].ModTime()) > c.MaxAge {
			drop(member)
		}
	}
	for c.MaxSize > 0 && total > c.MaxSize {
		drop(slices.MaxFunc(list, func(a, b Copy) int { return cmp.Compare(sizes[a.Member], sizes[b.Member]) }).Member)
	}
	return err
}

// Contradiction says how the log of the node differs from this copy; "" = it does not.
func (x Copy) Contradiction() string {
	text, _ := os.ReadFile(filepath.Join(x.Dir, contradictedFile)) // mostly it is not there
	return string(text)
}

// Ask answers a query from a copy.
func (x Copy) Ask(q Query) (*Answer, error) { return ask(x.Dir, q, Expect{Copy: true}) }
