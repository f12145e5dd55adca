package cmd

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestInstall_BesideCrmsh installs twice and removes again where crmsh has a completion of its own for crm: that one stays as it was.
func TestInstall_BesideCrmsh(t *testing.T) {
	repo, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	top, dest := t.TempDir(), t.TempDir()
	write := func(path, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"quorated", "crm", "quorate-web", "resource.d/pacemaker/ping"} {
		write(filepath.Join(top, "bin", name), "github.com/quorate/quorate")
	}
	for _, name := range []string{"cmd", "docs", "examples", "README.md", "LICENSE"} {
		if err := os.Symlink(filepath.Join(repo, name), filepath.Join(top, name)); err != nil {
			t.Fatal(err)
		}
	}
	theirs := filepath.Join(dest, "usr/share/bash-completion/completions/crm")
	own := filepath.Join(dest, "usr/share/quorate/crm.bash")
	unit := filepath.Join(dest, "usr/share/doc/quorate/examples/backup/quorate-backup.timer")
	zsh := filepath.Join(dest, "usr/share/zsh/site-functions/_crm")
	agent := filepath.Join(dest, "usr/libexec/quorate/resource.d/pacemaker/ping")
	write(theirs, "of crmsh")
	there := func(path string) bool { _, err := os.Stat(path); return err == nil }
	for _, step := range []struct {
		verb      string
		installed bool
	}{{"install", true}, {"install", true}, {"uninstall", false}} {
		cmd := exec.Command("sh", filepath.Join(top, "cmd/packaging/install.sh"), step.verb)
		cmd.Env = append(os.Environ(), "DESTDIR="+dest, "PREFIX=/usr", "SYSCONFDIR=/etc", "COMPAT_DIR=/usr/lib/quorate/bin")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", step.verb, err, out)
		}
		if text, err := os.ReadFile(theirs); err != nil || string(text) != "of crmsh" {
			t.Errorf("after %s the file of crmsh is %q, %v", step.verb, text, err)
		}
		if out, err := exec.Command("find", dest, "-type", "f", "-perm", "/6002").CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("after %s these are setuid, setgid or open to all: %s %v", step.verb, out, err)
		}
		if there(agent) != step.installed || there(filepath.Join(dest, "usr/libexec/quorate")) != step.installed {
			t.Errorf("after %s: own agents %v", step.verb, there(agent))
		}
		if there(own) != step.installed || there(zsh) != step.installed || there(unit) != step.installed {
			t.Errorf("after %s: own completion for bash %v, for zsh %v, examples %v", step.verb, there(own), there(zsh), there(unit))
		}
	}
	if there(filepath.Join(dest, "usr/share/doc/quorate")) {
		t.Error("the folder of the documentation is left")
	}
	if there(filepath.Join(dest, "usr/lib/quorate")) {
		t.Error("the folder of COMPAT_DIR is left")
	}
}
