package daemon

import (
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/node/controller"
)

// The leader's list reaches another member, which shows it while that node leads and goes on telling it.
func TestDeferrals(t *testing.T) {
	now := time.Now()
	leader, other := newDeferrals(nil), newDeferrals(nil)
	leader.set(7, []controller.Deferral{{Operation: "start", Resource: "web", Node: "n1", Reason: controller.WaitsForOperation, Text: "under way: stop of web on n2", Ends: "that has ended"}})
	payload, more := leader.own()
	if !more || !other.hear(payload, now) {
		t.Fatalf("notice %q, repeated %v: not taken", payload, more)
	}
	for _, d := range []*deferrals{leader, other} {
		if list := d.of(7, true, now); len(list) != 1 || list[0].Resource != "web" || list[0].Reason != "operation" {
			t.Errorf("deferred: %+v", list)
		}
		if list := d.of(8, true, now); list != nil {
			t.Errorf("under another leader: %+v", list)
		}
		if list := d.of(7, false, now); list != nil {
			t.Errorf("without quorum: %+v", list)
		}
	}
	if list := other.of(7, true, now.Add(time.Minute)); list != nil {
		t.Errorf("after a minute without a word of the leader: %+v", list)
	}
	leader.set(7, nil)
	payload, more = leader.own()
	if !other.hear(payload, now) || more || len(other.of(7, true, now)) > 0 {
		t.Errorf("the end of it: %+v, repeated %v", other.of(7, true, now), more)
	}
	if again, _ := other.own(); again != nil {
		t.Error("a member that does not lead passes the list on")
	}
	long := make([]controller.Deferral, 100)
	for i := range long {
		long[i].Text = strings.Repeat("x", 1000)
	}
	leader.set(7, long)
	if payload, _ = leader.own(); len(payload) > peer.MaxNotice {
		t.Errorf("a notice of %d bytes", len(payload))
	}
	var _ = api.Deferral(long[0]) // the two types stay the same
}

// hear takes an encoded notice, and reports whether it is one.
func (d *deferrals) hear(payload []byte, now time.Time) bool {
	var n deferredNotice
	if cbor.Unmarshal(payload, &n) != nil || n.Kind != peer.KindDeferred {
		return false
	}
	d.take(&n, now)
	return true
}
