package audit

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"sync"
	"time"
)

// contradictedFile stands in a copy that its node's log does not continue, and says how.
const contradictedFile = "contradicted"

// Copies keeps the logs of other nodes, for the day when one of them is gone or lies.
//
// Each copy is a folder MEMBER-SERIES with an unbroken part of a chain, in files like those of a log. MEMBER is the number of the node,
// which no other gets. Nothing in a copy is ever replaced: where a log does not continue it, the next series begins. Copies are synced
// seldom, since the node sends again what a crash took. Methods may be called by several goroutines.
type Copies struct {
	Dir string
	// MaxSize bounds all copies together, MaxAge their files; 0 = no bound.
	MaxSize int64
	MaxAge  time.Duration

	mu       sync.Mutex // held while a copy is written
	ends     map[uint16]*copyEnd
	kept     map[string]span // see keptFile; nil = not read yet
	unsynced map[string]bool // files
	settled  time.Time
}

// Copy is one folder of Copies.
type Copy struct {
	Member uint16
	Dir    string
	series int
	of     *Copies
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
	return Copy{member, filepath.Join(c.Dir, fmt.Sprintf("%d-%06d", member, series)), series, c}
}

// List returns all copies, those of one node oldest first; also those whose folder is missing.
func (c *Copies) List() ([]Copy, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.list()
}

func (c *Copies) list() (list []Copy, err error) {
	if err := c.load(); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(c.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	names := slices.Collect(maps.Keys(c.kept))
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		var x Copy
		if _, err := fmt.Sscanf(name, "%d-%d", &x.Member, &x.series); err == nil {
			if x = c.copyOf(x.Member, x.series); filepath.Base(x.Dir) == name {
				list = append(list, x)
			}
		}
	}
	return list, nil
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
			contradiction = fmt.Sprintf("record %d, or one before it, is not the one that was copied", differs)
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
		if contradiction != "" {
			break // the next series begins with the oldest record, so that the first one that differs can be found
		}
		text, whole := bytes.CutSuffix(line, []byte("\n"))
		var hash string
		l, ok := linkAndHash(text, &hash)
		switch {
		case !ok || !whole || l.seq < end.next.seq || l.seq > head.Seq:
			continue
		case end.next.prev == "" || l == end.next:
		case l.seq == end.next.seq:
			anew(1, l.seq-1)
			continue
		default: // records were pruned there before they were copied
			anew(l.seq, 0)
		}
		if taken == nil {
			first, taken = l.seq, make([]byte, 0, len(lines))
		}
		taken, end.next = append(taken, line...), link{l.seq + 1, hash}
	}
	if err = errors.Join(err, c.write(end, first, taken, now)); err != nil {
		delete(c.ends, member) // the disk knows what there is
	} else if now.Sub(c.settled).Abs() >= settlePause {
		c.settled, err = now, c.settle()
	}
	return end.next.seq, contradiction, err
}

// end finds the end of a node's copy, and cuts off what a crash has torn.
func (c *Copies) end(member uint16, now time.Time) (*copyEnd, error) {
	if end := c.ends[member]; end != nil {
		return end, nil
	}
	list, err := c.list()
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
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	name := filepath.Base(end.Dir)
	c.kept[name] = span{First: cmp.Or(c.kept[name].First, first), Last: max(c.kept[name].Last, end.next.seq-1)}
	c.unsynced[end.file] = true
	return nil
}

// prune removes files that are too old, and then the oldest ones of whichever node has most: no node can push out the log of another.
func (c *Copies) prune(now time.Time) error {
	list, err := c.list()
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
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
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
	var old []string
	drop := func(member uint16) {
		f := files[member][0]
		files[member], sizes[member], total = files[member][1:], sizes[member]-f.Size(), total-f.Size()
		old = append(old, f.path)
		name := filepath.Base(filepath.Dir(f.path))
		if rest := files[member]; len(rest) > 0 && filepath.Dir(rest[0].path) == filepath.Dir(f.path) {
			first, _ := firstSeq(rest[0].Name())
			c.kept[name] = span{First: first, Last: c.kept[name].Last}
		} else {
			delete(c.kept, name)
		}
	}
	for member := range files {
		for c.MaxAge > 0 && len(files[member]) > 0 && now.Sub(files[member][0].ModTime()) > c.MaxAge {
			drop(member)
		}
	}
	for c.MaxSize > 0 && total > c.MaxSize {
		drop(slices.MaxFunc(list, func(a, b Copy) int { return cmp.Compare(sizes[a.Member], sizes[b.Member]) }).Member)
	}
	if len(old) > 0 {
		err = c.settle() // first, or a crash would leave files missing
	}
	for _, path := range old {
		err = errors.Join(err, os.Remove(path))
		_ = os.Remove(filepath.Dir(path)) // if it is empty
	}
	return err
}

// Contradiction says how the log of the node differs from this copy; "" = it does not. Once the next series has what the log says now, it names the
// first record that differs.
func (x Copy) Contradiction() string {
	text, _ := os.ReadFile(filepath.Join(x.Dir, contradictedFile)) // mostly it is not there
	var seen int
	if _, err := fmt.Sscanf(string(text), "record %d", &seen); err != nil {
		return string(text)
	}
	next := x.of.copyOf(x.Member, x.series+1)
	compare := func(seq int) (both, same bool) {
		old, _ := HashOf(x.Dir, uint64(seq)) // what cannot be read is not there
		now, _ := HashOf(next.Dir, uint64(seq))
		return old != "" && now != "", old == now
	}
	// In a chain all records differ that follow one that does.
	first := sort.Search(seen+1, func(seq int) bool { both, same := compare(seq); return both && !same })
	if both, _ := compare(first - 1); first > seen || first > 1 && !both {
		return string(text)
	}
	return fmt.Sprintf("record %d is not the one that was copied", first)
}

// Ask answers a query from a copy. One that lacks what was put into it is not taken for whole.
func (x Copy) Ask(q Query) (*Answer, error) {
	want := x.span()
	a, err := ask(x.Dir, q, Expect{Copy: true})
	if errors.Is(err, fs.ErrNotExist) && want.First > 0 {
		a, err = &Answer{Node: q.Node, Report: &Report{}}, nil
	}
	if err != nil || a.Bad != "" || len(q.Records) > 0 {
		return a, err
	}
	want.First = x.span().First // it may have been pruned meanwhile
	if bad := want.lacks(a.Report); bad != nil {
		a.Bad = bad.Error()
	}
	return a, nil
}
