package migrate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/base/lockfile"
	release "github.com/quorate/quorate/crm/base/version"
)

// A session carries requests to the crm on another node, as lines of JSON through ssh. Both ends send an empty message
// every second, since a machine that has lost its power closes no connection.
const (
	beatEvery = time.Second
	// nodeSilence is after how long the coordinator takes a node for lost.
	nodeSilence = 8 * time.Second
	// coordinatorSilence is after how long a node frees its lock and takes no more requests.
	coordinatorSilence = 15 * time.Second
	connectTime        = 20 * time.Second
)

const lockFile = "/run/quorate-migrate.lock"

// greeting is the line with which a node begins. A login script may have written others before it.
const greeting = "crm migrate node "

// errBusy says that another coordinator has a node.
var errBusy = errors.New("another crm migrate is at work")

type message struct {
	Request *request `json:",omitempty"`
	Reply   *reply   `json:",omitempty"`
}

// node is a machine of the cluster, as the coordinator reaches it.
type node interface {
	call(ctx context.Context, r *request) (*reply, error)
	close()
}

// errorOf is the error of a reply.
func errorOf(r *reply) (*reply, error) {
	if r.Error != "" {
		return nil, errors.New(r.Error)
	}
	return r, nil
}

// takeLock keeps other coordinators from this machine until unlock is called or the process ends.
func takeLock() (unlock func(), err error) {
	lock, err := lockfile.Take(lockFile)
	if errors.Is(err, lockfile.ErrLocked) {
		return nil, errBusy
	} else if err != nil {
		return nil, err
	}
	return func() { _ = lock.Release() }, nil
}

// thisNode is the machine of the coordinator.
type thisNode struct{}

func (thisNode) call(ctx context.Context, r *request) (*reply, error) {
	return errorOf(perform(ctx, r))
}
func (thisNode) close() {}

// wire is one end of a session.
type wire struct {
	mu  sync.Mutex // guards out
	out *json.Encoder
	// in has the messages that are not empty. It is closed when the other end has gone, or has been silent for too long.
	in   chan message
	done chan struct{}
}

// newWire begins to read and to send beats. Its goroutines end with the streams, after stop.
func newWire(in io.Reader, out io.Writer, silence time.Duration) *wire {
	w := &wire{out: json.NewEncoder(out), in: make(chan message, 1), done: make(chan struct{})}
	heard := make(chan message)
	go func() {
		defer close(heard)
		for d := json.NewDecoder(in); ; {
			var m message
			if d.Decode(&m) != nil {
				return
			}
			select {
			case heard <- m:
			case <-w.done:
				return
			}
		}
	}()
	go w.watch(heard, silence)
	go func() {
		for w.send(message{}) == nil {
			select {
			case <-time.After(beatEvery):
			case <-w.done:
				return
			}
		}
	}()
	return w
}

func (w *wire) watch(heard <-chan message, silence time.Duration) {
	defer close(w.in)
	for {
		select {
		case m, open := <-heard:
			if !open {
				return
			}
			if m == (message{}) {
				continue
			}
			select {
			case w.in <- m:
			case <-w.done:
				return
			}
		case <-time.After(silence):
			return
		case <-w.done:
			return
		}
	}
}

func (w *wire) send(m message) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.out.Encode(m)
}

func (w *wire) stop() { close(w.done) }

// Serve is the end of a session on another node. It finishes the request that it has begun when the coordinator goes.
// Without lock it only looks.
func Serve(ctx context.Context, in io.Reader, out io.Writer, lock bool) error {
	if lock {
		unlock, err := takeLock()
		if err != nil {
			return err
		}
		defer unlock()
	}
	if _, err := fmt.Fprintf(out, "\n%s%s\n", greeting, release.Version); err != nil {
		return err
	}
	w := newWire(in, out, coordinatorSilence)
	defer w.stop()
	for m := range w.in {
		if m.Request == nil || !lock && !m.Request.looks() {
			return errors.New("this session takes no such message")
		}
		if err := w.send(message{Reply: perform(ctx, m.Request)}); err != nil {
			return err
		}
	}
	return nil
}

// otherNode is the coordinator's end of a session.
type otherNode struct {
	wire *wire
	// end ends the connection. It may be called more than once.
	end func()
}

func sshArguments(name, command string) []string {
	return []string{"-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=10", "--", name, command}
}

// dial starts this very program on another node.
func dial(name string, lock bool) (node, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := "'" + strings.ReplaceAll(self, "'", `'\''`) + "' migrate node"
	if lock {
		command += " --lock"
	}
	var complaint bytes.Buffer
	ssh := exec.Command("ssh", sshArguments(name, command)...)
	ssh.Stderr, ssh.WaitDelay = &complaint, time.Second
	ssh.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C is for the coordinator, which still needs the nodes
	in, err := ssh.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := ssh.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := ssh.Start(); err != nil {
		return nil, err
	}
	end := sync.OnceFunc(func() {
		_ = in.Close()
		kill := time.AfterFunc(time.Second, func() { _ = ssh.Process.Kill() })
		_ = ssh.Wait() // what went wrong is in complaint
		kill.Stop()
	})
	late := time.AfterFunc(connectTime, end)
	theirs, err := awaitGreeting(out)
	late.Stop()
	if err == nil && theirs == release.Version {
		return &otherNode{newWire(out, in, nodeSilence), end}, nil
	}
	end()
	switch text := strings.Join(strings.Fields(complaint.String()), " "); {
	case err == nil:
		return nil, fmt.Errorf("it has Quorate %s, and this node has %s", theirs, release.Version)
	case strings.Contains(text, errBusy.Error()):
		return nil, errBusy
	default:
		return nil, fmt.Errorf("ssh: %.300s", text)
	}
}

// awaitGreeting returns the version that a node names. It reads no byte beyond that line.
func awaitGreeting(in io.Reader) (string, error) {
	const most = 64 << 10
	var line []byte
	one := make([]byte, 1)
	for range most {
		if _, err := io.ReadFull(in, one); err != nil {
			return "", err
		}
		if one[0] != '\n' {
			line = append(line, one[0])
		} else if theirs, is := strings.CutPrefix(string(line), greeting); is {
			return theirs, nil
		} else {
			line = line[:0]
		}
	}
	return "", errors.New("no greeting")
}

var errLost = errors.New("the connection to it was lost")

func (n *otherNode) call(ctx context.Context, r *request) (*reply, error) {
	go func() { _ = n.wire.send(message{Request: r}) }() // A write can hang. Its failure shows as the end of the session.
	select {
	case m, open := <-n.wire.in:
		if open && m.Reply != nil {
			return errorOf(m.Reply)
		}
	case <-ctx.Done():
	}
	n.end() // A late reply must not be taken for that of the next request.
	for range n.wire.in {
	}
	return nil, errLost
}

func (n *otherNode) close() {
	n.end()
	n.wire.stop()
}
