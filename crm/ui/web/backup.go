package web

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/api/client"
)

// backup tells when the last backup was made that could be restored. The node on which "crm backup" did so has it.
func backup(ctx context.Context, out samples, c *client.Client, node string) {
	add := func(at int64) {
		out.add("quorate_backup_verified_timestamp_seconds", "When the newest backup was made that was restored in memory, in seconds since 1970.", float64(at))
	}
	dir := "/var/lib/quorate"
	if root := os.Getenv("QUORATE_ROOT"); root != "" {
		dir = filepath.Join(root, "var")
	}
	text, err := os.ReadFile(filepath.Join(dir, "backup-verified"))
	if errors.Is(err, fs.ErrPermission) { // as for the user of quorate-metrics.service, whom the daemon tells
		machines, _ := c.Machines(ctx, false) // the role monitor is not told
		for _, m := range machines {
			if m.Node == node && !m.Backup.IsZero() {
				add(m.Backup.Unix())
			}
		}
	}
	if at, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
		add(at)
	}
}
