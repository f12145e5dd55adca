package subprocess

import (
	"os"
	"os/exec"
	"syscall"
)

// DetachedFile is the descriptor under which a process of Detach has its file.
const DetachedFile = 3

// Detach starts this very program again, in a session of its own and without input or output. Unlike a run it outlives this process.
func Detach(args, env []string, file *os.File) error {
	cmd := exec.Command("/proc/self/exe", args...) // the file may have been replaced by an upgrade
	cmd.Args[0], cmd.Env, cmd.SysProcAttr = os.Args[0], env, &syscall.SysProcAttr{Setsid: true}
	cmd.ExtraFiles = []*os.File{file}
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }() // a launcher that reaps orphans may be first
	return nil
}
