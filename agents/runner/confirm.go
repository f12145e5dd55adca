package runner

import (
	"sync"

	"github.com/quorate/quorate/agents"
)

// syncEvery bounds the messages of the node process that are carried out while a record waits for its sync to begin.
const syncEvery = 64

// unsynced are the answers to records that are written, and not on the disk yet. Those that come together share a sync and a write to
// the node process, which then proposes their changes together.
type unsynced struct {
	mu      sync.Mutex // guards what follows
	answers []Message  // in the order of their records
	served  bool       // a goroutine takes them
}

func (u *unsynced) add(answer Message) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.answers = append(u.answers, answer)
}

// due reports whether the caller is to take the answers, until there are none.
func (u *unsynced) due() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.served || len(u.answers) == 0 {
		return false
	}
	u.served = true
	return true
}

func (u *unsynced) take() (answers []Message) {
	u.mu.Lock()
	defer u.mu.Unlock()
	answers, u.answers, u.served = u.answers, nil, len(u.answers) > 0
	return answers
}

// confirm syncs the records that wait, and answers them.
func (r *Runner) confirm(l *link) {
	for answers := l.unsynced.take(); len(answers) > 0; answers = l.unsynced.take() {
		if err := r.cfg.Audit.Sync(answers[len(answers)-1].Head.Seq); err != nil {
			for i := range answers {
				answers[i].Head, answers[i].Error = nil, agents.CleanLine(err.Error(), maxError)
			}
		}
		r.reply(l, answers...)
	}
}

func (r *Runner) reply(l *link, answers ...Message) {
	if err := l.send(answers...); err != nil {
		r.log.Debug("answer not delivered", "error", err)
	}
}

// beside runs f beside the connection, unless the runner is closed.
func (r *Runner) beside(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.wg.Go(f)
	}
}
