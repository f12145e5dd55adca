package audit

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"strconv"
)

// link is the place of a record in the chain.
type link struct {
	seq  uint64
	prev string
}

// linkOf checks a line against its own hash and finds its place, without decoding it, which would cost some thirty times as much. The
// names in a record are sorted and quotes in texts are escaped, so the last of each of these names is the record's own.
func linkOf(line []byte) (link, bool) { return linkAndHash(line, nil) }

// linkAndHash is linkOf that also sets whole, unless that is nil, to the lineHash of the line. Most of a record comes before its hash, and
// is gone through once for both.
func linkAndHash(line []byte, whole *string) (link, bool) {
	const hashKey, prevKey, seqKey, digits = `,"hash":"`, `,"prev":"`, `","seq":`, 2 * sha256.Size
	h, p := bytes.LastIndex(line, []byte(hashKey)), bytes.LastIndex(line, []byte(prevKey))
	end := h + len(hashKey) + digits
	if h < 0 || p <= end || line[end] != '"' {
		return link{}, false
	}
	sum := sha256.New()
	sum.Write(line[:h])
	if whole != nil {
		*whole = hashOn(sum, line, h)
	}
	sum.Write(line[end+1:])
	prev, rest, _ := bytes.Cut(line[p+len(prevKey):], []byte(seqKey))
	number, _, _ := bytes.Cut(rest, []byte(","))
	seq, err := strconv.ParseUint(string(number), 10, 64)
	return link{seq, string(prev)}, err == nil && seq > 0 && hex.EncodeToString(sum.Sum(nil)) == string(line[end-digits:end])
}

// hashOn is the lineHash of a line, of which sum has had so many bytes. sum stays as it is.
func hashOn(sum hash.Hash, line []byte, had int) string {
	if c, ok := sum.(hash.Cloner); ok { // not with GOFIPS140=v1.0.0, says package hash
		if all, err := c.Clone(); err == nil {
			all.Write(line[had:])
			return hex.EncodeToString(all.Sum(nil))
		}
	}
	return lineHash(line)
}

// eachLink gives f the whole records of a log from a number on, until it returns false.
func eachLink(dir string, from uint64, f func(l link, line []byte) bool) error {
	names, err := fileNames(dir)
	for i, more := 0, true; err == nil && more && i < len(names); i++ {
		if i+1 < len(names) {
			if next, _ := firstSeq(names[i+1]); next <= from {
				continue
			}
		}
		err = fileLinks(filepath.Join(dir, names[i]), from, func(l link, line []byte, _ int64) bool { more = f(l, line); return more })
	}
	return err
}

// fileLinks is eachLink for one file; end is the offset behind the line. The first record is found by halving.
func fileLinks(path string, from uint64, f func(l link, line []byte, end int64) bool) error {
	file, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("read audit log: %w", err)
	}
	defer file.Close()
	size, err := file.Seek(0, io.SeekEnd)
	scan := func(at int64, f func(link, []byte, int64) bool) error {
		for in := bufio.NewReader(io.NewSectionReader(file, at, size-at)); ; {
			line, whole, err := readLine(in)
			if err != nil || len(line) == 0 && !whole {
				return err
			}
			if at += int64(len(line)); whole {
				at++
				if l, ok := linkOf(line); ok && !f(l, line, at) {
					return nil
				}
			}
		}
	}
	low := int64(0) // no record that is wanted begins before it
	for high := size; err == nil && from > 1 && high-low > 8<<10; {
		middle := (low + high) / 2
		err = scan(middle, func(l link, _ []byte, end int64) bool {
			if l.seq < from {
				low = end
			}
			return false
		})
		if low < middle {
			high = middle
		}
	}
	if err == nil {
		err = scan(low, func(l link, line []byte, end int64) bool { return l.seq < from || f(l, line, end) })
	}
	if err != nil {
		return fmt.Errorf("read audit log: %w", err)
	}
	return nil
}

// HashOf returns the hash of a record, by which the next one and the cluster know it; "" = the log does not have it.
func HashOf(dir string, seq uint64) (hash string, err error) {
	err = eachLink(dir, seq, func(l link, line []byte) bool {
		if l.seq == seq {
			hash = lineHash(line)
		}
		return false
	})
	return hash, err
}

// Lines returns whole records as they were written, from the record with that number on, and about most bytes of them; none = there are no more.
func Lines(dir string, from uint64, most int) (out []byte, err error) {
	err = eachLink(dir, from, func(_ link, line []byte) bool {
		if len(out) > 0 && len(out)+len(line) >= most {
			return false
		}
		out = append(append(out, line...), '\n')
		return true
	})
	return out, err
}
