package controller

import (
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// releaseRetry is the pause after it was proposed to take a node back: it may have been refused.
const releaseRetry = 5 * time.Second

// quarantines takes nodes back that were kept out because they flapped.
type quarantines struct {
	again time.Duration // monotonic; not before
}

// tick returns the entry to propose, if a node is to be taken back.
func (q *quarantines) tick(now time.Duration, wall time.Time, s *command.State) *command.Entry {
	if now < q.again {
		return nil
	}
	list := s.Release(wall)
	if len(list) == 0 {
		return nil
	}
	q.again = now + releaseRetry
	return &command.Entry{Kind: command.KindAttributes, Attributes: list}
}
