package daemon

import (
	"context"
	"slices"
	"sync"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
)

// maxEvents bounds the events that are kept, for clients to catch up. Beyond it the older half goes: to drop each as the next
// one comes would move all of them each time.
const maxEvents = 4096

// events tells what each entry of the log did, and keeps the newest for clients that come back. The log is the same everywhere, so
// events with their order are, too: a client may go on at another node, or after a restart of this one, which applies again what
// came after its last snapshot.
type events struct {
	mu      sync.Mutex            // guards what follows
	waiting []*command.State      // to be looked at
	list    []server.EncodedEvent // what is in it is not changed, so that readers share it
	first   uint64                // place of list[0] among all events that there were
	from    uint64                // events of the log with an index above it are all in list
	index   uint64                // of the newest state that was looked at
	wake    chan struct{}         // closed and replaced when there are events

	look   func()         // tells what is in no log and comes before what happened to nodes; nil = nothing
	more   chan struct{}  // says that there is something in waiting
	before *command.State // of Run: the last one that was looked at

	also func(before, after *command.State, list []api.Event) // is told of each step, too; nil = nobody
}

// newEvents begins with the state that the node starts with.
func newEvents(first *command.State) *events {
	return &events{wake: make(chan struct{}), more: make(chan struct{}, 1), before: first, from: first.Index, index: first.Index}
}

// applied takes the states after each entry.
func (e *events) applied(list []*command.State) {
	e.mu.Lock()
	e.waiting = append(e.waiting, list...)
	e.mu.Unlock()
	select {
	case e.more <- struct{}{}:
	default:
	}
}

// Run works out the events until ctx ends.
func (e *events) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-e.more:
		}
		e.mu.Lock()
		states := e.waiting
		e.waiting = nil
		e.mu.Unlock()
		for i, s := range states {
			states[i] = nil // each may hold a history of its own, and after a start they are many
			if s.Index != e.before.Index+1 {
				e.jump(s.Index)
			} else {
				list := api.Events(e.before, s)
				if e.look != nil && slices.ContainsFunc(list, func(x api.Event) bool { return x.Kind == api.EventNode }) {
					e.look()
				}
				e.add(list, s.Index)
				if e.also != nil {
					e.also(e.before, s, list)
				}
			}
			e.before = s
		}
	}
}

// jump forgets all: nobody here knows what led to a snapshot that came from another node.
func (e *events) jump(index uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.first += uint64(len(e.list)) + 1 // so that those who follow are told, too
	e.list, e.from, e.index = nil, index, index
	e.awake()
}

func (e *events) awake() {
	close(e.wake)
	e.wake = make(chan struct{})
}

// now tells those who follow of something that is in no log, such as a link that died. Nobody hears it later.
func (e *events) now(list []api.Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for i := range list {
		list[i].Index = e.index
	}
	e.keep(list)
}

// keep puts events into the list, and drops old ones. The caller holds mu.
func (e *events) keep(list []api.Event) {
	e.list = append(e.list, server.EncodeEvents(list)...)
	if len(e.list) > maxEvents {
		over := len(e.list) - maxEvents/2
		e.from = e.list[over-1].Index
		for over < len(e.list) && e.list[over].Index == e.from { // the events of one entry stay together
			over++
		}
		e.first += uint64(over)
		e.list = append(make([]server.EncodedEvent, 0, maxEvents+maxEvents/8), e.list[over:]...)
	}
	if len(list) > 0 {
		e.awake()
	}
}

func (e *events) add(list []api.Event, index uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.index = index
	e.keep(list)
}

// next returns the events behind a cursor and the cursor to go on from, waiting until there is one. Where events were dropped since,
// the only one is a reset. An index that this node has not reached yet is waited for: the client had it from another one.
func (e *events) next(ctx context.Context, c server.Cursor) ([]server.EncodedEvent, server.Cursor, error) {
	for {
		e.mu.Lock()
		wake, index, end := e.wake, e.index, e.first+uint64(len(e.list))
		if c.Oldest {
			c = server.Cursor{Place: e.first, Follows: true}
		}
		if !c.Follows && c.Index == 0 {
			c = server.Cursor{Index: index, Place: end, Follows: true}
		}
		if c.Follows && c.Place < e.first || !c.Follows && c.Index < e.from {
			e.mu.Unlock()
			return server.EncodeEvents([]api.Event{{Index: index, Kind: api.EventReset, Text: "events were missed: read the state anew"}}), server.Cursor{Index: index, Place: end, Follows: true}, nil
		}
		var out []server.EncodedEvent
		if c.Follows {
			out = e.list[c.Place-e.first : len(e.list) : len(e.list)]
		} else {
			for _, x := range e.list {
				if x.Index > c.Index && !x.Fleeting() {
					out = append(out, x)
				}
			}
		}
		e.mu.Unlock()
		if len(out) > 0 {
			return out, server.Cursor{Index: index, Place: end, Follows: true}, nil
		}
		if !c.Follows && c.Index <= index {
			c = server.Cursor{Index: index, Place: end, Follows: true}
		}
		select {
		case <-ctx.Done():
			return nil, c, ctx.Err()
		case <-wake:
		}
	}
}
