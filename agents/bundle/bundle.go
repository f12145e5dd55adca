// Package bundle makes the container of a bundle with a primitive a node of the cluster. It needs no key, no port and no program in the
// image: the host mounts its own programs into the container, and a folder in which the daemon there listens on a Unix socket.
//
// Host is the OCF class of a member, and Image that of the daemon in a container. Decisions stay those of Pacemaker, with its options
// for the container engine; Host rewrites these for each run of the engine's agent. Both may be used by several goroutines.
package bundle

import (
	"context"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/subprocess"
)

// Paths in a container. They are below a folder of their own, since a bundle may map /etc or /run of its host.
const (
	// Root takes the place of the option --root. It is a tmpfs, so that the rest of the container may be read-only.
	Root = "/quorate"
	// ToolDir has crm, and gets the names of the tools beside it.
	ToolDir = Root + "/bin"

	// hostDir is closed to all but root: a user of the image may have the id of the host's node process.
	hostDir   = Root + "/host"
	lockFile  = hostDir + "/lock"
	socketDir = hostDir + "/connection"
)

// socketName is the name of the socket in its folder.
const socketName = "socket"

// daemonPaths are those by which bundles and images start Pacemaker's daemon, the present one first.
var daemonPaths = [...]string{"/usr/sbin/pacemaker-remoted", "/usr/sbin/pacemaker_remoted"}

// Class is the OCF class.
type Class interface {
	agents.Agent
	Find(ctx context.Context, ref agents.Ref) (agents.Ref, subprocess.Program, error)
}
