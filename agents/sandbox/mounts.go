package sandbox

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// mount gives this thread its own view of the files. What the machine mounts and unmounts later still reaches it (mount_namespaces(7)).
func (o *order) mount() error {
	readOnly, err := o.resolve(o.ReadOnly)
	if err != nil {
		return fmt.Errorf("read-only: %w", err)
	}
	hidden, err := o.resolve(o.Hidden)
	if err != nil {
		return fmt.Errorf("hidden: %w", err)
	}
	if o.Lasting {
		mounts, err := os.ReadFile("/proc/thread-self/mountinfo")
		if err != nil {
			return err
		}
		fstab, _ := os.ReadFile("/etc/fstab") // without one, fewer paths are allowed
		if err := holdsNothing(string(mounts), string(fstab), slices.Concat(readOnly, hidden)); err != nil {
			return err
		}
	}
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		return fmt.Errorf("namespace for mounts: %w", err)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return fmt.Errorf("namespace for mounts: %w", err)
	}
	if o.PrivateTmp { // first, as its source may be among what is hidden
		if err := unix.Mount(o.tmp(), "/tmp", "", unix.MS_BIND, ""); err != nil {
			return fmt.Errorf("private-tmp: %w", err)
		}
	}
	// What is not there any more lies below something that was covered before.
	for _, path := range readOnly {
		if err := protect(path); err != nil && !os.IsNotExist(err) {
			return fmt.Errorf("read-only: %s: %w", path, err)
		}
	}
	for _, path := range hidden {
		if err := hide(path); err != nil && !os.IsNotExist(err) {
			return fmt.Errorf("hidden: %s: %w", path, err)
		}
	}
	return nil
}

// resolve follows symbolic links. A path that is not there may be a slip of the pen, which would leave the right one open.
func (o *order) resolve(paths []string) (out []string, err error) {
	for _, path := range paths {
		if real, err := filepath.EvalSymlinks(path); err == nil {
			out = append(out, real)
		} else if o.Lasting {
			return nil, err
		}
	}
	return out, nil
}

func protect(path string) error {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return err
	}
	if path != "/" {
		if err := unix.Mount(path, path, "", unix.MS_BIND|unix.MS_REC, ""); err != nil {
			return err
		}
	}
	kept := uintptr(st.Flags) & (unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC) // statfs(2) has them at the same bits
	return unix.Mount("", path, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY|kept, "")
}

func hide(path string) error {
	if info, err := os.Stat(path); err != nil || info.IsDir() {
		return unix.Mount("tmpfs", path, "tmpfs", unix.MS_RDONLY, "mode=0")
	}
	if err := unix.Mount(os.DevNull, path, "", unix.MS_BIND, ""); err != nil {
		return err
	}
	return unix.Mount("", path, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY|unix.MS_NODEV, "") // else writes would vanish without an error
}

// holdsNothing refuses a view that could keep a file system mounted after the cluster has unmounted it, while another node mounts it, too. An
// unmount reaches the view only from a parent that is shared, and only if nothing is mounted inside it there. The formats are those of
// proc_pid_mountinfo(5) and fstab(5).
func holdsNothing(mountinfo, fstab string, paths []string) error {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace
	permanent := map[string]bool{"/": true}
	for line := range strings.Lines(fstab) {
		if f := strings.Fields(line); len(f) >= 4 && f[0][0] != '#' && !slices.Contains(strings.Split(f[3], ","), "noauto") {
			permanent[filepath.Clean(unescape(f[1]))] = true
		}
	}
	type mount struct {
		parent, point string
		disk, movable bool
	}
	var mounts []mount
	private, own := map[string]string{}, map[string]bool{} // points by id; devices of permanent mounts
	for line := range strings.Lines(mountinfo) {
		left, right, _ := strings.Cut(line, " - ")
		l, r := strings.Fields(left), strings.Fields(right)
		if len(l) < 6 || len(r) < 2 {
			continue
		}
		point := unescape(l[4])
		if !strings.Contains(left, " shared:") {
			private[l[0]] = point
		}
		own[l[2]] = own[l[2]] || permanent[point]
		virtual := slices.Contains([]string{"tmpfs", "devtmpfs", "proc", "sysfs", "cgroup2", "overlay"}, r[0])
		mounts = append(mounts, mount{l[1], point, strings.HasPrefix(r[1], "/dev/") || r[0] == "zfs", !virtual && !own[l[2]]})
	}
	for _, m := range mounts {
		if parent := private[m.parent]; parent == "/" || parent != "" && m.disk && m.movable {
			return fmt.Errorf("the service would keep file systems mounted that the cluster moves: run \"mount --make-rshared %s\" at boot", parent)
		}
	}
	for _, path := range paths {
		for _, m := range mounts {
			if m.movable && strings.HasPrefix(path+"/", m.point+"/") {
				return fmt.Errorf("%s is on %s, which is not in /etc/fstab: the service would keep it mounted if the cluster moved it", path, m.point)
			}
		}
	}
	return nil
}
