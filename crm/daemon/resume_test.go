package daemon

import (
	"os"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/node"
)

func TestResumeMark(t *testing.T) {
	t.Parallel()
	const at = time.Hour
	for name, c := range map[string]struct {
		renewed time.Duration // after at; 0 = not
		dropped bool
		member  string
		after   time.Duration
		want    bool
	}{
		"killed":           {member: "c/1", after: time.Second, want: true},
		"killed long ago":  {member: "c/1", after: node.ResumeWithin},
		"renewed":          {member: "c/1", renewed: time.Minute, after: time.Minute + time.Second, want: true},
		"ended by itself":  {member: "c/1", dropped: true, after: time.Second},
		"another member":   {member: "c/11", after: time.Second},
		"a clock set back": {member: "c/1", after: -time.Second},
	} {
		p := PathsOf(t.TempDir())
		if err := os.MkdirAll(p.nodeRunDir(), 0o700); err != nil {
			t.Fatal(err)
		}
		m, resumes, err := takeResumeMark(p, "c/1", at)
		if resumes || err != nil {
			t.Fatalf("%s: the first process resumes %v, error %v", name, resumes, err)
		}
		for _, err := range []error{m.keep(true, at), m.keep(!c.dropped, at+c.renewed)} {
			if err != nil {
				t.Fatal(err)
			}
		}
		for _, want := range []bool{c.want, false} { // it is taken once
			if _, got, err := takeResumeMark(p, c.member, at+c.after); got != want || err != nil {
				t.Errorf("%s: resumes %v, error %v, want %v", name, got, err, want)
			}
		}
	}
}
