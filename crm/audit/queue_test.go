package audit

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// stuck is a file that takes nothing until it is let go, and nothing while it is full.
type stuck struct {
	file
	free chan struct{}
	full bool
}

func (s *stuck) Write(p []byte) (int, error) {
	if <-s.free; s.full {
		return 0, syscall.ENOSPC
	}
	return s.file.Write(p)
}

// A disk that hangs costs all writers together one wait; each record is written later or counted.
func TestQueue_DiskHangsOrIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &Queue{Log: open(t, Config{Dir: dir(t)})}
		disk := &stuck{file: q.file, free: make(chan struct{})}
		q.file = disk
		began := time.Now()
		for i := range maxQueued + 3 {
			if _, err := q.Append("fence-start", nil, i == 0); !errors.Is(err, ErrLate) {
				t.Fatalf("Append() = %v, want ErrLate", err)
			}
		}
		if took := time.Since(began); took != Patience {
			t.Errorf("writers waited %v, want %v", took, Patience)
		}
		close(disk.free)
		synctest.Wait()
		for _, disk.full = range []bool{true, true, false} {
			if _, err := q.Append("fence-start", nil, false); (err != nil) != disk.full {
				t.Fatalf("Append() = %v with full = %v", err, disk.full)
			}
		}
		got := map[string]int{}
		_, err := Read(q.Dir(), func(r Record) error { got[r.Event+r.Text("count")]++; return nil })
		if err != nil || got["fence-start"] != maxQueued+1 || got[EventDropped+"3"] != 1 || got[EventDropped+"2"] != 1 {
			t.Errorf("records = %v, %v", got, err)
		}
	})
}
