package daemon

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/membership"
)

// linkCut is what this node's links hang on. For a drill some are pulled out: heartbeats are lost both ways, and connections stand still, as with a cable that
// is on the floor, until the links are put back or the time is up. That time runs on this node, so it ends whatever becomes of the one who asked.
// Its methods may be called by several goroutines.
type linkCut struct {
	drill atomic.Bool // some are pulled, or will be soon; else nobody takes the lock for a message

	mu     sync.Mutex                       // guards what follows
	pulled map[membership.LinkID]netip.Addr // with this node's address there
	back   chan struct{}                    // closed when they are put back
	timer  *time.Timer
	until  time.Time // they are put back by themselves
	all    bool      // no link is left
}

// pull takes links away soon, for a time.
func (c *linkCut) pull(links map[membership.LinkID]netip.Addr, all bool, soon, limit time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mendLocked()
	back := make(chan struct{})
	c.back = back
	c.drill.Store(true)
	c.timer = time.AfterFunc(soon, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.back == back { // nobody has called it off
			c.pulled, c.all, c.until = links, all, time.Now().Add(limit)
			c.timer = time.AfterFunc(limit, c.mend)
		}
	})
}

// mend puts all links back.
func (c *linkCut) mend() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mendLocked()
}

func (c *linkCut) mendLocked() {
	if c.back != nil {
		c.timer.Stop()
		close(c.back)
		c.pulled, c.back, c.all = nil, nil, false
		c.drill.Store(false)
	}
}

// dead reports whether a link is pulled.
func (c *linkCut) dead(link membership.LinkID) bool {
	if !c.drill.Load() {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	_, dead := c.pulled[link]
	return dead
}

// alone reports whether no link is left.
func (c *linkCut) alone() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.all
}

// drilled says until when no link is left; zero = there is one.
func (c *linkCut) drilled() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.all {
		return time.Time{}
	}
	return c.until
}

// wait returns when the link of an address is there, or when the connection was closed.
func (c *linkCut) wait(at netip.Addr, closed <-chan struct{}) {
	for c.drill.Load() {
		c.mu.Lock()
		back := c.back
		hangs := false
		for _, a := range c.pulled {
			hangs = hangs || a == at
		}
		c.mu.Unlock()
		if !hangs {
			return
		}
		select {
		case <-back:
		case <-closed:
			return
		}
	}
}

// wire is a connection that hangs on the cable.
type wire struct {
	net.Conn
	cable  *linkCut
	at     netip.Addr
	once   sync.Once
	closed chan struct{}
}

func (c *linkCut) wire(raw net.Conn) net.Conn {
	at, err := netip.ParseAddrPort(raw.LocalAddr().String())
	if err != nil {
		return raw
	}
	return &wire{Conn: raw, cable: c, at: at.Addr().Unmap().WithZone(""), closed: make(chan struct{})}
}

// Read keeps what came until the link is back; so it does with the end of the connection.
func (w *wire) Read(p []byte) (int, error) {
	n, err := w.Conn.Read(p)
	w.cable.wait(w.at, w.closed)
	return n, err
}

func (w *wire) Write(p []byte) (int, error) {
	w.cable.wait(w.at, w.closed)
	return w.Conn.Write(p)
}

func (w *wire) Close() error {
	w.once.Do(func() { close(w.closed) })
	return w.Conn.Close()
}
