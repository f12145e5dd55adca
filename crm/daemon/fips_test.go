package daemon

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
)

// TestLive_FIPSMode switches a cluster to FIPS mode node by node. A node in the mode joins one outside it and gets a secret. After the first
// has followed, its resource starts with the secret that was stored before, and crm sets a secret and makes a backup in the mode.
func TestLive_FIPSMode(t *testing.T) {
	t.Parallel()
	const mode = "GODEBUG=fips140=only"
	ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
	defer cancel()
	work := t.TempDir()
	if out, err := exec.CommandContext(ctx, "go", "build", "-trimpath", "-o", work, crmPackage).CombinedOutput(); err != nil {
		t.Fatalf("build crm: %v: %s", err, out)
	}
	a, b := newMachine(t), newMachine(t)
	state := func(m *machine) string { return filepath.Join(m.paths.Root, "agents", "test", "state") }
	for _, m := range []*machine{a, b} {
		dir := filepath.Dir(state(m))
		must(t, os.MkdirAll(dir, 0o755))
		must(t, os.WriteFile(filepath.Join(dir, "db"), []byte(secretAgent), 0o755))
		m.configure(fmt.Sprintf("agent-dirs = [%q]\n", filepath.Dir(dir)))
	}
	crm := func(m *machine, input string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(ctx, filepath.Join(work, "crm"), args...)
		cmd.Dir, cmd.Stdin = work, strings.NewReader(input)
		cmd.Env = append([]string{"QUORATE_ROOT=" + m.paths.Root, "HOME=" + work}, m.env...)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("crm %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		return strings.TrimSpace(string(out))
	}
	runsWith := func(m *machine, d *daemonProcess, secret string) {
		t.Helper()
		m.wait(d, func(l *api.Local) bool {
			text, err := os.ReadFile(state(m))
			return l.Quorate && err == nil && strings.HasPrefix(string(text), fmt.Sprintf("%x", sha256.Sum256([]byte(secret))))
		})
	}

	da := a.runs()
	must(t, a.client().Init(ctx, api.InitRequest{Cluster: "test", Node: "alpha", Links: a.links(), Config: []byte(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
<resources><clone id="c"><primitive id="db" class="ocf" provider="test" type="db">
<instance_attributes id="db-p"><nvpair id="db-p-p" name="password" value="ref:store:db"/></instance_attributes></primitive></clone></resources>
<constraints/></configuration><status/></cib>`)}))
	crm(a, "first", "secret", "set", "db")
	b.env = []string{mode}
	db := b.runs()
	token, err := a.client().Token(ctx, api.TokenRequest{Node: "beta"})
	must(t, err)
	must(t, b.client().Join(ctx, api.JoinRequest{Token: token.Token, Node: "beta", Links: b.links()}))
	runsWith(b, db, "first")

	crm(a, "", "cluster", "stop")
	must(t, <-da.done)
	must(t, os.RemoveAll(state(a)))
	a.env = b.env
	da = a.runs()
	runsWith(a, da, "first")
	a.wait(da, func(*api.Local) bool {
		s, err := a.client().State(ctx, false)
		return err == nil && len(s.Member("alpha").Seal) == 65 && len(s.Member("beta").Seal) == 65 // keys of P-256
	})
	child, err := childOf(da.cmd.Process.Pid)
	must(t, err)
	if env, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", child)); err == nil && !strings.Contains(string(env), mode) { // only root may read it
		t.Errorf("the node process is not in FIPS mode: %q", env)
	}

	crm(a, "second", "secret", "set", "db")
	runsWith(a, da, "second")
	runsWith(b, db, "second")
	crm(a, "", "backup", "create", "--audit", "--recipient", crm(a, "", "backup", "key", "backup.key"), work)
	files, err := filepath.Glob(filepath.Join(work, "*Z.age"))
	if err != nil || len(files) != 1 {
		t.Fatalf("backups = %v, %v, want one", files, err)
	}
	crm(a, "", "backup", "verify", "--identity", "backup.key", files[0])
}
