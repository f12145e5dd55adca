package backup

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// fromBackup ends the name of a file of a backup where the machine has another one already.
const fromBackup = ".from-backup"

// RestoreFiles writes the files that a backup has for a node and this machine does not have, and returns their paths.
func (m *Machine) RestoreFiles(b *Content, node string) (written []string, err error) {
	for name, data := range b.FilesOf(node) {
		path := filepath.Join(m.Etc, name)
		mode := fs.FileMode(0o644)
		switch {
		case strings.HasPrefix(name, "secrets/"):
			mode = 0o600
		case strings.HasPrefix(name, DataPrograms):
			mode = 0o755
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return written, err
		}
		f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
		if errors.Is(err, fs.ErrExist) {
			if now, err := os.ReadFile(path); err == nil && !bytes.Equal(now, data) {
				if err := os.WriteFile(path+fromBackup, data, 0o600); err != nil {
					return written, err
				}
				m.warn("%s stays as it is, and services start with it: that of the backup is now in %s", path, path+fromBackup)
			}
			continue
		}
		if err != nil {
			return written, err
		}
		_, err = f.Write(data)
		if err = errors.Join(err, f.Close()); err != nil {
			return written, err
		}
		written = append(written, path)
	}
	return written, nil
}

// For returns the configuration of the backup for a running cluster that has the configuration now.
func (t *Trial) For(now *cib.Document) *cib.Document {
	file := t.Document.Clone()
	file.Config.Nodes = slices.DeleteFunc(file.Config.Nodes, func(n cib.Node) bool {
		// A node that has left since does not come back by this.
		return command.FullNode(&n) && !slices.ContainsFunc(now.Config.Nodes, func(x cib.Node) bool { return x.Name == n.Name })
	})
	for i := range file.Config.Nodes {
		file.Config.Nodes[i].Links = nil // machines have the addresses that they have
	}
	return file
}

// RestoreSecrets stores the secrets of a backup that the cluster does not have, and returns their names.
func (m *Machine) RestoreSecrets(ctx context.Context, cl *client.Client, b *Content) (stored []string, err error) {
	if len(b.Secrets) == 0 {
		return stored, nil
	}
	limited, cancel := context.WithTimeout(ctx, editor.KeyTimeout)
	defer cancel()
	st, err := cl.State(limited, false)
	for err != nil && limited.Err() == nil { // a cluster that was just made elects its leader
		select {
		case <-limited.Done():
		case <-time.After(100 * time.Millisecond):
		}
		st, err = cl.State(limited, false)
	}
	if err != nil {
		return stored, err
	}
	for _, sec := range b.Secrets {
		if slices.ContainsFunc(st.Secrets, func(x command.Secret) bool { return x.Name == sec.Name }) {
			continue
		}
		nodes := slices.DeleteFunc(slices.Clone(sec.Nodes), func(n string) bool { return st.Member(n) == nil })
		if len(sec.Nodes) > 0 && len(nodes) < len(sec.Nodes) {
			m.warn("the secret %s is for %s, which are not all there: restore again when they have joined", sec.Name, strings.Join(sec.Nodes, ", "))
			continue
		}
		if st, err = editor.AwaitKeys(ctx, cl, st, nodes); err != nil {
			return stored, err
		}
		set, err := editor.SealSecret(st, sec.Name, nodes, sec.Value)
		if err != nil {
			return stored, err
		}
		if _, err := cl.Propose(ctx, &command.Entry{Kind: command.KindSecretSet, SecretSet: set}); err != nil {
			return stored, err
		}
		stored = append(stored, sec.Name)
	}
	return stored, nil
}
