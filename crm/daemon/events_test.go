package daemon

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
)

func TestEvents_Resume(t *testing.T) {
	t.Parallel()
	e := newEvents(&command.State{Index: 10})
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if _, _, err := e.next(ended, server.Cursor{}); !errors.Is(err, context.Canceled) {
		t.Errorf("next() before anything = %v", err)
	}
	for i := uint64(11); i < 11+maxEvents; i++ {
		e.add([]api.Event{{Index: i, Text: "a"}, {Index: i, Text: "b"}}, i)
	}
	last := uint64(10 + maxEvents)
	if len(e.list) > maxEvents || e.list[0].Text != "a" {
		t.Errorf("%d events are kept, of which the first is %+v", len(e.list), e.list[0])
	}
	for _, tt := range []struct {
		after uint64
		want  int
		kind  string
	}{
		{5, 1, api.EventReset}, {11, 1, api.EventReset}, {e.from - 1, 1, api.EventReset},
		{e.from, len(e.list), ""}, {last - 1, 2, ""}, {last - 3, 6, ""},
	} {
		list, next, err := e.next(ended, server.Cursor{Index: tt.after})
		if err != nil || len(list) != tt.want || list[0].Kind != tt.kind || next.Index != last {
			t.Errorf("next(%d) = %d events, %d, %v; want %d of kind %q", tt.after, len(list), next.Index, err, tt.want, tt.kind)
		}
	}
	for after, want := range map[uint64]uint64{0: last, last: last, last + 100: last + 100} {
		if list, next, err := e.next(ended, server.Cursor{Index: after}); err == nil || len(list) != 0 || next.Index != want {
			t.Errorf("next(%d) = %v, %+v, %v", after, list, next, err)
		}
	}
}

// states are those after the entries from to to: in each one the node comes or goes.
func states(from, to uint64) (out []*command.State) {
	for i := from; i <= to; i++ {
		out = append(out, &command.State{Index: i, Members: []command.Member{{Name: "alpha", Online: i%2 == 1}}})
	}
	return out
}

// Each entry has its events, however many are applied at once; a client that goes on at a node which was restarted, or at another
// one that is behind, misses none and sees none twice.
func TestEvents_EachEntryOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		first := newEvents(states(3, 3)[0])
		go first.Run(ctx)
		first.applied(states(4, 6))
		synctest.Wait()
		var seen []string
		take := func(e *events, after uint64) uint64 {
			list, next, err := e.next(ctx, server.Cursor{Index: after})
			if err != nil {
				t.Fatal(err)
			}
			for _, x := range list {
				seen = append(seen, fmt.Sprintf("%d %s", x.Index, x.Text))
			}
			return next.Index
		}
		last := take(first, 3)
		again := newEvents(states(5, 5)[0]) // its snapshot is older than what the client has seen
		go again.Run(ctx)
		done := make(chan struct{})
		go func() {
			defer close(done)
			for last < 8 {
				last = take(again, last)
			}
		}()
		synctest.Wait()
		again.applied(states(6, 6))
		synctest.Wait()
		again.applied(states(7, 8))
		<-done
		if want := "[4 node alpha offline 5 node alpha online 6 node alpha offline 7 node alpha online 8 node alpha offline]"; fmt.Sprint(seen) != want || last != 8 {
			t.Errorf("seen up to %d: %v, want %s", last, seen, want)
		}
		again.applied(states(20, 21)) // a snapshot of another node
		synctest.Wait()
		if list, next, _ := again.next(ctx, server.Cursor{Index: last}); len(list) != 1 || list[0].Kind != api.EventReset || next.Index != 21 {
			t.Errorf("after a snapshot: %+v, %+v", list, next)
		}
		if list, _, _ := again.next(ctx, server.Cursor{Index: 20}); len(list) != 1 || list[0].Text != "node alpha online" {
			t.Errorf("from then on: %+v", list)
		}
	})
}

// What is in no log reaches those who follow, in its place among the others, and nobody who comes later.
func TestEvents_Fleeting(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	e := newEvents(&command.State{Index: 3})
	e.add([]api.Event{{Index: 4, Kind: api.EventNode, Text: "a"}}, 4)
	_, c, _ := e.next(ctx, server.Cursor{Index: 3})
	e.now([]api.Event{{Kind: api.EventLink, Text: "link"}})
	e.add([]api.Event{{Index: 5, Kind: api.EventNode, Text: "b"}}, 5)
	for name, tt := range map[string]struct {
		after server.Cursor
		want  string
	}{"who follows": {c, "link b"}, "who comes back": {server.Cursor{Index: 4}, "b"}, "who comes back from before": {server.Cursor{Index: 3}, "a b"}} {
		list, _, _ := e.next(ctx, tt.after)
		var got []string
		for _, x := range list {
			got = append(got, x.Text)
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: %v, want %s", name, got, tt.want)
		}
	}
}
