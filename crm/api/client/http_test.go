package client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// serve answers requests on a unix socket with net/http, and counts connections.
func serve(t *testing.T, h http.HandlerFunc) (socket string, connections *atomic.Int32, stop func()) {
	t.Helper()
	socket = filepath.Join(t.TempDir(), "s")
	connections, stop = serveAt(t, socket, h)
	return socket, connections, stop
}

func serveAt(t *testing.T, socket string, h http.HandlerFunc) (connections *atomic.Int32, stop func()) {
	t.Helper()
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	connections = new(atomic.Int32)
	srv := &http.Server{Handler: h, ConnState: func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			connections.Add(1)
		}
	}}
	done := make(chan struct{})
	go func() { defer close(done); _ = srv.Serve(l) }()
	stop = func() { srv.Close(); <-done }
	t.Cleanup(stop)
	return connections, stop
}

func fetch(t *testing.T, c *Client, method, path, body string) (int, string, error) {
	t.Helper()
	r := &request{method: method, path: path, accept: "text/plain"}
	if body != "" {
		r.body, r.contentType = []byte(body), "text/plain"
	}
	res, err := c.exchange(t.Context(), r)
	if err != nil {
		return 0, "", err
	}
	data, err := readBody(res)
	return res.StatusCode, string(data), err
}

// The forms of answers that net/http gives, one after the other on one connection.
func TestExchange(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("0123456789abcdef", 40_000)
	socket, connections, _ := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch r.URL.Path {
		case "/echo":
			io.WriteString(w, r.Method+" "+r.URL.RawQuery+" "+r.Header.Get("Content-Type")+" "+string(body))
		case "/long":
			io.WriteString(w, long)
		case "/parts":
			w.Header().Set("Trailer", "Sum")
			for _, part := range strings.SplitAfter("one two three", " ") {
				io.WriteString(w, part)
				w.(http.Flusher).Flush()
			}
			w.Header().Set("Sum", "7")
		case "/early":
			w.WriteHeader(http.StatusEarlyHints)
			io.WriteString(w, "late")
		case "/none":
			w.WriteHeader(http.StatusNoContent)
		default:
			http.Error(w, "no such thing", http.StatusNotFound)
		}
	})
	c := New(socket)
	for _, tt := range []struct {
		method, path, body string
		status             int
		want               string
	}{
		{"GET", "/echo?a=1&b=%20", "", 200, "GET a=1&b=%20  "},
		{"POST", "/echo", "hello", 200, "POST  text/plain hello"},
		{"POST", "/echo", long, 200, "POST  text/plain " + long},
		{"GET", "/long", "", 200, long},
		{"GET", "/parts", "", 200, "one two three"},
		{"GET", "/early", "", 200, "late"},
		{"GET", "/none", "", 204, ""},
		{"GET", "/nothing", "", 404, "no such thing\n"},
	} {
		status, got, err := fetch(t, c, tt.method, tt.path, tt.body)
		if err != nil || status != tt.status || got != tt.want {
			t.Errorf("%s %s: %d, %.60q, %v, want %d, %.60q", tt.method, tt.path, status, got, err, tt.status, tt.want)
		}
	}
	if n := connections.Load(); n != 1 {
		t.Errorf("%d connections, want 1", n)
	}
}

// A kept connection that the server has ended is not used, whatever the request.
func TestExchange_Restart(t *testing.T) {
	t.Parallel()
	ok := func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "ok") }
	socket, _, stop := serve(t, ok)
	c := New(socket)
	for _, method := range []string{"GET", "POST"} {
		if _, _, err := fetch(t, c, method, "/", ""); err != nil {
			t.Fatal(err)
		}
		stop()
		if _, _, err := fetch(t, c, method, "/", ""); err == nil || !errors.Is(c.unreachable(err), ErrNotRunning) {
			t.Errorf("%s without a server: %v, want %v", method, err, ErrNotRunning)
		}
		_, stop = serveAt(t, socket, ok)
	}
	if _, got, err := fetch(t, c, "POST", "/", ""); err != nil || got != "ok" {
		t.Errorf("with a new server: %q, %v", got, err)
	}
}

// The end of the context ends a request at any point, and its connection with it.
func TestExchange_Context(t *testing.T) {
	t.Parallel()
	begun, release := make(chan struct{}), make(chan struct{})
	socket, connections, _ := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/body" {
			io.WriteString(w, "first")
			w.(http.Flusher).Flush()
		}
		if r.URL.Path != "/" {
			begun <- struct{}{}
			<-release
		}
	})
	defer close(release)
	c := New(socket)
	ctx, cancel := context.WithCancel(t.Context())
	failed := make(chan error)
	go func() {
		_, err := c.exchange(ctx, &request{method: "GET", path: "/head"})
		failed <- err
	}()
	<-begun
	cancel()
	if err := <-failed; !errors.Is(err, context.Canceled) {
		t.Errorf("before the answer: %v", err)
	}
	if _, err := c.exchange(ctx, &request{method: "GET", path: "/"}); !errors.Is(err, context.Canceled) {
		t.Errorf("with an ended context: %v", err)
	}

	ctx, cancel = context.WithTimeout(t.Context(), time.Hour)
	res, err := c.exchange(ctx, &request{method: "GET", path: "/body"})
	if err != nil {
		t.Fatal(err)
	}
	<-begun
	cancel()
	if _, err := readBody(res); err == nil || !errors.Is(ended(ctx, err), context.Canceled) {
		t.Errorf("in the body: %v", err)
	}
	before := connections.Load()
	if _, _, err := fetch(t, c, "GET", "/", ""); err != nil || connections.Load() != before+1 {
		t.Errorf("after that: %v, %d more connections, want one", err, connections.Load()-before)
	}
}

// A daemon that refuses a connection answers without reading the request, and closes.
func TestExchange_RefusedUnread(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(c, "HTTP/1.1 429 Too Many Requests\r\nConnection: close\r\nContent-Length: 4\r\n\r\nbusy")
			_ = c.Close()
		}
	}()
	c := New(socket)
	for i := range 200 {
		status, got, err := fetch(t, c, "POST", "/", strings.Repeat("x", 1+i%2<<20))
		if err != nil || status != 429 || got != "busy" {
			t.Fatalf("request %d: %d, %q, %v; want the refusal", i, status, got, err)
		}
	}
}

// A change that the daemon may have read is not sent again, also on a connection that was kept: "value++" would count twice.
func TestExchange_ChangeIsSentOnce(t *testing.T) {
	t.Parallel()
	var changes atomic.Int32
	socket, _, _ := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == "POST" {
			changes.Add(1)
			panic(http.ErrAbortHandler)
		}
	})
	c := New(socket)
	if _, _, err := fetch(t, c, "GET", "/", ""); err != nil {
		t.Fatal(err)
	}
	if err := c.Stop(t.Context()); !errors.Is(err, ErrEnded) || changes.Load() != 1 {
		t.Errorf("Stop() = %v after %d requests, want %v after one", err, changes.Load(), ErrEnded)
	}
}

func TestOutcome(t *testing.T) {
	t.Parallel()
	socket, _, _ := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusConflict) })
	asked, err := net.Dial("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(asked, "POST / HTTP/1.1\r\nHost: quorate\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	var refusal *Error
	if err := New(socket).Outcome(t.Context(), asked); !errors.As(err, &refusal) || refusal.Status != http.StatusConflict {
		t.Errorf("Outcome() = %v, want the status 409", err)
	}
}

// A daemon that does not answer, and one that goes away before it does, are told apart from one that does not run.
func TestLocal_Silent(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	socket, _, _ := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "local") {
			<-release
		}
		panic(http.ErrAbortHandler)
	})
	defer close(release)
	c := New(socket)
	c.timeout = 10 * time.Millisecond
	if _, err := c.Local(t.Context()); !errors.Is(err, ErrSilent) {
		t.Errorf("of a daemon that is stopped: %v, want %v", err, ErrSilent)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if _, err := c.Local(ctx); errors.Is(err, ErrSilent) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("with a shorter limit of the caller: %v, want that", err)
	}
	if err := c.Stop(t.Context()); !errors.Is(err, ErrEnded) {
		t.Errorf("of a daemon that ends: %v, want %v", err, ErrEnded)
	}
}
