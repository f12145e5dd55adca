package daemon

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

// A warning that comes again is counted, whatever its times are; another one is written, and what is no warning always.
func TestLogDedup(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	var due []func()
	r := newDedupWriter(&out)
	r.after = func(_ time.Duration, f func()) { due = append(due, f) }
	log := hclog.New(&hclog.LoggerOptions{Name: "node", Level: hclog.Info, Output: r, TimeFormat: "15:04:05.000"})
	pass := func() {
		list := due
		due = nil
		for _, f := range list {
			f()
		}
	}
	lines := func() (list []string) {
		list = strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
		out.Reset()
		return list
	}
	for i := range 5 {
		log.Warn("link is dead", "peer", "n1", "latency", time.Duration(i)*time.Millisecond)
		log.Info("decision", "actions", 3)
	}
	log.Warn("link is dead", "peer", "n2")
	if got := lines(); len(got) != 7 || !strings.Contains(got[0], "peer=n1") || !strings.Contains(got[6], "peer=n2") {
		t.Errorf("lines = %q", got)
	}
	pass()
	if got := lines(); len(got) != 1 || !strings.Contains(got[0], "peer=n1") || !strings.Contains(got[0], "(4 times in the last 1m0s)") {
		t.Errorf("lines after a while = %q", got)
	}
	log.Warn("link is dead", "peer", "n2")
	pass()
	log.Warn("link is dead", "peer", "n1")
	if got := lines(); len(got) != 2 {
		t.Errorf("lines of warnings that had ceased = %q", got)
	}
}
