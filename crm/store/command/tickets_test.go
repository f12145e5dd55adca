package command

import (
	"testing"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

// Two entries are made on the same state and applied one after the other.
func TestTickets_ConcurrentUpdates(t *testing.T) {
	now := time.Unix(1000, 0)
	base := &State{ClusterID: "c", Feature: Level4, Document: &cib.Document{Status: cib.Status{Tickets: []cib.TicketState{
		{ID: "t", Granted: "true", Extra: []cib.Attr{{Name: "expires", Value: "900"}}},
	}}}}
	set := func(name, value, ifExpires string) *Entry {
		changed := cib.TicketState{ID: "t"}
		changed.Set(name, value)
		return base.TicketEntry(&changed, TicketUpdate{Names: []string{name}, IfExpires: ifExpires}, now)
	}
	for _, c := range []struct {
		name             string
		first, second    *Entry
		granted, expires string
	}{
		{"a revocation stays", set("granted", "false", ""), set("expires", "2000", ""), "false", "2000"},
		{"a renewal stays", set("expires", "2000", ""), set("granted", "false", "900"), "true", "2000"},
		{"a grant keeps a coming expiry", set("expires", "2000", ""), set("granted", "true", ""), "true", "2000"},
		{"a grant drops a past expiry", set("granted", "true", ""), set("granted", "false", "900"), "true", ""},
	} {
		s := base
		for _, e := range []*Entry{c.first, c.second} {
			e.Time = now.UnixMilli()
			data, err := e.Encode()
			if err != nil {
				t.Fatal(err)
			}
			s, _ = Apply(s, s.Index+1, 1, data)
		}
		if got := s.ticket("t"); got.Granted != c.granted || got.Get("expires") != c.expires || len(s.Refusals) > 0 {
			t.Errorf("%s: %+v with refusals %v, want granted=%s expires=%s", c.name, got, s.Refusals, c.granted, c.expires)
		}
	}
}
