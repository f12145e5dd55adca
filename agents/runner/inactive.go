package runner

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// inactiveFile has a line for each resource that was seen inactive since the boot. The name cannot be that of a resource.
const inactiveFile = ".inactive"

// seenInactive reports whether an agent has stopped the resource, or has not found it, since the boot.
func (s *Started) seenInactive(resource string) bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.inactive[resource]
}

// noteInactive remembers that for this runner and the next one. The caller holds mu. A line that cannot be written only makes the
// next runner more careful.
func (s *Started) noteInactive(resource string) {
	if s.inactive[resource] {
		return
	}
	s.inactive[resource] = true
	f, err := os.OpenFile(filepath.Join(s.cfg.Dir, inactiveFile), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return
	}
	_, _ = f.WriteString(resource + "\n")
	_ = f.Close()
}

// loadInactive reads what earlier runners of this boot have noted. A line without its end may be the beginning of another name.
func (s *Started) loadInactive() error {
	data, err := os.ReadFile(filepath.Join(s.cfg.Dir, inactiveFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for line := range strings.Lines(string(data)) {
		if name, whole := strings.CutSuffix(line, "\n"); whole {
			s.inactive[name] = true
		}
	}
	return err
}
