package daemon

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/crm/api"
)

func TestValidateEnvironment(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"https_proxy": "", "HOME": "", "A=B": "no name", "": "no name", "OCF_ROOT": "set by the cluster"} {
		if err := validateEnvironment(map[string]string{name: "x"}); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("validateEnvironment(%q) = %v, want %q", name, err, want)
		}
	}
}

// What "go install" leaves is enough: the daemon makes the tools' names.
func TestProvideTools(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("go"); err != nil {
		t.Skip(err)
	}
	launcher, err := subprocess.New(subprocess.Config{Cgroup: "none"})
	must(t, err)
	defer func() { _ = launcher.Close() }()
	p, bin := PathsOf(t.TempDir()), t.TempDir()
	must(t, os.WriteFile(filepath.Join(bin, "crm"), []byte("#!/usr/bin/python3\n"), 0o755))
	if _, err := provideTools(p, bin, launcher); err == nil || !strings.Contains(err.Error(), "not Quorate's crm") {
		t.Errorf("provideTools() with another crm = %v", err)
	}
	must(t, os.Remove(filepath.Join(bin, "crm")))
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", bin, crmPackage)
	build.Env = append(os.Environ(), "CGO_ENABLED=0") // as make builds it, so that all is in the cache
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v: %s", err, out)
	}
	for range 2 {
		dir, err := provideTools(p, bin, launcher)
		must(t, err)
		if out, err := exec.Command(filepath.Join(dir, "crm_master"), "--help").CombinedOutput(); err != nil || !strings.Contains(string(out), "crm_master") {
			t.Errorf("crm_master --help: %v: %s", err, out)
		}
	}
}

// A package upgrade replaces the file of a daemon that runs. Its next node process is still of its own version.
func TestLive_ProgramIsReplaced(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	self, err := os.ReadFile("/proc/self/exe")
	must(t, err)
	m.program = filepath.Join(m.paths.Root, "quorated")
	syscall.ForkLock.RLock() // a child of another test would keep the file open for writing
	err = os.WriteFile(m.program, self, 0o755)
	syscall.ForkLock.RUnlock()
	must(t, err)
	d := m.runs()
	must(t, m.client().Init(t.Context(), api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links()}))
	must(t, os.Remove(m.program))
	must(t, os.WriteFile(m.program, []byte("#!/bin/sh\nexit 78\n"), 0o755))
	first, err := childOf(d.cmd.Process.Pid)
	must(t, err)
	must(t, syscall.Kill(first, syscall.SIGKILL))
	var second int
	m.wait(d, func(*api.Local) bool {
		second, err = childOf(d.cmd.Process.Pid)
		return err == nil && second != first
	})
	if name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", second)); string(name) != "quorated\n" {
		t.Errorf("the node process is called %q", name)
	}
}
