package backup

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
)

// Machine is the node on which a backup is made or restored.
type Machine struct {
	// Etc and Var are the folders of the daemon's settings and of its state.
	Etc, Var string
	// Warn is called with what goes wrong without ending the work.
	Warn func(text string)
}

func (m *Machine) warn(format string, args ...any) { m.Warn(fmt.Sprintf(format, args...)) }

// RecipientsFile lists those who can read the backups of this machine.
func (m *Machine) RecipientsFile() string { return filepath.Join(m.Etc, "backup-recipients") }

// nodeKeys reads the keys of this node's runner, which root alone can read.
func (m *Machine) nodeKeys() (sign ed25519.PrivateKey, open *sealed.Key, err error) {
	read := func(name string) []byte {
		var data []byte
		if err == nil {
			data, err = os.ReadFile(filepath.Join(m.Var, "runner", name))
		}
		return data
	}
	seed, raw := read("audit.key"), read("secrets.key")
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil, nil, admin.Failf("denied", "a backup is for root: it is signed with a key of this node, and has the stored secrets")
	case err != nil:
		return nil, nil, err
	case len(seed) != ed25519.SeedSize:
		return nil, nil, admin.Failf("bad-file", "the key of the audit log is damaged")
	}
	open, err = sealed.ParseKey(raw)
	return ed25519.NewKeyFromSeed(seed), open, err
}

// VerifiedFile has the time of the last backup that was tried, in seconds since 1970: crm metrics shows it.
const VerifiedFile = api.BackupFile

// passed notes that a backup was tried, and has all its data.
func (m *Machine) passed(b *Content) {
	stamp := filepath.Join(m.Var, VerifiedFile)
	if err := os.WriteFile(stamp, fmt.Appendf(nil, "%d\n", b.Time.Unix()), 0o644); err != nil && !errors.Is(err, fs.ErrNotExist) { // not a node: nobody looks for it
		m.warn("the time of the backup is not in the metrics: %v", err)
	}
}
