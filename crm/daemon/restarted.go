package daemon

import (
	"os"
	"path/filepath"
)

// restarted reports whether an earlier node process has run in this boot, and leaves a mark for the next one.
func restarted(p Paths) bool {
	mark, boot := filepath.Join(p.nodeRunDir(), "started"), machineBoot()
	earlier, err := os.ReadFile(mark)
	_ = os.WriteFile(mark, []byte(boot), 0o600) // without it the next process takes its start for a cold one, which is safe
	return err == nil && string(earlier) == boot
}
