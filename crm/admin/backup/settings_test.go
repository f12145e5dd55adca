package backup

import (
	"archive/tar"
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/crm/base/memcap"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
)

// Each node gets its own settings back, and what all nodes confined is not run as root by one that has none.
func TestSettings(t *testing.T) {
	const web, db = "[[profile]]\nname = \"web\"\nresources = [\"web-*\"]\n", "[[profile]]\nname = \"db\"\nresources = [\"db\"]\n"
	doc := &cib.Document{}
	cib.SetValue(&doc.Config, &doc.Config.Properties, cib.BootstrapSet, "fencing-enabled", "false")
	for i, name := range []string{"a", "b", "c", "w"} {
		doc.Config.Nodes = append(doc.Config.Nodes, cib.Node{ID: fmt.Sprint(i + 1), Name: name, Witness: name == "w",
			Links: []cib.NodeLink{{Link: "lan", Address: fmt.Sprint("10.0.0.", i+1)}, {Link: "san", Address: fmt.Sprint("10.1.0.", i+1)}}})
	}
	for _, id := range []string{"web-1", "db", "mail"} {
		doc.Config.Resources = append(doc.Config.Resources, &cib.Resource{ID: id, Class: "ocf", Provider: "heartbeat", Type: "Dummy"})
	}
	made := &Content{Manifest: Manifest{Cluster: "t", ID: "x", Node: "a"}, Configuration: cibxml.Write(doc, cibxml.Options{NoStatus: true}),
		Etc:      map[string][]byte{settingsFile: []byte(web + db), "secrets/pw": []byte("x")},
		Settings: map[string]map[string][]byte{"b": {settingsFile: []byte(web)}, "w": nil}}
	id := identity(t)
	var file bytes.Buffer
	if err := Write(&file, made, ed25519.NewKeyFromSeed(make([]byte, 32)), id.Recipient()); err != nil {
		t.Fatal(err)
	}
	b, err := Read(&file, id)
	if err != nil {
		t.Fatal(err)
	}
	for node, want := range map[string]string{"a": web + db, "b": web, "c": web + db, "w": ""} {
		if files := b.FilesOf(node); string(files[settingsFile]) != want || files["secrets/pw"] == nil {
			t.Errorf("FilesOf(%s) = %q", node, files)
		}
	}
	trial, err := Try(b, time.Unix(1700000000, 0))
	if err != nil {
		t.Fatal(err)
	}
	text, confined, err := trial.Confined(b)
	if err != nil || fmt.Sprint(confined) != "[web-1]" || strings.Count(string(text), `name="agent-profile" value="web"`) != 1 {
		t.Errorf("Confined() = %v, %v:\n%s", confined, err, text)
	}
	if got := strings.Join(trial.NotIn(b), "\n"); strings.Count(got, "the settings of") != 1 || !strings.Contains(got, "the settings of c") || !strings.Contains(got, "the audit log") {
		t.Errorf("NotIn() = %s", got)
	}
	if got := trial.JoinOptions("w"); got != "--node w --link lan=10.0.0.4 --link san=10.1.0.4 --witness" {
		t.Errorf("JoinOptions() = %s", got)
	}
}

func TestAuditLog(t *testing.T) {
	m, id, dir := &Machine{Var: t.TempDir()}, identity(t), t.TempDir()
	for _, name := range []string{"runner/audit/audit-1.jsonl", "runner/audit/lock", "runner/audit.key", "node/audit-copies/2-000001/audit-1.jsonl"} {
		path := filepath.Join(m.Var, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("{}\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("../../runner/audit.key", filepath.Join(m.Var, "node/audit-copies/key.jsonl")); err != nil {
		t.Fatal(err)
	}
	b := &Content{Manifest: Manifest{Node: "a"}}
	if err := m.takeAudit(t.Context(), &Order{Recipients: []age.Recipient{id.Recipient()}}, b, filepath.Join(dir, "t-1.age")); err != nil {
		t.Fatal(err)
	}
	var packed bytes.Buffer
	if err := GiveData(&packed, fromFolder, filepath.Join(dir, b.Data[0].File), &b.Data[0], []age.Identity{id}); err != nil {
		t.Fatal(err)
	}
	var names []string
	files := tar.NewReader(&packed)
	for h, err := files.Next(); err == nil; h, err = files.Next() {
		names = append(names, h.Name)
	}
	if got := strings.Join(names, " "); got != "a/audit-1.jsonl copies/2-000001/audit-1.jsonl" || b.Data[0].Bytes != 6 {
		t.Errorf("it has %s, %d bytes", got, b.Data[0].Bytes)
	}
}

// A file that says it is too large is refused before any of it is read.
func TestRead_TooLarge(t *testing.T) {
	if memcap.Rerun(t, 1024) {
		return
	}
	id := identity(t)
	var file bytes.Buffer
	sealed, err := age.Encrypt(&file, id.Recipient())
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(tar.NewWriter(sealed).WriteHeader(&tar.Header{Name: fileConfiguration, Size: 1 << 40}), sealed.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(&file, id); err == nil || !strings.Contains(err.Error(), "larger than 256 MiB") {
		t.Errorf("Read() = %v", err)
	}
}
