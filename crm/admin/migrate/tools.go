package migrate

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
)

// DRBD's handlers, some agents, and scripts call the tools in /usr/sbin, and must reach the manager in charge. So a move
// puts Pacemaker's tools aside and makes their names links through one further link, which a handover switches at once.
// cmd/packaging/postinstall-tools.sh and preremove.sh know these paths, too.
const (
	asideDir = "/usr/lib/quorate/pacemaker"
	// inCharge leads to asideDir, or to Quorate's tools.
	inCharge = "/usr/lib/quorate/tools"
)

// divertedName matches the tools that are switched. The units of Pacemaker and corosync need the others.
var divertedName = regexp.MustCompile(`^(crm_[a-z]+|crmadmin|cibadmin|attrd_updater|stonith_admin)$`)

// tool is the path of one of Pacemaker's own tools.
func tool(name string) string {
	if _, err := os.Stat(filepath.Join(asideDir, name)); err == nil {
		return filepath.Join(asideDir, name)
	}
	return filepath.Join(toolsDir, name)
}

// ownTools is the folder of Quorate's tools, of which this program is one.
func ownTools() (string, error) {
	self, err := os.Executable()
	return filepath.Dir(self), err
}

// toolsAreOwn reports whether the names in /usr/sbin lead to Quorate.
func toolsAreOwn() bool {
	target, err := os.Readlink(inCharge)
	return err == nil && target != asideDir
}

// nextSuffix ends the name of a link that is about to take the place of a file.
const nextSuffix = ".quorate-new"

// relink makes a name a symbolic link, without a moment in which it is missing.
func relink(target, name string) error {
	next := name + nextSuffix
	if err := os.RemoveAll(next); err != nil {
		return err
	}
	if err := os.Symlink(target, next); err != nil {
		return err
	}
	return os.Rename(next, name)
}

// tellDpkg adds or removes a diversion, so that an upgrade of Pacemaker leaves the link alone and the package quorate replaces it.
func tellDpkg(ctx context.Context, change, name string) error {
	program, err := exec.LookPath("/usr/bin/dpkg-divert")
	if err != nil {
		return nil // This is no Debian.
	}
	_, err = run(ctx, changeTime, nil, program, "--package", "quorate", "--no-rename", "--divert", filepath.Join(asideDir, name),
		change, filepath.Join(toolsDir, name))
	return err
}

// divertTools puts Pacemaker's tools aside. Their names still lead to them, unless they were switched before.
func divertTools(ctx context.Context) error {
	own, err := ownTools()
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(own)
	if err != nil {
		return err
	}
	// Everybody calls these tools, whatever the umask is.
	if err := errors.Join(os.MkdirAll(asideDir, 0o755), os.Chmod(asideDir, 0o755), os.Chmod(filepath.Dir(asideDir), 0o755)); err != nil {
		return err
	}
	if err := os.Symlink(asideDir, inCharge); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	var names []string
	for _, e := range entries {
		usual, aside := filepath.Join(toolsDir, e.Name()), filepath.Join(asideDir, e.Name())
		if info, err := os.Lstat(usual); err != nil || !info.Mode().IsRegular() || !divertedName.MatchString(e.Name()) {
			continue
		}
		if err := errors.Join(os.RemoveAll(aside), os.Link(usual, aside)); err != nil {
			return err
		}
		names = append(names, e.Name())
	}
	if err := errors.Join(syncDir(asideDir), syncDir(filepath.Dir(asideDir))); err != nil {
		return err
	}
	for _, name := range names {
		if err := tellDpkg(ctx, "--add", name); err != nil {
			return err
		}
		if err := relink(filepath.Join(inCharge, name), filepath.Join(toolsDir, name)); err != nil {
			return err
		}
	}
	return syncDir(toolsDir)
}

// switchTools lets the names in /usr/sbin lead to Quorate, or to Pacemaker.
func switchTools(toQuorate bool) error {
	if toolsAreOwn() == toQuorate {
		return nil
	}
	target := asideDir
	if toQuorate {
		own, err := ownTools()
		if err != nil {
			return err
		}
		target = own
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(inCharge), 0o755), relink(target, inCharge)); err != nil {
		return err
	}
	return syncDir(filepath.Dir(inCharge))
}

// restoreTools undoes divertTools.
func restoreTools(ctx context.Context) error {
	entries, err := os.ReadDir(asideDir)
	if errors.Is(err, fs.ErrNotExist) {
		return os.RemoveAll(inCharge)
	} else if err != nil {
		return err
	}
	for _, e := range entries {
		if err := tellDpkg(ctx, "--remove", e.Name()); err != nil {
			return err
		}
		usual := filepath.Join(toolsDir, e.Name())
		if err := os.RemoveAll(usual + nextSuffix); err != nil {
			return err
		}
		if target, _ := os.Readlink(usual); target != filepath.Join(inCharge, e.Name()) {
			continue // An upgrade has put a newer tool there, or the link was never made.
		}
		if err := os.Rename(filepath.Join(asideDir, e.Name()), usual); err != nil {
			return err
		}
	}
	if err := syncDir(toolsDir); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(asideDir), os.RemoveAll(inCharge))
}
