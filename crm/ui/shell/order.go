package shell

import (
	"cmp"
	"errors"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/ops"
)

// cluster is what the packages of admin work on.
func (s *Shell) cluster() *admin.Connection {
	return &admin.Connection{Backend: s.connect(), Force: s.opts.force}
}

// give carries out an order, which is called as the command unless the request names another.
func (s *Shell) give(c *call, r ops.Request) (*ops.Result, error) {
	r.Order = cmp.Or(r.Order, c.cmd.name)
	typed := append([]string{"crm", string(r.Target), c.cmd.name}, c.args...)
	if r.Target == ops.Node {
		typed = append(typed[:3], r.Names...) // without a name the command means this node
	}
	r.Message = cmp.Or(s.opts.message, strings.Join(typed, " "))
	if order, err := ops.Find(r.Target, r.Order); err == nil && order.Weakens {
		s.warnOfWeakening(c.ctx, func(draft admin.Cluster) error {
			_, err := ops.Do(c.ctx, draft, r)
			return err
		})
	}
	done, err := ops.Do(c.ctx, s.cluster(), r)
	if errors.Is(err, admin.ErrNeedsCluster) {
		_, err = s.live() // it knows of shadows
		return nil, err
	}
	if err != nil {
		return done, explain(err)
	}
	for _, text := range done.Effects {
		s.info("%s", text)
	}
	for _, text := range done.Warnings {
		s.warn("%s", text)
	}
	return done, nil
}

// order is give, and with --wait waits for what comes of it.
func (s *Shell) order(c *call, r ops.Request) (*ops.Result, error) {
	done, err := s.give(c, r)
	if err == nil && s.opts.wait {
		err = s.waitIdle(c.ctx, 0)
	}
	return done, err
}
