// Package examples holds the files that the demo needs, so that it runs without a checkout, as after "go install".
package examples

import (
	"embed"
	"io/fs"
	"os"
	"path/filepath"
)

//go:embed demo.toml agents
var demo embed.FS

// WriteDemo writes demo.toml and the agents below dir. Only their owner can use them, whatever the umask is:
// the daemon refuses an agent that somebody else could change.
func WriteDemo(dir string) error {
	return fs.WalkDir(demo, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		path := filepath.Join(dir, name)
		if entry.IsDir() {
			return os.MkdirAll(path, 0o700)
		}
		data, err := demo.ReadFile(name)
		if err != nil {
			return err
		}
		return os.WriteFile(path, data, 0o700)
	})
}
