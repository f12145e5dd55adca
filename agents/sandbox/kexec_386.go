package sandbox

import "golang.org/x/sys/unix"

// rebootCalls are the system calls that end or replace the running kernel. This processor has no kexec_file_load.
var rebootCalls = []uint32{unix.SYS_REBOOT, unix.SYS_KEXEC_LOAD}
