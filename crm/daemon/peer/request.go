package peer

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/membership"
)

// Why a request has no answer, or is not served.
var (
	ErrTimeout      = errors.New("it gave no answer in time")
	ErrDisconnected = errors.New("the member was lost")
	ErrRepeated     = errors.New("the request is being served already")
	ErrBusy         = errors.New("too many requests are being served")

	errTooLong = errors.New("it is too long")
)

// ID names a request by the member at the other end, the kind of the messages that come from there, and its number.
type ID struct {
	Peer   membership.NodeID
	Kind   Kind
	Number uint64
}

// maxAnswers is how many answers to one request wait to be taken; more are dropped. No protocol has as many.
const maxAnswers = 4

// call is a request whose answers are awaited.
type call struct {
	answers      chan any
	disconnected chan struct{} // has room for one signal
}

// Call takes the answers to one request, which are of type A. It belongs to one goroutine.
type Call[A any] struct {
	*call
	endpoint *Endpoint
	id       ID
}

// NextNumber returns the number of a new request.
func (e *Endpoint) NextNumber() uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.number++
	return e.number
}

// Open awaits the answers to a request until Close. It comes before the request is sent.
func Open[A any](e *Endpoint, id ID) *Call[A] {
	c := &call{answers: make(chan any, maxAnswers), disconnected: make(chan struct{}, 1)}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.calls[id] = c
	return &Call[A]{call: c, endpoint: e, id: id}
}

// Close drops all further answers.
func (c *Call[A]) Close() {
	c.endpoint.mu.Lock()
	defer c.endpoint.mu.Unlock()
	delete(c.endpoint.calls, c.id)
}

// Deliver gives an answer to the call that awaits it, if there is one. Its type is the one that Open was given.
func (e *Endpoint) Deliver(id ID, answer any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if c := e.calls[id]; c != nil {
		select {
		case c.answers <- answer:
		default:
		}
	}
}

// Disconnected says that no stream to a member is up any more.
func (e *Endpoint) Disconnected(member membership.NodeID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for id, c := range e.calls {
		if id.Peer != member {
			continue
		}
		select {
		case c.disconnected <- struct{}{}:
		default:
		}
	}
}

// Pending returns how many requests are awaited or being served.
func (e *Endpoint) Pending() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.calls) + len(e.serving)
}

// Next waits for the next answer to a request that must not be sent twice. So it ends with ErrDisconnected when the
// connection does, and else with ErrTimeout or the error of ctx.
func (c *Call[A]) Next(ctx context.Context, timeout time.Duration) (none A, err error) {
	select {
	case a := <-c.answers:
		return a.(A), nil
	case <-c.disconnected:
		if len(c.answers) == 0 {
			return none, ErrDisconnected
		}
		c.endpoint.Disconnected(c.id.Peer) // it is reported behind the answers that came before
		return (<-c.answers).(A), nil
	case <-time.After(timeout):
		return none, ErrTimeout
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// Retry says how a request is repeated. With the zero value it is sent once.
type Retry struct {
	// The pause before the request is sent again doubles from First to Max.
	First, Max time.Duration
	// Connect is for how long sending may fail before the request is given up; 0 = for any time.
	Connect time.Duration
	// Wanted reports whether the member is still to be asked; nil = it is.
	Wanted func() bool
}

// Ask sends a request by send, again and again as retry says, until the first answer comes or ctx ends.
func (c *Call[A]) Ask(ctx context.Context, retry Retry, send func() error) (none A, err error) {
	began := time.Now()
	for pause := retry.First; ; pause = min(2*pause, retry.Max) {
		err := send()
		if err != nil && (pause == 0 || retry.Connect > 0 && time.Since(began)+pause > retry.Connect) {
			return none, err
		}
		var again <-chan time.Time
		if pause > 0 {
			again = time.After(pause)
		}
		select {
		case a := <-c.answers:
			return a.(A), nil
		case <-ctx.Done():
			return none, ctx.Err()
		case <-again:
		}
		if retry.Wanted != nil && !retry.Wanted() {
			return none, ErrDisconnected
		}
	}
}

// Limit bounds how many requests of a sort are served at a time.
type Limit chan struct{}

// NewLimit returns a limit of n requests.
func NewLimit(n int) Limit { return make(Limit, n) }

// Serve runs f for the request of a member in a goroutine of its own. It returns ErrRepeated while f still runs for the
// same request, and ErrBusy at the limit; the member then retries or times out.
func (e *Endpoint) Serve(id ID, limit Limit, f func()) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.serving[id] {
		return ErrRepeated
	}
	select {
	case limit <- struct{}{}:
	default:
		return ErrBusy
	}
	e.serving[id] = true
	e.cfg.Spawn(func() {
		f()
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.serving, id)
		<-limit
	})
	return nil
}
