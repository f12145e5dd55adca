package auditproof

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
)

// daemon answers as the node a of a cluster would.
type daemon struct {
	state *command.State
	// own is what the log itself answers, and copies what its keepers do.
	own, copies []audit.Answer
	refuses     string // a path
}

func newDaemon() *daemon {
	st := command.New()
	st.Members, st.AuditHeads = []command.Member{{Name: "a", NodeID: 1}}, map[string]command.AuditHead{}
	return &daemon{state: st}
}

func (d *daemon) answer(r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(r.Body)
	switch {
	case err != nil || r.URL.Path == d.refuses:
		return nil, errors.New("refused")
	case r.URL.Path == api.PathState:
		return d.state.Encode()
	case r.URL.Path == api.PathLocal:
		return api.EncodeCBOR(api.Local{Node: "a"})
	case strings.Contains(string(body), "copies"):
		return api.EncodeCBOR(slices.Concat(d.own, d.copies))
	}
	return api.EncodeCBOR(d.own)
}

func (d *daemon) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	r, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		return
	}
	res := http.Response{StatusCode: http.StatusOK, ProtoMajor: 1, ProtoMinor: 1, Close: true}
	data, err := d.answer(r)
	if err != nil {
		res.StatusCode = http.StatusInternalServerError
	}
	res.Body, res.ContentLength = io.NopCloser(bytes.NewReader(data)), int64(len(data))
	_ = res.Write(conn)
}

func (d *daemon) connect() (*client.Client, error) {
	if d.refuses == "connection" {
		return nil, errors.New("no daemon")
	}
	return client.NewThrough("test", func(context.Context) (net.Conn, error) {
		near, far := net.Pipe()
		go d.serve(far)
		return near, nil
	}), nil
}

func at(second int64) time.Time { return time.Unix(1700000000+second, 0) }

// history is a log of which record n is of second n.
type history struct {
	dir     string
	records []audit.Record
}

// logged writes a record for each letter.
func logged(t *testing.T, letters string) history {
	t.Helper()
	h, now := history{dir: filepath.Join(t.TempDir(), "audit")}, at(0)
	live := filepath.Join(t.TempDir(), "audit")
	l, err := audit.Open(audit.Config{Dir: live, Node: "a", Boot: "b", Key: ed25519.NewKeyFromSeed(make([]byte, 32)), Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	for i, letter := range letters {
		now = at(int64(i + 1))
		if _, err := l.Append("login", map[string]any{"user": string(letter)}, false); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.CopyFS(h.dir, os.DirFS(live)); err != nil { // without the checkpoint that ends a closed log
		t.Fatal(err)
	}
	if _, err := audit.Read(h.dir, func(r audit.Record) error { h.records = append(h.records, r); return nil }); err != nil || len(h.records) != len(letters) {
		t.Fatal(len(h.records), err)
	}
	return h
}

// cut takes the last record from the folder, and leaves it in the list.
func (h history) cut(t *testing.T) {
	t.Helper()
	var data []byte
	for _, r := range h.records[:len(h.records)-1] {
		data = append(append(data, r.Line...), '\n')
	}
	files, err := filepath.Glob(filepath.Join(h.dir, "*.jsonl"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	if err := os.WriteFile(files[0], data, 0o600); err != nil {
		t.Fatal(err)
	}
}

func (h history) head(seq uint64) command.AuditHead {
	return command.AuditHead{Seq: seq, Hash: h.records[seq-1].Hash()}
}

// has answers with some records.
func (h history) has(node, keeper string, numbers ...int) []audit.Answer {
	a := audit.Answer{Node: node, Keeper: keeper}
	for _, n := range numbers {
		a.Lines = append(a.Lines, string(h.records[n-1].Line))
	}
	return []audit.Answer{a}
}

// outcome is the error of a check, or else what it says.
func outcome(t *testing.T, d *daemon, f Folder) string {
	t.Helper()
	p, err := Verify(t.Context(), d.connect, f)
	if err != nil {
		return "fails: " + err.Error()
	}
	return fmt.Sprintf("%s %d unrecorded", p.Compared, len(p.Unrecorded))
}

func TestVerify_OwnLog(t *testing.T) {
	log, other := logged(t, "abcd"), logged(t, "wxyz")
	log.cut(t)
	newest := []audit.Answer{{Node: "a", Newest: &audit.Head{Seq: 4, Hash: log.head(4).Hash}}}
	confirmed := []command.FencingRecord{{Index: 9, Target: "b", Actor: "uid:0", OK: true, Ended: at(2).UnixMilli()}}
	const known = "Record 2 is the one that the cluster knows. "
	for _, row := range []struct {
		name  string
		given func(d *daemon)
		want  string
	}{
		{"whole", func(*daemon) {}, known + "0"},
		{"no daemon", func(d *daemon) { d.refuses = "connection" }, "Not compared with the cluster: no daemon"},
		{"no state", func(d *daemon) { d.refuses = api.PathState }, "Not compared with the cluster: "},
		{"no answer about the log", func(d *daemon) { d.refuses = api.PathAudits }, known + "0"},
		{"no head", func(d *daemon) { clear(d.state.AuditHeads) }, "Not compared with the cluster: it knows no record of a"},
		{"another head", func(d *daemon) { d.state.AuditHeads["a"] = other.head(2) }, "fails: record 2"},
		{"cut before what the daemon wrote", func(d *daemon) { d.own = newest }, "fails: record 4: missing: the daemon"},
		{"an answer without the newest record", func(d *daemon) { d.own = []audit.Answer{{Node: "a"}} }, known + "0"},
		{"a keeper agrees", func(d *daemon) { d.copies = []audit.Answer{{Node: "a", Keeper: "b"}} }, known + "0"},
		{"a keeper contradicts", func(d *daemon) { d.copies = []audit.Answer{{Node: "a", Keeper: "b", Bad: "cut"}} }, "fails: b keeps a copy: cut"},
		{"a confirmation without a record", func(d *daemon) { d.state.Fencing = confirmed }, known + "1"},
		{"one that another node may have, and a revision", func(d *daemon) {
			d.state.Fencing, d.state.Members = confirmed, append(d.state.Members, command.Member{Name: "b", NodeID: 2})
			d.state.Changes = []*command.ChangeRecord{{Index: 8, Origin: "a", Actor: "uid:0", Time: at(2).UnixMilli()}}
		}, known + "1"},
	} {
		d := newDaemon()
		d.state.AuditHeads["a"] = log.head(2)
		row.given(d)
		if got := outcome(t, d, Folder{Dir: log.dir}); !strings.HasPrefix(got, row.want) {
			t.Errorf("%s: %q, want %q", row.name, got, row.want)
		}
	}
	nameless := newDaemon()
	nameless.refuses, nameless.copies = api.PathLocal, []audit.Answer{{Node: "b", Keeper: "c", Bad: "cut"}}
	if got := outcome(t, nameless, Folder{Dir: log.dir}); !strings.HasPrefix(got, "Not compared") || strings.Contains(got, "knows no record") {
		t.Errorf("without the name of the node: %q, want no comparison, with that cause", got)
	}
	if got := outcome(t, newDaemon(), Folder{Dir: t.TempDir()}); !strings.Contains(got, "no record at all") {
		t.Errorf("an empty folder: %q", got)
	}
}

func TestVerify_FolderFromElsewhere(t *testing.T) {
	log, foreign := logged(t, "abcd"), logged(t, "wxyz")
	log.cut(t)
	rewritten := history{records: slices.Concat(log.records[:1], foreign.records[1:])}
	type heads = map[string]command.AuditHead
	const asFar, unknown = "It is the log of n, as far as", unproved + "it knows no record"
	for _, row := range []struct {
		name    string
		answers []audit.Answer
		heads   heads
		until   time.Time
		want    string
	}{
		{name: "nothing is known", want: unknown},
		{name: "the logs of others", answers: foreign.has("n", "", 1, 3, 4), heads: heads{"n": foreign.head(2)}, want: unknown},
		{name: "the same records", answers: log.has("n", "", 1, 3), want: asFar},
		{name: "a copy that lags", answers: log.has("n", "k", 1), want: asFar},
		{name: "a log that was pruned", answers: log.has("n", "", 3), want: asFar},
		{name: "another last record", answers: rewritten.has("n", "k", 1, 3), want: "fails: record 3: n (copy on k) has another record"},
		{name: "cut", answers: log.has("n", "", 1, 3, 4), want: "fails: record 4: missing: n has it"},
		{name: "cut before it was copied", answers: log.has("n", "", 1, 3, 4), until: at(4), want: "fails: record 4: missing: n has it"},
		{name: "copied before the next record", answers: log.has("n", "", 1, 3, 4), heads: heads{"n": log.head(4)}, until: at(3), want: asFar},
		{name: "the head is in it", heads: heads{"n": log.head(2)}, want: "It is the log of n: record 2"},
		{name: "another head", heads: heads{"a": rewritten.head(2)}, want: "fails: record 2: the cluster has seen another record"},
		{name: "a later head", heads: heads{"a": log.head(4)}, want: "fails: record 4: missing: the cluster has seen record 4"},
		{name: "a head without a hash, which it does not reach", heads: heads{"n": {Seq: 9}}, want: unknown},
		{name: "a line that is no record", answers: []audit.Answer{{Node: "n", Lines: []string{"x"}}}, want: unknown},
		{name: "a head before its first record", heads: heads{"a": {Hash: "x"}}, want: unknown},
	} {
		d := newDaemon()
		d.copies, d.state.AuditHeads = row.answers, row.heads
		if got := outcome(t, d, Folder{Dir: log.dir, Elsewhere: true, Until: row.until}); !strings.HasPrefix(got, row.want) {
			t.Errorf("%s: %q, want %q", row.name, got, row.want)
		}
	}
	for _, refuses := range []string{"connection", api.PathState} {
		if got := outcome(t, &daemon{refuses: refuses}, Folder{Dir: log.dir, Elsewhere: true}); !strings.HasPrefix(got, unproved) {
			t.Errorf("without %s: %q", refuses, got)
		}
	}
}

// Without the logs or the state there is no verdict, rather than one about nothing.
func TestAskAll_WithoutAnswers(t *testing.T) {
	for _, refuses := range []string{api.PathAudits, api.PathState} {
		d := newDaemon()
		d.refuses = refuses
		cl, err := d.connect()
		if err != nil {
			t.Fatal(err)
		}
		state := func(ctx context.Context) (*command.State, error) { return cl.State(ctx, false) }
		if logs, err := AskAll(t.Context(), cl, audit.Query{Verify: true}, state); err == nil {
			t.Errorf("without %s: AskAll() = %+v", refuses, logs)
		}
	}
}
