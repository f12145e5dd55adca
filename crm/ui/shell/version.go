package shell

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/ui/compat"
)

// manifestPath is where an installation has the list of its files, from the folder of the program crm.
const manifestPath = "../../share/quorate/SHA256SUMS"

func (s *Shell) cmdVersion(c *call) error {
	verify, manifest, key := false, "", ""
	for i := 0; i < len(c.args); i++ {
		name, value, given := strings.Cut(c.args[i], "=")
		if name == "--verify" && !given {
			verify = true
			continue
		}
		if name != "--key" && name != "--manifest" {
			return c.usage("%q is too much", c.args[i])
		}
		if !given {
			if i++; i == len(c.args) {
				return c.usage("%s wants a file", name)
			}
			value = c.args[i]
		}
		verify = true
		if name == "--key" {
			key = value
		} else {
			manifest = value
		}
	}
	v := versionView{Version: version.Version}
	if !c.json {
		s.printf("Quorate %s\n", v.Version)
	}
	if !verify {
		if c.json {
			return s.printJSON(v)
		}
		return nil
	}
	if manifest == "" {
		self, err := os.Executable()
		if err == nil {
			self, err = filepath.EvalSymlinks(self)
		}
		if err != nil {
			return err
		}
		manifest = filepath.Join(filepath.Dir(self), manifestPath)
	}
	text, err := os.ReadFile(manifest)
	if errors.Is(err, os.ErrNotExist) {
		return hint(fmt.Errorf("this crm was not installed: there is no %s", manifest), "\"make install\" and the packages write it")
	}
	if err != nil {
		return err
	}
	if key != "" {
		if err := checkSignature(text, manifest+".sig", key); err != nil {
			return err
		}
		v.SignedBy = key
	}
	var bad []error
	for line := range strings.Lines(string(text)) {
		want, name, ok := strings.Cut(strings.TrimSpace(line), "  ")
		if !ok || !filepath.IsAbs(name) {
			return failf("not-installed", "%s: line %q is none of sha256sum", manifest, strings.TrimSpace(line))
		}
		v.Files++
		if got, err := fileSum(name); err != nil {
			bad = append(bad, err)
		} else if got != want {
			bad = append(bad, failf("not-installed", "%s was changed: its SHA-256 is %s, installed was %s", name, got, want))
		}
		if strings.HasSuffix(name, "/libexec/quorate/crm") {
			bad = append(bad, toolsBeside(name)...)
		}
	}
	if v.Files == 0 {
		return failf("not-installed", "%s is empty", manifest)
	}
	if c.json {
		for _, err := range bad {
			v.Changed = append(v.Changed, err.Error())
		}
		if err := s.printJSON(v); err != nil {
			return err
		}
	} else if key != "" {
		s.printf("The list of files is signed by %s.\n", key)
	}
	if len(bad) > 0 {
		return coded("not-installed", &errorList{bad}, "")
	}
	if !c.json {
		s.printf("All %s are as they were installed.\n", number(v.Files, "file"))
	}
	return nil
}

// toolsBeside says which of the names under which agents call crm are missing beside it: the list of files has no links.
func toolsBeside(crm string) (missing []error) {
	self, err := os.Stat(crm)
	if err != nil {
		return nil // said already
	}
	for _, tool := range slices.Sorted(slices.Values(compat.Names())) {
		name := filepath.Join(filepath.Dir(crm), tool)
		if st, err := os.Stat(name); err != nil || !os.SameFile(self, st) {
			missing = append(missing, failf("not-installed", "%s is no link to crm: agents that call it fail", name))
		}
	}
	return missing
}

func fileSum(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", fmt.Errorf("read %s: %w", name, err)
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

// checkSignature checks the Ed25519 signature of data with a public key as "openssl pkey -pubout" writes it.
func checkSignature(data []byte, sigFile, keyFile string) error {
	text, err := bounded.ReadFile(keyFile, bounded.Small)
	if err != nil {
		return err
	}
	block, _ := pem.Decode(text)
	var key ed25519.PublicKey
	if block != nil {
		parsed, _ := x509.ParsePKIXPublicKey(block.Bytes) // nil with an error
		key, _ = parsed.(ed25519.PublicKey)
	}
	if key == nil {
		return failf("bad-file", "%s is no public Ed25519 key in PEM", keyFile)
	}
	sig, err := bounded.ReadFile(sigFile, bounded.Small)
	if err != nil {
		return failf("bad-signature", "the list of files is not signed: %w", err)
	}
	if !ed25519.Verify(key, data, sig) {
		return failf("bad-signature", "%s is not the signature of the list of files by the key in %s", sigFile, keyFile)
	}
	return nil
}
