package shell

import (
	"bytes"
	"crypto/ed25519"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/ui/compat"
)

// A byte that was changed in an installed file, or in the list itself, must be named.
func TestVersion_Verify(t *testing.T) {
	dir := t.TempDir()
	file := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	tool := file("tool", []byte("tool"))
	sum, err := fileSum(tool)
	if err != nil {
		t.Fatal(err)
	}
	public, private, err := ed25519.GenerateKey(bytes.NewReader(make([]byte, 64)))
	if err != nil {
		t.Fatal(err)
	}
	list := []byte(sum + "  " + tool + "\n")
	manifest := file("SHA256SUMS", list)
	file("SHA256SUMS.sig", ed25519.Sign(private, list))
	key := file("key", pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: append([]byte("\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00"), public...)}))
	run := func(args ...string) (int, string) {
		var out bytes.Buffer
		code := Run(t.Context(), Config{In: strings.NewReader(""), Out: &out, Err: &out}, append([]string{"version"}, args...))
		return code, out.String()
	}
	check := func(what string, code int, want string, args ...string) {
		t.Helper()
		if got, text := run(args...); got != code || !strings.Contains(text, want) {
			t.Errorf("%s: code %d, %q; want %d and %q", what, got, text, code, want)
		}
	}
	check("plain", 0, "Quorate ")
	check("intact", 0, "All 1 file are as they were installed", "--manifest", manifest, "--key", key)
	check("no key", 1, "is no public Ed25519 key", "--manifest", manifest, "--key", tool)
	file("tool", []byte("tooL"))
	check("changed file", 1, tool+" was changed", "--manifest", manifest)
	file("SHA256SUMS", []byte(strings.Replace(string(list), "a", "b", 1)))
	check("changed list", 1, "is not the signature of the list", "--manifest", manifest, "--key", key)
	tools := filepath.Join(dir, "libexec", "quorate")
	if err := os.MkdirAll(tools, 0o700); err != nil {
		t.Fatal(err)
	}
	program := file("libexec/quorate/crm", []byte("tool"))
	file("SHA256SUMS", []byte(sum+"  "+program+"\n"))
	for _, name := range compat.Names() {
		if name != "crm_node" {
			if err := os.Symlink(program, filepath.Join(tools, name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := os.Mkdir(filepath.Join(tools, "crm_node"), 0o700); err != nil {
		t.Fatal(err)
	}
	check("a tool is missing", 1, "crm_node is no link to crm", "--manifest", manifest)
	check("wrong switch", 1, "is too much", "--nonsense")
}
