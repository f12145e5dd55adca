package server

import (
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// withKey returns the next state, in which the key is known to which secrets are sealed for the node.
func withKey(t *testing.T, st *command.State) *command.State {
	t.Helper()
	key, err := ecdh.X25519().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	next := *st
	next.Index, next.Members = st.Index+1, slices.Clone(st.Members)
	next.Members[0].Seal = key.PublicKey().Bytes()
	return &next
}

func setParameter(name, value string) func(c *cib.Configuration) {
	return func(c *cib.Configuration) { cib.SetValue(c, &c.Resources[0].Params, "web-p", name, value) }
}

// A password is sealed as soon as the node's key is known, and its change is refused if the key does not come.
func TestSeal(t *testing.T) {
	f := newFixture(t)
	keyless, keyed := f.state, withKey(t, f.state)
	first := *keyed
	first.Feature = command.Level1
	for _, row := range []struct {
		name, parameter string
		state, next     *command.State // next nil = the wait fails
		sealed, refused bool
	}{
		{"a password", "password", keyed, nil, true, false},
		{"another parameter", "state", keyed, nil, false, false},
		{"before changes can bring secrets", "password", &first, nil, false, false},
		{"the key comes", "password", keyless, keyed, true, false},
		{"nothing comes", "password", keyless, keyless, false, true},
		{"the wait fails", "password", keyless, nil, false, true},
	} {
		waits := 0
		f.backend.onWait = func(context.Context, uint64) (*command.State, error) {
			if waits++; row.next == nil || waits > 1 {
				return nil, errors.New("no newer state")
			}
			return row.next, nil
		}
		e := edited(row.state, setParameter(row.parameter, "new"))
		sealed, err := f.s.seal(t.Context(), row.state, e)
		value, _ := cib.Value(e.Config.Changes[0].Object.Resource.Params, row.parameter)
		if sealed != row.sealed || cib.IsReference(value) != row.sealed || (err != nil) != row.refused || waits > 1 {
			t.Errorf("%s: seal() = %v, %v after %d waits, and the value is %q", row.name, sealed, err, waits, value)
		}
	}
}

// The secret that sealing makes is judged, too: it must not replace one that another resource borrows.
func TestSeal_IsAuthorized(t *testing.T) {
	f := newFixture(t)
	f.grant(cib.ACLRight{Verb: "admin", On: "web"}, cib.ACLRight{Verb: "agent:configure"})
	f.state = withKey(t, f.state)
	if code, text := f.edit(limited, true, setParameter("password", "first")); code != http.StatusOK {
		t.Fatal(text)
	}
	f.configure(func(c *cib.Configuration) {
		c.Resources = append(c.Resources, &cib.Resource{ID: "db", Class: "lsb", Type: "x", Params: []cib.AttributeSet{{IDRef: "web-p"}}})
	})
	f.configure(func(c *cib.Configuration) {
		c.Roles[0].Rights = append(c.Roles[0].Rights, cib.ACLRight{Verb: "config:write", On: "db"})
	})
	before := f.state
	if code, text := f.edit(limited, true, setParameter("password", "second")); code != http.StatusForbidden || f.state != before {
		t.Errorf("%d %s, want a refusal before the log", code, text)
	}
}

// asking is a backend that counts the questions about agents, none of which it can answer.
type asking struct {
	*fakeBackend
	count int
}

func (b *asking) Metadata(context.Context, string) ([]byte, error) {
	b.count++
	return []byte(`<resource-agent name="half"/>`), errors.New("the agent has failed")
}

// What an agent has said, or failed to, is remembered for a limited time and for a limited number of agents.
func TestDescribe_Remembers(t *testing.T) {
	f := newFixture(t)
	backend := &asking{fakeBackend: f.backend}
	f.s.cfg.Backend = backend
	synctest.Test(t, func(t *testing.T) {
		asks := func(agent string) bool {
			before := backend.count
			if meta, _ := f.s.describe(t.Context(), agent); meta != nil {
				t.Errorf("the output of an agent that has failed is taken for metadata: %+v", meta)
			}
			return backend.count > before
		}
		if !asks("a") || asks("a") {
			t.Error("an agent is not asked just once")
		}
		time.Sleep(metadataMemory + time.Second)
		if !asks("a") {
			t.Error("an agent is not asked again after a while")
		}
		for i := range maxAgents {
			asks(fmt.Sprint(i))
		}
		if len(f.s.described.of) > maxAgents {
			t.Errorf("%d agents are remembered", len(f.s.described.of))
		}
	})
}
