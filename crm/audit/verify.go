package audit

import (
	"bufio"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// EventLost says that a log lacks a record that others know.
const EventLost = "audit-lost"

// BadRecord is the first record that is not as it was written.
type BadRecord struct {
	Seq    uint64 // number of the record that should stand there; 0 = Reason tells
	File   string
	Offset int64 // of the line in the file
	Reason string
}

func (b *BadRecord) Error() string {
	if b.Seq == 0 {
		return b.Reason
	}
	if b.File == "" {
		return fmt.Sprintf("record %d: %s", b.Seq, b.Reason)
	}
	return fmt.Sprintf("record %d (%s, offset %d): %s", b.Seq, b.File, b.Offset, b.Reason)
}

// Expect is what a verifier knows from elsewhere. The zero value knows nothing.
type Expect struct {
	Keys []ed25519.PublicKey // keys that may sign checkpoints; empty = any
	Node string              // "" = any
	// Heads are records known from the replicated document; each must be in the log.
	Heads []Head
	// Written is what the process that writes the log wrote last; Seq 0 = not known.
	Written Head
	// Pruned allows the log to begin after record 1, where old files were moved away by hand. What the log removes itself is proved by its records.
	Pruned bool
	// Copy says that another node has kept it: it may begin and end anywhere, and has no torn tails but its own end.
	Copy bool
	// Due is what the log must have records of.
	Due []Due
	// Since is the time from which on dropped records are counted.
	Since time.Time
}

// Report tells what a log that is as it was written holds.
type Report struct {
	First, Last Head
	Records     uint64
	Files       int
	Checkpoints uint64
	Signed      uint64 // number of the last record that a checkpoint covers
	Recovered   int    // torn tails that were marked
	// Lost has, by the id of another node, how its log has contradicted the copy that the writer of this log keeps.
	Lost map[uint16]string `json:",omitempty"`
	// Missing is what was due, and has no record.
	Missing []Due `json:",omitempty"`
	// Dropped is how many records the log says that it could not write.
	Dropped uint64 `json:",omitempty"`
}

// Verify reads a whole log, which need not be closed, and checks every record. A log that was changed gives
// a *BadRecord naming the first bad record; other errors mean that it could not be read.
func Verify(dir string, expect Expect) (Report, error) { return verify(dir, expect, nil) }

// verify gives each good record to each, unless that is nil.
func verify(dir string, expect Expect, each func(Record) error) (Report, error) {
	names, err := fileNames(dir)
	if err != nil {
		return Report{}, err
	}
	v := verifier{expect: expect, each: each, prev: zeroHash, dues: dues{open: slices.Clone(expect.Due), intents: map[int64]intent{}}}
	for _, name := range names {
		if err := v.file(dir, name); err != nil {
			return v.report, err
		}
	}
	v.report.Files, v.report.Missing = len(names), v.dues.missing()
	if expect.Copy {
		return v.report, nil
	}
	if p := &v.pruned; p.needed.seq > 0 && !p.proved && !expect.Pruned {
		return v.report, &BadRecord{Seq: 1, File: names[0], Reason: fmt.Sprintf("missing: the log begins with record %d, and no signed record says that those before it were removed", p.needed.seq)}
	}
	for _, h := range expect.Heads {
		if h.Seq > v.report.Last.Seq {
			return v.report, &BadRecord{Seq: v.report.Last.Seq + 1, Reason: fmt.Sprintf("missing: the cluster has seen record %d of this log", h.Seq)}
		}
	}
	if w := &expect.Written; w.Seq > v.report.Last.Seq {
		return v.report, &BadRecord{Seq: v.report.Last.Seq + 1, Reason: fmt.Sprintf("missing: the daemon has written record %d", w.Seq)}
	}
	return v.report, nil
}

type verifier struct {
	expect Expect
	each   func(Record) error
	seq    uint64
	prev   string
	report Report
	pruned pruned
	dues   dues

	name   string
	offset int64
	torn   []byte // bytes not yet explained
	start  int64  // their offset
	why    string // what was wrong with the first of them
}

func (v *verifier) bad(format string, args ...any) error {
	return &BadRecord{Seq: v.seq + 1, File: v.name, Offset: v.offset, Reason: fmt.Sprintf(format, args...)}
}

func (v *verifier) file(dir, name string) error {
	f, err := os.Open(filepath.Join(dir, name))
	if err != nil {
		return fmt.Errorf("verify audit log: %w", err)
	}
	defer f.Close()
	v.name, v.offset = name, 0
	first, _ := firstSeq(name)
	if v.seq == 0 && first > 1 {
		v.seq = first - 1
		v.prev = ""
		v.pruned.needed.seq = first
	}
	if first != v.seq+1 {
		return v.bad("missing: the file begins with record %d", first)
	}
	in := bufio.NewReaderSize(f, 64<<10)
	for {
		line, whole, err := readLine(in)
		if err != nil {
			return fmt.Errorf("verify audit log: %w", err)
		}
		growing := v.expect.Copy || v.expect.Written.Seq > 0 && v.seq >= v.expect.Written.Seq // its last line may just be being written
		if !whole && (len(line) == 0 || growing && len(line) < MaxRecord) {
			break
		}
		if err := v.line(line, whole); err != nil {
			return err
		}
		v.offset += int64(len(line))
		if whole {
			v.offset++
		}
	}
	if len(v.torn) > 0 {
		v.offset = v.start
		return v.bad("%s", v.why)
	}
	return nil
}

// readLine returns the next line without its newline; whole is false at the end of the file. A line longer
// than any record can be is cut into pieces, none of which is a record.
func readLine(in *bufio.Reader) (line []byte, whole bool, err error) {
	for {
		part, err := in.ReadSlice('\n')
		line = append(line, part...)
		switch {
		case err == nil:
			return line[:len(line)-1], true, nil
		case errors.Is(err, io.EOF):
			return line, false, nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, false, err
		case len(line) > 2*MaxRecord:
			return line, false, nil
		}
	}
}

// maxTorn bounds how much of a torn tail is kept while looking for the record that explains it.
const maxTorn = recoverWindow + MaxRecord

func (v *verifier) line(line []byte, whole bool) error {
	r, err := parseRecord(line)
	if err == nil && !whole {
		err = errors.New("the line has no end")
	}
	if err != nil {
		if len(v.torn) == 0 {
			v.start, v.why = v.offset, err.Error()
		}
		v.torn = append(v.torn, line...)
		if whole {
			v.torn = append(v.torn, '\n')
		}
		if len(v.torn) > maxTorn {
			v.offset = v.start
			return v.bad("%s", v.why)
		}
		return nil
	}
	if len(v.torn) > 0 {
		n := r.number("bytes")
		sum, _ := r.data["sha256"].(string)
		if !r.recovers(v.start, v.offset) || n < 1 || lineHash(v.torn[:n]) != sum || r.data["file"] != v.name {
			v.offset = v.start
			return v.bad("%s", v.why)
		}
		v.torn = v.torn[:0]
		v.report.Recovered++
	} else if r.event == EventRecovered && !v.expect.Copy {
		return v.bad("it marks a torn tail which is not there")
	}
	switch {
	case r.seq != v.seq+1:
		return v.bad("record %d stands there", r.seq)
	case v.prev != "" && r.prev != v.prev:
		return v.bad("it does not follow the record before it")
	case v.expect.Node != "" && r.node != v.expect.Node:
		return v.bad("it is of node %q, expected %q", r.node, v.expect.Node)
	}
	if r.event == EventCheckpoint {
		if why := v.signature(&r); why != "" {
			return v.bad("%s", why)
		}
		v.report.Checkpoints++
		v.report.Signed = r.seq
	}
	if r.event == EventLost && r.number("node_id") > 0 {
		if v.report.Lost == nil {
			v.report.Lost = map[uint16]string{}
		}
		v.report.Lost[uint16(r.number("node_id"))] = fmt.Sprint(r.data["reason"])
	}
	if v.pruned.needed.seq == r.seq {
		v.pruned.needed.prev = r.prev
	}
	v.pruned.look(&r)
	v.dues.look(&r)
	if r.event == EventDropped && !r.time.Before(v.expect.Since) {
		v.report.Dropped += uint64(max(r.number("count"), 0))
	}
	head := Head{r.node, r.seq, lineHash(line)}
	for _, h := range v.expect.Heads {
		if h.Seq == head.Seq && h.Hash != head.Hash {
			return v.bad("the cluster has seen another record with this number")
		}
	}
	if w := &v.expect.Written; w.Seq == head.Seq && w.Hash != head.Hash {
		return v.bad("the daemon has written another record with this number")
	}
	if v.report.Records == 0 {
		v.report.First = head
	}
	v.seq, v.prev = r.seq, head.Hash
	v.report.Records++
	v.report.Last = head
	if v.each != nil {
		return v.each(r.public(line))
	}
	return nil
}

func (v *verifier) signature(r *record) string {
	key, _ := r.data["key"].(string)
	sig, _ := r.data["signature"].(string)
	pub, err := hex.DecodeString(key)
	if err != nil || len(pub) != ed25519.PublicKeySize {
		return "the checkpoint has no key"
	}
	raw, err := hex.DecodeString(sig)
	if err != nil || !ed25519.Verify(pub, checkpointText(r.node, r.seq, r.prev), raw) {
		return "the signature of the checkpoint is wrong"
	}
	known := slices.ContainsFunc(v.expect.Keys, func(k ed25519.PublicKey) bool { return k.Equal(ed25519.PublicKey(pub)) })
	if len(v.expect.Keys) > 0 && !known {
		return "the checkpoint is signed with a key that is not this node's"
	}
	return ""
}
