package audit

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The files of a log that is being written are cut, or replaced by what they were before: the process that writes it knows better.
func TestAsk_KnowsWhatWasWritten(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(path string, text []byte) error{
		"": func(string, []byte) error { return nil },
		"cut": func(path string, text []byte) error {
			return os.Truncate(path, int64(bytes.LastIndexByte(text[:len(text)-1], '\n')+1))
		},
		"replaced": func(path string, text []byte) error {
			if err := os.Remove(path); err != nil {
				return err
			}
			return os.WriteFile(path, text[:bytes.IndexByte(text, '\n')+1], 0o600)
		},
	} {
		dir := filepath.Join(t.TempDir(), "audit")
		l := open(t, Config{Dir: dir})
		fill(t, l, 5)
		path := filepath.Join(dir, fileName(1))
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := spoil(path, text); err != nil {
			t.Fatal(err)
		}
		a, err := l.Ask(Query{Verify: true})
		if err != nil {
			t.Fatal(err)
		}
		if want := "the daemon has written record 5"; (name == "") != (a.Bad == "") || name != "" && !strings.Contains(a.Bad, want) {
			t.Errorf("%q: the answer is %q, want %q", name, a.Bad, want)
		}
		a, err = l.Ask(Query{Newest: true})
		if err != nil || a.Newest == nil || a.Newest.Seq != 5 || a.Newest.Hash == "" {
			t.Errorf("%q: the newest record is %+v, %v, want record 5", name, a.Newest, err)
		}
	}
}

// A file that is cut, replaced or removed while it is written is told once, and what is written from then on is kept.
func TestLog_Check(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(path string, text []byte) error{
		"":    func(string, []byte) error { return nil },
		"cut": func(path string, text []byte) error { return os.Truncate(path, int64(len(text)/2)) },
		"replaced": func(path string, text []byte) error {
			if err := os.Rename(path, path+".old"); err != nil {
				return err
			}
			return os.WriteFile(path, text, 0o600)
		},
		"removed": func(path string, _ []byte) error { return os.Remove(path) },
	} {
		dir := filepath.Join(t.TempDir(), "audit")
		l := open(t, Config{Dir: dir})
		fill(t, l, 5)
		text, err := os.ReadFile(l.Path(fileName(1)))
		if err != nil {
			t.Fatal(err)
		}
		if err := spoil(l.Path(fileName(1)), text); err != nil {
			t.Fatal(err)
		}
		for i := range 2 {
			bad, err := l.Check()
			if err != nil || (bad != nil) != (name != "" && i == 0) {
				t.Errorf("%q: look %d found %v, %v", name, i, bad, err)
			}
			fill(t, l, 1)
		}
		if hash, err := l.HashOf(7); err != nil || hash == "" {
			t.Errorf("%q: a record that was written afterwards is lost: %v", name, err)
		}
	}
}

// A list of records says when the log is not whole, and has all that is left of it.
func TestAsk_ListOfDamagedLog(t *testing.T) {
	t.Parallel()
	for _, gone := range []int{0, 1, 3, 5} {
		dir := filepath.Join(t.TempDir(), "audit")
		l := open(t, Config{Dir: dir})
		fill(t, l, 5)
		path := filepath.Join(dir, fileName(1))
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		lines, want := bytes.SplitAfter(text, []byte("\n")), 5
		if gone > 0 {
			lines[gone-1], want = nil, 4
		} else {
			lines = append(lines, []byte(`{"boot":`)) // a record that is just being written
		}
		if err := os.WriteFile(path, bytes.Join(lines, nil), 0o600); err != nil {
			t.Fatal(err)
		}
		if a, err := l.Ask(Query{}); err != nil || len(a.Lines) != want || (a.Bad != "") != (gone > 0) {
			t.Errorf("without record %d: %+v, %v", gone, a, err)
		}
	}
}

func TestQuery_Resource(t *testing.T) {
	t.Parallel()
	q := Query{Resource: "site", Kin: []string{"web"}}
	for _, row := range []struct {
		record Record
		want   bool
	}{
		{Record{Data: map[string]any{"resource": "site:1"}}, true},
		{Record{Data: map[string]any{"objects": []any{"resource web"}}}, true},
		{Record{Data: map[string]any{"affects": []any{"db", "site"}}}, true},
		{Record{Data: map[string]any{"affects": []any{AllResources}}}, true},
		{Record{Event: "stop"}, true},
		{Record{Data: map[string]any{"resource": "vip", "affects": []any{"db"}}}, false},
	} {
		if got := q.Matches(&row.record); got != row.want {
			t.Errorf("Matches(%+v) = %v, want %v", row.record, got, row.want)
		}
	}
}
