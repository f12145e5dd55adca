package daemon

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport/datagram"
)

type heldBeats struct {
	on, flood bool
	list      []datagram.Datagram
}

func (h *heldBeats) Hold(on bool)                         { h.on = on }
func (h *heldBeats) Collect() ([]datagram.Datagram, bool) { return h.list, !h.flood }

func TestRest(t *testing.T) {
	const interval = 200 * time.Millisecond
	ms := func(n int64) membership.Instant { return membership.Instant(n * 1e6) }
	h := &heldBeats{}
	r := rest{holder: h}
	sleep := func(what string, now, tick int64, quorate, held bool, until int64) {
		t.Helper()
		if got := r.sleep(ms(now), ms(tick), quorate); got != ms(until) || h.on != held {
			t.Errorf("%s: until %v, held %v; want %v, %v", what, got, h.on, ms(until), held)
		}
	}
	wake := func(what string, now int64, came []int64, want ...int64) {
		t.Helper()
		h.list = nil
		for _, at := range came {
			h.list = append(h.list, datagram.Datagram{Came: time.UnixMilli(at)})
		}
		var got []int64
		r.wake(ms(now), time.UnixMilli(now), func(_ *datagram.Datagram, at membership.Instant) { got = append(got, int64(at/1e6)) })
		if !slices.Equal(got, want) {
			t.Errorf("%s: given at %v, want %v", what, got, want)
		}
	}
	r.configure(interval, true, 7, 7)
	sleep("a small cluster", 0, 200, true, false, 200)
	r.configure(interval, true, 7, 60)
	sleep("a voter", 0, 200, true, true, 40)
	r.configure(interval, false, 7, 60)
	r.hears(0, 0, 0)
	r.stirred = 0
	sleep("no vote", 40, 200, true, true, 200)
	wake("as they came", 95, []int64{50, 90}, 50, 90)
	sleep("the node's own time", 95, 120, true, true, 120)
	wake("the clock was set", 120, []int64{-5000, 5000}, 95, 120)
	sleep("again", 120, 200, true, true, 200)
	wake("a pause", 1000, []int64{130, 200, 900}, 130, 1000, 1000)
	sleep("no quorum", 1000, 1200, false, false, 1200)

	for at := int64(1000); at < 3000; at += 200 {
		r.hears(1, 0, ms(at))
		sleep("a new peer", at, at+200, true, false, at+200)
	}
	sleep("the same peers", 3000, 3200, true, true, 3200)
	wake("not heard for long", 3200, []int64{3100}, 3200)
	r.hears(1, 0, ms(4000))
	sleep("a peer is back", 4000, 4200, true, false, 4200)
	sleep("the same peers", 6000, 6200, true, true, 6200)
	h.flood = true
	wake("a flood", 6075, nil)
	sleep("a flood", 6075, 6200, true, false, 6200)
}
