package ocf

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"syscall"

	"github.com/quorate/quorate/agents"
)

// defaultTraces is where the shell library of agents writes traces, in a folder for each type.
const defaultTraces = "/var/lib/heartbeat/trace_ra"

// guardTrace closes the folder of a traced run with secrets to others: the trace has the whole environment. Where that fails the
// run is not traced. A umask would do it too, but the service would inherit it.
func guardTrace(req agents.Request, secrets map[string]agents.Secret) agents.Request {
	if req.Params["trace_ra"] == "" || len(secrets) == 0 {
		return req
	}
	if closeFolder(filepath.Join(cmp.Or(req.Params["trace_dir"], defaultTraces), req.Agent.Type)) != nil {
		req.Params = maps.Clone(req.Params)
		delete(req.Params, "trace_ra")
	}
	return req
}

// closeFolder makes a folder that only this process's user can enter. It takes none over from another user, and follows no link.
func closeFolder(path string) error {
	if !filepath.IsAbs(path) {
		return errors.New("the path is relative")
	}
	if err := os.MkdirAll(path, 0o755); err != nil {
		return err
	}
	dir, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer dir.Close()
	var st syscall.Stat_t
	if err := syscall.Fstat(int(dir.Fd()), &st); err != nil {
		return err
	}
	if int(st.Uid) != os.Geteuid() {
		return errors.New("it is another user's")
	}
	return dir.Chmod(0o700)
}
