package arbiter

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/quorate/quorate/crm/base/atomicfile"
	"github.com/quorate/quorate/membership/tiebreak"
)

// Folder is where an arbiter keeps its files:
//
//	key              its private key
//	NAME.admitted    the public key of a cluster
//	KEY.claims       the record of the cluster with that public key
//
// The server reads them for each request, so Admit and Revoke take effect while it runs.
type Folder string

// Record is all that an arbiter knows of a cluster.
type Record struct {
	// Cluster is the id of the cluster that used the token first. No other one may use it.
	Cluster string    `json:"cluster"`
	Seen    time.Time `json:"seen"`
	Claim   Claim     `json:"claim"`
	Trial   Claim     `json:"trial"`
}

// Claim is the newest claim of a cluster. Its holder is "" if there was none.
type Claim struct {
	Lineage string `json:"lineage"`
	Round   uint64 `json:"round"`
	Holder  string `json:"holder"`
}

// take applies a claim, and returns the answer to it.
func (c *Claim) take(key tiebreak.Key, holder string) string {
	switch {
	case c.Holder == "" || key.Round > c.Round:
		if holder != "" {
			*c = Claim{key.Lineage, key.Round, holder}
		}
		return holder
	case key.Round == c.Round && key.Lineage == c.Lineage:
		return c.Holder
	}
	return tiebreak.Superseded(c.Round)
}

const admittedSuffix = ".admitted"

var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

func (f Folder) path(name string) string { return filepath.Join(string(f), name) }

func (f Folder) recordPath(key ed25519.PublicKey) string {
	return f.path(hex.EncodeToString(key) + ".claims")
}

// readKey reads a file with a public key or the seed of a private one, which have the same size.
func (f Folder) readKey(name string) ([]byte, error) {
	data, err := os.ReadFile(f.path(name))
	if err == nil && len(data) != ed25519.SeedSize {
		err = fmt.Errorf("%s has %d bytes, and a key has %d", f.path(name), len(data), ed25519.SeedSize)
	}
	return data, err
}

// key reads the arbiter's key; with create it makes one if there is none.
func (f Folder) key(create bool) (ed25519.PrivateKey, error) {
	seed, err := f.readKey("key")
	if errors.Is(err, fs.ErrNotExist) {
		if !create {
			return nil, fmt.Errorf("no arbiter has run with the folder %s: start it first", f)
		}
		seed = make([]byte, ed25519.SeedSize)
		if _, err = rand.Read(seed); err == nil {
			err = atomicfile.WriteDurably(f.path("key"), 0o600, seed)
		}
	}
	if err != nil {
		return nil, err
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

// admitted returns the public key that was admitted under a name.
func (f Folder) admitted(name string) (ed25519.PublicKey, error) {
	if !validName.MatchString(name) {
		return nil, fmt.Errorf("%q cannot be the name of a cluster: it takes 1 to 64 letters, digits, dots, dashes and underscores", name)
	}
	return f.readKey(name + admittedSuffix)
}

// Admit lets one cluster use the arbiter, and returns its token. That is not kept here.
func (f Folder) Admit(name string) (string, error) {
	own, err := f.key(false)
	if err != nil {
		return "", err
	}
	if _, err := f.admitted(name); err == nil {
		return "", fmt.Errorf("%s is admitted already: choose another name, or revoke it first", name)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return "", err
	}
	// Root admits, and the server runs as another user.
	if err := atomicfile.WriteDurably(f.path(name+admittedSuffix), 0o644, public); err != nil {
		return "", err
	}
	return token{arbiter: ed25519.PublicKey(own[ed25519.SeedSize:]), key: private, name: name}.encode(), nil
}

// Revoke ends the token of a cluster, and removes its record.
func (f Folder) Revoke(name string) error {
	key, err := f.admitted(name)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("no cluster is admitted as %s", name)
	}
	if err != nil {
		return err
	}
	if err := os.Remove(f.path(name + admittedSuffix)); err != nil {
		return err
	}
	// A crash must not bring the token back without its claims.
	dir, err := os.Open(string(f))
	if err != nil {
		return err
	}
	if err := errors.Join(dir.Sync(), dir.Close()); err != nil {
		return err
	}
	return os.RemoveAll(f.recordPath(key))
}

// List returns the records of the admitted clusters, by name.
func (f Folder) List() (map[string]Record, error) {
	entries, err := os.ReadDir(string(f))
	if err != nil {
		return nil, err
	}
	records := map[string]Record{}
	for _, e := range entries {
		if filepath.Ext(e.Name()) != admittedSuffix {
			continue
		}
		name := e.Name()[:len(e.Name())-len(admittedSuffix)]
		key, err := f.admitted(name)
		if err == nil {
			records[name], err = f.record(key)
		}
		if err != nil {
			return nil, err
		}
	}
	return records, nil
}

func (f Folder) record(key ed25519.PublicKey) (r Record, err error) {
	data, err := os.ReadFile(f.recordPath(key))
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(data, &r); err != nil {
		return r, fmt.Errorf("%s is damaged, so the cluster needs a new token: %w", f.recordPath(key), err)
	}
	return r, nil
}

func (f Folder) store(key ed25519.PublicKey, r *Record) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return atomicfile.WriteDurably(f.recordPath(key), 0o600, data)
}
