package watchdog

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// initialPIDNamespace is the inode number that Linux has given the initial PID namespace since 3.8 (PROC_PID_INIT_INO).
const initialPIDNamespace = 0xEFFFFFFC

// Machine ends the machine that this process runs on, without writing back anything.
//
// reboot(2) is not good enough for that: it stops the kernel's watchdogs and then shuts each device down, so with one
// disk that does not answer the machine serves on for a minute. The emergency reset, SysRq b, does neither. But SysRq
// knows no namespaces, so it is used only by a daemon that stands for the whole host. In a container reboot(2) ends
// just that container.
type Machine struct {
	// Nested says that the node is one of several below folders of a host, which must not use SysRq.
	Nested bool
	// KernelWatchdog says that one is armed. It is then left to do the work if SysRq cannot.
	KernelWatchdog bool

	system system // nil = the real one
}

// system is what a Machine needs of the kernel.
type system interface {
	// onHost reports whether this process is known to be in the initial PID namespace.
	onHost() bool
	canResetAtOnce() bool
	// emergencyReset returns only if it has failed.
	emergencyReset() error
	reboot(command int) error
}

// Reset resets the machine. It returns only if that could not be done at once.
func (m Machine) Reset() error {
	sys := m.kernel()
	host := sys.onHost()
	var err error
	if host && !m.Nested {
		err = sys.emergencyReset()
	}
	if host && m.KernelWatchdog {
		return errors.Join(err, errors.New("the reset is left to the watchdog"))
	}
	return errors.Join(err, sys.reboot(unix.LINUX_REBOOT_CMD_RESTART))
}

// PowerOff switches the machine off, and resets it if that takes longer than the limit. Linux has no way to switch off
// that skips the devices and leaves the watchdog running, so it is tried only where the reset can follow.
func (m Machine) PowerOff(limit time.Duration) error {
	sys := m.kernel()
	if !m.KernelWatchdog || !sys.onHost() || !m.Nested && sys.canResetAtOnce() {
		Within(limit, func() { _ = sys.reboot(unix.LINUX_REBOOT_CMD_POWER_OFF) }) // whatever it says, the reset follows
	}
	return m.Reset()
}

func (m Machine) kernel() system {
	if m.system != nil {
		return m.system
	}
	return linux{}
}

// Within calls f, and returns when that has returned or the limit has passed.
func Within(limit time.Duration, f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
	case <-time.After(limit):
	}
}

// linux is the real system.
type linux struct{}

// sysrqTrigger takes SysRq commands from root whatever kernel.sysrq allows the keyboard.
const sysrqTrigger = "/proc/sysrq-trigger"

func (linux) onHost() bool {
	var st unix.Stat_t
	return unix.Stat("/proc/self/ns/pid", &st) == nil && st.Ino == initialPIDNamespace
}

func (linux) canResetAtOnce() bool { return unix.Access(sysrqTrigger, unix.W_OK) == nil }

func (linux) emergencyReset() error {
	f, err := os.OpenFile(sysrqTrigger, os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("emergency reset: %w", err)
	}
	_, err = f.WriteString("b")
	return errors.Join(errors.New("emergency reset: the kernel has not carried it out"), err, f.Close())
}

func (linux) reboot(command int) error { return os.NewSyscallError("reboot", unix.Reboot(command)) }
