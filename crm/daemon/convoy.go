package daemon

import (
	"sync"
	"time"
)

const (
	// convoyMemory is for how long changes of attributes wait for company after two were under way at once on this node.
	convoyMemory = 100 * time.Millisecond
	// convoyTime is how long one waits at most. Agents allow a change 50 ms or more.
	convoyTime = 15 * time.Millisecond
)

// convoy has changes of node attributes go to the log together while many come at once. Each is made by a process of its own, so they come too far
// apart for raft's own gathering, and each would cost every node a save. One that comes alone never waits.
type convoy struct {
	mu       sync.Mutex    // guards what follows
	underWay int           // those that wait included
	met      time.Time     // when one came last while another was under way
	leaves   chan struct{} // closed when those that wait may go; nil = none waits
}

// join returns when the change may be proposed. done is called when it was answered.
func (c *convoy) join() (done func()) {
	c.mu.Lock()
	if c.underWay > 0 {
		c.met = time.Now()
	}
	if c.leaves == nil && time.Since(c.met) < convoyMemory {
		c.leaves = make(chan struct{})
		time.AfterFunc(convoyTime, c.leave)
	}
	c.underWay++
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

func (c *convoy) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.leaves)
	c.leaves = nil
}
