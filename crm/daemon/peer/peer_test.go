package peer_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/daemon/peer/peertest"
	"github.com/quorate/quorate/membership"
)

type message struct {
	Kind peer.Kind `cbor:"1,keyasint"`
	Text string    `cbor:"2,keyasint"`
}

func TestReceive(t *testing.T) {
	t.Parallel()
	var e *peer.Endpoint
	e = peertest.New(func(_ membership.NodeID, payload []byte) error {
		e.Receive(t.Context(), 2, payload)
		return nil
	})
	got := ""
	peer.Handle(e, 20, func(_ context.Context, _ membership.NodeID, m *message) { got += m.Text }, peer.KindClock, 99)
	for _, m := range []any{
		message{peer.KindClock, "a"}, message{99, "b"}, message{peer.KindRun, "no handler"},
		message{peer.KindClock, "this is longer than the limit"}, map[int]int{1: 1, 2: 7}, "no map", cbor.RawMessage{0xf6},
	} {
		if err := e.Notify(2, m); err != nil {
			t.Fatal(err)
		}
	}
	e.Receive(t.Context(), 2, nil)
	if got != "ab" {
		t.Errorf("the handler got %q, want ab", got)
	}
}

// An answer counts only from the member that was asked, and one that came before the connection ended is not lost.
func TestCall_Next(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e := peertest.New(nil)
		for range 20 { // select chooses at random
			id := peer.ID{Peer: 2, Kind: peer.KindRan, Number: e.NextNumber()}
			call := peer.Open[string](e, id)
			e.Deliver(peer.ID{Peer: 3, Kind: id.Kind, Number: id.Number}, "of another member")
			e.Deliver(peer.ID{Peer: 2, Kind: peer.KindRun, Number: id.Number}, "of another kind")
			e.Deliver(peer.ID{Peer: 2, Kind: id.Kind, Number: id.Number - 1}, "to an earlier request")
			e.Disconnected(3)
			if got, err := call.Next(t.Context(), time.Second); !errors.Is(err, peer.ErrTimeout) {
				t.Fatalf("Next() = %q, %v, want a timeout", got, err)
			}
			e.Deliver(id, "done")
			e.Disconnected(2)
			if got, err := call.Next(t.Context(), time.Second); got != "done" || err != nil {
				t.Fatalf("Next() = %q, %v, want the answer", got, err)
			}
			if _, err := call.Next(t.Context(), time.Second); !errors.Is(err, peer.ErrDisconnected) {
				t.Fatalf("Next() = %v, want %v", err, peer.ErrDisconnected)
			}
			call.Close()
		}
		if e.Pending() != 0 {
			t.Errorf("%d requests are kept", e.Pending())
		}
	})
}

func TestServe(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		e, limit := peertest.New(nil), peer.NewLimit(2)
		serve := func(number uint64, want error) {
			t.Helper()
			err := e.Serve(peer.ID{Peer: 2, Number: number}, limit, func() { time.Sleep(time.Second) })
			if !errors.Is(err, want) {
				t.Errorf("Serve(%d) = %v, want %v", number, err, want)
			}
		}
		serve(1, nil)
		serve(1, peer.ErrRepeated)
		serve(2, nil)
		serve(3, peer.ErrBusy)
		time.Sleep(2 * time.Second)
		serve(1, nil)
		time.Sleep(2 * time.Second)
	})
}

func TestPack(t *testing.T) {
	t.Parallel()
	data, err := peer.Pack([]string{"1.2"})
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	if err := peer.Unpack(data, &list); err != nil || len(list) != 1 || list[0] != "1.2" {
		t.Errorf("Unpack() = %q, %v", list, err)
	}
	if err := peer.Unpack(data[:len(data)-9], &list); err == nil {
		t.Error("half a message was taken")
	}
}
