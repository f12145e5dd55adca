package shell

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/store/command"
)

func TestSealSecret(t *testing.T) {
	t.Parallel()
	keys := map[string]*sealed.Key{}
	st := &command.State{}
	for i, name := range []string{"alpha", "beta", "old", "new"} {
		key, err := sealed.NewKey()
		if err != nil {
			t.Fatal(err)
		}
		keys[name] = key
		m := command.Member{Name: name, NodeID: uint16(i + 1), Seal: key.Public(), Removed: name == "old"}
		if name == "new" {
			m.Seal = nil
		}
		st.Members = append(st.Members, m)
	}
	if _, err := editor.SealSecret(st, "db", nil, []byte("v")); err == nil || !strings.Contains(err.Error(), "key of node new is not known") {
		t.Errorf("a node without key: %v", err)
	}
	if _, err := editor.SealSecret(st, "db", []string{"old"}, []byte("v")); err == nil {
		t.Error("a removed node was taken")
	}
	set, err := editor.SealSecret(st, "db", []string{"beta", "alpha"}, []byte("hunter2"))
	if err != nil || len(set.Sealed) != 2 {
		t.Fatalf("SealSecret() = %+v, %v", set, err)
	}
	for _, part := range set.Sealed {
		if v, err := keys[part.Node].Open("db", part.Data); err != nil || string(v) != "hunter2" {
			t.Errorf("%s opens %q, %v", part.Node, v, err)
		}
	}
}

// A node that says nothing of a reference is not taken to have it.
func TestSecretCheck(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must("-F", "configure", "primitive", "db", "ocf:test:Dummy", "params", "a=ref:consul:db", "b=ref:consul:gone", "c=ref:consul:new")
	code, out, _ := c.crm("secret", "check")
	if !regexp.MustCompile(`(?s)db +n1 +ok.*gone +n1 +no such secret.*new +n1.* did not answer`).MatchString(out) || code != 1 {
		t.Errorf("exit %d:\n%s", code, out)
	}
}

func TestSecretUsers(t *testing.T) {
	t.Parallel()
	o := newOffline(t)
	o.must("configure", "primitive", "s1", "ocf:test:Dummy", "params", "password=ref:store:db")
	o.must("configure", "primitive", "s2", "ocf:test:Dummy", "params", "password=ref:store:db2")
	if got := secretUsers(&o.document().Config, "db"); len(got) != 1 || got[0] != "s1" {
		t.Errorf("secretUsers() = %q", got)
	}
}

// TestSecretTyped types a password as ever. Goal: the cluster never has it in the clear, agents get it, and typing it again changes
// nothing.
func TestSecretTyped(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	value := func(name string) string {
		t.Helper()
		sec := c.now().Secret(name)
		if sec == nil {
			t.Fatalf("there is no secret %s: %+v", name, c.now().Secrets)
		}
		v, err := c.seal.Open(name, sec.For("n1"))
		if err != nil {
			t.Fatal(err)
		}
		return string(v)
	}
	clear := func() {
		t.Helper()
		data, err := c.now().Encode()
		if err != nil || strings.Contains(string(data), "hunter") {
			t.Errorf("the state of the cluster has the password in it (%v)", err)
		}
	}
	code, out, msg := c.crm("configure", "primitive", "db", "ocf:test:Dummy", "params", "password=hunter2", "port=5432")
	if code != 0 || strings.Contains(msg, "WARNING: primitive db: the value") || !strings.Contains(msg, "stored sealed, as ref:store:db.password") {
		t.Errorf("exit %d: %s%s", code, out, msg)
	}
	if out := c.must("configure", "show", "db"); !strings.Contains(out, "password=\"ref:store:db.password\"") && !strings.Contains(out, "password=ref:store:db.password") || !strings.Contains(out, "port=5432") {
		t.Errorf("the configuration is\n%s", out)
	}
	if v := value("db.password"); v != "hunter2" {
		t.Errorf("the secret is %q", v)
	}
	clear()
	before := c.now().Index
	c.must("resource", "param", "db", "set", "password", "hunter2")
	if c.now().Index != before {
		t.Error("the same password again changed something")
	}
	definition := filepath.Join(t.TempDir(), "db.crm")
	if err := os.WriteFile(definition, []byte("primitive db ocf:test:Dummy params password=hunter2 port=5432\nproperty fencing-enabled=false\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out := c.must("plan", definition); !strings.Contains(out, "Nothing to change") {
		t.Errorf("plan of what is there: %s", out)
	}
	c.must("resource", "param", "db", "set", "password", "hunter3")
	if v := value("db.password"); v != "hunter3" {
		t.Errorf("the new secret is %q", v)
	}
	clear()
	// A template, the operation of a resource, and a secret that others use, too.
	c.must("configure", "primitive", "other", "ocf:test:Dummy", "params", "password=ref:store:db.password")
	c.must("resource", "param", "db", "set", "password", "hunter4")
	if v, w := value("db.password"), value("db.password-2"); v != "hunter3" || w != "hunter4" {
		t.Errorf("the secret of two is %q, the new one %q", v, w)
	}
	clear()
}
