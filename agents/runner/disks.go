package runner

import (
	"context"
	"errors"

	"github.com/quorate/quorate/agents"
)

// disks answers a request about shared disks. It waits for no other question, since a failover may wait for it.
func (r *Runner) disks(l *link, m Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	r.wg.Go(func() {
		answer, err := Message{Kind: KindAnswer, Seq: m.Seq}, errors.New("this runner has no access to shared disks")
		if r.cfg.Disks != nil {
			answer.Data, err = r.cfg.Disks(r.ctx, m.Data)
		}
		if err != nil {
			answer.Error = agents.CleanLine(err.Error(), maxError)
		}
		if err := l.send(answer); err != nil {
			r.log.Debug("answer not delivered", "error", err)
		}
	})
}

// Disks passes a request to Config.Disks of the runner.
func (c *Client) Disks(ctx context.Context, request []byte) ([]byte, error) {
	if err := c.needs(ctx, levelDisks); err != nil {
		return nil, err
	}
	m, err := c.ask(ctx, Message{Kind: KindDisks, Data: request})
	return m.Data, err
}
