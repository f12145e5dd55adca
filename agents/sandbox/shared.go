package sandbox

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// namespace is a kind that all runs of a profile have in common: a monitor must reach what the start has left.
type namespace struct {
	name, file string
	flag       int
}

var namespaces = []namespace{{"ipc", "ipc", unix.CLONE_NEWIPC}, {"network", "net", unix.CLONE_NEWNET}, {"uts", "uts", unix.CLONE_NEWUTS}}

func (o *order) tmp() string { return filepath.Join(o.Dir, "tmp") }

// share joins what the runs of the profile have in common. The first run after a boot makes it.
func (o *order) share() error {
	if err := os.MkdirAll(o.tmp(), 0o700); err != nil {
		return err
	}
	dir, err := os.Open(o.Dir)
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX); err != nil {
		return fmt.Errorf("lock %s: %w", o.Dir, err)
	}
	// A file system of its own, so that a service cannot fill the one with the runner's records.
	if o.PrivateTmp && !mounted(o.tmp()) {
		if err := unix.Mount("tmpfs", o.tmp(), "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=1777"); err != nil {
			return fmt.Errorf("private-tmp: %w", err)
		}
	}
	for _, n := range namespaces {
		if slices.Contains(o.Namespaces, n.name) {
			if err := n.join(filepath.Join(o.Dir, n.file)); err != nil {
				return fmt.Errorf("namespace %s: %w", n.name, err)
			}
		}
	}
	return nil
}

// mounted reports whether a file is on another file system than its folder.
func mounted(path string) bool {
	var file, dir unix.Stat_t
	return unix.Stat(path, &file) == nil && unix.Stat(filepath.Dir(path), &dir) == nil && file.Dev != dir.Dev
}

// join enters the namespace that a bind mount at path keeps alive (namespaces(7)).
func (n namespace) join(path string) error {
	f, err := os.OpenFile(path, os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := unix.IoctlRetInt(int(f.Fd()), unix.NS_GET_NSTYPE); err == nil {
		return unix.Setns(int(f.Fd()), n.flag)
	}
	if err := unix.Unshare(n.flag); err != nil {
		return err
	}
	if n.flag == unix.CLONE_NEWNET {
		if err := loopbackUp(); err != nil {
			return err
		}
	}
	return unix.Mount("/proc/thread-self/ns/"+n.file, path, "", unix.MS_BIND, "")
}

// loopbackUp does what "ip link set lo up" does (netdevice(7)).
func loopbackUp() error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	lo.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo)
}
