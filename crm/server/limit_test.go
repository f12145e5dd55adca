package server

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/base/memcap"
)

// Whatever one user holds, others and administrators get in.
func TestUsage(t *testing.T) {
	u := usage{perUser: 3, all: 7}
	held := 0
	for range 10 {
		if u.take("joe", false) {
			held++
		}
	}
	if held != 3 || !u.take("ann", false) {
		t.Errorf("one user holds %d of 3, and keeps another one out", held)
	}
	for i := 0; u.take(strconv.Itoa(i), false); i++ {
	}
	for range 7 {
		if !u.take("root", true) {
			t.Fatal("root is kept out by others")
		}
	}
	if u.take("root", true) || u.take("eve", false) {
		t.Error("the whole is not bounded")
	}
	u.free("joe", false)
	if !u.take("joe", false) || u.take("joe", false) {
		t.Error("what was given back is not free, or more than that")
	}
	for range 3 {
		u.free("joe", false)
	}
	if _, there := u.users["joe"]; there {
		t.Error("who holds nothing is still remembered")
	}
}

// A connection too many is told why, and the next one is served once another was closed.
func TestLimitedListener(t *testing.T) {
	if memcap.Rerun(t, 512) {
		return
	}
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	f := newFixture(t)
	f.s.cfg.Policy = &acl.Policy{Admins: []uint32{0, uint32(os.Getuid())}}
	f.s.connections.all = 2
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); f.s.Run(ctx, l) }()
	defer func() { cancel(); <-done }()
	ask := func() (net.Conn, string) {
		c, err := net.Dial("unix", path)
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(c, "GET /v2/nodes HTTP/1.1\r\nHost: q\r\n\r\n") // of one that is refused it may come too late
		answer := make([]byte, 4096)
		n, _ := c.Read(answer)
		return c, string(answer[:n])
	}
	first, text := ask()
	second, _ := ask()
	defer second.Close()
	if !strings.Contains(text, "200 OK") {
		t.Fatalf("the first connection: %s", text)
	}
	if c, text := ask(); !strings.Contains(text, "429 Too Many") || !strings.Contains(text, `"code":"busy"`) {
		t.Errorf("a connection too many: %s", text)
	} else {
		c.Close()
	}
	first.Close()
	for range 1000 { // until the server has seen that
		c, text := ask()
		c.Close()
		if strings.Contains(text, "200 OK") {
			return
		}
	}
	t.Error("the place of a closed connection is not free again")
}

// The folder of the socket is looked at for each new connection.
func TestListener_OpenFolder(t *testing.T) {
	dir, err := os.MkdirTemp("", "q") // a socket's name must be short
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	socket := filepath.Join(dir, "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	f := newFixture(t)
	f.s.cfg.Policy.Admins = nil
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- f.s.Run(ctx, l) }()
	defer func() { cancel(); <-done }()
	for _, mode := range []os.FileMode{0o755, 0o777, 0o755} {
		if err := os.Chmod(dir, mode); err != nil {
			t.Fatal(err)
		}
		if _, err := client.New(socket).Access(ctx, "", "", ""); (err != nil) != (mode == 0o777) {
			t.Errorf("with mode %o: %v", mode, err)
		}
	}
}
