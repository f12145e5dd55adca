package daemon

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
)

const movedAgent = `#!/bin/sh
state="${0%/*}/state"
case "$1" in
start) : >"$state";;
stop) rm -f "$state";;
monitor) [ -e "$state" ] || exit 7;;
*) exit 3;;
esac
`

// TestLive_Apitest runs the example client against three daemons. Goal: the session that the first client API of this line showed in 2000:
// a peer stops, and its links and then the node are dead before there is news of resources; it returns, and links and node are up before
// there is more.
func TestLive_Apitest(t *testing.T) {
	if testing.Short() {
		t.Skip("skipped in short mode: builds a program and starts three daemons")
	}
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
	defer cancel()
	program := filepath.Join(t.TempDir(), "apitest")
	if out, err := exec.CommandContext(ctx, "go", "build", "-trimpath", "-o", program, "../../examples/apitest").CombinedOutput(); err != nil {
		t.Fatalf("build the example: %v: %s", err, out)
	}
	machines := make([]*machine, 3)
	daemons := make([]*daemonProcess, 3)
	for i, name := range []string{"alpha", "beta", "gamma"} {
		m := newMachine(t)
		dir := filepath.Join(m.paths.Root, "agents")
		must(t, os.MkdirAll(filepath.Join(dir, "test"), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, "test", "moved"), []byte(movedAgent), 0o755))
		m.configure(fmt.Sprintf("agent-dirs = [%q]\n", dir))
		machines[i], daemons[i] = m, m.runs()
		if i == 0 {
			must(t, m.client().Init(ctx, api.InitRequest{Cluster: "test", Node: name, Links: m.links(), Config: []byte(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
<resources><primitive id="r" class="ocf" provider="test" type="moved"/></resources>
<constraints><rsc_location id="l" rsc="r" node="gamma" score="100"/></constraints></configuration><status/></cib>`)}))
			continue
		}
		token, err := machines[0].client().Token(ctx, api.TokenRequest{Node: name})
		must(t, err)
		must(t, m.client().Join(ctx, api.JoinRequest{Token: token.Token, Node: name, Links: m.links()}))
	}
	a, gamma := machines[0], machines[2]
	settled := func(online bool) {
		t.Helper()
		for after := uint64(0); ; {
			s, err := a.client().Wait(ctx, after, patience)
			must(t, err)
			r, err := a.client().Resources(ctx)
			must(t, err)
			now, err := a.client().State(ctx, true) // the resources may be of a later state, in which the start has only begun
			must(t, err)
			if m := s.Member("gamma"); now.Index == s.Index && m != nil && m.Online == online && len(s.Pending) == 0 && len(r) == 1 && len(r[0].Nodes) == 1 && (r[0].Nodes[0] == "gamma") == online {
				return
			}
			after = s.Index
		}
	}
	settled(true)

	out := &output{}
	cmd := exec.CommandContext(ctx, program)
	cmd.Env = []string{"QUORATE_SOCKET=" + a.paths.Socket()}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, cmd.Start())
	defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()
	until := func(part, after string) { // the part is printed behind the last place of another
		t.Helper()
		for end := time.Now().Add(patience / 2); strings.LastIndex(out.String(), part) <= strings.LastIndex(out.String(), after); {
			if time.Now().After(end) {
				t.Fatalf("apitest does not say %q:\n%s", part, out)
			}
			time.Sleep(5 * time.Millisecond)
		}
	}
	for {
		if list, err := a.client().Clients(ctx); err != nil || len(list) > 0 {
			must(t, err)
			break // it follows
		}
		time.Sleep(5 * time.Millisecond)
	}
	gamma.stop(daemons[2])
	must(t, os.Remove(filepath.Join(gamma.paths.Root, "agents", "test", "state"))) // as when its power went
	settled(false)
	until("operation: start of r on", "node: node gamma offline")
	gamma.runs()
	settled(true)
	until("operation: start of r on gamma: rc=0", "node: node gamma online")

	text := out.String()
	if !regexp.MustCompile(`(?s)node gamma is dead.*node gamma is up.*node gamma is active`).MatchString(text) {
		t.Errorf("gamma is not dead, up and active in turn:\n%s", text)
	}
	at := 0
	for _, part := range []string{"node alpha is online", "link lan from alpha to beta is up", "link: link gamma/lan to alpha is dead", "node: node gamma offline",
		"start of r begins on", "operation: start of r on", "link: link gamma/lan to alpha is up", "node: node gamma online", "operation: start of r on gamma: rc=0"} {
		next := strings.Index(text[at:], part)
		if next < 0 {
			t.Fatalf("%q is missing, or not in its place:\n%s", part, text)
		}
		at += next
	}
}
