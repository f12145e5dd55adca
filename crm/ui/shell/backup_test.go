package shell

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/crm/admin/backup"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// backupMachine gives a cluster the folders and keys of a node, and returns what runs crm there.
func backupMachine(t *testing.T, c *cluster) (root string, key *sealed.Key, crm func(want int, args ...string) string) {
	t.Helper()
	root = t.TempDir()
	key, err := sealed.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	raw, err := key.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{"var/runner/audit.key": make([]byte, 32), "var/runner/secrets.key": raw, "etc/quorated.toml": []byte("log-level = \"warn\"\n")} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return root, key, func(want int, args ...string) string {
		t.Helper()
		var out bytes.Buffer
		code := Run(context.Background(), Config{In: strings.NewReader("hunter2"), Out: &out, Err: &out,
			Getenv: func(name string) string {
				return map[string]string{"QUORATE_SOCKET": c.socket, "QUORATE_ROOT": root}[name]
			}}, args)
		if code != want {
			t.Fatalf("crm %s: exit %d, want %d:\n%s", strings.Join(args, " "), code, want, &out)
		}
		return out.String()
	}
}

// The data of a service come beside the backup and out of it again; a service without them fails the command, and the backup is made all the same.
func TestBackup_Data(t *testing.T) {
	t.Parallel()
	c := newCluster(t).online()
	root, _, crm := backupMachine(t, c)
	identity := filepath.Join(root, "backup.key")
	text := strings.TrimSpace(crm(0, "backup", "key", identity))
	recipient, err := age.ParseX25519Recipient(text)
	if err != nil {
		t.Fatal(err)
	}
	crm(0, "configure", "primitive", "db", "ocf:test:Dummy", "meta", "backup=dump")
	if out := crm(1, "backup", "create", "--recipient", text, filepath.Join(root, "b")); !strings.Contains(out, "Restored in memory") || !strings.Contains(out, "the data of db are not in the backup: it is not active") {
		t.Errorf("not active:\n%s", out)
	}
	if without, err := backup.InFolder(filepath.Join(root, "b")); err != nil || !strings.Contains(crm(1, "backup", "verify", "--identity", identity, without[0].File), "without the data of db") {
		t.Errorf("a backup without its data passes (%v)", err)
	}
	if _, err := os.Stat(filepath.Join(root, "var", backup.VerifiedFile)); err == nil {
		t.Error("a backup without its data counts as tried")
	}
	c.mu.Lock()
	st, ed := *c.state, cib.NewEditor(c.state.Document)
	n := ed.Node("n1", "1")
	ed.Record(n, ed.History(n, "db", cib.ResourceHistory{ID: "db", Class: "ocf", Provider: "test", Type: "Dummy"}),
		cib.HistoryOp{ID: "db_last_0", Operation: "start", Key: "db_start_0", CallID: 1, TransitionKey: "1:1:0:x", TransitionMagic: "0:0;1:1:0:x"})
	st.Document, c.state = ed.Document(), &st
	c.mu.Unlock()
	var sealed bytes.Buffer
	w, err := age.Encrypt(&sealed, recipient)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte("rows\n")); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	var asked []api.DumpRequest
	c.dump = func(r api.DumpRequest) (api.DumpReply, error) {
		asked = append(asked, r)
		half := sealed.Len() / 2
		return []api.DumpReply{{ID: "7", Data: sealed.Bytes()[:half]}, {ID: "7"}, {ID: "7", Data: sealed.Bytes()[half:]}, {ID: "7", Ended: true, Bytes: 5}}[(len(asked)-1)%4], nil
	}
	dir := filepath.Join(root, "c")
	crm(0, "backup", "create", "--recipient", text, "--data-time", "5min", "--data-size", "2", dir)
	if want := (api.DumpRequest{Node: "n1", Resource: "db", Program: "dump", Most: 2 << 30, Time: 5 * time.Minute}); len(asked) != 4 || asked[0] != want || asked[3].ID != "7" {
		t.Errorf("asked %+v, want %+v first", asked, want)
	}
	throughPrograms(t, crm, identity, text)
	files, err := backup.InFolder(dir)
	if err != nil || len(files) != 1 {
		t.Fatalf("backups: %v, %v", files, err)
	}
	file := files[0].File
	data := strings.TrimSuffix(file, ".age") + ".db.data.age"
	if out := crm(0, "backup", "data", "--identity", identity, file, "db"); out != "rows\n" {
		t.Errorf("the data are %q", out)
	}
	crm(0, "backup", "verify", "--identity", identity, file)
	if out := crm(0, "backup", "restore", "--identity", identity, "--yes", file); !strings.Contains(out, "crm backup data") {
		t.Errorf("restore does not say how the data come back:\n%s", out)
	}
	// Where the backup itself cannot be written, no data stay behind.
	whole := c.dump
	none := filepath.Join(root, "d")
	c.dump = func(r api.DumpRequest) (api.DumpReply, error) {
		cluster := strings.TrimSuffix(filepath.Base(file), file[strings.LastIndexByte(file, '-'):])
		for i := range 60 {
			name := filepath.Join(none, backup.Name(cluster, time.Now().UTC().Add(time.Duration(i-50)*time.Second)))
			if err := errors.Join(os.MkdirAll(none, 0o700), os.WriteFile(name, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		return whole(r)
	}
	crm(1, "backup", "create", "--recipient", text, none)
	if left, err := filepath.Glob(filepath.Join(none, "*"+".data.age")); err != nil || len(left) > 0 {
		t.Errorf("data without a backup: %v, %v", left, err)
	}
	changed := append([]byte{}, sealed.Bytes()...)
	changed[len(changed)-1] ^= 1
	if err := os.WriteFile(data, changed, 0o600); err != nil {
		t.Fatal(err)
	}
	if out := crm(1, "backup", "verify", "--identity", identity, file); !strings.Contains(out, "the data of db:") {
		t.Errorf("a changed byte was taken:\n%s", out)
	}
	if out := crm(1, "backup", "data", "--identity", identity, file, "db"); !strings.Contains(out, "is not as it was written") {
		t.Errorf("a changed byte was given out:\n%s", out)
	}
	if err := os.Remove(data); err != nil {
		t.Fatal(err)
	}
	if out := crm(1, "backup", "verify", "--identity", identity, file); !strings.Contains(out, "is missing") {
		t.Errorf("missing data were not missed:\n%s", out)
	}
}

// A backup is made, tried, and brings back what was deleted since.
func TestBackup(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	root, key, crm := backupMachine(t, c)
	c.apply(&command.Entry{Kind: command.KindMemberUpdate, Actor: "cluster", MemberUpdate: &command.MemberUpdate{Name: "n1", Seal: key.Public()}})
	crm(0, "secret", "set", "db")
	crm(0, "configure", "primitive", "web", "ocf:test:Dummy", "params", "password=ref:store:db")
	if out := crm(1, "backup", "create"); !strings.Contains(out, "crm backup key FILE") {
		t.Errorf("without a recipient: %s", out)
	}
	identity := filepath.Join(root, "backup.key")
	recipient := strings.TrimSpace(crm(0, "backup", "key", identity))
	if err := os.WriteFile(filepath.Join(root, "etc", "backup-recipients"), []byte("\ufeff# as editors write it\r\n "+recipient+" \r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out := crm(0, "backup", "create")
	for _, want := range []string{"Restored in memory: 1 node, 1 service, 1 secret", "without n1 these do not run: web"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in:\n%s", want, out)
		}
	}
	if _, err := os.Stat(filepath.Join(root, "var", backup.VerifiedFile)); err != nil {
		t.Error(err)
	}
	words := strings.Fields(crm(0, "backup", "list"))
	file := words[len(words)-1]
	text, err := os.ReadFile(file)
	if err != nil || bytes.Contains(text, []byte("hunter2")) || bytes.Contains(text, []byte("Dummy")) {
		t.Errorf("the backup can be read without a key: %v", err)
	}
	before := crm(0, "configure", "show")
	crm(0, "configure", "delete", "web")
	crm(0, "secret", "rm", "db")
	if out := crm(1, "backup", "restore", "--identity", identity, file); !strings.Contains(out, "+ primitive web") {
		t.Errorf("restore shows no plan:\n%s", out)
	}
	out = crm(0, "backup", "restore", "--identity", identity, "--yes", file)
	if secret, applied := strings.Index(out, "Secret db is back"), strings.Index(out, "Applied"); secret < 0 || applied < secret {
		t.Errorf("the secret is not back before what refers to it:\n%s", out)
	}
	if after := crm(0, "configure", "show"); after != before {
		t.Errorf("restored:\n%s\nwant:\n%s", after, before)
	}
	if value, err := key.Open("db", c.now().Secret("db").For("n1")); err != nil || string(value) != "hunter2" {
		t.Errorf("the secret is %q, %v", value, err)
	}
	if out := crm(1, "backup", "verify", "--identity", identity, "--signer", "ab", file); !strings.Contains(out, "somebody else") {
		t.Errorf("another signer was taken:\n%s", out)
	}
	text[len(text)/2] ^= 1
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if out := crm(1, "backup", "verify", "--identity", identity, file); !strings.Contains(out, "damaged") {
		t.Errorf("a changed byte was taken:\n%s", out)
	}
}

// throughPrograms stores a backup with the data of db by one program, and gets all back by another.
func throughPrograms(t *testing.T, crm func(int, ...string) string, identity, recipient string) {
	dir := t.TempDir()
	program := func(name, text string) string {
		// By another process: a file that this one has open for writing while it forks cannot be run.
		if err := exec.Command("sh", "-c", `printf %s "$1" >"$0" && chmod 755 "$0"`, filepath.Join(dir, name), "#!/bin/sh\ncd "+dir+"\n"+text).Run(); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	put, get := program("put", `cat >"$1"`), program("get", `[ $# = 1 ] || exec ls; exec cat "$1"`)
	crm(0, "backup", "create", "--recipient", recipient, "--program", put, "--fetch", get)
	words := strings.Fields(crm(0, "backup", "list", "--fetch", get))
	name := words[len(words)-1]
	crm(0, "backup", "verify", "--identity", identity, "--fetch", get, name)
	crm(0, "backup", "restore", "--yes", "--identity", identity, "--fetch", get, name)
	if out := crm(0, "backup", "data", "--identity", identity, "--fetch", get, name, "db"); out != "rows\n" {
		t.Errorf("fetched data: %q", out)
	}
	for want, text := range map[string]string{"store is down": "echo store is down >&2; exit 1", "not as it was written": `cat "$1"; case $1 in *.data.*) echo; esac`,
		"has changed": `cat "$1"; case $1 in *.data.*) mkdir once || echo; esac`} {
		if out := crm(1, "backup", "data", "--identity", identity, "--fetch", program("bad", text), name, "db"); !strings.Contains(out, want) || strings.Contains(out, "rows") {
			t.Errorf("want %q:\n%s", want, out)
		}
	}
	if out := crm(1, "backup", "create", "--recipient", recipient, "--program", program("cut", `head -c -1 >"$1"`), "--fetch", get); !strings.Contains(out, "cannot be read back") {
		t.Errorf("a store that loses a byte:\n%s", out)
	}
}
