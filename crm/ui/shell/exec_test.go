package shell

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A daemon that does not start says why in the journal, and so does crm.
func TestSystemctl_SaysWhy(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"systemctl":  "echo 'Job for quorated.service failed.' >&2; exit 1",
		"journalctl": `echo 'quorated: an older reason'; echo 'quorated: quorated.toml:1: unknown setting "log-levle"'; echo 'Failed to start quorated.service.'`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	if err := systemctl(t.Context(), "start"); err == nil || !strings.HasSuffix(err.Error(), `quorated.toml:1: unknown setting "log-levle"`) || strings.Contains(err.Error(), "Job for") {
		t.Errorf("systemctl() = %v", err)
	}
	if err := os.Remove(filepath.Join(dir, "journalctl")); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	if err := systemctl(t.Context(), "start"); err == nil || !strings.Contains(err.Error(), "Job for quorated.service failed.") {
		t.Errorf("systemctl() without a journal = %v", err)
	}
}
