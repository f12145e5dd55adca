package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Bounds of answers and connections.
const (
	maxHeader = 64 << 10 // of an answer, in bytes
	maxReply  = 1 << 30  // of a body that is read whole: far above the largest state
	maxIdle   = 64       // connections that are kept for later requests
	// idleTime is how long a kept connection may be used again: less than what the server waits for a request.
	idleTime = 10 * time.Second
)

// newTransport returns a transport whose connections all come from dial. It uses no proxy and follows no redirect.
func newTransport(dial func(ctx context.Context) (net.Conn, error)) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			c, err := dial(ctx)
			if err != nil {
				return nil, err
			}
			return &conn{Conn: c, written: make(chan struct{})}, nil
		},
		DisableCompression:     true,
		MaxIdleConnsPerHost:    maxIdle,
		IdleConnTimeout:        idleTime,
		MaxResponseHeaderBytes: maxHeader,
	}
}

// dialSocket connects to the daemon of this node.
func dialSocket(ctx context.Context, socket string) (net.Conn, error) {
	c, err := new(net.Dialer).DialUnix(ctx, "unix", nil, &net.UnixAddr{Name: socket, Net: "unix"})
	if err != nil {
		return nil, err
	}
	if err := checkServer(c); err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// request is what is asked.
type request struct {
	method, path string // path with the query
	accept       string
	contentType  string
	body         []byte
}

// exchange sends a request and reads the head of the answer, whose body the caller closes. A request that changes
// something is sent again only if no byte of it has left.
func (c *Client) exchange(ctx context.Context, r *request) (*http.Response, error) {
	for {
		var used *conn
		trace := &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
			used = info.Conn.(*conn)
			used.idle.Store(info.Reused)
		}}
		traced := httptrace.WithClientTrace(ctx, trace)
		req, err := http.NewRequestWithContext(traced, r.method, "http://quorate"+r.path, bytes.NewReader(r.body))
		if err != nil {
			return nil, err
		}
		req.GetBody = nil // this loop alone sends a body again
		req.Header.Set("Accept", r.accept)
		if r.body != nil {
			req.Header.Set("Content-Type", r.contentType)
		}
		res, err := c.transport.RoundTrip(req)
		if err == nil {
			return res, nil
		}
		if ctx.Err() != nil || used == nil || !used.idle.Load() {
			return nil, ended(ctx, err)
		}
	}
}

// readBody reads the whole body of an answer, and closes it.
func readBody(res *http.Response) ([]byte, error) {
	defer func() { _ = res.Body.Close() }()
	if res.ContentLength > maxReply {
		return nil, fmt.Errorf("the answer has %d bytes, at most %d are read", res.ContentLength, maxReply)
	}
	data, err := io.ReadAll(io.LimitReader(res.Body, maxReply+1))
	if err == nil && len(data) > maxReply {
		return nil, fmt.Errorf("the answer has more than %d bytes", maxReply)
	}
	return data, err
}

// CloseIdle closes the connections that are kept for later requests. The client stays usable.
func (c *Client) CloseIdle() { c.transport.CloseIdleConnections() }

// conn is a connection that lets a refusal be read. A daemon that refuses a connection or a large request answers
// without reading, and closes. By itself net/http would drop that answer as unsolicited, or report the failed write.
type conn struct {
	net.Conn
	// written is closed by the first Write or by Close. Reads wait for it.
	written chan struct{}
	once    sync.Once
	// idle is true while the connection is a kept one to which nothing of the present request was written.
	idle atomic.Bool
}

func (c *conn) Read(p []byte) (int, error) {
	<-c.written
	return c.Conn.Read(p)
}

func (c *conn) Write(p []byte) (int, error) {
	c.once.Do(func() { close(c.written) })
	idle := c.idle.Swap(false)
	n, err := c.Conn.Write(p)
	if err != nil && n == 0 && idle {
		c.idle.Store(true)
		return 0, err
	}
	if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) {
		return len(p), nil // the next read has the answer, or the end of the connection
	}
	return n, err
}

func (c *conn) Close() error {
	c.once.Do(func() { close(c.written) })
	return c.Conn.Close()
}
