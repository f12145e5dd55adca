package disk

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Watcher looks at the slot of a node once a second, on each of its devices.
type Watcher struct {
	// Path is a list of devices, as Paths reads it.
	Path, Node string
	// Memo is a file that keeps the name of the slot, so that a machine which goes by another name gives up the former one; "" = none.
	Memo string
	// Tested is told when a test message has come. It stays in the slot: to clear it could wipe out an order to end.
	Tested func(from string)
	// Watchdog is after what time without food the machine is reset.
	Watchdog time.Duration
	// Booted says that the machine has booted since it looked last: an old message has had its effect.
	Booted bool
	Now    func() time.Duration
	// Allow is told until when the node may go on: so long after a look that found no order to end that
	// the watchdog has done its work before who left one goes on.
	Allow func(until time.Duration)
	// End is told to end the machine, and how.
	End func(m Message, from string)
	// Say is told when looking fails, and nil when it works again.
	Say func(err error)

	mu      sync.Mutex // guards what follows, and the calls of Allow
	devices []*watched
	began   time.Duration
	allowed bool
}

const (
	// look is how often a slot is looked at.
	look = time.Second
	// stale is after what time without a look a device counts as hanging.
	stale = 5 * look
)

// watched is what is known of one device.
type watched struct {
	path    string
	looked  time.Duration // when the newest look began that found no order to end
	until   time.Duration // how long that look allows the node to continue
	cleared time.Duration // when a message was cleared that may have been meant for this boot; 0 = none was
	err     error
}

// Run looks until ctx ends or the node has to. A device that hangs allows nothing any more, and holds up no other.
func (w *Watcher) Run(ctx context.Context) {
	paths, err := Paths(w.Path)
	if err != nil {
		w.Say(err)
		return
	}
	w.mu.Lock()
	w.began, w.devices = w.Now(), nil
	for _, path := range paths {
		w.devices = append(w.devices, &watched{path: path})
	}
	w.mu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var end sync.Once
	var group sync.WaitGroup
	for i, state := range w.devices {
		memo := w.Memo
		if memo != "" && i > 0 {
			memo += "." + strconv.Itoa(i+1)
		}
		group.Go(func() {
			w.watch(ctx, state, memo, func(m Message, from string) {
				end.Do(func() { w.End(m, from) })
				cancel()
			})
		})
	}
	group.Wait()
}

// watch looks at the slot on one device.
func (w *Watcher) watch(ctx context.Context, state *watched, memo string, end func(Message, string)) {
	var d *Device
	slot, was, last, booted := 0, error(nil), Clear, w.Booted
	for {
		began := w.Now()
		m, from, err := Clear, "", error(nil)
		if d == nil {
			if d, err = Open(state.path); err == nil && d.MsgWait < 2*w.Watchdog {
				err = fmt.Errorf("%s: msgwait is %v: the watchdog of this machine, %v, must have at most half of that", state.path, d.MsgWait, w.Watchdog)
			}
			if err == nil {
				err = w.moveSlot(d, memo)
			}
			if err == nil {
				if slot, err = d.Slot(w.Node, true); err == nil && booted {
					err = w.clear(d, slot, state)
				}
			}
		}
		if err == nil {
			// Of two nodes that took a free slot at the same moment one has lost it, and would end by what is left for the other.
			var mine bool
			if mine, err = d.has(slot, w.Node); err == nil && !mine {
				slot, err = d.Slot(w.Node, true)
			}
		}
		if err == nil {
			m, from, err = d.Message(slot)
		}
		switch {
		case err != nil:
			if was == nil {
				w.Say(err)
			}
			w.mu.Lock()
			state.err = err
			w.mu.Unlock()
			if d != nil {
				_ = d.Close() // it has failed already
				d = nil
			}
		case m.Ends():
			end(m, from)
			return
		default:
			if was != nil {
				w.Say(nil)
			}
			if m == Test && last != Test {
				w.Tested(from)
			}
			booted, last = false, m
			w.allow(state, began, began+d.MsgWait/2)
		}
		was = err
		select {
		case <-ctx.Done():
			return
		case <-time.After(look):
		}
	}
}

// clear removes the message that was left before the boot. If the other devices have let the node continue meanwhile, it may as well be
// a new one. That stands on another device too (see Send), so this one counts only when all others have been read again.
func (w *Watcher) clear(d *Device, slot int, state *watched) error {
	if m, _, err := d.Message(slot); err != nil || m == Clear {
		return err
	}
	err := d.Leave(slot, Clear, w.Node)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.allowed {
		state.cleared = w.Now()
	}
	return err
}

// allow records a look that found no order to end, and lets the node continue as long as a read quorum of the devices does.
func (w *Watcher) allow(state *watched, began, until time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	state.looked, state.until, state.err = began, until, nil
	var times []time.Duration
	for _, d := range w.devices {
		if d.until > 0 && !slices.ContainsFunc(w.devices, func(other *watched) bool { return other != d && other.looked < d.cleared }) {
			times = append(times, d.until)
		}
	}
	if need := readQuorum(len(w.devices)); len(times) >= need {
		slices.Sort(times)
		w.allowed = true
		w.Allow(times[len(times)-need])
	}
}

// Trouble says which devices cannot be read; "" = all can.
func (w *Watcher) Trouble() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var list []string
	for _, d := range w.devices {
		switch {
		case d.err != nil:
			list = append(list, d.path+" cannot be read: "+d.err.Error())
		case w.Now() > max(d.looked, w.began)+stale:
			list = append(list, d.path+" does not answer")
		}
	}
	return strings.Join(list, "; ")
}

// moveSlot gives the slot that this machine had under another name its present one. Left as it is, it would take a message that nobody reads,
// and who left it would count the machine as off.
func (w *Watcher) moveSlot(d *Device, memo string) error {
	former, _ := os.ReadFile(memo) // without it there was no other name
	if memo == "" || strings.EqualFold(string(former), w.Node) {
		return nil
	}
	names, err := d.Names()
	if err != nil {
		return err
	}
	find := func(node string) int {
		return slices.IndexFunc(names, func(name string) bool { return name != "" && strings.EqualFold(name, node) })
	}
	if old := find(string(former)); old >= 0 {
		b := buffer(d.sector)
		if find(w.Node) < 0 && len(w.Node) <= maxName { // else it becomes free
			b[0] = 1
			copy(b[1:], w.Node)
		}
		if err := d.write(1+2*int64(old), b); err != nil {
			return err
		}
	}
	return os.WriteFile(memo, []byte(w.Node), 0o600)
}
