package editor

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/base/atomicfile"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
)

// File is a CIB in a file, as XML.
type File struct {
	Path  string
	Label string // for prompts; "" = the file's name
}

var _ Backend = (*File)(nil)

// Name implements Backend.
func (b *File) Name(context.Context) string {
	if b.Label != "" {
		return b.Label
	}
	return filepath.Base(b.Path)
}

// maxFile bounds a CIB file in bytes.
const maxFile = 512 << 20

// Load implements Backend.
func (b *File) Load(context.Context) (*Snapshot, error) {
	if st, err := os.Stat(b.Path); err != nil {
		return nil, fmt.Errorf("read the CIB: %w", err)
	} else if st.Size() > maxFile {
		return nil, fmt.Errorf("read the CIB: %s has %d bytes, at most %d", b.Path, st.Size(), maxFile)
	}
	data, err := bounded.ReadFile(b.Path, cibxml.MaxSize)
	if err != nil {
		return nil, fmt.Errorf("read the CIB: %w", err)
	}
	text, err := cib.DecodeText(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", b.Path, err)
	}
	doc, _, err := cibxml.Read(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", b.Path, err)
	}
	return &Snapshot{Doc: doc, data: data}, nil
}

// configuration implements Backend.
func (b *File) configuration(ctx context.Context, _ client.Scope, _ bool) (*Snapshot, error) {
	return b.Load(ctx)
}

// Commit implements Backend. The file is replaced in one step and keeps its mode. The message is not kept: a CIB
// has no place for it.
func (b *File) Commit(ctx context.Context, base *Snapshot, changes []cib.Change, opts Options) error {
	defer b.lock()()
	now, err := b.Load(ctx)
	if err != nil {
		return err
	}
	if !bytes.Equal(now.data, base.data) && !opts.Force {
		var both []string
		if changes, both = Merge(base.Doc, now.Doc, changes); len(both) > 0 {
			return &ConflictError{both}
		}
	}
	doc, err := cib.Apply(now.Doc, changes)
	if err != nil {
		return err
	}
	out := *doc
	out.Head.Epoch++
	out.Head.NumUpdates = 0
	return b.write(&out, now)
}

// Replace writes the document as it is, its head and status included; base becomes what was written. It refuses when
// somebody changed the file since base.
func (b *File) Replace(ctx context.Context, base *Snapshot, doc *cib.Document) error {
	defer b.lock()()
	now, err := b.Load(ctx)
	if err != nil {
		return err
	}
	if !bytes.Equal(now.data, base.data) {
		return fmt.Errorf("%s was changed by somebody else meanwhile: load it again", b.Path)
	}
	if err := b.write(doc, now); err != nil {
		return err
	}
	again, err := b.Load(ctx)
	if err != nil {
		return err
	}
	*base = *again
	return nil
}

// lock keeps other writers away from reading the file to replacing it; else the later one would drop the change of the other. Where
// the file cannot be opened the load says why, and a file system without locks is written to without one.
func (b *File) lock() (unlock func()) {
	for {
		f, err := os.Open(b.Path)
		if err != nil {
			return func() {}
		}
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
		held, heldErr := f.Stat()
		named, namedErr := os.Stat(b.Path)
		replaced := heldErr == nil && namedErr == nil && !os.SameFile(held, named) // by who had the lock before
		if !replaced && err != syscall.EINTR {
			return func() { f.Close() }
		}
		f.Close()
	}
}

func (b *File) write(doc *cib.Document, now *Snapshot) error {
	if cib.Packed(now.data) {
		return fmt.Errorf("%s is compressed, and is only read: unpack a copy to change it", b.Path)
	}
	return writeFile(b.Path, cibxml.Write(doc, cibxml.Options{NoDeclaration: !bytes.HasPrefix(now.data, []byte("<?xml"))}))
}

// writeFile replaces a file in one step, with the mode that it had.
func writeFile(name string, data []byte) error {
	if target, err := filepath.EvalSymlinks(name); err == nil {
		name = target
	}
	mode := os.FileMode(0o600)
	if st, err := os.Stat(name); err == nil {
		mode = st.Mode().Perm()
		if !st.Mode().IsRegular() {
			return fmt.Errorf("%s is no regular file", name)
		}
	}
	return atomicfile.WriteDurably(name, mode, data)
}
