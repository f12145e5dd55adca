package backup

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"filippo.io/age"

	"github.com/quorate/quorate/agents/sealed"
)

// AuditData stands for the audit log among the data beside a backup. No resource can have this name.
const AuditData = "@audit"

// takeAudit writes this node's audit log, and the copies that it keeps of other nodes' logs, beside the backup.
func (m *Machine) takeAudit(ctx context.Context, o *Order, b *Content, name string) error {
	d := Data{Resource: AuditData, Node: b.Node, File: dataFile(filepath.Base(name), AuditData)}
	r, w := io.Pipe()
	written := make(chan error, 1)
	go func() {
		var err error
		d.Bytes, err = m.packAudit(w, b.Node, o.Recipients)
		w.CloseWithError(err)
		written <- err
	}()
	sum := sha256.New()
	err := o.put(ctx, filepath.Dir(name), dataFile(filepath.Base(name), AuditData), io.TeeReader(r, sum))
	r.CloseWithError(errors.New("it was not read to its end"))
	if err = errors.Join(err, <-written); err != nil {
		return fmt.Errorf("the audit log is not in the backup: %w", err)
	}
	d.SHA256 = hex.EncodeToString(sum.Sum(nil))
	b.Data = append(b.Data, d)
	return nil
}

// packAudit writes an encrypted tar file with the folders NODE and copies, and returns the size of the logs.
func (m *Machine) packAudit(to io.Writer, node string, recipients []age.Recipient) (size int64, err error) {
	encrypted, err := sealed.Encrypt(to, recipients...)
	if err != nil {
		return 0, err
	}
	t := tar.NewWriter(encrypted)
	for _, folder := range [][2]string{{"runner/audit", node}, {"node/audit-copies", "copies"}} {
		// The node process owns the copies, and a link of its making must lead root nowhere else.
		root, err := os.OpenRoot(filepath.Join(m.Var, folder[0]))
		if errors.Is(err, fs.ErrNotExist) && folder[1] != node {
			continue
		}
		if err != nil {
			return 0, err
		}
		err = fs.WalkDir(root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
			if err != nil || !e.Type().IsRegular() || path.Ext(name) != ".jsonl" {
				return err
			}
			n, err := packFile(t, root, name, path.Join(folder[1], name))
			size += n
			return err
		})
		if err = errors.Join(err, root.Close()); err != nil {
			return 0, err
		}
	}
	return size, errors.Join(t.Close(), encrypted.Close())
}

// packFile adds a file as long as it is now: the log grows meanwhile.
func packFile(t *tar.Writer, root *os.Root, name, as string) (int64, error) {
	f, err := root.Open(name)
	if err != nil {
		return 0, err
	}
	defer func() { _ = f.Close() }() // it was only read
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	if err := t.WriteHeader(&tar.Header{Name: as, Mode: 0o600, Size: info.Size(), ModTime: info.ModTime()}); err != nil {
		return 0, err
	}
	return io.CopyN(t, f, info.Size())
}
