package web

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// backup tells when the last backup was made that could be restored. The node on which "crm backup" did so has it.
func backup(out samples) {
	dir := "/var/lib/quorate"
	if root := os.Getenv("QUORATE_ROOT"); root != "" {
		dir = filepath.Join(root, "var")
	}
	text, err := os.ReadFile(filepath.Join(dir, "backup-verified"))
	if err != nil {
		return
	}
	if at, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
		out.add("quorate_backup_verified_timestamp_seconds", "When the newest backup was made that was restored in memory, in seconds since 1970.", float64(at))
	}
}
