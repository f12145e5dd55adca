// Package logqueue keeps a process working while whoever reads its log does not: a journal that hangs, a full pipe.
package logqueue

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"time"
)

const (
	// maxQueued bounds, in bytes, the lines that wait. Newer ones are dropped and counted.
	maxQueued = 1 << 20
	// writeWait is how long a line is waited for if no other is queued. It is then in the log before the process goes on
	// to something that may end it.
	writeWait = 5 * time.Millisecond
)

// Writer passes lines to a writer that may block. It may be used by several goroutines. While lines wait, it has a
// goroutine of its own, which nobody waits for because it may never return.
type Writer struct {
	out io.Writer

	mu      sync.Mutex // guards what follows
	lines   [][]byte
	size    int
	dropped int           // lines since the newest one that was queued
	drained chan struct{} // is closed when the queue is empty again; nil while it is
}

// New returns a Writer to out.
func New(out io.Writer) *Writer { return &Writer{out: out} }

// Write queues one line. It never fails.
func (w *Writer) Write(line []byte) (int, error) {
	if len(line) > 0 && w.queue(line) {
		w.Flush(writeWait)
	}
	return len(line), nil
}

// queue adds a line, and reports whether the queue was idle.
func (w *Writer) queue(line []byte) (idle bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	idle = w.drained == nil
	if !idle && w.size+len(line) > maxQueued {
		w.dropped++
		return false
	}
	w.reportDropped()
	w.add(bytes.Clone(line))
	if idle {
		w.drained = make(chan struct{})
		go w.drain()
	}
	return idle
}

func (w *Writer) add(line []byte) {
	w.lines = append(w.lines, line)
	w.size += len(line)
}

// reportDropped queues a line in the place of those that are missing. The caller holds mu.
func (w *Writer) reportDropped() {
	if w.dropped > 0 {
		now := time.Now().Format("2006-01-02T15:04:05.000Z07:00")
		w.add(fmt.Appendf(nil, "%s [WARN]  %d lines are missing here because the log was not read\n", now, w.dropped))
		w.dropped = 0
	}
}

func (w *Writer) drain() {
	for line := w.next(); line != nil; line = w.next() {
		_, _ = w.out.Write(line) // there is no other place to report to
	}
}

// next takes the oldest line, or returns nil and marks the queue as idle.
func (w *Writer) next() []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.lines) == 0 {
		w.reportDropped()
	}
	if len(w.lines) == 0 {
		close(w.drained)
		w.lines, w.drained = nil, nil
		return nil
	}
	line := w.lines[0]
	w.lines[0] = nil
	w.lines, w.size = w.lines[1:], w.size-len(line)
	return line
}

// Flush waits until all lines are written, or for the given time.
func (w *Writer) Flush(longest time.Duration) {
	w.mu.Lock()
	drained := w.drained
	w.mu.Unlock()
	if drained == nil {
		return
	}
	timer := time.NewTimer(longest)
	defer timer.Stop()
	select {
	case <-drained:
	case <-timer.C:
	}
}
