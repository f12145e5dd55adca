//go:build !386

package sandbox

import "golang.org/x/sys/unix"

// rebootCalls are the system calls that end or replace the running kernel.
var rebootCalls = []uint32{unix.SYS_REBOOT, unix.SYS_KEXEC_LOAD, unix.SYS_KEXEC_FILE_LOAD}
