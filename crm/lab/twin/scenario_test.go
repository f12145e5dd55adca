package twin

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestSelect_AllScenariosAreWellFormed(t *testing.T) {
	t.Parallel()
	list, err := Select(append(Names(), "1-200"), os.ReadFile)
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, s := range list[len(Names()):] {
		all.WriteString(s.Text)
		if _, err := s.XML("/lab"); err != nil {
			t.Errorf("%s: %v", s.Name, err)
		}
	}
	for _, topic := range []string{"nodes 2", "nodes 3", "maintenance", "shutdown", "--refresh", "--delete", "renamed", "-p level",
		"stop 1", "hang", "cut", "fencing slow", "promotable"} {
		if !strings.Contains(all.String(), topic) {
			t.Errorf("no generated scenario has %q", topic)
		}
	}
	if Generate(1) != list[len(Names())].Text {
		t.Error("one seed gives two scenarios")
	}
}

func TestParse_Refuses(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                            `no line "steps"`,
		"nodes 4\nsteps":              "2 or 3 nodes",
		"steps\nexplode n1":           "line 2",
		"steps\npoweroff":             "is no step",
		"nodes 2\nsteps\npoweroff n3": "does not have",
		"steps\nfail a start 1 n7":    "does not have",
		"primitive\nsteps":            "scenario test",
	} {
		if _, err := Parse("test", text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse(%q) = %v, want %q", text, err, want)
		}
	}
	for _, word := range []string{"no-such-name", "5-1", "1-999999999"} {
		if _, err := Select([]string{word}, os.ReadFile); err == nil {
			t.Errorf("Select(%q) succeeds", word)
		}
	}
}

func TestReadCalls(t *testing.T) {
	t.Parallel()
	folder := fstest.MapFS{
		"a.env": {Data: []byte("X=/lab/x\x00Y=two\nlines\x00")}, "a.tools": {Data: []byte("$ crm_node\n")},
		"b.env": {Data: []byte("X=1\x00")}, "b.input": {Data: []byte("action=off\n")},
	}
	calls, err := ReadCalls("begin a n1 db start\ntick n1 ip monitor-1000\nbegin b n2 fence_twin off\nend old 0\nend a 7\n", folder, "/lab")
	if err != nil || len(calls) != 2 {
		t.Fatalf("ReadCalls() = %v, %v", calls, err)
	}
	if a := calls[0]; a.Result != "7" || a.End != 4 || a.Environment["X"] != "BASE/x" || a.Environment["Y"] != "two\nlines" || a.Tools == "" {
		t.Errorf("the first call is %+v", a)
	}
	if b := calls[1]; b.Result != "" || b.End <= calls[0].End || b.Environment["input action"] != "off" {
		t.Errorf("the unfinished call is %+v", b)
	}
	if _, err := ReadCalls("begin c n1 db start\n", folder, "/lab"); err == nil {
		t.Error("a call without an environment is taken")
	}
}
