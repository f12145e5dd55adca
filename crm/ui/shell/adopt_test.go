package shell

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

func TestSecretAdopt(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	// As an earlier release stored it.
	c.apply(&command.Entry{Kind: command.KindConfig, Actor: "uid:0", Config: &command.Config{Force: true, Changes: []cib.Change{{Kind: cib.KindResource, ID: "db",
		Object: &cib.Object{Resource: &cib.Resource{Kind: cib.Primitive, ID: "db", Class: "ocf", Provider: "test", Type: "Dummy", Params: []cib.AttributeSet{{ID: "db-instance_attributes",
			Pairs: []cib.NVPair{{ID: "p1", Name: "password", Value: "hunter2"}, {ID: "p2", Name: "port", Value: "5432"}}}}}}}}}})
	if code, out, msg := c.crm("secret", "adopt"); code != 1 || !strings.Contains(out, "password") || strings.Contains(out+msg, "hunter2") {
		t.Errorf("adopt without an answer: exit %d, %s%s", code, out, msg)
	}
	c.must("secret", "adopt", "--yes")
	if out := c.must("configure", "show"); !strings.Contains(out, `password="ref:store:db.password"`) && !strings.Contains(out, "password=ref:store:db.password") || strings.Contains(out, "hunter2") || !strings.Contains(out, "port=5432") {
		t.Errorf("the configuration is\n%s", out)
	}
	if value, err := c.seal.Open("db.password", c.now().Secret("db.password").For("n1")); err != nil || string(value) != "hunter2" {
		t.Errorf("the secret is %q, %v", value, err)
	}
	if out := c.must("secret", "adopt"); !strings.Contains(out, "no password or key stands") {
		t.Errorf("a second time: %s", out)
	}
}

// privatePlaces has a value that its agent marks private in each place from which a parameter reaches an agent.
const privatePlaces = `rsc_template safe ocf:test:Safe params pin=CANARY1
primitive child @safe params pin=CANARY2 port=5432 op monitor interval=10 op_params pin=CANARY3
primitive member @safe
group g member params pin=CANARY4
primitive inner ocf:test:Safe
group h inner
clone c h params pin=CANARY5
primitive lender ocf:test:Dummy params $id=lent pin=CANARY6
primitive borrower ocf:test:Safe params $id-ref=lent
property fencing-enabled=false
`

// A private parameter is sealed wherever it is typed; where it stands from before, it is masked, named by lint, and adopted.
func TestSecret_EachPlace(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "all.crm")
	if err := os.WriteFile(file, []byte(privatePlaces), 0o600); err != nil {
		t.Fatal(err)
	}
	sealed := func(c *cluster) {
		t.Helper()
		if out := c.must("configure", "show"); strings.Contains(out, "CANARY") || !strings.Contains(out, "port=5432") || len(c.now().Secrets) != 6 {
			t.Errorf("%d secrets are stored, want 6:\n%s", len(c.now().Secrets), out)
		}
	}
	c := newCluster(t)
	c.must("-F", "configure", "load", "update", file)
	sealed(c)

	o := newOffline(t)
	o.must("-F", "configure", "load", "update", file)
	o.must("-F", "configure", "primitive", "unknown", "ocf:test:Nothing", "params", "pin=UNSEALED1")
	o.must("-F", "configure", "rsc_defaults", "password=UNSEALED2")
	c = newCluster(t)
	changes := slices.DeleteFunc(cib.Diff(&cib.Document{}, o.document()), func(x cib.Change) bool { return x.Kind != cib.KindResource && x.Kind != cib.KindResourceDefaults })
	c.apply(&command.Entry{Kind: command.KindConfig, Actor: "uid:0", Config: &command.Config{Force: true, Changes: changes}})
	if _, out, _ := c.crm("lint"); strings.Count(out, "stands in the configuration") != 7 {
		t.Errorf("lint does not name six parameters and the default:\n%s", out)
	}
	report := filepath.Join(t.TempDir(), "report")
	c.must("report", "-d", report)
	files, _ := filepath.Glob(filepath.Join(report, "*"))
	for _, name := range files {
		if text, err := os.ReadFile(name); err != nil || bytes.Contains(text, []byte("CANARY")) || bytes.Contains(text, []byte("UNSEALED")) {
			t.Errorf("%s of the report has a secret (%v)", filepath.Base(name), err)
		}
	}
	if _, _, out := c.crm("secret", "adopt", "--yes"); !strings.Contains(out, "cannot be sealed") {
		t.Errorf("adopt does not name the default:\n%s", out)
	}
	sealed(c)
}

// A password of an operation does not replace the stored one of its resource.
func TestSecret_TwoOfOneName(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must("configure", "primitive", "db", "ocf:test:Dummy", "params", "password=first")
	file := filepath.Join(t.TempDir(), "db.crm")
	if err := os.WriteFile(file, []byte("primitive db ocf:test:Dummy params password=ref:store:db.password op monitor interval=10 op_params password=second\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.must("-F", "configure", "load", "update", file)
	if value, err := c.seal.Open("db.password", c.now().Secret("db.password").For("n1")); err != nil || string(value) != "first" {
		t.Errorf("the secret is %q, %v", value, err)
	}
}
