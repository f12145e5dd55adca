package daemon

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// TestLive_SecretReachesNewNode: a stored secret reaches a node that joins later by itself, and an agent there gets its value.
func TestLive_SecretReachesNewNode(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	var machines [2]*machine
	for i := range machines {
		m := newMachine(t)
		dir := filepath.Join(m.paths.Root, "agents")
		must(t, os.MkdirAll(filepath.Join(dir, "test"), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, "test", "db"), []byte(secretAgent), 0o755))
		m.configure(fmt.Sprintf("agent-dirs = [%q]\n", dir))
		machines[i] = m
	}
	a, b := machines[0], machines[1]
	da := a.runs()
	must(t, a.client().Init(ctx, api.InitRequest{Cluster: "test", Node: "alpha", Links: a.links(), Config: []byte(`<cib validate-with="pacemaker-3.9"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
<resources><clone id="c"><primitive id="db" class="ocf" provider="test" type="db">
<instance_attributes id="db-p"><nvpair id="db-p-p" name="password" value="ref:store:db-password"/></instance_attributes></primitive></clone></resources>
<constraints/></configuration><status/></cib>`)}))
	var s *command.State
	wait := func(ready func() bool) {
		t.Helper()
		var after uint64
		for {
			var err error
			if s, err = a.client().Wait(ctx, after, patience); err != nil {
				t.Fatalf("Wait() = %v\n%s", err, da.out)
			}
			if ready() {
				return
			}
			after = s.Index
		}
	}
	wait(func() bool { return len(s.Member("alpha").Seal) > 0 })
	data, err := sealed.Seal(s.Member("alpha").Seal, "db-password", []byte(canary))
	must(t, err)
	_, err = a.client().Propose(ctx, &command.Entry{Kind: command.KindSecretSet,
		SecretSet: &command.Secret{Name: "db-password", All: true, Sealed: []command.Sealed{{Node: "alpha", Data: data}}}})
	must(t, err)

	b.runs()
	token, err := a.client().Token(ctx, api.TokenRequest{Node: "beta"})
	must(t, err)
	must(t, b.client().Join(ctx, api.JoinRequest{Token: token.Token, Node: "beta", Links: b.links()}))
	sum := sha256.Sum256([]byte(canary))
	wait(func() bool {
		text, err := os.ReadFile(filepath.Join(b.paths.Root, "agents", "test", "state"))
		return err == nil && strings.HasPrefix(string(text), hex.EncodeToString(sum[:]))
	})
}
