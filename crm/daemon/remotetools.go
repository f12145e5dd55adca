package daemon

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/daemon/remotewire"
	"github.com/quorate/quorate/crm/server"
)

const (
	// connectionWait is how long after the end of a connection a request waits for the next one. The operation of an agent would fail
	// for the lack of an answer, and the connection is on its way while its last member is fenced. The tools wait a little longer.
	connectionWait = 15 * time.Second
	// askNextAfter is how long a request waits for one member while another one is connected, too.
	askNextAfter = 2 * time.Second
	// relayLook is how often a waiting request looks at the connections.
	relayLook = 50 * time.Millisecond
)

// relayedTools passes the requests of clients on a remote node to a member.
type relayedTools struct {
	mu      sync.Mutex      // guards what follows
	streams []*memberStream // that serve as connections, the newest first
	waiting map[uint64]chan *server.RelayedAnswer
	asked   uint64
	// expected says that a member has been connected, and has not released this node.
	expected bool
}

func (t *relayedTools) connected(s *memberStream) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.streams, t.expected = slices.Insert(t.streams, 0, s), true
}

// expect says whether resources may run here, so that a member is going to connect.
func (t *relayedTools) expect(member bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expected = member
}

// wait is how long a request waits for a connection. A person is told at once.
func (t *relayedTools) wait(req *server.RelayedRequest) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.expected && strings.Contains(req.URL, "prompt=") {
		return connectionWait
	}
	return 0
}

// closed reports whether the stream was a connection.
func (t *relayedTools) closed(s *memberStream) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := len(t.streams)
	t.streams = slices.DeleteFunc(t.streams, func(x *memberStream) bool { return x == s })
	return len(t.streams) < before
}

func (t *relayedTools) connections() []*memberStream {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.streams)
}

func (t *relayedTools) answered(number uint64, answer *server.RelayedAnswer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if to, ok := t.waiting[number]; ok {
		delete(t.waiting, number)
		to <- answer // has room
	}
}

// begin numbers a request. It fails while the member would refuse one more.
func (t *relayedTools) begin(answer chan *server.RelayedAnswer) (number uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.waiting) >= relayRequests/2 {
		return 0
	}
	if t.waiting == nil {
		t.waiting = map[uint64]chan *server.RelayedAnswer{}
	}
	t.asked++
	t.waiting[t.asked] = answer
	return t.asked
}

var errNoRelay = &server.StateError{Message: "no member is connected to this remote node",
	Hint: `"crm status" on a member shows why; the connection is a resource of the type ocf:pacemaker:remote with the name of this node`}

// ask is a server.Relay. A request whose connection ends is made again on the next one.
func (t *relayedTools) ask(ctx context.Context, req *server.RelayedRequest) (*server.RelayedAnswer, error) {
	wait := t.wait(req)
	answer, began := make(chan *server.RelayedAnswer, 1), time.Now()
	var number uint64
	defer func() { t.answered(number, nil) }()
	var asked []*memberStream
	var askedAt time.Time
	look := time.NewTicker(relayLook)
	defer look.Stop()
	for {
		streams := t.connections()
		switch {
		case len(streams) == 0 && strings.HasPrefix(req.URL, api.PathLocal):
			return nil, nil // the machine knows its name
		case len(streams) == 0 && time.Since(began) >= wait:
			return nil, errNoRelay
		case number == 0:
			number = t.begin(answer)
		}
		next := slices.IndexFunc(streams, func(s *memberStream) bool { return !slices.Contains(asked, s) })
		underWay := len(asked) > 0 && slices.Contains(streams, asked[len(asked)-1]) && time.Since(askedAt) < askNextAfter
		if number != 0 && next >= 0 && !underWay {
			asked, askedAt = append(asked, streams[next]), time.Now()
			streams[next].send(&remotewire.Up{Number: number, Request: req})
		}
		select {
		case a := <-answer:
			return a, nil
		case <-look.C:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
