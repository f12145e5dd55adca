package disks

import (
	"errors"
	"sync"
	"time"

	"github.com/quorate/quorate/fencing/disk"
)

const (
	// maxQueued bounds the work that waits for a disk that hangs.
	maxQueued = 64
	// idleTime is after what time without work a disk is closed. It stays open between probes, since udev examines a disk after each close.
	idleTime = time.Minute
)

// Pool has the disks of one process. A node must use one pool only: the writes of its block must reach each disk in their order.
type Pool struct {
	turns map[bool]chan struct{} // one claim runs at a time, and one test

	mu      sync.Mutex
	devices map[string]*device
}

// NewPool returns a pool without disks.
func NewPool() *Pool {
	return &Pool{turns: map[bool]chan struct{}{false: make(chan struct{}, 1), true: make(chan struct{}, 1)}, devices: map[string]*device{}}
}

func (p *Pool) device(path string) *device {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.devices[path] == nil {
		p.devices[path] = &device{path: path}
	}
	return p.devices[path]
}

// device is one disk. It does its work in order, in a goroutine that may hang.
type device struct {
	path string
	disk *disk.Device // nil = closed; it belongs to the goroutine

	mu    sync.Mutex
	queue []func() // the first one is running
	idle  *time.Timer
}

// submit queues work, unless too much waits already.
func (d *device) submit(work func()) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.idle == nil {
		d.idle = time.AfterFunc(idleTime, func() {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.enqueue(d.close)
		})
	}
	d.idle.Reset(idleTime)
	if len(d.queue) >= maxQueued {
		return false
	}
	d.enqueue(work)
	return true
}

// enqueue needs mu.
func (d *device) enqueue(work func()) {
	if d.queue = append(d.queue, work); len(d.queue) > 1 {
		return
	}
	go func() {
		for work != nil {
			work()
			d.mu.Lock()
			if d.queue, work = d.queue[1:], nil; len(d.queue) > 0 {
				work = d.queue[0]
			}
			d.mu.Unlock()
		}
	}()
}

// open does work with the disk open. After an error the path is opened again, since it may lead to another device by then.
func (d *device) open(work func(*device) (*contents, error)) (c *contents, err error) {
	if d.disk == nil {
		if d.disk, err = disk.Open(d.path); err != nil {
			return nil, err
		}
	}
	if c, err = work(d); err != nil {
		d.close()
	}
	return c, err
}

func (d *device) close() {
	if d.disk != nil {
		_ = d.disk.Close() // each write was synchronous
		d.disk = nil
	}
}

// read reads all blocks. Except for a test, the disk must have one of the cluster: else it may be a local disk with the same path,
// or one that was initialised again and has forgotten its claims.
func (d *device) read(cluster string, trial bool) (c *contents, err error) {
	c = &contents{cluster: digest(cluster)}
	if c.uuid, err = d.disk.UUID(); err != nil {
		return nil, err
	}
	sectors, err := d.disk.ReadSpare(len(c.blocks))
	if err != nil {
		return nil, err
	}
	for place, data := range sectors {
		if err := c.decode(place, data); err != nil {
			return nil, err
		}
	}
	if !c.marked && !trial {
		return nil, errors.New(`it is new to this cluster, and counts after "crm cluster tie-breaker test"`)
	}
	return c, nil
}

// write writes a block to the disk of which c was read.
func (d *device) write(c *contents, place int, b *block) error {
	if err := d.disk.LockSpare(place); err != nil {
		return err
	}
	return d.disk.WriteSpare(place, c.encode(b))
}
