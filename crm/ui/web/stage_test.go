package web

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy/generate"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
)

// stage is a daemon without a cluster: it tells of a state that the test sets.
type stage struct {
	mu    sync.Mutex
	state *command.State
	wake  chan struct{}
}

func (s *stage) now() (*command.State, chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state, s.wake
}

// set makes a new state of the present one.
func (s *stage) set(change func(next *command.State)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := *s.state
	next.Index++
	change(&next)
	s.state = &next
	close(s.wake)
	s.wake = make(chan struct{})
}

// wait returns the state once it is newer than after.
func (s *stage) wait(ctx context.Context, after uint64) (*command.State, error) {
	for {
		st, wake := s.now()
		if st.Index > after {
			return st, nil
		}
		select {
		case <-ctx.Done():
			return st, nil
		case <-wake:
		}
	}
}

func (s *stage) events(ctx context.Context, after server.Cursor) ([]server.EncodedEvent, server.Cursor, error) {
	for {
		st, wake := s.now()
		if after.Index > 0 && st.Index > after.Index {
			return server.EncodeEvents([]api.Event{{Index: st.Index, Kind: api.EventConfig, Text: "changed"}}), server.Cursor{Index: st.Index}, nil
		}
		after.Index = st.Index
		select {
		case <-ctx.Done():
			return nil, after, ctx.Err()
		case <-wake:
		}
	}
}

// newStage serves a steady cluster of some size on a socket.
func newStage(t testing.TB, size generate.Size) (*stage, string) {
	t.Helper()
	var text bytes.Buffer
	if err := generate.Load(&text, size); err != nil {
		t.Fatal(err)
	}
	doc, _, err := cibxml.Read(text.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	st := &command.State{ClusterID: "c", Name: "large", Feature: 2, Index: 100, Term: 2, Document: doc}
	local := api.Local{Node: doc.Config.Nodes[0].Name, Leader: doc.Config.Nodes[0].Name, Quorate: true, Version: "test", Health: &api.Health{},
		Peers: []api.Peer{{Node: doc.Config.Nodes[1].Name, State: "reachable", Links: []api.PeerLink{{Link: "lan", State: "up"}}}}}
	for i, n := range doc.Config.Nodes {
		st.Members = append(st.Members, command.Member{Name: n.Name, NodeID: uint16(i + 1), RaftID: uint64(i + 1), Online: true, Incarnation: 1})
		row := api.Row{Node: n.Name}
		for _, m := range doc.Config.Nodes {
			if m.Name != n.Name {
				row.Hears = append(row.Hears, m.Name+"/lan")
			}
		}
		local.Matrix = append(local.Matrix, row)
		if i < 7 {
			local.Voters = append(local.Voters, n.Name)
		}
	}
	s := &stage{state: st, wake: make(chan struct{})}
	srv, err := server.New(server.Config{Policy: &acl.Policy{Admins: []uint32{uint32(os.Getuid())}}, Backend: stageBackend{stage: s, doc: doc, local: local}})
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "qw") // a socket's name must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	socket := filepath.Join(dir, "api.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- srv.Run(ctx, l) }()
	t.Cleanup(func() { cancel(); <-done })
	return s, socket
}

// TestBrowser_Large looks at 60 nodes with 2,000 services. It says how long the page takes, and judges what does not depend on the machine:
// its weight, and that everything can be found.
func TestBrowser_Large(t *testing.T) {
	if os.Getenv("QUORATE_WEB_TEST") == "" && os.Getenv("QUORATE_WEB_LARGE") == "" {
		t.Skip("needs a browser: run .ci/web")
	}
	s, socket := newStage(t, generate.Size{Nodes: 60, Resources: 2000, Mix: "primitives", State: "steady"})
	ctx := browse(t, serve(t, socket))
	do(t, ctx, size(1280, 900, false))
	waitText(t, ctx, "#sum", "60 of 60 nodes online, 2001 of 2001 resources running")
	look(t, ctx, "large")

	t.Logf("2,000 services are on the page after %.0f ms", firstPaint(t, ctx))
	weight := value[int](t, ctx, `performance.getEntriesByType('resource').concat(performance.getEntriesByType('navigation')).reduce((n, e) => n + (e.transferSize || 0), 0)`)
	view := value[int](t, ctx, `fetch('/api/view').then(r => r.text()).then(t => t.length)`, awaitPromise)
	t.Logf("page %d bytes, view %d bytes", weight, view)
	if weight+view > 300_000 {
		t.Errorf("the page weighs %d bytes with its data, more than 300 kB", weight+view)
	}

	// A change, from the moment when the state has it until it is painted.
	for i := range 5 {
		name := fmt.Sprintf("new%d", i)
		do(t, ctx, chromedp.Evaluate(`window.seen = new Promise(done => { const look = () => document.querySelector('[data-key="`+name+`"]') ? requestAnimationFrame(() => done(Date.now())) : setTimeout(look, 1); look(); }); 0`, nil))
		time.Sleep(300 * time.Millisecond) // the page is at rest
		began := time.Now()
		s.set(func(next *command.State) {
			doc := *next.Document
			doc.Config.Resources = append(doc.Config.Resources[:len(doc.Config.Resources):len(doc.Config.Resources)], &cib.Resource{Kind: cib.Primitive, ID: name, Class: "ocf", Provider: "pacemaker", Type: "Dummy"})
			next.Document = &doc
			next.Revision++
		})
		seen := value[float64](t, ctx, "window.seen", awaitPromise)
		t.Logf("a change is seen after %.0f ms", seen-float64(began.UnixMicro())/1000)
	}

	do(t, ctx, chromedp.KeyEvent("/"), chromedp.KeyEvent("r1999"))
	if got := waitText(t, ctx, "#count", "1 of 2,"); !strings.HasPrefix(got, "1 ") {
		t.Errorf("found: %s", got)
	}
}
