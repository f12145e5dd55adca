package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
)

// Bounds of event streams.
const (
	keepAlive = 15 * time.Second // between two comments, which a stream has when nothing happens
	sendTime  = 10 * time.Second // for a client to take what is sent
	reachTime = 5 * time.Second  // to find out whether an index is one of this cluster
	// streamPause is how long each open stream has every stream wait between two writes, up to maxPause.
	streamPause = 20 * time.Microsecond
	maxPause    = 20 * time.Millisecond
)

// place is behind which event a client goes on: the first events of an entry, or with number 0 all of them.
type place struct {
	index  uint64
	number int
}

// parsePlace reads INDEX or INDEX.NUMBER, as the ids of events are.
func parsePlace(text string) (p place, err error) {
	index, number, has := strings.Cut(text, ".")
	if p.index, err = strconv.ParseUint(index, 10, 64); err == nil && has {
		if p.number, err = strconv.Atoi(number); err == nil && p.number < 1 {
			err = strconv.ErrRange
		}
	}
	if err != nil {
		return place{}, &badRequest{fmt.Errorf("after=%q is not an index", text)}
	}
	return p, nil
}

// reached makes sure that this node comes to an index which the client had from another one. A node that has all that the leader
// has, and not that, is of another cluster, or of one that was made anew.
func (s *Server) reached(ctx context.Context, index uint64) bool {
	if st, err := s.cfg.Backend.State(ctx, false); err != nil || st.Index >= index {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	st, err := s.cfg.Backend.State(ctx, true)
	return err != nil || st.Index >= index
}

// events answers with server-sent events until the client goes. In version 1 an id stands only with the last event of an entry, so that
// a client that comes back misses none; it may see some twice. From version 2 on each has one, and none comes twice.
func (s *Server) events(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	q := r.URL.Query()
	text := q.Get("after")
	if text == "" {
		text = r.Header.Get("Last-Event-ID")
	}
	var from place
	if text != "" {
		var err error
		if from, err = parsePlace(text); err != nil {
			return err
		}
	}
	numbered := strings.HasPrefix(r.URL.Path, "/v2/")
	after := Cursor{Index: from.index}
	if from.number > 0 {
		after.Index-- // the rest of that entry's events come, too
	}
	var kinds []string
	if q.Get("kind") != "" {
		kinds = strings.Split(q.Get("kind"), ",")
	}
	for _, k := range kinds {
		if !slices.Contains(api.EventKinds, k) {
			return &badRequest{fmt.Errorf("kind=%q is none of %s", k, strings.Join(api.EventKinds, ", "))}
		}
	}
	admin := s.cfg.Policy.Admin(id)
	if !s.streams.take(holder(id), admin) {
		return errStreams
	}
	defer s.streams.free(holder(id), admin)
	node, resource, all := q.Get("node"), q.Get("resource"), visibilityOf(r) == seesAll
	inside := s.members(r.Context(), resource, numbered)
	wanted := func(e *api.Event) bool {
		if e.Kind == api.EventConfig && !all {
			return false
		}
		return e.Kind == api.EventReset || (len(kinds) == 0 || slices.Contains(kinds, e.Kind)) &&
			(node == "" || e.Node == node) && (resource == "" || e.Resource == resource || inside != nil && inside(e))
	}
	_, _, signOff := s.signOn(id, "", 0)
	defer signOff()
	send := newStream(w).send
	if send([]byte(": events\n\n")) != nil {
		return nil // the client has gone
	}
	if !s.reached(r.Context(), after.Index) {
		st, err := s.cfg.Backend.State(r.Context(), false)
		if err != nil {
			return nil
		}
		after, from = Cursor{Index: st.Index}, place{}
		reset := EncodeEvents([]api.Event{{Index: st.Index, Kind: api.EventReset, Text: "this cluster has not come that far: read the state anew"}})
		if send(reset[0].write(nil, numbered)) != nil {
			return nil
		}
	}
	var out []byte
	may, calm := asked(r), calm{of: r.Context()}
	defer calm.end()
	for {
		list, next, err := s.cfg.Backend.Events(calm.context(), after)
		out = out[:0]
		switch {
		case r.Context().Err() != nil:
			return nil
		case errors.Is(err, context.DeadlineExceeded):
			calm.end()
			out = append(out, ": still here\n\n"...)
		case err != nil:
			return nil // the stream has begun, so there is no other way to say it than to end it
		}
		if !may() {
			return nil
		}
		for i := range list {
			e := &list[i]
			switch {
			case e.Number == 0 && !numbered: // version 1 has no fleeting ones
			case e.Index == from.index && e.Number > 0 && e.Number <= from.number && e.Kind != api.EventReset: // the client has it
			case !wanted(&e.Event):
			case !all && e.Kind == api.EventFencing:
				out = e.withoutDetail().write(out, numbered)
			default:
				out = e.write(out, numbered)
			}
		}
		after = next
		if len(out) == 0 {
			continue
		}
		if send(out) != nil {
			return nil
		}
		if pause := s.streams.held() * streamPause; pause > time.Millisecond && len(list) > 0 {
			// What happens meanwhile goes out together: with many streams the writes cost most.
			select {
			case <-r.Context().Done():
				return nil
			case <-time.After(min(pause, maxPause)):
			}
		}
	}
}

// members returns a test for events of what is in a group or clone; nil = the resource is neither. Version 1 goes by the name alone.
func (s *Server) members(ctx context.Context, resource string, numbered bool) func(*api.Event) bool {
	if resource == "" || !numbered {
		return nil
	}
	var ids []string
	var upTo, revision uint64
	look := func() {
		st, err := s.cfg.Backend.State(ctx, false)
		if err != nil || st.Document == nil {
			return
		}
		if upTo = st.Index; ids != nil && st.Revision == revision {
			return
		}
		revision = st.Revision
		if r, err := admin.FindResource(st.Document, resource); err == nil && r.Kind != cib.Primitive {
			ids = primitivesOf(r)
		}
	}
	if look(); ids == nil {
		return nil
	}
	return func(e *api.Event) bool {
		if e.Index > upTo {
			look()
		}
		return slices.Contains(ids, cib.WithoutInstance(e.Resource))
	}
}

// calm gives the time until a stream has a comment, in one context for all events that come meanwhile: one for each costs as much as to
// send the event.
type calm struct {
	of, ctx context.Context
	cancel  context.CancelFunc
}

func (c *calm) context() context.Context {
	if c.ctx == nil {
		c.ctx, c.cancel = context.WithTimeout(c.of, keepAlive)
	}
	return c.ctx
}

func (c *calm) end() {
	if c.ctx != nil {
		c.cancel()
		c.ctx = nil
	}
}

// stream is an answer that goes on until the client goes.
type stream struct {
	w     http.ResponseWriter
	out   *http.ResponseController
	timed time.Time // when the time for a write was set last
}

func newStream(w http.ResponseWriter) *stream {
	w.Header().Set("Content-Type", api.EventStream)
	w.Header().Set("Cache-Control", "no-store")
	out := http.NewResponseController(w)
	out.SetReadDeadline(time.Time{}) // it outlives the time that a request may take to come in
	return &stream{w: w, out: out}
}

// send returns an error once the client has gone, or does not read.
func (s *stream) send(text []byte) error {
	if now := time.Now(); now.Sub(s.timed) > sendTime/10 { // to set it costs a quarter of a write
		if err := s.out.SetWriteDeadline(now.Add(sendTime)); err != nil {
			return err
		}
		s.timed = now
	}
	if _, err := s.w.Write(text); err != nil {
		return err
	}
	return s.out.Flush()
}

// primitivesOf names the primitives that a resource is or has in it.
func primitivesOf(r *cib.Resource) (ids []string) {
	cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{r}}, func(x, _ *cib.Resource) {
		if x.Kind == cib.Primitive {
			ids = append(ids, x.ID)
		}
	})
	return ids
}
