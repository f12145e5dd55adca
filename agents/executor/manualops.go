package executor

import (
	"errors"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/membership/identity"
)

// ErrBusy refuses a run by hand that cannot begin now. It may be tried again.
var ErrBusy = errors.New("the resource, or the node, is busy with other operations")

// Hold keeps a resource free for one run by hand.
type Hold struct{ job *job }

// Hold keeps all other operations of a resource waiting until the run of Hand with it has ended, or Release. A recurring monitor that
// runs is given PreemptDelay to end, as for an action.
func (c *Core) Hold(now identity.Instant, resource string) (*Hold, error) {
	if b := c.busy[resource]; b != nil && !b.action && !b.hand {
		b.preempt = min(b.preempt, later(now, PreemptDelay))
	}
	if !c.free(resource) {
		return nil, ErrBusy
	}
	j := &job{resource: resource, hand: true, queued: now, preempt: never}
	c.busy[resource] = j
	return &Hold{j}, nil
}

// free reports whether an operation of a resource could begin now.
func (c *Core) free(resource string) bool {
	return c.adopted && c.busy[resource] == nil && c.queued[resource] == 0 && c.countRunning() < c.cfg.MaxParallel
}

// Release ends a hold that was not used. One that was is left alone.
func (c *Core) Release(now identity.Instant, h *Hold) {
	if h.job.id == "" && c.busy[h.job.resource] == h.job {
		delete(c.busy, h.job.resource)
		c.schedule(now)
	}
}

// Hand starts a run that no decision asked for, and returns its id. The result comes once in Output.ByHand. An operation that may
// change what the resource does has a hold; nil = the operation only looks.
func (c *Core) Hand(now identity.Instant, req agents.Request, h *Hold) (string, error) {
	req.ID = "x" // the real one is given when it starts
	if err := req.Validate(); err != nil {
		return "", err
	}
	if h == nil {
		var err error
		if h, err = c.Hold(now, req.Resource); err != nil {
			return "", err
		}
	} else {
		c.endMonitors(req.Resource, func(*monitor) bool { return true }, "ended by "+string(req.Operation)+" by hand")
	}
	h.job.request = req
	c.start(now, h.job)
	return h.job.id, nil
}
