package datagram

import (
	"runtime"
	"testing"
	"time"

	"github.com/quorate/quorate/membership"
)

func TestHub_Hold(t *testing.T) {
	t.Parallel()
	a, b := newStation(t, 1, "127.0.0.1:0", "127.0.0.1:0"), newStation(t, 2, "127.0.0.1:0", "127.0.0.1:0")
	connect(t, a, b, 1, 2)
	send := func(link membership.LinkID, text string) {
		if err := a.Send(2, link, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	b.Hold(true)
	// A socket's goroutine reads once when it begins, and the kernel takes a moment before it stamps what comes.
	for round, giveUp := 0, time.Now().Add(time.Minute); ; round++ {
		before := time.Now()
		send(1, "first")
		send(0, "second")
		after := time.Now()
		runtime.Gosched()
		list, all := b.Collect()
		if all && len(list) == 2 && string(list[0].Payload) == "first" && string(list[1].Payload) == "second" && list[0].Link == 1 && list[0].From == 1 &&
			!list[0].Came.Before(before) && !list[1].Came.After(after) {
			break
		}
		if len(b.in) > 100 || after.After(giveUp) {
			t.Fatalf("round %d: collected %+v; %d were not held", round, list, len(b.in))
		}
	}
	send(0, "waited")
	b.Hold(false)
	for (<-b.in).text != "waited" {
	}
}
