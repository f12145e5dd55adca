package daemon

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/base/atomicfile"
	"github.com/quorate/quorate/crm/node/attribute"
)

// backlogFile keeps the attribute writes that the node has accepted without the log, for the next node process of this
// boot. It is in /run, so writing it waits for no disk. The zero value keeps nothing.
type backlogFile struct {
	path  string
	owner string // names this boot and the member
}

// storedBacklog is the content of a backlogFile.
type storedBacklog struct {
	Owner  string            `cbor:"1,keyasint"`
	Writes []attribute.Write `cbor:"2,keyasint"`
}

func newBacklogFile(p Paths, member string) backlogFile {
	return backlogFile{path: filepath.Join(p.nodeRunDir(), "attributes"), owner: machineBoot() + " " + member}
}

// load returns the writes of an earlier process. Those of another boot or member do not count.
func (f backlogFile) load() ([]attribute.Write, error) {
	data, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var stored storedBacklog
	if err := cbor.Unmarshal(data, &stored); err != nil || stored.Owner != f.owner {
		return nil, err
	}
	return stored.Writes, nil
}

// store replaces the file, or removes it if there are no writes.
func (f backlogFile) store(writes []attribute.Write) error {
	if f.path == "" {
		return nil
	}
	if len(writes) == 0 {
		if err := os.Remove(f.path); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	data, err := cbor.Marshal(storedBacklog{Owner: f.owner, Writes: writes})
	if err != nil {
		return err
	}
	return atomicfile.Write(f.path, 0o600, data)
}
