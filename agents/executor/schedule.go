package executor

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/membership/identity"
)

// dropWaiting takes a job out of its queue.
func (c *Core) dropWaiting(j *job) {
	if i := slices.Index(c.actions, j); i >= 0 {
		c.actions = slices.Delete(c.actions, i, i+1)
		c.leaveQueue(j.resource)
	}
	if i := slices.Index(c.waiting, j); i >= 0 {
		c.waiting = slices.Delete(c.waiting, i, i+1)
	}
}

func (c *Core) leaveQueue(resource string) {
	if c.queued[resource]--; c.queued[resource] == 0 {
		delete(c.queued, resource)
	}
}

// RunFinished takes the result of a run. One that is not known is ignored.
func (c *Core) RunFinished(now identity.Instant, res agents.Result) {
	c.now = max(c.now, now)
	j := c.running[res.ID]
	if j == nil {
		return
	}
	delete(c.running, res.ID)
	if c.busy[j.resource] == j {
		delete(c.busy, j.resource)
	}
	res.QueueTime = time.Duration(j.started - max(j.queued, j.after))
	m := j.monitor
	if m != nil {
		m.job = nil
	}
	switch {
	case j.lost:
		// Its result was given; this one comes too late.
	case m != nil:
		c.monitorResult(now, m, j, res)
	case j.action:
		c.finish(j, res)
	case j.hand:
		c.out.ByHand = append(c.out.ByHand, res)
	}
	c.schedule(now)
}

func (c *Core) result(j *job, key Key, first bool, call int64, res agents.Result) Result {
	return Result{Key: key, First: first, Call: call, Resource: j.resource, Operation: j.request.Operation, Interval: j.request.Interval, Digest: j.digest, Result: res}
}

// finish reports and remembers the result of an action.
func (c *Core) finish(j *job, res agents.Result) {
	r := c.result(j, j.key, true, j.call, res)
	delete(c.active, j.key)
	if len(c.order) >= Remembered {
		delete(c.finished, c.order[0])
		c.order = c.order[1:]
	}
	c.finished[j.key] = r
	c.order = append(c.order, j.key)
	c.out.Results = append(c.out.Results, r)
	if changesRole(j.request.Operation) {
		c.roleChanged(j, &res)
	}
}

// Tick lets time pass: monitors become due, overdue runs are given up.
func (c *Core) Tick(now identity.Instant) {
	lost := false
	for _, id := range sortedIDs(c.running) {
		j := c.running[id]
		if j.preempt <= now && !j.canceled && !j.action {
			j.canceled = true
			c.out.Cancel = append(c.out.Cancel, id)
		}
		if j.guard <= now && !j.lost {
			c.giveUp(now, j)
		}
		lost = lost || j.lost
	}
	for at := 0; at < len(c.actions) && lost; {
		j := c.actions[at]
		if c.stuckAt(j) > now {
			at++
			continue
		}
		c.dropWaiting(j)
		c.call++
		if j.call = c.call; j.monitor != nil {
			j.monitor.job, j.monitor.call = nil, j.call
		}
		c.timedOut(now, j, agents.Result{Reason: fmt.Sprintf("not run: the runner has not ended the %s before it", c.busy[j.resource].request.Operation)})
	}
	c.schedule(now)
}

// giveUp reports a run whose end the runner did not tell. The resource stays busy: whether the agent still
// runs is not known, and two operations at a time are worse than none.
func (c *Core) giveUp(now identity.Instant, j *job) {
	j.lost = true
	if !j.canceled {
		j.canceled = true
		c.out.Cancel = append(c.out.Cancel, j.id)
	}
	c.timedOut(now, j, agents.Result{ID: j.id, ExecTime: time.Duration(now - j.started),
		Reason: fmt.Sprintf("the runner gave no result within %v", time.Duration(j.guard-j.started))})
}

// stuckAt is when an action fails that waits behind a run which was given up: after its own timeout. Else a runner that stands still would
// keep a stop from ever ending, and the node from being fenced for it.
func (c *Core) stuckAt(j *job) identity.Instant {
	if run := c.busy[j.resource]; run != nil && run.lost {
		return later(max(j.queued, j.after, run.guard), j.request.Timeout)
	}
	return never
}

// timedOut reports that a job has no result in time.
func (c *Core) timedOut(now identity.Instant, j *job, res agents.Result) {
	res.Status, res.RC = agents.StatusTimeout, agents.RCGeneric
	if m := j.monitor; m != nil {
		c.monitorResult(now, m, j, res)
	} else if j.action {
		c.finish(j, res)
	} else if j.hand {
		c.out.ByHand = append(c.out.ByHand, res)
	}
}

func sortedIDs(running map[string]*job) []string {
	ids := make([]string, 0, len(running))
	for id := range running {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// schedule queues the monitors that are due and starts what may run.
func (c *Core) schedule(now identity.Instant) {
	c.now = max(c.now, now)
	if c.due <= now {
		c.queueMonitors(now)
	}
	if !c.adopted {
		return
	}
	free := c.cfg.MaxParallel - c.countRunning()
	c.actions, free = c.startFrom(now, c.actions, free)
	c.waiting, _ = c.startFrom(now, c.waiting, free)
}

// countRunning leaves out runs that were given up, so that they do not fill the node.
func (c *Core) countRunning() int {
	n := len(c.running)
	for _, j := range c.running {
		if j.lost {
			n--
		}
	}
	return n
}

// startFrom starts the jobs of a queue that may run and returns the rest.
func (c *Core) startFrom(now identity.Instant, queue []*job, free int) ([]*job, int) {
	if free <= 0 || len(queue) == 0 {
		return queue, free
	}
	rest := queue[:0]
	var held map[string]bool // resources whose first action waits for its time
	for i, j := range queue {
		if free <= 0 {
			rest = append(rest, queue[i:]...)
			break
		}
		isAction := j.action
		blocked := c.busy[j.resource] != nil || held[j.resource] || !isAction && c.queued[j.resource] > 0
		if !blocked && j.after > now {
			blocked = true
		}
		if blocked {
			if isAction {
				if held == nil {
					held = map[string]bool{}
				}
				held[j.resource] = true // actions of a resource keep their order
			}
			rest = append(rest, j)
			continue
		}
		free--
		if isAction {
			c.leaveQueue(j.resource)
		}
		c.start(now, j)
	}
	clear(queue[len(rest):])
	return rest, free
}

func (c *Core) start(now identity.Instant, j *job) {
	if j.action || j.monitor == nil || j.monitor.call == 0 {
		c.call++
		j.call = c.call
		if j.monitor != nil && j.monitor.call == 0 {
			j.monitor.call = j.call
		}
	} else {
		c.call++ // only the run id uses it
		j.call = j.monitor.call
	}
	j.id = c.runID(j)
	j.request.ID = j.id
	j.started = now
	j.guard = later(now, j.request.Timeout+RunnerMargin)
	if !j.action && c.queued[j.resource] > 0 {
		j.preempt = later(now, PreemptDelay)
	}
	c.running[j.id], c.busy[j.resource] = j, j
	c.out.Start = append(c.out.Start, j.request)
}

// Deadline returns when Tick is needed next if nothing else happens, false if never.
func (c *Core) Deadline() (identity.Instant, bool) {
	next, lost := c.due, false
	for _, j := range c.running {
		lost = lost || j.lost
		if !j.lost {
			next = min(next, j.guard)
		}
		if !j.canceled && !j.action {
			next = min(next, j.preempt)
		}
	}
	for _, j := range c.actions {
		if j.after > c.now {
			next = min(next, j.after)
		}
		if lost {
			next = min(next, c.stuckAt(j))
		}
	}
	return next, next != never
}
