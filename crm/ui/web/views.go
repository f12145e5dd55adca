package web

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
)

// Times of the live view.
const (
	leastPause  = 100 * time.Millisecond // between two views: a burst of changes is shown as one
	rest        = 5                      // times what a view took is the pause, too, so that a burst in a large cluster costs little of a core
	mostPause   = 2 * time.Second        // a view that took long because it waited, for a leader that was just lost, is no reason to rest
	linksEvery  = 2 * time.Second        // links and warnings are no entries of the log, so they are looked at
	linger      = 5 * time.Second        // views are made for so long after the last viewer has gone
	statusEvery = 10 * time.Second       // rules, failure timeouts and overdue operations change the status without an entry
)

// view is what the page shows: "crm status --output json" and what this node sees.
type view struct {
	Status  json.RawMessage `json:"status"`
	Node    string          `json:"node"`
	Version string          `json:"version"`
	Matrix  []api.Row       `json:"matrix,omitempty"`
	Voters  []string        `json:"voters,omitempty"` // all others need to hear only these
	Zone    int             `json:"zone,omitempty"`   // of this node's clock, in seconds east of UTC
	Looks   string          `json:"looks,omitempty"`  // why the caller may change nothing, and who may; "" = he may
	// StatusOnly says that the caller may not see the configuration, nor the reasons that follow from it.
	StatusOnly bool `json:"statusOnly,omitempty"`
	// Fencing says what could fence each node. It is empty for who may not see the devices' parameters.
	Fencing []health.Readiness `json:"fencing,omitempty"`
	// Revision is that of the configuration, and Index that of the state: the page asks for details again when they change.
	Revision uint64 `json:"revision"`
	Index    uint64 `json:"index"`

	made  time.Time // of Status
	cause string    // what Status was made from: the same cause gives the same one
}

// views makes the present view while somebody looks, once for all who do.
type views struct {
	client *client.Client

	mu       sync.Mutex
	latest   []byte
	viewers  int
	next     chan struct{}      // closed when latest is replaced
	stopFeed context.CancelFunc // nil = no views are made
}

func newViews(c *client.Client) *views {
	return &views{client: c, next: make(chan struct{})}
}

// build makes the present view. The status, which costs the daemon most in a large cluster, is taken from the view before while nothing
// has changed since.
func (v *views) build(ctx context.Context, before *view) (*view, error) {
	l, err := v.client.Local(ctx)
	if err != nil {
		return nil, err
	}
	out := &view{Node: l.Node, Version: l.Version, Matrix: l.Matrix, Voters: l.Voters, StatusOnly: l.StatusOnly, made: time.Now(), cause: cause(l)}
	_, out.Zone = out.made.Zone()
	if before != nil && before.cause == out.cause && time.Since(before.made) < statusEvery {
		out.Status, out.made, out.Looks = before.Status, before.made, before.Looks
		out.Fencing, out.Revision, out.Index = before.Fencing, before.Revision, before.Index
		return out, nil
	}
	out.Looks = looks(ctx, v.client)
	if out.Status, err = v.status(ctx, out); err != nil {
		return nil, err
	}
	for _, usual := range usually {
		out.Status = bytes.ReplaceAll(out.Status, []byte(usual), nil)
	}
	return out, nil
}

// status is the report of the cluster as JSON. It enters into out what else comes from the same state.
func (v *views) status(ctx context.Context, out *view) ([]byte, error) {
	c := admin.Connect(v.client)
	now, err := c.ReadBy(ctx, (*editor.Live).Overview)
	if err != nil {
		return nil, err
	}
	o, err := health.Read(now, time.Now())
	if err != nil {
		return nil, err
	}
	verdict, err := health.Ask(ctx, c, now)
	if err != nil {
		return nil, err
	}
	out.Revision, out.Index = now.State.Revision, now.State.Index
	if !out.StatusOnly {
		out.Fencing = o.Readiness()
	}
	return json.Marshal(o.Report(now.Leader, verdict))
}

// usually are fields with which nearly all of thousands of resources come; the page takes them for granted. Each is followed by another
// one, and none can be part of a text, where quotes have a backslash.
var usually = []string{`"kind":"primitive",`, `"role":"Started",`}

// cause says all that the status depends on besides the time.
func cause(l *api.Local) string {
	text := fmt.Sprintln(l.Applied, l.Leader, l.Quorate, l.Waits, l.Deferred, l.Matrix, l.Lost, l.Warnings, l.Decision)
	for _, p := range l.Peers {
		text += fmt.Sprintln(p.Node, p.State, p.Cause, p.Connected)
		for _, k := range p.Links {
			text += fmt.Sprintln(k.Link, k.State, k.NoTCP)
		}
	}
	return text
}

func (v *views) now(r *http.Request) (any, error) { return v.build(r.Context(), nil) }

// feed renews the view when something happens, until ctx ends.
func (v *views) feed(ctx context.Context) {
	wake := make(chan struct{}, 1)
	poke := func() {
		select {
		case wake <- struct{}{}:
		default:
		}
	}
	go func() {
		for ctx.Err() == nil {
			_ = v.client.Events(ctx, client.EventFilter{}, func(api.Event) error { poke(); return nil }) // the daemon may restart
			pause(ctx, time.Second)
		}
	}()
	links := time.NewTicker(linksEvery)
	defer links.Stop()
	var before *view
	for {
		began := time.Now()
		next, err := v.build(ctx, before)
		before = next
		data, _ := json.Marshal(next)
		if err != nil {
			data, _ = json.Marshal(map[string]string{"error": err.Error()})
		}
		v.mu.Lock()
		if !bytes.Equal(data, v.latest) && ctx.Err() == nil {
			v.latest = data
			close(v.next)
			v.next = make(chan struct{})
		}
		v.mu.Unlock()
		long := restAfter(time.Since(began))
		if pause(ctx, leastPause); len(wake) > 0 { // a burst; a change that comes alone is shown at once
			pause(ctx, long-leastPause)
		}
		select {
		case <-ctx.Done():
			return
		case <-wake:
		case <-links.C:
		}
	}
}

// restAfter says how long no view is made after one that took so long.
func restAfter(took time.Duration) time.Duration { return min(max(leastPause, rest*took), mostPause) }

func pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}

// join has views made, until the returned function is called and for a moment longer: a page that is loaded asks for its files, then for views,
// and finds them made.
func (v *views) join() (leave func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.viewers++; v.stopFeed == nil {
		ctx, cancel := context.WithCancel(context.Background())
		v.stopFeed, v.latest = cancel, nil
		go v.feed(ctx)
	}
	return func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.viewers--
		time.AfterFunc(linger, func() {
			v.mu.Lock()
			defer v.mu.Unlock()
			if v.viewers == 0 && v.stopFeed != nil {
				v.stopFeed()
				v.stopFeed = nil
			}
		})
	}
}

// stream sends each new view as a server-sent event.
func (v *views) stream(w http.ResponseWriter, r *http.Request) {
	defer v.join()()
	w.Header().Set("Content-Type", "text/event-stream")
	out := http.NewResponseController(w)
	var sent []byte
	for {
		v.mu.Lock()
		data, next := v.latest, v.next
		v.mu.Unlock()
		if data != nil && !bytes.Equal(data, sent) {
			sent = data
			_ = out.SetWriteDeadline(time.Now().Add(30 * time.Second)) // who does not read is let go
			if _, err := fmt.Fprintf(w, "data: %s\n\n", data); err != nil {
				return
			}
			if out.Flush() != nil {
				return
			}
		}
		select {
		case <-r.Context().Done():
			return
		case <-next:
		}
	}
}
