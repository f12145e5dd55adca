package audit

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// appendRaw adds bytes to the file of a log, as a crash or a forger would.
func appendRaw(t *testing.T, l *Log, text string) {
	t.Helper()
	_, err := l.file.Write([]byte(text))
	check(t, err)
	l.size += int64(len(text))
}

// marked writes the record that explains the torn bytes before it.
func marked(t *testing.T, l *Log, event, torn string) {
	t.Helper()
	data := map[string]any{"file": l.name, "offset": l.size, "bytes": len(torn), "sha256": lineHash([]byte(torn))}
	appendRaw(t, l, strings.TrimSuffix(torn, "\n")+"\n")
	check(t, l.write(event, data))
}

// Each row adds something to a log with one record. A bad record is named by its number and the offset of its first byte.
func TestVerify_WhatFollowsARecord(t *testing.T) {
	type data = map[string]any
	raw := func(text string) func(*Log) { return func(l *Log) { appendRaw(t, l, text) } }
	record := func(event string, d data) func(*Log) { return func(l *Log) { check(t, l.write(event, d)) } }
	withoutEnd := func(l *Log) {
		line, err := l.encode("login", data{})
		check(t, err)
		appendRaw(t, l, string(line))
	}
	const nothing = 0
	for _, row := range []struct {
		name    string
		add     func(l *Log)
		copied  bool
		written uint64 // the record that the daemon wrote last
		want    string // in the reason; "" = the log is good
	}{
		{"half a line", raw(`{"half`), false, nothing, "not a JSON object"},
		{"half a line that the daemon may be writing", raw(`{"half`), false, 1, ""},
		{"half a line where it has written a record", raw(`{"half`), false, 2, "not a JSON object"},
		{"half a line in a copy", raw(`{"half`), true, nothing, ""},
		{"more there than a record can be", raw(strings.Repeat("x", MaxRecord)), true, nothing, "at most"},
		{"a whole line there that is no record", raw("x\n"), true, nothing, "not a JSON object"},
		{"an empty line", raw("\n"), false, nothing, "not a JSON object"},
		{"a record without the end of its line", withoutEnd, false, nothing, "the line has no end"},
		{"a changed record", func(l *Log) {
			line, err := l.encode("login", data{})
			check(t, err)
			appendRaw(t, l, strings.Replace(string(line), "login", "other", 1)+"\n")
		}, false, nothing, "the hash does not match"},
		{"two bad lines", raw("{ }\nx\n"), false, nothing, "not in canonical form"},

		{"a torn line with its mark", func(l *Log) { marked(t, l, EventRecovered, `{"half`) }, false, nothing, ""},
		{"torn lines with their mark", func(l *Log) { marked(t, l, EventRecovered, "x\ny\n") }, false, nothing, ""},
		{"a torn line longer than two records", func(l *Log) { marked(t, l, EventRecovered, strings.Repeat("x", 3*MaxRecord)) }, false, nothing, ""},
		{"more than a crash can tear", func(l *Log) { marked(t, l, EventRecovered, strings.Repeat("x", maxTorn+1)) }, false, nothing, "at most"},
		{"another event as its mark", func(l *Log) { marked(t, l, "login", "x\n") }, false, nothing, "not a JSON object"},
		{"an empty line marked as no bytes", func(l *Log) { marked(t, l, EventRecovered, "") }, false, nothing, "not a JSON object"},
		{"a mark of only the first line", func(l *Log) {
			mark := data{"file": l.name, "offset": l.size, "bytes": 2, "sha256": lineHash([]byte("x\n"))}
			appendRaw(t, l, "x\nmore\n")
			check(t, l.write(EventRecovered, mark))
		}, false, nothing, "not a JSON object"},
		{"a mark of nothing", record(EventRecovered, data{}), false, nothing, "which is not there"},
		{"that in a copy, which is sent no torn bytes", record(EventRecovered, data{}), true, nothing, ""},

		{"a record with a later number", func(l *Log) { l.seq++; check(t, l.write("login", data{})) }, false, nothing, "record 3 stands there"},
		{"a checkpoint with a short key", record(EventCheckpoint, data{"key": "00"}), false, nothing, "has no key"},
		{"a checkpoint with more than a key", record(EventCheckpoint, data{"key": strings.Repeat("00", 32) + "x"}), false, nothing, "has no key"},
		{"a checkpoint with the signature of nothing", record(EventCheckpoint, data{"key": strings.Repeat("01", 32), "signature": strings.Repeat("00", 64)}),
			false, nothing, "signature of the checkpoint is wrong"},
		{"a checkpoint with more than a signature", func(l *Log) {
			signature := hex.EncodeToString(signed(l)) + "x"
			check(t, l.write(EventCheckpoint, data{"key": hex.EncodeToString(public(l.cfg.Key)[0]), "signature": signature}))
		}, false, nothing, "signature of the checkpoint is wrong"},
	} {
		l := logOf(t)
		expect := Expect{Copy: row.copied}
		if row.written != nothing {
			expect.Written = Head{Seq: row.written, Hash: l.prev}
		}
		place := fmt.Sprintf("record 2 (%s, offset %d): ", l.name, l.size)
		row.add(l)
		_, err := Verify(l.Dir(), expect)
		if (err == nil) != (row.want == "") || err != nil && (!strings.HasPrefix(err.Error(), place) || !strings.Contains(err.Error(), row.want)) {
			t.Errorf("%s: Verify() = %v, want %q", row.name, err, row.want)
		}
	}
}

// signed is the right signature for the next checkpoint of a log.
func signed(l *Log) []byte {
	return ed25519.Sign(l.cfg.Key, checkpointText(l.cfg.Node, l.seq+1, l.prev))
}

// A log must reach the records that others know, unless it is a copy, which may lag.
func TestVerify_EndsTooEarly(t *testing.T) {
	d, later := logOf(t).Dir(), Head{Seq: 5}
	for _, row := range []struct {
		expect Expect
		want   string
	}{
		{Expect{Heads: []Head{later}}, "record 2: missing: the cluster has seen record 5 of this log"},
		{Expect{Written: later}, "record 2: missing: the daemon has written record 5"},
		{Expect{Heads: []Head{later}, Copy: true}, "<nil>"},
	} {
		if _, err := Verify(d, row.expect); fmt.Sprint(err) != row.want {
			t.Errorf("Verify(%+v) = %v, want %s", row.expect, err, row.want)
		}
	}
	if got := (&BadRecord{Reason: "why"}).Error(); got != "why" {
		t.Errorf("without a number: Error() = %q", got)
	}
}

// A log that begins late is whole only if a signed record says that just the records before it were removed.
func TestVerify_BeginsLate(t *testing.T) {
	for _, row := range []struct {
		name, event string
		through     int
		hash        string // "" = that of the last removed record
		signed      bool
		want        bool
	}{
		{"pruned", EventPruned, 1, "", true, true},
		{"without a checkpoint", EventPruned, 1, "", false, false},
		{"another event", "login", 1, "", true, false},
		{"other records", EventPruned, 0, "", true, false},
		{"another hash", EventPruned, 1, zeroHash, true, false},
	} {
		l := logOf(t)
		first, hash := l.name, cmp.Or(row.hash, l.prev)
		check(t, l.rotate())
		check(t, l.write("login", map[string]any{}))
		check(t, l.write(row.event, map[string]any{"through": row.through, "hash": hash}))
		if row.signed {
			check(t, l.checkpoint())
		}
		check(t, os.Remove(filepath.Join(l.Dir(), first)))
		if _, err := Verify(l.Dir(), Expect{}); (err == nil) != row.want {
			t.Errorf("%s: Verify() = %v, want whole %v", row.name, err, row.want)
		}
		if _, err := Verify(l.Dir(), Expect{Pruned: true}); err != nil {
			t.Errorf("%s, and said to be pruned by hand: Verify() = %v", row.name, err)
		}
	}
}

// The name of a file says with which record it begins, and the first record of all follows nothing.
func TestVerify_Files(t *testing.T) {
	l := logOf(t)
	check(t, l.rotate())
	check(t, l.write("login", map[string]any{}))
	check(t, os.Rename(filepath.Join(l.Dir(), l.name), filepath.Join(l.Dir(), strings.Replace(l.name, "2.", "7.", 1))))
	wantBad(t, "a file with a later number", l.Dir(), Expect{}, 2)

	l = open(t, Config{Dir: dir(t)})
	l.prev = lineHash([]byte("an earlier record"))
	check(t, l.write("login", map[string]any{}))
	wantBad(t, "a first record that follows another", l.Dir(), Expect{}, 1)
}

// What cannot be read is neither whole nor taken for changed.
func TestVerify_Unreadable(t *testing.T) {
	const name = "audit-00000000000000000001.jsonl"
	d := t.TempDir()
	if _, err := Verify(filepath.Join(d, "none"), Expect{}); !errors.Is(err, syscall.ENOENT) {
		t.Errorf("a folder that is not there: %v", err)
	}
	if err := new(verifier).file(d, name); !errors.Is(err, syscall.ENOENT) {
		t.Errorf("a file that was removed meanwhile: %v", err)
	}
	check(t, os.Mkdir(filepath.Join(d, name), 0o700))
	if err := new(verifier).file(d, name); !errors.Is(err, syscall.EISDIR) {
		t.Errorf("a file that opens and cannot be read: %v", err)
	}
}

// The report names each other node whose log has contradicted its copy.
func TestVerify_Lost(t *testing.T) {
	type data = map[string]any
	l := logOf(t, timed{1, EventLost, data{"node_id": 2, "reason": "cut"}}, timed{2, EventLost, data{"node_id": 3, "reason": "changed"}},
		timed{3, EventLost, data{"reason": "its own"}}, timed{4, "login", data{"node_id": 4}})
	if report, err := Verify(l.Dir(), Expect{}); err != nil || fmt.Sprint(report.Lost) != "map[2:cut 3:changed]" {
		t.Errorf("Verify() = %v, %v", report.Lost, err)
	}
}

// A line with the right hash is still no record if a part is missing or unknown.
func TestParseRecord_Parts(t *testing.T) {
	for _, row := range []struct {
		field string
		value any
		want  string
	}{
		{"seq", 1, "<nil>"},
		{"seq", 0, "no record number"},
		{"seq", json.Number("18446744073709551616"), "no record number"},
		{"v", 2, "is not known"},
		{"prev", "", "is missing"},
		{"event", "", "is missing"},
		{"data", "x", "is missing"},
	} {
		fields := map[string]any{"seq": 1, "v": 1, "prev": zeroHash, "event": "login", "data": map[string]any{}}
		fields[row.field] = row.value
		bare, err := canonical(fields)
		check(t, err)
		fields["hash"] = lineHash(bare)
		line, err := canonical(fields)
		check(t, err)
		if _, err := parseRecord(line); !strings.Contains(fmt.Sprint(err), row.want) {
			t.Errorf("%s=%v: parseRecord() = %v, want %s", row.field, row.value, err, row.want)
		}
	}
}

// A line without an end takes no more memory than two records and a buffer.
func TestReadLine_IsBounded(t *testing.T) {
	line, whole, err := readLine(bufio.NewReader(bytes.NewReader(make([]byte, 4*MaxRecord))))
	if err != nil || whole || len(line) > 3*MaxRecord {
		t.Errorf("readLine() = %d bytes, %v, %v", len(line), whole, err)
	}
}
