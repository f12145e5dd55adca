package audit

import (
	"crypto/ed25519"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/base/memcap"
)

type timed struct {
	second int
	event  string
	data   map[string]any
}

var dueEpoch = time.Unix(1700000000, 0)

func second(n int) time.Time { return dueEpoch.Add(time.Duration(n) * time.Second) }

// logOf writes a log that begins at second 0, and returns it open. The first of the given records has the number 2.
func logOf(t *testing.T, list ...timed) *Log {
	t.Helper()
	now := dueEpoch
	l, err := Open(Config{Dir: filepath.Join(t.TempDir(), "audit"), Node: "a", Boot: "b", Key: ed25519.NewKeyFromSeed(make([]byte, 32)), Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	for _, w := range append([]timed{{0, "daemon-start", map[string]any{}}}, list...) {
		now = second(w.second)
		if _, err := l.Append(w.event, w.data, false); err != nil {
			t.Fatal(err)
		}
	}
	return l
}

func TestVerify_WhatIsDue(t *testing.T) {
	type data = map[string]any
	revision := Due{Index: 7, Time: second(1000), Actor: "uid:5"}
	next := Due{Index: 8, Time: second(1001), Actor: "uid:5"}
	own := Due{Index: 7, Time: second(1000), Actor: "uid:0", Own: true}
	fencing := Due{Index: 9, Began: second(1000), Time: second(1010), Target: "b"}
	intent := timed{999, "change-intent", data{"actor": "uid:5"}}
	for _, row := range []struct {
		name    string
		due     []Due
		log     []timed
		missing string
	}{
		{"no record", []Due{revision}, nil, "7"},
		{"its record", []Due{revision, next}, []timed{{1000, "change", data{"index": 7}}}, "8"},
		{"the record of a refusal", []Due{revision}, []timed{{1000, "change", data{"index": 7, "refused": "no"}}}, "7"},
		{"the record of an error", []Due{revision}, []timed{{1000, "change", data{"index": 7, "error": "no"}}}, "7"},
		{"an intent alone serves one", []Due{revision, next}, []timed{intent}, "8"},
		{"two serve two", []Due{revision, next}, []timed{intent, intent}, ""},
		{"an intent whose outcome is unknown", []Due{revision}, []timed{intent, {1000, "change", data{"intent": 2, "unknown": true, "error": "lost"}}}, ""},
		{"an intent that was refused", []Due{revision}, []timed{intent, {1000, "change", data{"intent": 2, "refused": "no"}}}, "7"},
		{"the intent of another change", []Due{revision, next}, []timed{intent, {1000, "change", data{"intent": 2, "index": 7}}}, "8"},
		{"the intent of another user", []Due{revision}, []timed{{999, "change-intent", data{"actor": "uid:6"}}}, "7"},
		{"an intent of long before", []Due{revision}, []timed{{900, "change-intent", data{"actor": "uid:5"}}}, "7"},
		{"an intent of later", []Due{revision}, []timed{{1005, "change-intent", data{"actor": "uid:5"}}}, "7"},
		{"what is older than the log", []Due{{Index: 1, Time: second(-1), Actor: "uid:5"}, {Index: 2, Began: second(-1), Time: second(1), Target: "b"}}, nil, ""},
		{"a write that the node had accepted", []Due{own, revision}, []timed{{10, "change", data{"actor": "uid:0", "own": true}}}, "7"},
		{"one that it had not", []Due{own}, []timed{{10, "change", data{"actor": "uid:0"}}, {10, "change", data{"actor": "uid:5", "own": true}}}, "7"},
		{"a fencing", []Due{fencing, revision}, []timed{{1001, "fence-start", data{"operation": "reboot", "target": "b"}}}, "7"},
		{"a change with its number", []Due{fencing}, []timed{{1001, "change", data{"index": 9}}}, "9"},
		{"that of another node", []Due{fencing}, []timed{{1001, "fence-start", data{"operation": "off", "target": "c"}}}, "9"},
		{"a question to the device", []Due{fencing}, []timed{{1001, "fence-run", data{"operation": "status", "target": "b"}}}, "9"},
		{"other questions to it", []Due{fencing}, []timed{{1001, "fence-run", data{"operation": "list", "target": "b"}},
			{1001, "fence-run", data{"operation": "monitor", "target": "b"}}}, "9"},
		{"a fencing is no record of a change", []Due{{Index: 7, Time: second(1000), Actor: "uid:5"}}, []timed{{1000, "fence-start", data{"operation": "off", "target": ""}}}, "7"},
		{"an accepted write serves only what may be one", []Due{revision}, []timed{{10, "change", data{"actor": "uid:5", "own": true}}}, "7"},
		{"a fencing that began after the log did", []Due{fencing}, nil, "9"},
		{"a change takes the oldest intent, and leaves the later one to a later change", []Due{revision, {Index: 8, Time: second(1020), Actor: "uid:5"}},
			[]timed{{980, "change-intent", data{"actor": "uid:5"}}, intent}, ""},
		{"the intent of one user serves no other", []Due{{Index: 6, Time: second(999), Actor: "uid:6"}, revision}, []timed{intent}, "6"},
		{"an earlier and a later fencing", []Due{fencing}, []timed{{1, "fence-start", data{"operation": "off", "target": "b"}}, {2000, "fence-run", data{"operation": "off", "target": "b"}}}, "9"},
	} {
		a, err := logOf(t, row.log...).Ask(Query{Verify: true, Due: row.due})
		if err != nil || a.Bad != "" {
			t.Fatal(row.name, err, a)
		}
		var got []string
		for _, x := range a.Report.Missing {
			got = append(got, fmt.Sprint(x.Index))
		}
		if strings.Join(got, " ") != row.missing {
			t.Errorf("%s: missing are %q, want %q", row.name, got, row.missing)
		}
	}
}

// A log may be whole in itself and still not be the one that the cluster, or the daemon, has seen.
func TestVerify_AnotherRecordThanTheHead(t *testing.T) {
	seen, other := logOf(t, timed{1, "login", map[string]any{"user": "joe"}}), logOf(t, timed{1, "login", map[string]any{"user": "ann"}})
	if err := seen.Sync(2); err != nil {
		t.Fatal(err)
	}
	for _, expect := range []Expect{{Heads: []Head{seen.Head()}}, {Written: seen.Head()}} {
		if _, err := Verify(seen.Dir(), expect); err != nil {
			t.Errorf("Verify(%v) of the log itself = %v", expect, err)
		}
		if _, err := Verify(other.Dir(), expect); err == nil || !strings.Contains(err.Error(), "another record with this number") {
			t.Errorf("Verify(%v) of another log = %v", expect, err)
		}
	}
	if a, err := other.Ask(Query{Verify: true, Known: seen.Head()}); err != nil || !strings.Contains(a.Bad, "the cluster has seen another record") {
		t.Errorf("Ask() = %v, %v", a, err)
	}
}

// What is too long leaves a short record with its digest, and what cannot be written at all is counted.
func TestQueue_NothingIsLostInSilence(t *testing.T) {
	if memcap.Rerun(t, 512) {
		return
	}
	var total uint64
	q := &Queue{Log: logOf(t), Dropping: func(n uint64) { total = n }}
	many := map[string]any{}
	for i := range 50_000 {
		many[fmt.Sprint("name", i)] = i
	}
	for _, data := range []map[string]any{
		{"user": "joe", "message": strings.Repeat("r", 270_000)},
		{"user": "joe", "message": strings.Repeat("\x01", 50_000)},
		{"user": "joe", "names": strings.Split(strings.Repeat(strings.Repeat("\x01", 5000)+" ", 300), " ")},
		many,
		{"user": 0.5},
		{"user": "ann"},
	} {
		_, _ = q.Append("change", data, false) // on a slow machine it is late
	}
	for q.put(&queued{event: "login", data: map[string]any{}, done: make(chan struct{})}); ; time.Sleep(time.Millisecond) {
		q.mu.Lock()
		left := len(q.waiting)
		q.mu.Unlock()
		if left == 0 {
			break
		}
	}
	var got []string
	report, err := verify(q.Dir(), Expect{}, func(r Record) error {
		got = append(got, fmt.Sprint(r.Event, ":", r.Text("user"), ":", len(r.Text("shortened_sha256"))))
		return nil
	})
	want := "daemon-start::0 change:joe:64 change:joe:64 change:joe:64 change::64 records-dropped::0 change:ann:0 login::0"
	if err != nil || strings.Join(got, " ") != want || total != 1 || report.Dropped != 1 {
		t.Errorf("the log has %v, %v; %d were dropped and it says %d; want %s", got, err, total, report.Dropped, want)
	}
}

// Bytes between two records pass only with a record behind them that names their file, place and digest.
func TestVerify_TornTailIsExplained(t *testing.T) {
	const torn = "{\"half\n"
	for wrong, value := range map[string]any{"": nil, "file": "other", "offset": 1, "bytes": 0, "sha256": lineHash([]byte("other"))} {
		l := logOf(t)
		data := map[string]any{"file": l.name, "offset": l.size, "bytes": len(torn), "sha256": lineHash([]byte(torn))}
		if wrong != "" {
			data[wrong] = value
		}
		if _, err := l.file.Write([]byte(torn)); err != nil {
			t.Fatal(err)
		}
		l.size += int64(len(torn))
		if err := l.write(EventRecovered, data); err != nil {
			t.Fatal(err)
		}
		if report, err := Verify(l.Dir(), Expect{}); (err == nil) != (wrong == "") || err == nil && (report.Recovered != 1 || report.First.Seq != 1) {
			t.Errorf("with a wrong %q: %+v, %v", wrong, report, err)
		}
	}
}

func TestVerify_DroppedSince(t *testing.T) {
	l := logOf(t, timed{1, EventDropped, map[string]any{"count": 1}}, timed{9, EventDropped, map[string]any{"count": 2}}, timed{9, "anomaly", map[string]any{"count": 4}})
	if report, err := Verify(l.Dir(), Expect{Since: second(5)}); err != nil || report.Dropped != 2 {
		t.Errorf("Verify() = %+v, %v, want 2 dropped", report, err)
	}
}
