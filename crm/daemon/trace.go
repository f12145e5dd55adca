package daemon

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// Bounds of a trace.
const (
	maxTraced   = 2000 // messages in a second; the others are counted
	maxTraces   = 4    // at a time
	traceQueue  = 4096 // messages that wait for one who does not read fast enough
	maxTraceOne = 20   // entries that are named of one message
)

// trace shows what comes from other nodes, in words and without values. While nobody looks it costs a look at a number.
type trace struct {
	name  func(membership.NodeID) string
	watch atomic.Int32

	mu      sync.Mutex // guards what follows
	readers map[chan api.Traced]bool
	second  int64
	count   int
	dropped int
}

func newTrace(name func(membership.NodeID) string) *trace {
	return &trace{name: name, readers: map[chan api.Traced]bool{}}
}

// open begins a trace; ok = there are not too many already.
func (t *trace) open() (messages <-chan api.Traced, end func(), ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.readers) >= maxTraces {
		return nil, nil, false
	}
	ch := make(chan api.Traced, traceQueue)
	t.readers[ch] = true
	t.watch.Add(1)
	return ch, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.readers, ch)
		t.watch.Add(-1)
	}, true
}

// came tells of a message. describe is called only if somebody looks.
func (t *trace) came(from membership.NodeID, kind string, size int, describe func() string) {
	if t.watch.Load() == 0 {
		return
	}
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if s := now.Unix(); s != t.second {
		t.second, t.count = s, 0
	}
	if t.count++; t.count > maxTraced {
		t.dropped++
		return
	}
	m := api.Traced{Time: now.UTC(), From: t.name(from), Kind: kind, Size: size, Text: describe(), Dropped: t.dropped}
	t.dropped = 0
	for ch := range t.readers {
		select {
		case ch <- m:
		default:
			t.dropped++
		}
	}
}

func describeRaft(payload []byte) string {
	m := &raftpb.Message{}
	if err := proto.Unmarshal(payload, m); err != nil {
		return err.Error()
	}
	text := fmt.Sprintf("%s, term %d, index %d, committed %d", m.GetType(), m.GetTerm(), m.GetIndex(), m.GetCommit())
	if m.GetReject() {
		text += ", refused"
	}
	var kinds []string
	for _, e := range m.GetEntries() {
		if len(kinds) == maxTraceOne {
			kinds = append(kinds, fmt.Sprintf("and %d more", len(m.GetEntries())-maxTraceOne))
			break
		}
		if len(e.GetData()) == 0 {
			kinds = append(kinds, "empty")
		} else if entry, err := command.Decode(e.GetData()); err == nil {
			kinds = append(kinds, entry.Kind.String()+" by "+entry.Actor)
		} else {
			kinds = append(kinds, e.GetType().String())
		}
	}
	if len(kinds) > 0 {
		text += ": " + strings.Join(kinds, ", ")
	}
	return text
}

// traces begins a trace for a client, which the audit log has before the first message is shown.
func (d *instance) traces(ctx context.Context, actor string) (<-chan api.Traced, func(), error) {
	messages, end, ok := d.trace.open()
	if !ok {
		return nil, nil, &server.StateError{Message: fmt.Sprintf("%d traces are open already", maxTraces), Hint: "end one"}
	}
	if _, err := d.client.Audit(ctx, "trace-begin", addWho(map[string]any{"actor": actor}, server.Caller(ctx)), true); err != nil {
		end()
		return nil, nil, fmt.Errorf("a trace is shown only if it is recorded: %w", err)
	}
	return messages, func() { end(); d.note("trace-end", addWho(map[string]any{"actor": actor}, server.Caller(ctx))) }, nil
}
