package audit

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// copyAll brings a copy up to date in small steps, sending each twice, and returns the contradictions.
func copyAll(t *testing.T, c *Copies, member uint16, l *Log) (found []string) {
	t.Helper()
	check(t, l.Sync(l.newest()))
	var lines []byte
	for step := 0; ; step++ {
		next, contradiction, err := c.Add(member, l.Head(), lines, time.Now())
		check(t, err)
		if contradiction != "" {
			found = append(found, contradiction)
		}
		if next > l.Head().Seq {
			return found
		}
		if step%2 == 0 || contradiction != "" {
			lines, err = l.Lines(next, 1500)
			check(t, err)
		}
	}
}

// verified returns the records in each copy as FIRST-LAST, or what is bad.
func verified(t *testing.T, c *Copies) (out []string) {
	t.Helper()
	list, err := c.List()
	check(t, err)
	for _, x := range list {
		a, err := x.Ask(Query{Verify: true})
		check(t, err)
		out = append(out, cmp.Or(a.Bad, fmt.Sprintf("%d-%d", a.Report.First.Seq, a.Report.Last.Seq)))
	}
	return out
}

func edit(t *testing.T, path string, f func([]byte) []byte) {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	check(t, os.WriteFile(path, f(text), 0o600))
}

// Crashes on either side, and messages that come late, are no contradiction.
func TestCopies_Crashes(t *testing.T) {
	t.Parallel()
	d, c := dir(t), &Copies{Dir: dir(t)}
	l := open(t, Config{Dir: d})
	fill(t, l, 20)
	copyAll(t, c, 7, l)
	old := l.Head()
	fill(t, l, 1)
	lines, err := l.Lines(21, 1000)
	check(t, err)
	if next, _, _ := c.Add(7, old, lines, time.Now()); next != 21 {
		t.Errorf("a record that is not on its node's disk was taken: %d is next", next)
	}
	check(t, l.Close())
	for _, d := range []string{d, c.copyOf(7, 1).Dir} {
		edit(t, filepath.Join(d, fileName(1)), func(b []byte) []byte { return b[:len(b)-40] })
	}
	l, c = open(t, Config{Dir: d}), &Copies{Dir: c.Dir}
	found := copyAll(t, c, 7, l)
	_, late, err := c.Add(7, old, nil, time.Now())
	if got := verified(t, c); found != nil || late != "" || err != nil || !slices.Equal(got, []string{"1-22"}) {
		t.Errorf("copies %v, contradictions %q %q, %v; want 1-22 and none", got, found, late, err)
	}
	edit(t, filepath.Join(c.copyOf(7, 1).Dir, fileName(1)), func(b []byte) []byte { return bytes.Replace(b, []byte(`"n":4`), []byte(`"n":5`), 1) })
	if got := verified(t, c); !strings.HasPrefix(got[0], "record 5 ") {
		t.Errorf("with a changed byte: %v", got)
	}
}

// A log whose end was cut contradicts its copy, however far it has grown again, and the copy keeps what was cut.
func TestCopies_CutLog(t *testing.T) {
	t.Parallel()
	for _, grown := range []int{1, 5, 9} {
		d, c := dir(t), &Copies{Dir: dir(t)}
		l := open(t, Config{Dir: d})
		fill(t, l, 20)
		copyAll(t, c, 7, l)
		check(t, l.Close())
		edit(t, filepath.Join(d, fileName(1)), func(b []byte) []byte { return bytes.Join(bytes.SplitAfter(b, []byte("\n"))[:15], nil) })
		l = open(t, Config{Dir: d})
		fill(t, l, grown)
		found := append(copyAll(t, c, 7, l), copyAll(t, &Copies{Dir: c.Dir}, 7, l)...)
		if got := verified(t, c); len(found) != 1 || len(got) != 2 || got[0] != "1-20" || c.copyOf(7, 1).Contradiction() != "record 16 is not the one that was copied" {
			t.Errorf("grown by %d: copies %v, contradictions %q", grown, got, found)
		}
	}
}

func TestCopies_NobodyPushesOthersOut(t *testing.T) {
	t.Parallel()
	c := &Copies{Dir: dir(t), MaxSize: 32 << 10}
	for member, records := range []int{10, 500} {
		l := open(t, Config{Dir: dir(t)})
		fill(t, l, records)
		copyAll(t, c, uint16(member), l)
	}
	if got := verified(t, c); got[0] != "1-10" || !regexp.MustCompile(`^4\d\d-500$`).MatchString(got[1]) {
		t.Errorf("copies %v, want all of the first and the end of the second", got)
	}
}

func TestPatrol(t *testing.T) {
	t.Parallel()
	l := open(t, Config{Dir: dir(t), MaxFile: 500})
	fill(t, l, 6)
	path := l.Path(fileName(3))
	text, err := os.ReadFile(path)
	check(t, err)
	p := Patrol{Dir: l.Dir()}
	if found, err := p.Look(); found != nil || err != nil {
		t.Fatalf("Look() at a whole log = %v, %v", found, err)
	}
	for i := range text {
		text[i] ^= 1
		check(t, os.WriteFile(path, text, 0o600))
		text[i] ^= 1
		if found, _ := (&Patrol{Dir: l.Dir()}).Look(); len(found) == 0 {
			t.Fatalf("a change of byte %d is not found", i)
		}
	}
	check(t, os.Remove(path))
	for _, want := range []int{1, 0} {
		if found, _ := p.Look(); len(found) != want {
			t.Errorf("Look() without a file = %v, want %d", found, want)
		}
	}
}

// A copy that lacks its beginning, its end or everything fails its check, also after a restart; one that was pruned does not.
func TestCopies_Lacking(t *testing.T) {
	t.Parallel()
	for name, harm := range map[string]func(files []string){
		"end":       func(files []string) { edit(t, files[len(files)-1], func([]byte) []byte { return nil }) },
		"beginning": func(files []string) { check(t, os.Remove(files[0])) },
		"folder":    func(files []string) { check(t, os.RemoveAll(filepath.Dir(files[0]))) },
	} {
		c, l := &Copies{Dir: dir(t), MaxSize: 32 << 10}, open(t, Config{Dir: dir(t)})
		fill(t, l, 200)
		copyAll(t, c, 7, l)
		check(t, c.Settle())
		if got := verified(t, &Copies{Dir: c.Dir}); len(got) != 1 || !strings.HasSuffix(got[0], "-200") || got[0] == "1-200" {
			t.Fatalf("a pruned copy: %v", got)
		}
		files, _ := filepath.Glob(filepath.Join(c.Dir, "*", "*.jsonl"))
		harm(files)
		for _, c := range []*Copies{c, {Dir: c.Dir}} {
			if got := verified(t, c); len(got) != 1 || !strings.Contains(got[0], "missing") {
				t.Errorf("without its %s: %v", name, got)
			}
		}
	}
}

// No record goes into a file that was replaced or removed.
func TestLog_FileTakenAway(t *testing.T) {
	t.Parallel()
	l := open(t, Config{Dir: dir(t)})
	fill(t, l, 3)
	check(t, os.Remove(l.Path(fileName(1))))
	head, err := l.Append("change", nil, true)
	check(t, err)
	if hash, _ := l.HashOf(head.Seq); hash != head.Hash {
		t.Error("the record is in no file")
	}
	if bad, err := l.Check(); bad == nil || err != nil {
		t.Errorf("Check() = %v, %v", bad, err)
	}
}

// A torn tail that is marked is no damage.
func TestRead_Recovered(t *testing.T) {
	t.Parallel()
	d := dir(t)
	l := open(t, Config{Dir: d})
	fill(t, l, 3)
	check(t, l.Close())
	edit(t, filepath.Join(d, fileName(1)), func(b []byte) []byte { return b[:len(b)-40] })
	open(t, Config{Dir: d})
	if skipped, err := Read(d, func(Record) error { return nil }); skipped != 0 || err != nil {
		t.Errorf("Read() = %d, %v", skipped, err)
	}
}
