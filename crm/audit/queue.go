package audit

import (
	"errors"
	"maps"
	"sync"
	"time"
)

// EventDropped says how many records could not be written.
const EventDropped = "records-dropped"

const (
	// Patience is how long a writer waits for the disk. A fencing and the feeding of the watchdog may stand behind it.
	Patience = 500 * time.Millisecond
	// maxQueued bounds the records that wait for a disk that hangs: some MiB.
	maxQueued = 4096
)

// ErrLate says that a record is not written yet. It will be when the disk answers, or it is counted as dropped.
var ErrLate = errors.New("the disk of the audit log does not answer")

// Queue is a Log whose writers do not depend on its disk. Records keep their order. Those that cannot be written, because the
// disk is full or has hung for long, are counted, and the log says how many as soon as it can.
type Queue struct {
	*Log
	// Dropping is told the number of all records that were dropped, whenever it has grown; nil = nobody is. It must not
	// wait, nor use the queue.
	Dropping func(total uint64)

	mu      sync.Mutex // guards what follows
	waiting []*queued  // the first one is being written, by a goroutine that ends with the last
	late    int        // records that their writers gave up on, and that the disk still has: nobody waits while there is one
	dropped int        // records that the log has not told of yet
	total   uint64
}

type queued struct {
	event         string
	data          map[string]any
	durable, late bool

	done chan struct{} // closed when head and err are set
	head Head
	err  error
}

// Append is Log.Append, but returns ErrLate after Patience, and at once while the disk is known to hang.
func (q *Queue) Append(event string, data map[string]any, durable bool) (Head, error) {
	r := &queued{event: event, data: maps.Clone(data), durable: durable, done: make(chan struct{})}
	if !q.put(r) {
		return Head{}, ErrLate
	}
	timer := time.NewTimer(Patience)
	defer timer.Stop()
	select {
	case <-r.done:
	case <-timer.C:
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	select {
	case <-r.done:
		return r.head, r.err
	default:
		r.late = true
		q.late++
		return Head{}, ErrLate
	}
}

// put queues a record, and reports whether it is worth waiting for.
func (q *Queue) put(r *queued) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) >= maxQueued {
		q.drop()
		return false
	}
	if q.waiting = append(q.waiting, r); len(q.waiting) == 1 {
		go q.drain(r, q.dropped)
	}
	return q.late == 0
}

// drop counts a record that is lost. The caller holds mu.
func (q *Queue) drop() {
	q.dropped++
	q.total++
	if q.Dropping != nil {
		q.Dropping(q.total)
	}
}

// drain writes r and all that come behind it.
func (q *Queue) drain(r *queued, dropped int) {
	for r != nil {
		if dropped > 0 {
			if _, err := q.Log.Append(EventDropped, map[string]any{"count": dropped}, false); err != nil {
				dropped = 0 // they are told with the next record
			}
		}
		head, err := q.Log.Append(r.event, r.data, r.durable)
		if errors.Is(err, ErrRecord) {
			head, err = q.Log.Append(r.event, Fit(r.data), r.durable)
		}
		q.mu.Lock()
		q.dropped -= dropped
		if err != nil {
			q.drop()
		}
		if r.late {
			q.late--
		}
		r.head, r.err = head, err
		close(r.done)
		q.waiting[0] = nil
		if r, q.waiting, dropped = nil, q.waiting[1:], q.dropped; len(q.waiting) > 0 {
			r = q.waiting[0]
		}
		q.mu.Unlock()
	}
}
