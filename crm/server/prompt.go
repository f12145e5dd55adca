package server

import (
	"context"
	"net/http"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/store/command"
)

type promptKey struct{}

// Prompt reports whether a context is that of a request with "prompt=1". Agents' tools ask in this way: they run within
// the timeout of an operation, and must not wait for a leader that may not come.
func Prompt(ctx context.Context) bool { return ctx.Value(promptKey{}) != nil }

// promptable lets a handler take "prompt=1".
func promptable(h handler) handler {
	return func(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
		if r.URL.Query().Get("prompt") != "" {
			r = r.WithContext(context.WithValue(r.Context(), promptKey{}, true))
		}
		return h(w, r, id)
	}
}

// Confirmation says whether the leader is asked before a state is given to a tool.
type Confirmation uint8

const (
	// Unconfirmed does not ask the leader.
	Unconfirmed Confirmation = iota
	// IfPrompt asks the leader, and does without an answer that does not come promptly.
	IfPrompt
	// Confirmed asks the leader, and fails as soon as none answers.
	Confirmed
)

// stateFor returns the state for a request. Only a prompt request may get less confirmation than it asks for.
func (s *Server) stateFor(ctx context.Context, c Confirmation) (*command.State, error) {
	if Prompt(ctx) {
		return s.cfg.Backend.View(ctx, c)
	}
	return s.cfg.Backend.State(ctx, c != Unconfirmed)
}

// confirmationOf is what a request for the state needs. A client that finds its change made already in the
// configuration reports success, so this node vouches for no part of that but its own attributes.
func (s *Server) confirmationOf(r *http.Request) Confirmation {
	switch q := r.URL.Query(); {
	case q.Get("stale") != "":
		return Unconfirmed
	case !Prompt(r.Context()):
		return Confirmed
	case q.Get("part") != "configuration", q.Get("resource") == "" && q.Get("node") == s.callerNode(r.Context()):
		return IfPrompt
	}
	return Confirmed
}
