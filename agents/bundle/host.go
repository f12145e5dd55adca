package bundle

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
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/agents"
)

// Host runs agents on a member. It equips the containers of bundles with a primitive, and passes all other runs on as they are.
type Host struct {
	Class
	// RunDir and VarDir are the daemon's folders, below which each container gets one for its socket and one for its audit log.
	RunDir, VarDir string
	// Group is that of the node process, which connects to the sockets.
	Group int
	// Programs returns the files of quorated and crm.
	Programs func() (daemon, crm string, err error)
}

// folderOf is the folder of a container below one of the daemon.
func folderOf(base, node string) string { return filepath.Join(base, "containers", node) }

func (h *Host) lockOf(node string) string { return folderOf(h.RunDir, node) + ".lock" }

// pacemakerMounts finds the options by which a decision gives a container Pacemaker's key, and the folder for the logs of its node.
var pacemakerMounts = regexp.MustCompile(`( -v /etc/pacemaker/authkey:/etc/pacemaker/authkey) -v /var/log/pacemaker/bundles/([^ /:]+-\d+):`)

// Run implements agents.Agent.
func (h *Host) Run(ctx context.Context, req agents.Request, secrets map[string]agents.Secret) (agents.Result, agents.Execution) {
	options := req.Params["run_opts"]
	found := pacemakerMounts.FindStringSubmatch(options)
	if found == nil {
		return h.Class.Run(ctx, req, secrets)
	}
	key, node := found[1], found[2]
	if req.Operation == agents.OpStart {
		mounts, err := h.prepare(node)
		if err != nil {
			return agents.Refused(req, agents.StatusError, agents.RCGeneric, "the container cannot be equipped: "+err.Error()), agents.Execution{}
		}
		req.Params = maps.Clone(req.Params)
		req.Params["run_opts"] = strings.Replace(options, key, mounts, 1)
	}
	deadline := time.Now().Add(req.Timeout)
	res, exe := h.Class.Run(ctx, req, secrets)
	if !res.Ended(&req) && (req.Operation != agents.OpMonitor || res.RC != agents.RCNotRunning) {
		return res, exe
	}
	// The agents of podman and docker take a container for stopped in which they cannot run a command, such as a paused one or one
	// that is out of processes. The cluster takes that word for a fencing, so it is checked.
	pid, err := lockHolder(h.lockOf(node))
	switch {
	case err != nil:
	case pid == 0:
		return res, exe
	case req.Operation != agents.OpStop:
		err = errors.New("it does not answer, and its processes are still there")
	default:
		err = killContainer(ctx, pid, deadline)
	}
	if err != nil {
		res.RC, res.Reason = agents.RCGeneric, agents.CleanLine(fmt.Sprintf("container %s: %v", req.Resource, err), agents.MaxReason)
		return res, exe
	}
	if req.Timeout = time.Until(deadline); req.Timeout > 0 {
		_, _ = h.Class.Run(ctx, req, secrets) // removes the remains, as the next start would
	}
	return res, exe
}

// prepare makes the folders of a container, and returns the options that give it all that its daemon needs. The bundle's own options
// come later, and win.
func (h *Host) prepare(node string) (options string, err error) {
	daemon, crm, err := h.Programs()
	if err != nil {
		return "", err
	}
	sockets, state := folderOf(h.RunDir, node), folderOf(h.VarDir, node)
	paths := []string{daemon, crm, sockets, state}
	if at := slices.IndexFunc(paths, func(path string) bool { return strings.ContainsAny(path, " \t\n:*?[") }); at >= 0 {
		return "", fmt.Errorf("the agent cannot pass on a path with a blank, a colon or a wildcard: %q", paths[at])
	}
	for _, dir := range []string{filepath.Dir(sockets), sockets} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return "", err
		}
		if err := errors.Join(os.Chown(dir, -1, h.Group), os.Chmod(dir, 0o710)); err != nil {
			return "", err
		}
	}
	if err := errors.Join(os.MkdirAll(state, 0o700), os.WriteFile(h.lockOf(node), nil, 0o600)); err != nil {
		return "", err
	}
	// z lets the container write there under SELinux.
	options = " --user=0 -e QUORATE_ROOT=" + Root + " --tmpfs " + Root + ":mode=755"
	for _, mount := range [...][3]string{
		{daemon, daemonPaths[0], "ro"}, {daemon, daemonPaths[1], "ro"}, {crm, ToolDir + "/crm", "ro"}, {crm, "/usr/sbin/crm", "ro"},
		{sockets, socketDir, "z"}, {h.lockOf(node), lockFile, "z"}, {state, Root + "/var", "z"},
	} {
		options += " -v " + strings.Join(mount[:], ":")
	}
	return options, nil
}

// Dial connects to the daemon in a container. The container may write to the folder, so a link there is not followed.
func Dial(ctx context.Context, runDir, node string) (net.Conn, error) {
	socket, err := os.OpenFile(filepath.Join(folderOf(runDir, node), socketName), unix.O_PATH|unix.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errNoDaemon
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = socket.Close() }()
	if info, err := socket.Stat(); err != nil || info.Mode().Type() != fs.ModeSocket {
		return nil, errors.Join(fmt.Errorf("%s is no socket", socket.Name()), err)
	}
	c, err := (&net.Dialer{}).DialContext(ctx, "unix", fmt.Sprintf("/proc/self/fd/%d", socket.Fd()))
	if errors.Is(err, unix.ECONNREFUSED) {
		return nil, errNoDaemon
	}
	return c, err
}

var errNoDaemon = errors.New("pacemaker-remoted does not run in it")
