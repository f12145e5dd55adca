package daemon

import (
	"sync"
	"time"
)

const (
	// groupCommitMemory is for how long changes wait for company after several were under way at once on this node.
	groupCommitMemory = 100 * time.Millisecond
	// How long a change waits at most. Agents allow one of an attribute 50 ms or more.
	attributeWait = 15 * time.Millisecond
	configWait    = 3 * time.Millisecond
)

// groupCommit has changes go on together while many come at once. They come too far apart for raft's own gathering, and each would cost every
// node a save. One that comes alone never waits.
type groupCommit struct {
	mu       sync.Mutex // guards what follows
	underWay int        // those that wait included
	most     int        // that were under way at once lately
	met      time.Time  // when that was
	waiting  int
	leaves   chan struct{} // closed when those that wait may go; nil = none waits
	timer    *time.Timer
}

// join returns when the change may go on: after longest, or when enough others wait, given the most that were under way at once. done is called when it
// was answered.
func (c *groupCommit) join(longest time.Duration, enough func(most int) int) (done func()) {
	c.mu.Lock()
	if c.underWay++; c.underWay >= c.most || time.Since(c.met) >= groupCommitMemory {
		c.most, c.met = c.underWay, time.Now()
	}
	if c.waiting++; c.most == 1 || c.waiting >= enough(c.most) {
		c.leave()
	} else if c.leaves == nil {
		leaves := make(chan struct{})
		c.leaves, c.timer = leaves, time.AfterFunc(longest, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.leaves == leaves {
				c.leave()
			}
		})
	}
	leaves := c.leaves
	c.mu.Unlock()
	if leaves != nil {
		<-leaves
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.underWay--
	}
}

// leave lets all go. The caller holds mu.
func (c *groupCommit) leave() {
	if c.leaves != nil {
		c.timer.Stop()
		close(c.leaves)
	}
	c.leaves, c.waiting = nil, 0
}

// joinAttribute waits the whole time: each change is made by a process of its own, and most of those have not begun to ask yet.
func (c *groupCommit) joinAttribute() (done func()) {
	return c.join(attributeWait, func(most int) int { return most + 1 })
}

// joinConfig waits for half of the clients, so that one half is prepared while the other is saved.
func (c *groupCommit) joinConfig() (done func()) {
	return c.join(configWait, func(most int) int { return most / 2 })
}
