package server

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
)

// Bounds of what users take, so that none of them keeps the others out. Administrators count by themselves: they always get in.
const (
	maxConnections = 2048 // of all users, and again of administrators
	maxPerUser     = 256
	maxStreams     = 192 // of a user's connections, so that his requests find one, too
)

// usage counts something that users hold.
type usage struct {
	perUser, all int

	mu    sync.Mutex // guards what follows
	users map[string]int
	total int // without those of administrators
	open  int // with them
}

// holder is for whom what a client takes is counted: its user, and a user who comes from other machines by himself.
func holder(id acl.Identity) string {
	if id.Certificate != "" {
		return "name:" + id.User
	}
	return id.String()
}

// take reports whether one more may be held, and counts it then.
func (u *usage) take(user string, admin bool) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.users == nil {
		u.users = map[string]int{}
	}
	switch {
	case admin:
		if u.users[user] >= u.all {
			return false
		}
	case u.users[user] >= u.perUser || u.total >= u.all:
		return false
	default:
		u.total++
	}
	u.users[user]++
	u.open++
	return true
}

// held is how many are held by all.
func (u *usage) held() time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	return time.Duration(u.open)
}

func (u *usage) free(user string, admin bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.open--
	if u.users[user]--; u.users[user] == 0 {
		delete(u.users, user)
	}
	if !admin {
		u.total--
	}
}

// limitedListener bounds the open connections. One more is told so, and closed.
type limitedListener struct {
	net.Listener
	usage   *usage
	admins  []uint32
	refused refusals
}

func (l *limitedListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		id, process, err := peerIdentity(c)
		if err != nil {
			return &limitedConn{Conn: c, err: err}, nil // the door refuses it
		}
		admin := slices.Contains(l.admins, id.UID)
		if !admin {
			if err := CheckFolder(l.Addr().String()); err != nil {
				process.close()
				l.refused.tell(c, finalAnswer(http.StatusConflict, api.Error{Code: api.CodeState, Message: err.Error(), Hint: "tell the administrator of this node"}))
				continue
			}
		}
		if l.usage.take(holder(id), admin) {
			return &limitedConn{Conn: c, id: id, process: process, release: func() { l.usage.free(holder(id), admin); process.close() }}, nil
		}
		process.close()
		l.refused.tell(c, busy)
	}
}

// CheckFolder returns an error if anybody may put something else in the place of a socket. Administrators still get in then: agents and
// the repair depend on it.
func CheckFolder(socket string) error {
	dir := filepath.Dir(socket)
	if info, err := os.Stat(dir); err == nil && filepath.IsAbs(dir) && info.Mode()&0o002 != 0 && info.Mode()&os.ModeSticky == 0 {
		return fmt.Errorf("everybody may write to %s and replace the API socket, so only root is let in: chmod o-w %[1]s", dir)
	}
	return nil
}

// Bounds of what is done for a connection that is not served.
const (
	maxRefused  = 64
	refusedTime = 200 * time.Millisecond // for its request to come in: a client that cannot send it does not look for an answer
)

// refusals answers connections that are not served.
type refusals struct{ open atomic.Int32 }

func (r *refusals) tell(c net.Conn, answer []byte) {
	c.SetDeadline(time.Now().Add(refusedTime))
	if r.open.Add(1) > maxRefused {
		r.open.Add(-1)
		c.Close()
		return
	}
	go func() {
		defer r.open.Add(-1)
		defer c.Close()
		if _, err := c.Write(answer); err != nil {
			return
		}
		if half, ok := c.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
			io.Copy(io.Discard, io.LimitReader(c, maxRefusedRequest))
		}
	}()
}

// maxRefusedRequest bounds what is read of the request on such a connection, in bytes.
const maxRefusedRequest = 64 << 10

// busy is the answer to a connection too many.
var busy = finalAnswer(http.StatusTooManyRequests, api.Error{Code: api.CodeBusy, Message: fmt.Sprintf("you have %d connections open, or all users together %d", maxPerUser, maxConnections), Hint: "close some"})

// finalAnswer is an error as an answer after which the connection ends.
func finalAnswer(status int, e api.Error) []byte {
	body, err := json.Marshal(e)
	if err != nil {
		panic(err)
	}
	return fmt.Appendf(nil, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s",
		status, http.StatusText(status), api.JSON, len(body), body)
}

type limitedConn struct {
	net.Conn
	id      acl.Identity
	process *process
	err     error // why the identity is not known
	release func()
	once    sync.Once // a connection is closed by who serves it and by the end of the server
}

func (c *limitedConn) Close() error {
	err := c.Conn.Close()
	c.once.Do(func() {
		if c.release != nil {
			c.release()
		}
	})
	return err
}
