package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/daemon/remotewire"
)

// The container of a bundle with a primitive is a guest node that needs no key and no port. The host mounts its own programs into it,
// and a folder in which the daemon there listens on a Unix socket.

const (
	// containerVariable is set in the environment of such a container.
	containerVariable = "QUORATE_CONTAINER"
	containerFolder   = "/run/quorate-host" // in the container
	containerSocket   = "socket"
)

func inContainer() bool { return os.Getenv(containerVariable) != "" }

// containerDir is the folder on the host.
func (p Paths) containerDir(node string) string {
	return filepath.Join(p.nodeRunDir(), "containers", node)
}

func listenInContainer() (net.Listener, error) {
	name := filepath.Join(containerFolder, containerSocket)
	if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	l, err := net.Listen("unix", name)
	if err != nil {
		return nil, err
	}
	return l, os.Chmod(name, 0o666) // the folder lets in only root and the host's daemon
}

// dialContainer connects to the daemon in a container. The container may write to the folder, so a link there is not followed.
func (p Paths) dialContainer(ctx context.Context, node string) (*remotewire.Conn, error) {
	socket, err := openSocketFile(filepath.Join(p.containerDir(node), containerSocket))
	if err != nil {
		return nil, err
	}
	defer func() { _ = socket.Close() }()
	c, err := (&net.Dialer{}).DialContext(ctx, "unix", fmt.Sprintf("/proc/self/fd/%d", socket.Fd()))
	if err != nil {
		return nil, err
	}
	return remotewire.Plain(c), nil
}

func openSocketFile(name string) (*os.File, error) {
	f, err := os.OpenFile(name, unix.O_PATH|unix.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errors.New("no daemon has started in it")
	}
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err != nil || info.Mode().Type() != fs.ModeSocket {
		return nil, errors.Join(fmt.Errorf("%s is no socket", name), err, f.Close())
	}
	return f, nil
}

// pacemakerMounts finds the options by which a decision gives a container Pacemaker's key and a folder for its logs.
var pacemakerMounts = regexp.MustCompile(`( -v /etc/pacemaker/authkey:/etc/pacemaker/authkey) -v /var/log/pacemaker/bundles/([^ /:]+):`)

// equipContainer puts what a container needs of this cluster in the place of that key. Decisions stay those of Pacemaker.
func (p Paths) equipContainer(req *agents.Request, tools string) error {
	options := req.Params["run_opts"]
	found := pacemakerMounts.FindStringSubmatch(options)
	if found == nil {
		return nil
	}
	daemon, err := os.Executable()
	if err != nil {
		return err
	}
	dir := p.containerDir(found[2])
	mounts := fmt.Sprintf(" -e %s=1 -v %s:%s -v %s:/usr/sbin/pacemaker-remoted:ro", containerVariable, dir, containerFolder, daemon)
	for _, name := range [...]string{filepath.Join(tools, "crm_attribute"), filepath.Join(programDir(), "crm")} {
		if crm, err := filepath.EvalSymlinks(name); err == nil {
			mounts += " -v " + crm + ":/usr/sbin/crm:ro"
			break
		}
	}
	req.Params = maps.Clone(req.Params)
	req.Params["run_opts"] = strings.Replace(options, found[1], mounts, 1)
	return os.MkdirAll(dir, 0o700)
}
