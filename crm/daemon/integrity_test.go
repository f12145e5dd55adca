package daemon

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/audit/integrity"
)

// TestLive_ChangedAgent changes an agent while the daemon is down. Goal: the audit log has it, and the cluster is told.
func TestLive_ChangedAgent(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	m := newMachine(t)
	agent := filepath.Join(m.paths.Root, "agents", "test", "db")
	must(t, os.MkdirAll(filepath.Dir(agent), 0o755))
	must(t, os.WriteFile(agent, []byte(secretAgent), 0o755))
	m.configure("agent-dirs = [\"" + filepath.Join(m.paths.Root, "agents") + "\"]\n")
	d := m.runs()
	must(t, m.client().Init(ctx, api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links()}))
	for {
		if _, err := os.Stat(filepath.Join(m.paths.runnerDir(), "files.json")); err == nil {
			break
		}
		if _, err := m.client().Local(ctx); err != nil {
			t.Fatalf("no digests were kept: %v\n%s", err, d.out)
		}
	}
	m.stop(d)
	must(t, os.WriteFile(agent, []byte(secretAgent+"# evil\n"), 0o755))
	d = m.runs()
	for after := uint64(0); ; {
		s, err := m.client().Wait(ctx, after, patience)
		if err != nil {
			t.Fatalf("Wait() = %v\n%s", err, d.out)
		}
		if text := filesAttribute(s, "alpha"); text != "" {
			if text != agent+" was changed" {
				t.Errorf("the cluster is told %q", text)
			}
			break
		}
		after = s.Index
	}
	m.stop(d)
	found := false
	_, err := audit.Read(filepath.Join(m.paths.runnerDir(), "audit"), func(r audit.Record) error {
		found = found || r.Event == "file-changed" && strings.HasSuffix(r.Text("file"), "test/db")
		return nil
	})
	must(t, err)
	if !found {
		t.Error("the audit log does not have it")
	}
}

// What is as a package of rpm has it was upgraded. The package is entered into a database of the test's own.
func TestWatch_RPM(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/usr/bin/rpmbuild"); err != nil {
		t.Skip("needs rpm and rpmbuild")
	}
	dir, work := t.TempDir(), t.TempDir()
	spec := "Name: a\nVersion: 1\nRelease: 1\nSummary: a\nLicense: MIT\nBuildArch: noarch\n%description\na\n%install\nmkdir -p %{buildroot}DIR\necho new | tee %{buildroot}DIR/a %{buildroot}DIR/b\n%files\nDIR/*\n"
	must(t, os.WriteFile(filepath.Join(work, "a.spec"), []byte(strings.ReplaceAll(spec, "DIR", dir)), 0o600))
	build := exec.Command("sh", "-ec", `cd "$0"; export HOME=$0; rpmbuild --dbpath "$0/db" -bb a.spec; rpm --dbpath "$0/db" -i --justdb --nodeps --noplugins rpmbuild/RPMS/*/*.rpm`, work)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	launcher, err := subprocess.New(subprocess.Config{CgroupName: "quorate-rpm-test"})
	must(t, err)
	defer launcher.Close()
	w := integrity.Watch{Paths: []string{dir}, Except: []string{dir + "/token"}, Store: work + "/files", Ask: askRPM(launcher, "--dbpath", work+"/db")}
	_, err = w.Look(time.Now())
	must(t, errors.Join(err, os.WriteFile(dir+"/a", []byte("new\n"), 0o600), os.WriteFile(dir+"/b", []byte("other\n"), 0o600), os.WriteFile(dir+"/token", nil, 0o600)))
	if list, err := w.Look(time.Now().Add(time.Minute)); err != nil || len(list) != 2 || !list[0].Upgraded || list[1].Upgraded {
		t.Errorf("Look() = %+v, %v; want a upgraded and b changed", list, err)
	}
}

// A record has the digest of a program, and none by which a secret could be guessed.
func TestReportFiles_NoDigestOfSecrets(t *testing.T) {
	t.Parallel()
	p := newMachine(t).paths
	must(t, os.MkdirAll(p.nodeDir(), 0o700))
	log, err := audit.Open(audit.Config{Dir: filepath.Join(t.TempDir(), "audit"), Node: "n1", Key: make([]byte, 64)})
	must(t, err)
	defer log.Close()
	must(t, reportFiles(p, []integrity.Change{{Path: filepath.Join(p.Etc, "secrets", "db"), Was: "CANARY", Now: "CANARY"}, {Path: "/usr/sbin/fence_x", Now: "digest"}}, log))
	if lines, err := log.Lines(1, 1<<20); err != nil || strings.Contains(string(lines), "CANARY") || !strings.Contains(string(lines), "digest") {
		t.Errorf("the records are %s, %v", lines, err)
	}
}
