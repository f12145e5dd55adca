package server

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// Bounds of what is asked about agents for a change.
const (
	metadataTime   = 5 * time.Second // for one agent
	metadataMemory = time.Minute
	maxAgents      = 1024
)

// described remembers the metadata of agents for a while. It may be used by several goroutines.
type described struct {
	mu    sync.Mutex
	since time.Time
	of    map[string]*agents.Metadata
}

// seal has references in place of the passwords and keys that a client wrote into parameters, as crm does by itself: none of them comes into the log in the open.
func (s *Server) seal(ctx context.Context, st *command.State, e *command.Entry) (sealed bool, err error) {
	if e.Config == nil || st.Feature < command.Level2 { // before that clients store secrets apart from changes
		return false, nil
	}
	for patience := time.Now().Add(editor.KeyTimeout); ; {
		changes, secrets, err := editor.SealChanges(ctx, st, e.Config.Changes, s.describe)
		if err == nil {
			e.Config.Changes, e.Config.Secrets = changes, append(e.Config.Secrets, secrets...)
			return len(secrets) > 0, nil
		}
		// In a cluster that was just made the key of the first node may still be to come.
		wait, cancel := context.WithDeadline(ctx, patience)
		next, over := s.cfg.Backend.Wait(wait, st.Index)
		cancel()
		if over != nil || next.Index <= st.Index {
			return false, err
		}
		st = next
	}
}

// private says which parameters are masked for who may not see passwords.
func (s *Server) private(ctx context.Context) cib.Private {
	return verify.Suspected(func(agent string) (*agents.Metadata, error) { return s.describe(ctx, agent) })
}

// describe returns the metadata of an agent of this node.
func (s *Server) describe(ctx context.Context, agent string) (*agents.Metadata, error) {
	s.described.mu.Lock()
	defer s.described.mu.Unlock()
	if now := time.Now(); now.Sub(s.described.since) > metadataMemory || len(s.described.of) >= maxAgents {
		s.described.since, s.described.of = now, map[string]*agents.Metadata{}
	}
	if meta, known := s.described.of[agent]; known {
		return meta, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), metadataTime) // the answer is for other requests, too
	defer cancel()
	text, err := s.cfg.Backend.Metadata(ctx, agent)
	var meta *agents.Metadata
	if err == nil {
		meta, err = agents.ParseMetadata(text)
	}
	s.described.of[agent] = meta // nil, where it cannot be asked: then the names of parameters tell
	return meta, err
}

// secrets answers which nodes can resolve which references.
func (s *Server) secrets(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	list, err := s.cfg.Backend.Secrets(r.Context())
	if err != nil {
		return err
	}
	return write(w, r, list)
}
