package server

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
)

// A client that comes back with any id gets what it has not seen, once.
func TestEvents_NoneTwice(t *testing.T) {
	f := newFixture(t)
	f.state.Index = 8
	all := append(EncodeEvents([]api.Event{{Index: 7, Kind: api.EventNode, Text: "a"}, {Index: 7, Kind: api.EventOperation, Text: "b"}, {Index: 7, Kind: api.EventNode, Text: "c"}}),
		EncodeEvents([]api.Event{{Index: 8, Kind: api.EventNode, Text: "d"}})...)
	asked := 0
	f.backend.onEvents = func(_ context.Context, after Cursor) ([]EncodedEvent, Cursor, error) {
		if asked++; asked > 1 {
			return nil, after, errors.New("the test ends the stream")
		}
		for i, e := range all {
			if e.Index > after.Index {
				return all[i:], after, nil
			}
		}
		return nil, after, nil
	}
	for _, row := range []struct{ path, want string }{
		{"/v2/events?after=6", "a 7.1, b 7.2, c 7, d 8"}, {"/v2/events?after=7.1", "b 7.2, c 7, d 8"}, {"/v2/events?after=7.2", "c 7, d 8"}, {"/v2/events?after=7", "d 8"},
		{"/v2/events?after=6&kind=node", "a 7.1, c 7, d 8"}, {"/v2/events?after=7.1&kind=operation", "b 7.2"}, {"/v1/events?after=6", "a , b , c 7, d 8"},
		{"/v2/events?after=99", "this cluster has not come that far: read the state anew 8"},
	} {
		asked = 0
		w := f.ask(acl.Identity{}, "GET", row.path, nil)
		var got []string
		for _, block := range strings.Split(w.Body.String(), "\n\n") {
			if text := regexp.MustCompile(`"text":"([^"]*)"`).FindStringSubmatch(block); text != nil {
				id := ""
				if m := regexp.MustCompile(`(?m)^id: (.*)$`).FindStringSubmatch(block); m != nil {
					id = m[1]
				}
				got = append(got, text[1]+" "+id)
			}
		}
		if strings.Join(got, ", ") != row.want {
			t.Errorf("%s: %s, want %s", row.path, strings.Join(got, ", "), row.want)
		}
	}
	for _, after := range []string{"x", "7.0", "7.", "-1", "7.1.2"} {
		if w := f.ask(acl.Identity{}, "GET", "/v2/events?after="+after, nil); w.Code != 400 {
			t.Errorf("after=%s: %d", after, w.Code)
		}
	}
}

func FuzzParsePlace(f *testing.F) {
	for _, text := range []string{"7", "7.1", "", "18446744073709551616", "1.99999999999999999999"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := parsePlace(text)
		if err == nil && (p.number < 0 || strings.Contains(text, ".") != (p.number > 0)) {
			t.Errorf("parsePlace(%q) = %+v", text, p)
		}
	})
}

// A group stands for its members, and what a fence agent wrote is for those who may read its parameters.
func TestEvents_Selection(t *testing.T) {
	f := newFixture(t)
	f.configure(addSite)
	f.backend.onEvents = func(_ context.Context, after Cursor) ([]EncodedEvent, Cursor, error) {
		if after.Follows {
			return nil, after, errors.New("the test ends the stream")
		}
		return EncodeEvents([]api.Event{{Index: 1, Kind: api.EventFencing, Text: "off of n1 failed: no login at 10.0.0.9"},
			{Index: 1, Kind: api.EventResource, Resource: "app"}, {Index: 1, Kind: api.EventResource, Resource: "web"}}), Cursor{Follows: true}, nil
	}
	for _, row := range []struct{ role, query, want, not string }{
		{"monitor", "resource=site", `"app"`, `"web"`}, {"monitor", "kind=fencing", "failed\"}\nid: 1.1", "10.0.0.9"}, {"reader", "kind=fencing", "10.0.0.9", `"app"`},
	} {
		if got := f.ask(callers()[row.role], "GET", "/v2/events?"+row.query, nil).Body.String(); !strings.Contains(got, row.want) || strings.Contains(got, row.not) {
			t.Errorf("%+v: %s", row, got)
		}
	}
}
