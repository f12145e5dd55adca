// Package tiebreaker connects a node with the tie-breaker of its cluster: it carries out claims, tests a tie-breaker from all members, and
// reports whether this node reaches it and its shared disks. It decides nothing about splits.
//
// The node process itself talks to arbiters and buckets, so that root reads nothing from the network. Disks need root: see Disks.
package tiebreaker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
	"github.com/quorate/quorate/membership/tiebreak/arbiter"
	"github.com/quorate/quorate/membership/tiebreak/bucket"
)

// Runner is the privileged process of the node.
type Runner interface {
	// Reseal opens a stored secret and seals it to another key.
	Reseal(ctx context.Context, name string, data, key []byte) ([]byte, error)
	// Disks has Disks.Serve answer a request.
	Disks(ctx context.Context, request []byte) ([]byte, error)
}

// Log is the node's access to the replicated state.
type Log interface {
	State(ctx context.Context, linear bool) (*command.State, error)
	Wait(ctx context.Context, after uint64) (*command.State, error)
	Propose(ctx context.Context, e *command.Entry) (uint64, command.Outcome, error)
}

// Config says what a Service works with.
type Config struct {
	Node   string
	Runner Runner
	Log    Log
	// AskOthers has Service.Answer run on each other member that is online, and returns the answers that came.
	AskOthers func(ctx context.Context, request []byte) [][]byte
	// WatchesDisks says that this node is fenced by shared disks.
	WatchesDisks bool
	Logger       hclog.Logger
}

// Service is the tie-breaker as one node uses it. Its methods may be called by several goroutines.
type Service struct {
	Config

	mu      sync.Mutex
	secrets map[string]openSecret // by name
}

// openSecret is a secret with the sealed form that it came from.
type openSecret struct {
	sealed []byte
	value  string
}

// New returns the service of a node.
func New(cfg Config) *Service { return &Service{Config: cfg, secrets: map[string]openSecret{}} }

// Claim carries out a request against the tie-breaker of a state, within tiebreak.Timeout. It needs no quorum.
func (s *Service) Claim(ctx context.Context, st *command.State, r tiebreak.Request) tiebreak.Answer {
	ctx, cancel := context.WithTimeout(ctx, tiebreak.Timeout)
	defer cancel()
	answer := tiebreak.Answer{ID: r.ID}
	store, err := s.open(ctx, st, st.TieBreaker)
	if err == nil {
		answer.Holder, err = store.Claim(ctx, r.Key, r.Holder)
	}
	if err != nil {
		answer.Holder, answer.Error = "", describe(err)
	}
	return answer
}

// open returns the store with these settings.
func (s *Service) open(ctx context.Context, st *command.State, settings *tiebreak.Settings) (tiebreak.Store, error) {
	if settings == nil {
		return nil, errors.New("the cluster has no tie-breaker")
	}
	if settings.Kind == tiebreak.Disk {
		place, err := placeOf(st, s.Node)
		return &runnerDisks{s.Runner, settings.Disks, place}, err
	}
	secret, err := s.secret(ctx, st, settings.SecretName())
	if err != nil {
		return nil, err
	}
	if settings.Kind == tiebreak.Arbiter {
		return arbiter.NewClient(settings.Address, secret)
	}
	return bucket.New(settings, secret, s.Node)
}

// secret returns the value of a stored secret. The runner hands it over as it would to another node, with an audit record. The first
// probe has done that before a claim needs it.
func (s *Service) secret(ctx context.Context, st *command.State, name string) (string, error) {
	var data []byte
	if stored := st.Secret(name); stored != nil {
		data = stored.For(s.Node)
	}
	if data == nil {
		return "", fmt.Errorf("this node does not have the secret %s", name)
	}
	s.mu.Lock()
	known := s.secrets[name]
	s.mu.Unlock()
	if bytes.Equal(known.sealed, data) {
		return known.value, nil
	}
	key, err := sealed.NewKey()
	if err != nil {
		return "", err
	}
	again, err := s.Runner.Reseal(ctx, name, data, key.Public())
	if err != nil {
		return "", fmt.Errorf("open the secret %s: %w", name, err)
	}
	value, err := key.Open(name, again)
	if err != nil {
		return "", err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.secrets, func(other string, _ openSecret) bool { return other != st.TieBreaker.SecretName() })
	s.secrets[name] = openSecret{data, string(value)}
	return string(value), nil
}

// describe makes one short line of an error, which may quote what a server has said.
func describe(err error) string {
	text := strings.ReplaceAll(err.Error(), context.DeadlineExceeded.Error(), fmt.Sprintf("no answer within %v", tiebreak.Timeout))
	return agents.CleanLine(text, maxProblem)
}

const maxProblem = 600
