package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/crm/ui/compat"
)

// linkTools makes the names of the tools in a folder that has crm. The daemon asks for that where nothing has installed
// them. Names that are there stay, since agents may be calling them.
func linkTools(dir string) error {
	for _, name := range compat.Names() {
		if err := os.Symlink("crm", filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}
