package daemon

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"sync"
	"time"
)

const (
	// echoTime is how long a warning that comes again is only counted.
	echoTime = time.Minute
	// maxEchoes bounds the different warnings that are remembered; more are all written.
	maxEchoes = 1000
)

// dedupWriter writes log lines. A warning or error that comes again and again is written once and then counted, so that it
// does not push out of the log what else there is to read.
type dedupWriter struct {
	out   io.Writer
	after func(d time.Duration, f func()) // time.AfterFunc

	mu   sync.Mutex // guards what follows
	seen map[string]*repeatedLine
}

// repeatedLine is a line that was written not long ago.
type repeatedLine struct {
	line  []byte // the newest one that was not written
	count int    // of those since
}

func newDedupWriter(out io.Writer) *dedupWriter {
	return &dedupWriter{out: out, after: func(d time.Duration, f func()) { time.AfterFunc(d, f) }, seen: map[string]*repeatedLine{}}
}

var (
	urgent = regexp.MustCompile(`^\S+ \[(WARN|ERROR)\] `)
	// passing is what differs from one time to the next in a line that says the same: times, places in the log, ports of clients.
	passing = regexp.MustCompile(`([0-9.]+(ns|µs|ms|s|m|h))+\b|\b(index|term|transition|entry|id|pid)=[0-9]+|:[0-9]{5}\b`)
)

// Write implements io.Writer; it is called with one whole line.
func (r *dedupWriter) Write(line []byte) (int, error) {
	head := urgent.FindIndex(line)
	if head == nil {
		return r.out.Write(line)
	}
	key := string(passing.ReplaceAll(line[bytes.IndexByte(line, ' '):], nil))
	r.mu.Lock()
	defer r.mu.Unlock()
	if known := r.seen[key]; known != nil {
		known.line, known.count = bytes.Clone(line), known.count+1
		return len(line), nil
	}
	if len(r.seen) < maxEchoes {
		r.seen[key] = &repeatedLine{}
		r.after(echoTime, func() { r.tell(key) })
	}
	return r.out.Write(line)
}

// tell writes the newest of the lines that were counted, with their number. As long as more come it goes on counting.
func (r *dedupWriter) tell(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.seen[key]
	if known.count == 0 {
		delete(r.seen, key)
		return
	}
	text := fmt.Appendf(bytes.TrimRight(known.line, "\n"), " (%d times in the last %v)\n", known.count, echoTime)
	known.line, known.count = nil, 0
	_, _ = r.out.Write(text) // as the logger itself does with an error
	r.after(echoTime, func() { r.tell(key) })
}
