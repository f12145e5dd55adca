package lab

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// PeerNode is what a machine of the peer runs: it gives corosync and Pacemaker folders of their own, agents and a fence
// agent, and starts them. It ends when one of them does. SIGTERM stops both in order, as their units would.
func PeerNode(base, root string) error {
	if err := preparePeerNode(base, filepath.Join(root, "peer")); err != nil {
		return err
	}
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	corosync, err := startPeerDaemon("corosync", "-f")
	if err != nil {
		return err
	}
	for exec.Command("corosync-cfgtool", "-s").Run() != nil {
		select {
		case err := <-corosync.ended:
			return fmt.Errorf("corosync ended: %w", ending(err))
		case <-time.After(50 * time.Millisecond):
		}
	}
	pacemaker, err := startPeerDaemon("pacemakerd", "-f")
	if err != nil {
		return err
	}
	select {
	case err := <-corosync.ended:
		return fmt.Errorf("corosync ended: %w", ending(err))
	case err := <-pacemaker.ended:
		return fmt.Errorf("pacemakerd ended: %w", ending(err))
	case <-stop:
		return errors.Join(pacemaker.stop(), corosync.stop())
	}
}

// peerPrepared exists on a machine whose mounts are made. They outlast a stop of the daemons, but not the boot.
const peerPrepared = "/run/quorate-lab-peer"

// preparePeerNode makes the folders below own and mounts them where the daemons look.
func preparePeerNode(base, own string) error {
	if _, err := os.Stat(peerPrepared); err == nil {
		return nil
	}
	hacluster, err := user.Lookup("hacluster")
	if err != nil {
		return err
	}
	uid, _ := strconv.Atoi(hacluster.Uid)
	gid, _ := strconv.Atoi(hacluster.Gid)
	for _, name := range []string{"lib-corosync", "lib-pacemaker/cib", "lib-pacemaker/pengine", "lib-pacemaker/cores", "log/pacemaker"} {
		if err := os.MkdirAll(filepath.Join(own, name), 0o755); err != nil {
			return err
		}
	}
	err = filepath.WalkDir(own, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.Contains(strings.TrimPrefix(path, own), "pacemaker") {
			return err
		}
		return os.Chown(path, uid, gid)
	})
	if err != nil {
		return err
	}
	// A Pacemaker that panics resets its machine by SysRq, which no namespace confines.
	err = unix.Mount(os.DevNull, "/proc/sysrq-trigger", "", unix.MS_BIND, "")
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("hide /proc/sysrq-trigger: %w", err)
	}
	for _, at := range []string{"/run", "/dev/shm"} {
		if err := unix.Mount("tmpfs", at, "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, ""); err != nil {
			return fmt.Errorf("mount %s: %w", at, err)
		}
	}
	for at, from := range map[string]string{
		"/etc/corosync":           filepath.Join(own, "etc"),
		"/var/lib/corosync":       filepath.Join(own, "lib-corosync"),
		"/var/lib/pacemaker":      filepath.Join(own, "lib-pacemaker"),
		"/var/log":                filepath.Join(own, "log"),
		"/usr/lib/ocf/resource.d": filepath.Join(base, "agents", "ocf"),
	} {
		if err := unix.Mount(from, at, "", unix.MS_BIND, ""); err != nil {
			return fmt.Errorf("mount %s: %w", at, err)
		}
	}
	layers := "lowerdir=" + filepath.Join(base, "agents", "fence") + ":/usr/sbin"
	if err := unix.Mount("overlay", "/usr/sbin", "overlay", unix.MS_RDONLY, layers); err != nil {
		return fmt.Errorf("mount /usr/sbin: %w", err)
	}
	return os.WriteFile(peerPrepared, nil, 0o644)
}

// peerDaemon is a running corosync, pacemakerd or pacemaker-remoted.
type peerDaemon struct {
	process *os.Process
	ended   chan error
}

func startPeerDaemon(name string, args ...string) (*peerDaemon, error) {
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), "PCMK_logfile=/var/log/pacemaker/pacemaker.log", "PCMK_logpriority=error")
	if _, err := os.Stat(peerRemoteKey); err == nil {
		cmd.Env = append(cmd.Env, "PCMK_authkey_location="+peerRemoteKey)
	}
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	d := &peerDaemon{process: cmd.Process, ended: make(chan error, 1)}
	go func() { d.ended <- cmd.Wait() }()
	return d, nil
}

func (d *peerDaemon) stop() error {
	if err := d.process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	return <-d.ended
}

// ending is the error of a program that must not end, or one that says that it had none.
func ending(err error) error {
	if err == nil {
		return errors.New("exit status 0")
	}
	return err
}
