package daemon

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/daemon/peer"
)

// settingsFiles are the files below /etc/quorate that say what runs on a node and how. Secrets are not among them: they never
// leave their machine.
var settingsFiles = []string{"quorated.toml", "agents.sha256", "backup-recipients"}

// machineHere tells of this node's machine, and with files of its settings.
func (d *instance) machineHere(files bool) api.Machine {
	m := api.Machine{Node: d.name, Weak: d.weaknesses(time.Now())}
	if text, err := os.ReadFile(filepath.Join(d.paths.Var, api.BackupFile)); err == nil {
		if at, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
			m.Backup = time.Unix(at, 0).UTC()
		}
	}
	if info, err := os.Stat(filepath.Join(d.paths.Var, api.ForwardedFile)); err == nil {
		m.Forwarded = info.ModTime().UTC()
	}
	if info, err := os.Stat(d.paths.drillFile()); err == nil {
		m.Drill = info.ModTime().UTC()
	}
	if !files {
		return m
	}
	m.Files = map[string][]byte{}
	for _, name := range settingsFiles {
		data, err := bounded.ReadFile(filepath.Join(d.paths.Etc, name), bounded.Small)
		if err == nil {
			m.Files[name] = data
		} else if !errors.Is(err, fs.ErrNotExist) {
			m.Unread = append(m.Unread, name)
		}
	}
	return m
}

// machines is machineHere for all members that answer.
func (p *peerRequests) machines(ctx context.Context, files bool) []api.Machine {
	out := []api.Machine{p.d.machineHere(files)}
	for _, data := range p.askAll(ctx, peerRequest{Machine: true, Files: files}) {
		var m api.Machine
		if peer.Unpack(data, &m) == nil && m.Node != "" { // an older version answers with a list of decisions
			out = append(out, m)
		}
	}
	return out
}
