package bundle

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/subprocess"
)

// Inside reports whether this program is the one that a host has mounted into a container. It goes by the name of the file, since
// the start script of an image may clear the environment.
var Inside = sync.OnceValue(func() bool {
	self, _ := os.Executable() // without /proc it is "", which is none of them
	return slices.ContainsFunc(daemonPaths[:], func(path string) bool { return filepath.Base(path) == filepath.Base(self) })
})

// agentState is where the library of agents keeps its files. Nothing makes it in a container.
const agentState = "/run/resource-agents"

// Enter prepares a container for its daemon. The host knows by the lock that the daemon lives, so it has to stay open.
func Enter() (lock io.Closer, err error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("the daemon of a bundle must run as root in its container: leave --user out of the options")
	}
	if err := os.Chmod(hostDir, 0o700); err != nil {
		return nil, fmt.Errorf("this is not the container of a bundle: %w", err)
	}
	_ = os.MkdirAll(agentState, 0o755) // it may be read-only, and most agents do without it
	return takeLock(lockFile)
}

// takeLock takes a lock of fcntl(2), whose holder another process can ask for.
func takeLock(name string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}); err != nil {
		return nil, errors.Join(fmt.Errorf("the daemon of this replica runs already: lock %s: %w", name, err), f.Close())
	}
	return f, nil
}

// Listen opens the socket to which the host connects.
func Listen() (net.Listener, error) { return listenIn(socketDir) }

func listenIn(dir string) (net.Listener, error) {
	name := filepath.Join(dir, socketName)
	if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	l, err := net.Listen("unix", name)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(name, 0o666); err != nil { // the folders above it decide who may connect
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Image runs the agents of a container's image.
type Image struct {
	Class
	// OCFRoot has the library of agents below it.
	OCFRoot string
}

// library is the file of shell functions that most agents read first.
const library = "ocf-shellfuncs"

// Find counts an agent as not installed whose library is missing. It would fail in each operation, also in its stop.
func (i *Image) Find(ctx context.Context, ref agents.Ref) (agents.Ref, subprocess.Program, error) {
	ref, program, err := i.Class.Find(ctx, ref)
	if err == nil {
		err = i.checkLibrary(ref, program.Path)
	}
	if errors.Is(err, subprocess.ErrNotFound) {
		err = fmt.Errorf("%w of the container: add it to the image, or map %s into the container", err, i.OCFRoot)
	}
	return ref, program, err
}

func (i *Image) checkLibrary(ref agents.Ref, agent string) error {
	dir := filepath.Join(i.OCFRoot, "lib", "heartbeat")
	if _, err := os.Stat(filepath.Join(dir, library)); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	text, err := os.ReadFile(agent)
	if err == nil && bytes.Contains(text, []byte("/"+library)) {
		return fmt.Errorf("%s, which agent %s reads: %w: looked in %s", library, ref, subprocess.ErrNotFound, dir)
	}
	return err
}
