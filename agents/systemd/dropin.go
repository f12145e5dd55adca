package systemd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/agents"
)

// ownUnit is the unit of the daemon, as it is shipped.
const ownUnit = "quorated.service"

// Drop-ins count in the order of their names, whatever their folder (systemd.unit(5)). Ours has to come after override.conf, which
// "systemctl edit" writes; the name that the first release used does not.
const dropInName, formerDropInName = "zz-quorate.conf", "50-quorate.conf"

// stoppedByCluster is the drop-in that leaves it to the cluster to stop a unit when the machine shuts down. A unit that asks to stop
// before quorated has its way: both orders together would be a cycle.
func stoppedByCluster(st unitState) string {
	const head = "# Written by quorated; gone when it has stopped the unit, and after the next boot.\n"
	if slices.Contains(st.After, ownUnit) {
		return head
	}
	return head + "[Unit]\nBefore=" + ownUnit + "\n"
}

// restartedByCluster leaves it to the cluster to recover a service.
const restartedByCluster = "[Service]\nRestart=no\n"

func (a *Agent) dropInFolder(unit string) string { return filepath.Join(a.cfg.DropIns, unit+".d") }

// takeOver writes the drop-in of a unit that is about to be started.
func (a *Agent) takeOver(ctx context.Context, m manager, unit string, st unitState) error {
	if isService(unit) {
		return a.writeDropIn(ctx, m, unit, stoppedByCluster(st)+restartedByCluster)
	}
	return a.writeDropIn(ctx, m, unit, stoppedByCluster(st))
}

// adopt writes the drop-in of a unit that was found active. Its restarts stay with systemd until a recurring monitor
// shows that the cluster would recover it: a probe is also made in maintenance, and the cluster may have been told only to watch.
func (a *Agent) adopt(ctx context.Context, m manager, unit string, st unitState, req agents.Request) error {
	if req.Meta[agents.MetaManaged] == "true" {
		return a.takeOver(ctx, m, unit, st)
	}
	return a.writeDropIn(ctx, m, unit, stoppedByCluster(st))
}

// writeDropIn has systemd read text as the drop-in of a unit, unless it has read that, or more, before.
func (a *Agent) writeDropIn(ctx context.Context, m manager, unit, text string) error {
	name := filepath.Join(a.dropInFolder(unit), dropInName)
	if old, err := os.ReadFile(name); err == nil && strings.HasPrefix(string(old), text) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return fmt.Errorf("drop-in of unit %s: %w", unit, err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		return fmt.Errorf("drop-in of unit %s: %w", unit, err)
	}
	if err := m.Reload(ctx); err != nil {
		_ = os.Remove(name) // or the next attempt would take it for read
		return fmt.Errorf("systemd reads its units again: %w", err)
	}
	return nil
}

// giveBack removes the drop-in of a stopped unit. systemd sees that when it next reads its units.
func (a *Agent) giveBack(unit string) {
	folder := a.dropInFolder(unit)
	for _, name := range []string{dropInName, formerDropInName} {
		if os.Remove(filepath.Join(folder, name)) == nil {
			_ = os.Remove(folder) // stays where others have drop-ins in it
		}
	}
}
