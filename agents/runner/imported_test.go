package runner

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Pacemaker's user may own the folders above that of cibsecret. It must not be able to lead a reference elsewhere.
func TestSecrets_Imported(t *testing.T) {
	t.Parallel()
	base, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	secretFile(t, base+"/pacemaker/secrets/db/passwd", "word\n", 0o600)
	secretFile(t, base+"/pacemaker/secrets/db/open", "word\n", 0o644)
	if err := os.Chmod(base+"/pacemaker", 0o770); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("pacemaker", base+"/link"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ folder, file, want string }{
		{"/pacemaker/secrets", "/db/passwd", ""},
		{"/pacemaker/secrets", "/db/open", "lets others read it"},
		{"/pacemaker", "/secrets/db/passwd", "lets others change it"},
		{"/link/secrets", "/db/passwd", "link: not a directory"},
	} {
		s, err := NewSecrets(SecretsConfig{Imported: base + c.folder})
		if err != nil {
			t.Fatal(err)
		}
		value, err := s.file(base + c.folder + c.file)
		if c.want == "" && value != "word" || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s%s = %q, %v; want an error with %q", c.folder, c.file, value, err, c.want)
		}
	}
}
