package disk

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// Watcher looks at the slot of a node once a second.
type Watcher struct {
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
}

// look is how often the slot is looked at.
const look = time.Second

// Run looks until ctx ends or the node has to. A device that hangs stops it; then nothing is allowed any more.
func (w *Watcher) Run(ctx context.Context) {
	var d *Device
	slot, was, last := 0, error(nil), Clear
	for {
		began := w.Now()
		m, from, err := Clear, "", error(nil)
		if d == nil {
			if d, err = Open(w.Path); err == nil && d.MsgWait < 2*w.Watchdog {
				err = fmt.Errorf("%s: msgwait is %v: the watchdog of this machine, %v, must have at most half of that", w.Path, d.MsgWait, w.Watchdog)
			}
			if err == nil {
				err = w.moveSlot(d)
			}
			if err == nil {
				if slot, err = d.Slot(w.Node, true); err == nil && w.Booted {
					err = d.Leave(slot, Clear, w.Node)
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
			if d != nil {
				d.Close()
				d = nil
			}
		case m.Ends():
			w.End(m, from)
			return
		default:
			if was != nil {
				w.Say(nil)
			}
			if m == Test && last != Test {
				w.Tested(from)
			}
			w.Booted, last = false, m
			w.Allow(began + d.MsgWait/2)
		}
		was = err
		select {
		case <-ctx.Done():
			return
		case <-time.After(look):
		}
	}
}

// moveSlot gives the slot that this machine had under another name its present one. Left as it is, it would take a message that nobody reads,
// and who left it would count the machine as off.
func (w *Watcher) moveSlot(d *Device) error {
	former, _ := os.ReadFile(w.Memo) // without it there was no other name
	if w.Memo == "" || strings.EqualFold(string(former), w.Node) {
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
	return os.WriteFile(w.Memo, []byte(w.Node), 0o600)
}
