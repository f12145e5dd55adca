package watchdog

import (
	"sync"
	"time"
)

// Soft is a watchdog for machines that have none: when it was not fed for its time it calls end, which ends all that agents have
// started, and then reset. It can do that only while the kernel schedules it or its Backstop, which is why the kernel's are better.
type Soft struct {
	time time.Duration

	mu    sync.Mutex // guards timer
	timer *time.Timer
}

// endLimit is how long ending what agents have started may take before the machine is reset all the same.
const endLimit = time.Second

// NewSoft arms a supervisor.
func NewSoft(t time.Duration, end, reset func()) *Soft {
	// What ends the agents' processes has its place in the time that was promised.
	return &Soft{time: t, timer: time.AfterFunc(t-endLimit, func() { expire(endLimit, end, reset) })}
}

// expire calls end, and reset when that has returned or after the limit.
func expire(limit time.Duration, end, reset func()) {
	Within(limit, end)
	reset()
}

// Feed implements Device.
func (s *Soft) Feed() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timer.Reset(s.time - endLimit)
	return nil
}

// FeedLast implements Device.
func (s *Soft) FeedLast() error { return s.Feed() }

// Disarm implements Device.
func (s *Soft) Disarm() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timer.Stop()
	return nil
}
