package daemon

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
)

// corrects reports whether the node takes an entry without quorum, as a correction of its fence devices.
func (l *loop) corrects(e *command.Entry) bool {
	if l.hasQuorum.Load() {
		return false
	}
	answer := make(chan bool, 1)
	if !l.post(func() { answer <- l.n.Corrects(e) }) {
		return false
	}
	select {
	case corrects := <-answer:
		return corrects
	case <-l.quit:
		return false
	}
}

// correct has the node fence by such an entry, and waits until it is applied.
func (d *instance) correct(ctx context.Context, e *command.Entry) (uint64, command.Outcome, error) {
	l := d.loop
	record, err := d.changes.begin(ctx, e, false)
	if err != nil {
		return 0, command.Outcome{}, err
	}
	r, err := l.request(ctx, server.ErrUnknown, func() (replica.RequestID, error) {
		id, err := l.n.Correct(l.now(), time.Now(), e)
		if errors.Is(err, node.ErrNoCorrection) { // the fencing has ended meanwhile
			return l.n.Propose(l.now(), time.Now(), e)
		}
		return id, err
	})
	record(r.Index, r.Outcome.Err, err)
	if errors.Is(err, context.DeadlineExceeded) {
		err = server.ErrCorrecting
	}
	return r.Index, r.Outcome, err
}
