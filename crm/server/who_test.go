package server

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/acl/accounts"
)

// Behind sudo the record names who had logged in.
func TestLogin(t *testing.T) {
	for _, row := range []struct{ loginuid, want string }{
		{"4294967295", ""}, {"1234567", "uid:1234567"}, {"42", ""}, {"0", "root"}, {"x", ""},
	} {
		proc := t.TempDir()
		if err := os.Mkdir(filepath.Join(proc, "7"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(proc, "7", "loginuid"), []byte(row.loginuid+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := (&Server{}).loginOf(proc, 7, 42); got != row.want {
			t.Errorf("loginOf() with %s = %q, want %q", row.loginuid, got, row.want)
		}
	}
}

// A service is told by where systemd put it, not by what somebody calls a cgroup of his own.
func TestUnit(t *testing.T) {
	for _, row := range []struct{ cgroup, want string }{
		{"0::/system.slice/counter.service", "counter.service"}, {"0::/system.slice/system-app.slice/app@1.service/worker", "app@1.service"},
		{"0::/user.slice/user-1000.slice/user@1000.service/app.slice/counter.service", "user@1000.service"},
		{"0::/user.slice/user-1000.slice/session-3.scope", ""}, {"0::/docker/counter.service", ""}, {"12:pids:/system.slice/old.service\n0::/", ""}, {"0::/", ""},
	} {
		proc := t.TempDir()
		if err := os.Mkdir(filepath.Join(proc, "7"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(proc, "7", "cgroup"), []byte(row.cgroup+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := unitOf(proc, 7); got != row.want {
			t.Errorf("unitOf() in %s = %q, want %q", row.cgroup, got, row.want)
		}
	}
}

// The handle of a client says when the process has ended, whoever has its number then.
func TestPeer(t *testing.T) {
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	cmd := exec.Command("python3", "-c", "import socket,sys; s=socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); s.recv(1)", l.Addr().String())
	if err := cmd.Start(); err != nil {
		t.Skip(err)
	}
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	id, p, err := peerIdentity(c)
	if err != nil || id.PID != int32(cmd.Process.Pid) {
		t.Fatalf("peerIdentity() = %+v, %v, want process %d", id, err, cmd.Process.Pid)
	}
	defer p.close()
	if p == nil {
		t.Skip("this kernel gives no handles of peers")
	}
	if !p.lives() {
		t.Error("a client that runs does not live")
	}
	if _, err := c.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	if p.lives() {
		t.Error("a client that has ended lives")
	}
}

// Roles of groups, and read-group, count also for users of a directory who come with a certificate.
func TestGrouped(t *testing.T) {
	f := newFixture(t)
	f.s.cfg.Policy.ReadGroup = "u-staff"
	f.s.cfg.Accounts = &accounts.Directory{Ask: func(_ context.Context, database, key string) (string, error) {
		const ann = "u-ann:x:70001:70002::/:/bin/sh"
		return map[string]string{"passwd u-ann": ann, "passwd 70001": ann, "group 70002": "u-staff:x:70002:"}[database+" "+key], nil
	}}
	for name, want := range map[string]bool{"u-ann": true, "70001": false, "root": false, "nobody": false, "u-other": false} {
		id := f.s.grouped(acl.Identity{UID: acl.NoUID, GID: acl.NoUID, User: name, Certificate: "4f"})
		if reads := f.s.readsAll(t.Context(), id); reads != want || (len(id.Groups) > 0) != want || id.UID != acl.NoUID {
			t.Errorf("%s: %+v reads: %v, want %v", name, id, reads, want)
		}
	}
}
