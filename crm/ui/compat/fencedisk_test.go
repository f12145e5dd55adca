package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/fencing/disk"
)

func TestFenceDisk(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(path, make([]byte, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(in string, args ...string) (int, string) {
		var out bytes.Buffer
		rc := fenceDisk(IO{In: strings.NewReader(in), Out: &out, Err: &out}, args)
		return rc, out.String()
	}
	_, text := run("action=metadata\n")
	if m, err := agents.ParseMetadata([]byte(text)); err != nil || m.Name != "fence_disk" || len(m.Parameters) != 3 {
		t.Errorf("ParseMetadata() = %+v, %v", m, err)
	}
	if rc, out := run("action=monitor\ndevices=" + path + "\n"); rc != 1 || !strings.Contains(out, "is no device of sbd") {
		t.Errorf("monitor of an empty device = %d, %s", rc, out)
	}
	if rc, out := run("", "create", path, "1s"); rc != 1 || !strings.Contains(out, "whole seconds from 3s to 5m") {
		t.Errorf("create = %d, %s", rc, out)
	}
	if rc, out := run("", "create", path, "3s"); rc != 0 {
		t.Fatalf("create = %d, %s", rc, out)
	}
	if rc, out := run("", "create", path, "3s"); rc != 1 || !strings.Contains(out, "--force overwrites it") {
		t.Errorf("create again = %d, %s", rc, out)
	}
	if rc, out := run("", "create", "--force", path, "3s"); rc != 0 {
		t.Fatalf("create --force = %d, %s", rc, out)
	}
	d, err := disk.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if _, err := d.Slot("alpha", true); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	if rc, out := run("action=off\nplug=beta\ndevices=" + path + "\n"); rc != 1 || !strings.Contains(out, "beta has no slot") {
		t.Errorf("off of a node without a slot = %d, %s", rc, out)
	}
	if rc, out := run("action=off\nplug=alpha\ntarget_watchdog=7s\ndevices=" + path + "\n"); rc != 0 || time.Since(began) < 7*time.Second {
		t.Errorf("off = %d after %v, %s", rc, time.Since(began), out)
	}
	if rc, out := run("", "list", path); rc != 0 || !strings.HasPrefix(out, "0\talpha\toff\t") {
		t.Errorf("list = %d, %s", rc, out)
	}
}
