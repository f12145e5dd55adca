package daemon

import (
	"bytes"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/agents/bundle"
	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/crm/base/atomicfile"
)

const (
	// systemTools is where the tools are looked for when nothing says otherwise.
	systemTools = "/usr/sbin"
	// crmPackage is the import path that a crm of ours was built from. A program of that name may be crmsh.
	crmPackage = "github.com/quorate/quorate/cmd/crm"
)

// installedTools is where an installation has the tools that agents call (cmd/packaging/install.sh).
func installedTools() string {
	if dir := filepath.Join(filepath.Dir(programDir()), "libexec", "quorate"); hasTools(dir) {
		return dir
	}
	return systemTools
}

// fallbackAgents names the folder with Quorate's own agents (agents/fallback), which lies beside crm. A folder that others could replace is left
// out, since it would turn each agent that is not installed into one that is refused.
func fallbackAgents(owner subprocess.Owner) []string {
	for _, beside := range []string{programDir(), installedTools()} {
		dir := filepath.Join(beside, "resource.d")
		if _, err := os.Stat(dir); err == nil && owner.CheckAbove(dir) == nil {
			return []string{dir}
		}
	}
	return nil
}

// programDir is the folder of this program.
func programDir() string {
	self, _ := os.Executable() // without /proc it is "", and nothing is found there
	return filepath.Dir(self)
}

func hasTools(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "crm_attribute"))
	return err == nil
}

// provideTools returns the folder in which agents find crm under the names of Pacemaker's tools. "go install" leaves
// crm beside quorated and none of these names, so the daemon makes them in a folder of its own. It takes a copy of crm,
// because agents that run as other users may not reach the original. With an error the folder lacks the tools.
func provideTools(p Paths, configured string, launcher *subprocess.Launcher) (string, error) {
	if inContainer() {
		return bundle.ToolDir, linkNames(bundle.ToolDir, launcher)
	}
	source := configured
	if configured == systemTools {
		source = programDir()
	} else if hasTools(configured) {
		return configured, nil
	}
	crm := filepath.Join(source, "crm")
	if info, err := buildinfo.ReadFile(crm); err != nil || info.Path != crmPackage {
		if hasTools(configured) {
			return configured, nil
		}
		return configured, fmt.Errorf("%s has no crm_attribute, and %s is not Quorate's crm: put crm there, or set tool-dir", configured, crm)
	}
	dir := filepath.Join(p.Var, "tools")
	if err := linkTools(crm, dir, launcher); err != nil {
		return configured, fmt.Errorf("make the tools' names in %s: %w", dir, err)
	}
	return dir, nil
}

// linkTools copies crm into a folder, with its other names.
func linkTools(crm, dir string, launcher *subprocess.Launcher) error {
	program, err := os.ReadFile(crm)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := os.Chmod(dir, 0o755); err != nil { // whatever the umask was
		return err
	}
	copied := filepath.Join(dir, "crm")
	if old, _ := os.ReadFile(copied); !bytes.Equal(old, program) {
		if err := atomicfile.WriteDurably(copied, 0o755, program); err != nil {
			return err
		}
	}
	return linkNames(dir, launcher)
}

// linkNames has the crm in a folder make its other names there: only crm knows them.
func linkNames(dir string, launcher *subprocess.Launcher) error {
	crm := filepath.Join(dir, "crm")
	child, err := launcher.StartChild(subprocess.ChildSpec{Path: crm, Args: []string{"--link-tools", dir}})
	if err != nil {
		return err
	}
	if exit, _, err := child.Wait(); err != nil || exit != 0 {
		return errors.Join(fmt.Errorf("%s ended with %d: is it of the same version as quorated?", crm, exit), err)
	}
	return nil
}
