// Package peer carries what members say to each other beside the raft log: notices, and requests with their answers.
// It encodes and dispatches messages, matches answers to requests, retries, and bounds the work that is done for
// others. What the messages mean is up to its users.
//
// A message is a CBOR map whose key 1 is its Kind. A request and its answers carry a number that the asking side has
// chosen; the key of that number belongs to the format of the kind. Messages go over the streams between members, so
// the sender is known and nobody else reads them. A stream loses what is under way when its connection ends, so any
// message may be lost, and a request that is retried may come twice.
//
// An Endpoint may be used by several goroutines once its handlers are set.
package peer

import (
	"context"
	"sync"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
)

// MaxNotice bounds in bytes the messages that have no reason to be large.
const MaxNotice = 32 << 10

// Streams reaches the other members; *stream.Endpoint does.
type Streams interface {
	// Send fails where the queue to the member is full; SendWait waits for room until ctx ends.
	Send(to membership.NodeID, class transport.Class, payload []byte) error
	SendWait(ctx context.Context, to membership.NodeID, class transport.Class, payload []byte) error
}

// Config of an Endpoint.
type Config struct {
	Streams Streams
	Log     hclog.Logger
	// Spawn runs a function in a goroutine for which the owner waits.
	Spawn func(func())
	// Numbers is where the numbers of requests begin. Each process draws its own at random, so that an answer to an
	// earlier process matches no request, and no member takes a new request for a repeated one.
	Numbers uint64
}

// Endpoint is this member's side of the talk with all others.
type Endpoint struct {
	cfg      Config
	handlers map[Kind]func(ctx context.Context, from membership.NodeID, payload []byte) error

	mu      sync.Mutex // guards what follows
	number  uint64     // of the last request
	calls   map[ID]*call
	serving map[ID]bool
}

// New returns an endpoint without handlers.
func New(cfg Config) *Endpoint {
	return &Endpoint{cfg: cfg, number: cfg.Numbers, calls: map[ID]*call{}, serving: map[ID]bool{},
		handlers: map[Kind]func(context.Context, membership.NodeID, []byte) error{}}
}

// Handle has the messages of these kinds decoded as M and given to f, which must not wait: it runs in the goroutine
// that reads from the member. Messages of more than maxBytes are dropped.
func Handle[M any](e *Endpoint, maxBytes int, f func(ctx context.Context, from membership.NodeID, m *M), kinds ...Kind) {
	for _, kind := range kinds {
		e.handlers[kind] = func(ctx context.Context, from membership.NodeID, payload []byte) error {
			if len(payload) > maxBytes {
				return errTooLong
			}
			m := new(M)
			if err := cbor.Unmarshal(payload, m); err != nil {
				return err
			}
			f(ctx, from, m)
			return nil
		}
	}
}

// Receive takes a message that came from a member. What its handler starts ends with ctx.
func (e *Endpoint) Receive(ctx context.Context, from membership.NodeID, payload []byte) {
	kind := KindOf(payload)
	handle := e.handlers[kind]
	if handle == nil {
		e.cfg.Log.Debug("notice of a newer build", "peer", int(from), "kind", int(kind))
		return
	}
	if err := handle(ctx, from, payload); err != nil {
		e.cfg.Log.Warn("malformed notice of a member", "peer", int(from), "kind", int(kind), "bytes", len(payload), "error", err)
	}
}

// Notify sends a message without waiting.
func (e *Endpoint) Notify(to membership.NodeID, message any) error {
	payload, err := cbor.Marshal(message)
	if err != nil {
		return err
	}
	return e.cfg.Streams.Send(to, transport.ClassClient, payload)
}

// Send sends a message, and waits for room in the queue to the member until ctx ends.
func (e *Endpoint) Send(ctx context.Context, to membership.NodeID, message any) error {
	payload, err := cbor.Marshal(message)
	if err != nil {
		return err
	}
	return e.cfg.Streams.SendWait(ctx, to, transport.ClassClient, payload)
}
