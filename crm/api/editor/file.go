package editor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/base/bounded"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/xmltree"
)

// File is a CIB in a file, as XML.
type File struct {
	Path  string
	Label string // for prompts; "" = the file's name

	// Text is the content of something that can be read only once, such as standard input. If it is not nil, Path is
	// only a name, and nothing can be changed.
	Text []byte
	// View returns the part of the file's text that is loaded; nil = all of it.
	View func(text []byte) ([]byte, error)
	// Render returns the text of the file after its document has changed; nil = the document is written anew.
	Render func(text []byte, before, after *cib.Document) ([]byte, error)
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
	defer b.lock(syscall.LOCK_SH)()
	return b.load()
}

// Read returns the text of the file, decoded and as View shows it.
func (b *File) Read() ([]byte, error) {
	defer b.lock(syscall.LOCK_SH)()
	_, text, err := b.read()
	if err != nil || b.View == nil {
		return text, err
	}
	return b.View(text)
}

// read returns the bytes of the file, and their text as UTF-8.
func (b *File) read() (data, text []byte, err error) {
	if data = b.Text; data == nil {
		if st, err := os.Stat(b.Path); err != nil {
			return nil, nil, fmt.Errorf("read the CIB: %w", err)
		} else if st.Size() > maxFile {
			return nil, nil, fmt.Errorf("read the CIB: %s has %d bytes, at most %d", b.Path, st.Size(), maxFile)
		}
		if data, err = bounded.ReadFile(b.Path, maxFile); err != nil {
			return nil, nil, fmt.Errorf("read the CIB: %w", err)
		}
	}
	if text, err = cib.DecodeText(data); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", b.Path, err)
	}
	return data, text, nil
}

func (b *File) load() (*Snapshot, error) {
	data, text, err := b.read()
	if err == nil && b.View != nil {
		text, err = b.View(text)
	}
	if err != nil {
		return nil, err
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

// Commit implements Backend. The message is not kept: a CIB has no place for it.
func (b *File) Commit(_ context.Context, base *Snapshot, changes []cib.Change, opts Options) error {
	defer b.lock(syscall.LOCK_EX)()
	now, err := b.load()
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
func (b *File) Replace(_ context.Context, base *Snapshot, doc *cib.Document) error {
	defer b.lock(syscall.LOCK_EX)()
	now, err := b.load()
	if err != nil {
		return err
	}
	if !bytes.Equal(now.data, base.data) {
		return fmt.Errorf("%s was changed by somebody else meanwhile: load it again", b.Path)
	}
	if err := b.write(doc, now); err != nil {
		return err
	}
	again, err := b.load()
	if err != nil {
		return err
	}
	*base = *again
	return nil
}

// Edit changes the whole document, its head and status included, while no other writer can change it.
func (b *File) Edit(edit func(doc *cib.Document) error) error {
	defer b.lock(syscall.LOCK_EX)()
	now, err := b.load()
	if err != nil {
		return err
	}
	changed, err := b.load() // a copy that shares nothing
	if err != nil {
		return err
	}
	if err := edit(changed.Doc); err != nil {
		return err
	}
	return b.write(changed.Doc, now)
}

// Rewrite replaces the whole text of the file by what edit makes of it, while no other writer can change it.
func (b *File) Rewrite(edit func(text []byte) ([]byte, error)) error {
	defer b.lock(syscall.LOCK_EX)()
	data, text, err := b.read()
	if err != nil {
		return err
	}
	result, err := edit(text)
	if err != nil || bytes.Equal(result, text) {
		return err
	}
	return b.store(data, result)
}

// lock keeps writers away, and with LOCK_EX readers, too. A writer holds it from reading the file to writing it; else the later
// one would drop the change of the other. Where the file cannot be opened the load says why, and a file system without locks is
// used without one.
func (b *File) lock(how int) (unlock func()) {
	for {
		if st, err := os.Stat(b.Path); b.Text != nil || err != nil || !st.Mode().IsRegular() {
			return func() {} // a pipe must be opened only once
		}
		f, err := os.Open(b.Path)
		if err != nil {
			return func() {}
		}
		err = syscall.Flock(int(f.Fd()), how)
		held, heldErr := f.Stat()
		named, namedErr := os.Stat(b.Path)
		replaced := heldErr == nil && namedErr == nil && !os.SameFile(held, named) // by another program meanwhile
		if !replaced && !errors.Is(err, syscall.EINTR) {
			return func() { _ = f.Close() }
		}
		_ = f.Close()
	}
}

func (b *File) write(doc *cib.Document, now *Snapshot) error {
	if b.Render == nil || len(now.data) > xmltree.MaxSize {
		return b.store(now.data, cibxml.Write(doc, cibxml.Options{NoDeclaration: !bytes.HasPrefix(now.data, []byte("<?xml"))}))
	}
	text, err := cib.DecodeText(now.data)
	if err == nil {
		text, err = b.Render(text, now.Doc, doc)
	}
	if err != nil {
		return err
	}
	return b.store(now.data, text)
}

// store writes data into the file that holds old. It is not replaced by another file: programs such as pcs keep it open
// and read the result from there. So that a crash loses nothing, the old content lies beside it meanwhile.
func (b *File) store(old, data []byte) error {
	switch st, err := os.Stat(b.Path); {
	case bytes.Equal(old, data):
		return nil
	case b.Text != nil:
		return errors.New("a CIB from standard input is only read")
	case err != nil:
		return err
	case !st.Mode().IsRegular():
		return fmt.Errorf("%s is no regular file", b.Path)
	case cib.Packed(old):
		return fmt.Errorf("%s is compressed, and is only read: unpack a copy to change it", b.Path)
	}
	f, err := os.OpenFile(b.Path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // overwrite has synced it
	backup, err := os.CreateTemp(filepath.Dir(b.Path), "."+filepath.Base(b.Path)+".old-*")
	if err == nil { // a file may be writable in a folder that is not
		defer func() { _ = os.Remove(backup.Name()) }()
		if err := errors.Join(overwrite(backup, old), backup.Close()); err != nil {
			return fmt.Errorf("write a copy of %s: %w", b.Path, err)
		}
	}
	if err := overwrite(f, data); err != nil {
		return errors.Join(fmt.Errorf("write %s: %w", b.Path, err), overwrite(f, old))
	}
	return nil
}

// overwrite makes data the content of an open file, durably.
func overwrite(f *os.File, data []byte) error {
	if _, err := f.WriteAt(data, 0); err != nil {
		return err
	}
	if err := f.Truncate(int64(len(data))); err != nil {
		return err
	}
	return f.Sync()
}
