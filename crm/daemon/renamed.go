package daemon

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/crm/store/command"
)

// A node is renamed while it is stopped, and learns of it from the log. A process has one name for good: it writes the new one down and
// ends, and the next one has it from the start, also while it applies the entries from before.

// errRenamed ends a node process that has a former name.
var errRenamed = errors.New("this node was renamed: its node process starts anew")

// ownName is what this node is called from an entry of the log on.
type ownName struct {
	name  string
	index uint64
}

// nameFile stands beside the raft log, and moves with it.
func (p Paths) nameFile() string { return filepath.Join(p.logDir(), "name") }

// newestName is the name in the stored snapshot (nil = there is none), or a newer one. Without a whole file the log tells it once more.
func (p Paths) newestName(name string, snapshot *command.State) ownName {
	var kept ownName
	data, _ := os.ReadFile(p.nameFile())
	if _, err := fmt.Sscanf(string(data), "%d %q", &kept.index, &kept.name); err != nil || snapshot != nil && snapshot.Index >= kept.index {
		return ownName{name: name}
	}
	return kept
}

// check returns errRenamed when the state has a newer name for the node with that id.
func (o ownName) check(p Paths, s *command.State, id uint16) error {
	m := s.MemberByID(id)
	if m == nil || m.Name == o.name || s.Index < o.index {
		return nil
	}
	return errors.Join(fmt.Errorf("%w as %s", errRenamed, m.Name), os.WriteFile(p.nameFile(), fmt.Appendf(nil, "%d %q\n", s.Index, m.Name), 0o600))
}
