package logqueue

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// gated is a log whose reader waits for open to be closed.
type gated struct {
	open chan struct{}
	text strings.Builder
}

func (g *gated) Write(p []byte) (int, error) {
	<-g.open
	return g.text.Write(p)
}

func TestWriter_ReaderHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &gated{open: make(chan struct{})}
		w, began := New(out), time.Now()
		const length, fit, more = 1 << 10, maxQueued>>10 + 1, 7 // one line has left the queue
		var want strings.Builder
		for i := range fit + more {
			line := fmt.Sprintf("%*d\n", length-1, i)
			_, _ = w.Write([]byte(line))
			if i < fit {
				want.WriteString(line)
			}
		}
		if took := time.Since(began); took > writeWait {
			t.Errorf("writing took %v", took)
		}
		close(out.open)
		w.Flush(time.Second)
		_, _ = w.Write([]byte("next\n"))
		rest, ok := strings.CutPrefix(out.text.String(), want.String())
		if !ok || !strings.HasSuffix(rest, " 7 lines are missing here because the log was not read\nnext\n") {
			t.Errorf("the queued lines are there in order: %v; the log ends with %.200q", ok, rest)
		}
	})
}
