package daemon

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
)

// Two commands of pcs call no tool and no unit. "pcs cluster kill" kills processes by Pacemaker's names, and "pcs cluster destroy"
// also deletes Pacemaker's files. Where the package has given the daemon the names of Pacemaker's units, the runner keeps one such
// process and one such file, and acts when they go.

// pcsFiles are the files by which pcs reaches the daemon.
type pcsFiles struct {
	unit   string // a link to the daemon's unit, if pcs is to act on the daemon
	conf   string // pcs deletes it
	marker string // pcs deletes it by its name, and leaves its folder
}

var systemPcsFiles = pcsFiles{"/usr/lib/systemd/system/pacemaker.service", systemCorosyncConf, "/var/lib/pacemaker/quorate/hostcache"}

// destroyedDir has what the node had stored when "pcs cluster destroy" was run.
func (p Paths) destroyedDir() string { return filepath.Join(p.Var, "node.destroyed") }

// active reports whether pcs takes the daemon for Pacemaker.
func (f pcsFiles) active() bool {
	target, err := os.Readlink(f.unit)
	return err == nil && filepath.Base(target) == "quorated.service"
}

// destroyed reports whether "pcs cluster destroy" has run since the marker was made. Whoever removes Pacemaker's packages or
// folders removes the marker's folder, too.
func (f pcsFiles) destroyed() bool {
	gone := func(name string) bool {
		_, err := os.Lstat(name)
		return errors.Is(err, fs.ErrNotExist)
	}
	_, err := os.Lstat(filepath.Dir(f.marker))
	return err == nil && gone(f.marker) && gone(f.conf)
}

// completeDestroy sets the node's state aside if pcs has destroyed its cluster, and makes the marker for the next time.
func (f pcsFiles) completeDestroy(p Paths, log hclog.Logger) error {
	in, err := p.configured()
	if err != nil {
		return err
	}
	if in && f.destroyed() {
		if err := errors.Join(os.RemoveAll(p.destroyedDir()), os.Rename(p.nodeDir(), p.destroyedDir())); err != nil {
			return fmt.Errorf("pcs has destroyed the cluster on this node, and its state cannot be set aside: %w", err)
		}
		log.Info("pcs has destroyed the cluster on this node, which is in none now", "former_state", p.destroyedDir())
	}
	if err := f.mark(); err != nil {
		log.Info("pcs cluster destroy will leave the state of this node", "error", err)
	}
	return nil
}

// mark makes the marker. A folder without it would say that pcs has deleted it, so the folder gets its name last.
func (f pcsFiles) mark() error {
	if _, err := os.Lstat(f.marker); err == nil {
		return nil
	}
	dir := filepath.Dir(f.marker)
	if err := errors.Join(os.RemoveAll(dir), os.RemoveAll(dir+".new"), os.MkdirAll(dir+".new", 0o755)); err != nil {
		return err
	}
	// The folder above may belong to Pacemaker's user, so no link that is there already is followed.
	file, err := os.OpenFile(filepath.Join(dir+".new", filepath.Base(f.marker)), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(file.Close(), os.Rename(dir+".new", dir))
}

// standInScript ignores the signals that end a process in order, reports that it has, and ends with its standard input.
const standInScript = `trap '' HUP INT QUIT TERM USR1 USR2 PIPE ALRM; echo; read -r _`

// startStandIn starts an idle shell under the name pacemakerd, and calls killed if somebody kills it. It ends with this process,
// or by the function that is returned. A launcher may collect its exit status, so its end is noticed by its output.
func startStandIn(dir string, killed func()) (end func(), err error) {
	program := filepath.Join(dir, "pacemakerd") // the kernel names a process after the link that was executed
	if err := errors.Join(os.RemoveAll(program), os.Symlink("/bin/sh", program)); err != nil {
		return nil, err
	}
	input, hold, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer func() { _ = input.Close() }()
	alive, output, err := os.Pipe()
	if err != nil {
		_ = hold.Close()
		return nil, err
	}
	end = func() {
		_ = alive.Close() // first, so that the end of the process is not taken for a kill
		_ = hold.Close()
	}
	process, err := os.StartProcess(program, []string{"sh", "-c", standInScript, "quorated-for-pcs"}, &os.ProcAttr{Env: []string{}, Files: []*os.File{input, output, output}})
	_ = output.Close()
	if err == nil {
		go func() { _, _ = process.Wait() }()
		_, err = alive.Read(make([]byte, 1))
	}
	if err != nil {
		end()
		return nil, err
	}
	go func() {
		if _, err := io.Copy(io.Discard, alive); err == nil {
			killed()
		}
	}()
	return end, nil
}

// obeyKill has the daemon end as if it were killed when its stand-in is, and stay down. Its services continue until the node is fenced.
func obeyKill(p Paths, log hclog.Logger) (end func()) {
	end, err := startStandIn(p.Run, func() {
		_, _ = fmt.Fprintln(Stderr, "quorated: its process pacemakerd was killed, as by pcs cluster kill: the daemon ends without stopping anything")
		Exit(exitConfig)
	})
	if err != nil {
		log.Info("pcs cluster kill will not find the daemon", "error", err)
		return func() {}
	}
	return end
}
