// Package backup writes and reads backups of a cluster: one file from which it can be made again on empty machines.
//
// A backup is a tar file, encrypted with age (https://age-encryption.org/v1) to recipients, so that
//
//	age --decrypt -i KEY FILE | tar -x
//
// reads it where this program is not at hand. For the keys of FIPS mode, agents/sealed has a form of its own. It holds, in this order:
//
//	manifest.json       what it is of, and the SHA-256 of each file that follows
//	manifest.sig        Ed25519 signature of "quorate backup 1\n" and the text of manifest.json
//	configuration.xml   the configuration as a CIB
//	secrets.json        stored secrets (ref:store:NAME), by name
//	etc/...             files of the node that made it: quorated.toml, and secrets that parameters refer to as ref:file
//	nodes/NODE/...      settings of the other nodes
//
// The data of resources are in files beside it, CLUSTER-TIME.RESOURCE.data.age, each encrypted in the same way; the manifest has their hashes.
//
// What lets a machine into the cluster is not in it: no key of a node, of the authority or of the audit log. A cluster that is made from it has new ones.
// Without an identity of a recipient nothing can be read, and what was changed, cut or put together by somebody else is refused.
package backup

import (
	"archive/tar"
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/agents/contract"
	"github.com/quorate/quorate/agents/sealed"
)

// Format is what the manifest says first.
const Format = "quorate backup 1"

// MaxSize bounds what is read of a backup. The configuration of 5,000 resources has 3 MiB.
const MaxSize = 256 << 20

// Manifest says what a backup is of.
type Manifest struct {
	Format   string    `json:"format"`
	Time     time.Time `json:"time"`
	Cluster  string    `json:"cluster"`
	ID       string    `json:"id"`   // of the cluster
	Node     string    `json:"node"` // that made it
	Version  string    `json:"version"`
	Revision uint64    `json:"revision"` // of the configuration
	// Audit has the newest record of each node's audit log that the cluster knew: number and hash.
	Audit map[string]Head `json:"audit,omitempty"`
	// Missing names stored secrets that the node could not read, as they are for others.
	Missing []string `json:"missing,omitempty"`
	// MissingFor has the nodes that each of these is for.
	MissingFor map[string][]string `json:"missing_for,omitempty"`
	// Lacks names resources whose data should be beside it, and could not be had.
	Lacks []string `json:"lacks,omitempty"`
	// Tested are the results of "crm ra test" on the node.
	Tested []contract.Report `json:"tested,omitempty"`
	// Nodes names the other nodes whose settings it has.
	Nodes []string `json:"nodes,omitempty"`
	// Data names the data of resources, which are in files of their own.
	Data   []Data            `json:"data,omitempty"`
	Files  map[string]string `json:"files"`  // SHA-256 by name
	Signer string            `json:"signer"` // public key, in hex
}

// Head is a record of an audit log.
type Head struct {
	Seq  uint64 `json:"seq"`
	Hash string `json:"hash"`
}

// Data are those of a resource, as a program wrote them where it ran. Their file is encrypted for those whom that node names as readers of backups.
type Data struct {
	Resource string `json:"resource"`
	Node     string `json:"node"`
	Program  string `json:"program"`
	File     string `json:"file"`   // its name, beside the backup
	Bytes    int64  `json:"bytes"`  // that the program wrote
	SHA256   string `json:"sha256"` // of the file
}

// Secret is a stored secret.
type Secret struct {
	Name  string   `json:"name"`
	Value []byte   `json:"value"`
	Nodes []string `json:"nodes,omitempty"` // it is for these; none = for all
}

// Content is all that a backup has.
type Content struct {
	Manifest
	Configuration []byte // CIB as XML
	Secrets       []Secret
	// Etc has files of the node by their name below /etc/quorate.
	Etc map[string][]byte
	// Settings has such files of the other nodes, by node. One without any has an entry, too.
	Settings map[string]map[string][]byte
}

// Names of the files.
const (
	fileManifest      = "manifest.json"
	fileSignature     = "manifest.sig"
	fileConfiguration = "configuration.xml"
	fileSecrets       = "secrets.json"
	etc               = "etc/"
	nodes             = "nodes/"
)

func signed(manifest []byte) []byte { return append([]byte(Format+"\n"), manifest...) }

// Write writes a backup that the recipients can read. It fills in Format, Files and Signer.
func Write(w io.Writer, c *Content, key ed25519.PrivateKey, recipients ...age.Recipient) error {
	if len(recipients) == 0 {
		return errors.New("a backup needs a recipient, who can read it")
	}
	secrets, err := json.Marshal(c.Secrets)
	if err != nil {
		return err
	}
	files := map[string][]byte{fileConfiguration: c.Configuration, fileSecrets: secrets}
	for name, data := range c.Etc {
		files[etc+name] = data
	}
	c.Nodes = slices.Sorted(maps.Keys(c.Settings))
	for node, own := range c.Settings {
		for name, data := range own {
			files[nodes+node+"/"+name] = data
		}
	}
	size := 0
	for _, data := range files {
		size += len(data)
	}
	if size > MaxSize-MaxSize/16 { // the rest is for the manifest and the headers
		return fmt.Errorf("the backup would have %d MiB, and could not be read again: at most %d", size>>20, MaxSize>>20)
	}
	public, _ := key.Public().(ed25519.PublicKey)
	c.Format, c.Signer, c.Files = Format, hex.EncodeToString(public), map[string]string{}
	for name, data := range files {
		c.Files[name] = sum(data)
	}
	manifest, err := json.MarshalIndent(&c.Manifest, "", "  ")
	if err != nil {
		return err
	}
	out, err := sealed.Encrypt(w, recipients...)
	if err != nil {
		return err
	}
	t := tar.NewWriter(out)
	put := func(name string, data []byte) {
		if err == nil {
			err = t.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(data)), ModTime: c.Time})
		}
		if err == nil {
			_, err = t.Write(data)
		}
	}
	put(fileManifest, manifest)
	put(fileSignature, ed25519.Sign(key, signed(manifest)))
	for _, name := range slices.Sorted(maps.Keys(files)) {
		put(name, files[name])
	}
	if err == nil {
		err = t.Close()
	}
	if err == nil {
		err = out.Close()
	}
	if err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return nil
}

func sum(data []byte) string {
	s := sha256.Sum256(data)
	return hex.EncodeToString(s[:])
}

// Read reads a whole backup, and refuses it unless each byte is as its signer wrote it. Whether the signer is to be trusted is for the caller to say.
func Read(r io.Reader, identities ...age.Identity) (*Content, error) {
	plain, err := sealed.Decrypt(r, identities...)
	var other *age.NoIdentityMatchError
	switch {
	case errors.As(err, &other):
		return nil, errors.New("the backup is for other recipients: none of the identities opens it")
	case errors.Is(err, sealed.ErrAge):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("this is no backup, or its beginning is damaged: %w", err)
	}
	files := map[string][]byte{}
	limited := &io.LimitedReader{R: plain, N: MaxSize}
	t, left := tar.NewReader(limited), int64(MaxSize)
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, damaged(limited, err)
		}
		// The holes of a sparse file are read as zeros without being in the backup, so its size is what counts.
		if left -= h.Size; left < 0 {
			return nil, fmt.Errorf("the backup is larger than %d MiB", MaxSize>>20)
		}
		data, err := io.ReadAll(t)
		if err != nil {
			return nil, damaged(limited, err)
		}
		if files[h.Name] != nil {
			return nil, fmt.Errorf("the backup has %q twice", h.Name)
		}
		files[h.Name] = append([]byte{}, data...)
	}
	if _, err := io.Copy(io.Discard, limited); err != nil { // the end is proved, too
		return nil, damaged(limited, err)
	}
	return check(files)
}

func damaged(limited *io.LimitedReader, err error) error {
	if limited.N <= 0 {
		return fmt.Errorf("the backup is larger than %d MiB", MaxSize>>20)
	}
	return fmt.Errorf("the backup is damaged or cut off: %w", err)
}

func check(files map[string][]byte) (*Content, error) {
	c := &Content{Etc: map[string][]byte{}}
	manifest, signature := files[fileManifest], files[fileSignature]
	if err := json.Unmarshal(manifest, &c.Manifest); err != nil {
		return nil, fmt.Errorf("%s of the backup: %w", fileManifest, err)
	}
	if c.Format != Format {
		return nil, fmt.Errorf("the backup has the format %q, this build knows %q", c.Format, Format)
	}
	key, err := hex.DecodeString(c.Signer)
	if err != nil || len(key) != ed25519.PublicKeySize || !ed25519.Verify(key, signed(manifest), signature) {
		return nil, errors.New("the signature of the backup is wrong")
	}
	if len(c.Nodes) > 0 {
		c.Settings = map[string]map[string][]byte{}
	}
	for _, node := range c.Nodes {
		c.Settings[node] = map[string][]byte{}
	}
	delete(files, fileManifest)
	delete(files, fileSignature)
	for _, name := range slices.Sorted(maps.Keys(c.Files)) {
		data, there := files[name]
		if !there || sum(data) != c.Files[name] {
			return nil, fmt.Errorf("%s of the backup is missing or not as it was signed", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if c.Files[name] == "" {
			return nil, fmt.Errorf("the backup has %q, which was not signed", name)
		}
		if path.Clean("/"+name) != "/"+name {
			return nil, fmt.Errorf("the backup has a file with the name %q", name)
		}
		if rest, found := strings.CutPrefix(name, etc); found {
			c.Etc[rest] = files[name]
		} else if rest, found := strings.CutPrefix(name, nodes); found {
			if node, file, found := strings.Cut(rest, "/"); found && c.Settings[node] != nil {
				c.Settings[node][file] = files[name]
			}
		}
	}
	c.Configuration = files[fileConfiguration]
	if err := json.NewDecoder(bytes.NewReader(files[fileSecrets])).Decode(&c.Secrets); err != nil {
		return nil, fmt.Errorf("%s of the backup: %w", fileSecrets, err)
	}
	return c, nil
}
