package backup

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"reflect"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
)

func identity(t *testing.T) *age.X25519Identity {
	t.Helper()
	id, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func TestBackup(t *testing.T) {
	t.Parallel()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	mine, other := identity(t), identity(t)
	c := &Content{Manifest: Manifest{Time: time.Unix(1e9, 0).UTC(), Cluster: "web", Node: "alpha", Revision: 7, Audit: map[string]Head{"alpha": {3, "ab"}}},
		Configuration: []byte("<cib/>"), Secrets: []Secret{{Name: "db", Value: []byte("hunter2")}}, Etc: map[string][]byte{"quorated.toml": []byte("x = 1"), "secrets/a": {}}}
	var buf bytes.Buffer
	if err := Write(&buf, c, key, mine.Recipient()); err != nil {
		t.Fatal(err)
	}
	text := buf.Bytes()
	got, err := Read(bytes.NewReader(text), other, mine)
	if err != nil || !reflect.DeepEqual(got, c) {
		t.Fatalf("Read() = %+v, %v, want what was written: %+v", got, err, c)
	}
	for _, secret := range []string{"hunter2", "quorated", "alpha", "cib"} {
		if bytes.Contains(text, []byte(secret)) {
			t.Errorf("%q can be read without a key", secret)
		}
	}
	if _, err := Read(bytes.NewReader(text), other); err == nil || !strings.Contains(err.Error(), "other recipients") {
		t.Errorf("with another key: %v", err)
	}
	if err := Write(&buf, c, key); err == nil {
		t.Error("a backup for nobody was written")
	}
	// Any changed byte, and any end that is missing.
	for i := 0; i < len(text); i += 1 + len(text)/400 {
		bad := bytes.Clone(text)
		bad[i] ^= 1
		if _, err := Read(bytes.NewReader(bad), mine); err == nil {
			t.Fatalf("a backup with byte %d of %d changed was taken", i, len(text))
		}
		if _, err := Read(bytes.NewReader(text[:i]), mine); err == nil {
			t.Fatalf("a backup of %d of %d bytes was taken", i, len(text))
		}
	}
}

// Who knows the recipient can encrypt to it, but not sign.
func TestRead_Forged(t *testing.T) {
	t.Parallel()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	manifest := func(change string) map[string][]byte {
		text := `{"format":"quorate backup 1","files":{"configuration.xml":"` + sum([]byte("<cib/>")) + `","secrets.json":"` + sum([]byte("[]")) + `"},"signer":"` + hexKey(key) + `"}`
		files := map[string][]byte{fileManifest: []byte(text), fileSignature: ed25519.Sign(key, signed([]byte(text))), fileConfiguration: []byte("<cib/>"), fileSecrets: []byte("[]")}
		if name, value, ok := strings.Cut(change, "="); ok {
			files[name] = []byte(value)
		}
		return files
	}
	if _, err := check(manifest("")); err != nil {
		t.Fatal(err)
	}
	for change, want := range map[string]string{
		"configuration.xml=<cib>x</cib>": "not as it was signed", "secrets.json=[ ]": "not as it was signed", "etc/../x=y": "not signed", "manifest.sig=x": "signature",
		`manifest.json={"format":"quorate backup 2"}`: "format", `manifest.json={"format":"quorate backup 1"}`: "signature", "manifest.json=": "manifest.json",
	} {
		if _, err := check(manifest(change)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", change, err, want)
		}
	}
}

func hexKey(key ed25519.PrivateKey) string {
	public, _ := key.Public().(ed25519.PublicKey)
	return hex.EncodeToString(public)
}

// A service whose secret is for one node does not come back when that is lost, whether the backup has the secret or not.
func TestTry_SecretOfOneNode(t *testing.T) {
	t.Parallel()
	config := []byte(`<cib validate-with="pacemaker-3.9"><configuration><crm_config><cluster_property_set id="o"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes><resources><primitive id="db" class="ocf" provider="x" type="y"><instance_attributes id="p">
<nvpair id="p1" name="password" value="ref:store:pw"/><nvpair id="p2" name="ip" value="ref:dns:db"/></instance_attributes></primitive></resources><constraints/></configuration></cib>`)
	for _, c := range []*Content{{Secrets: []Secret{{Name: "pw", Nodes: []string{"b"}}}}, {Manifest: Manifest{MissingFor: map[string][]string{"pw": {"b"}}}}} {
		c.ID, c.Cluster, c.Configuration = "x", "web", config
		got, err := Try(c, time.Unix(1e9, 0))
		if err != nil {
			t.Fatal(err)
		}
		if len(got.Losses[0].Gone) != 0 || len(got.Losses[1].Gone) != 1 || strings.Contains(strings.Join(got.Warnings, " "), "ref:dns") {
			t.Errorf("gone are %v and %v, want db with b alone; warnings: %q", got.Losses[0].Gone, got.Losses[1].Gone, got.Warnings)
		}
	}
}
