package sandbox

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The filter is written here, after seccomp(2): libseccomp needs cgo, and elastic/go-seccomp-bpf lets all calls of a second
// architecture (i386 on amd64) pass a list of denied ones.

// standard stands for the groups that no ordinary service needs.
const standard = "default"

// groups are the system calls that can be denied. Their names stay as they are.
var groups = []struct {
	name     string
	standard bool
	calls    []uint32
}{
	{"clock", true, []uint32{unix.SYS_SETTIMEOFDAY, unix.SYS_CLOCK_SETTIME, unix.SYS_CLOCK_ADJTIME, unix.SYS_ADJTIMEX}},
	{"debug", true, []uint32{unix.SYS_PTRACE, unix.SYS_PROCESS_VM_READV, unix.SYS_PROCESS_VM_WRITEV, unix.SYS_PIDFD_GETFD, unix.SYS_PERF_EVENT_OPEN}},
	{"kernel", true, []uint32{unix.SYS_INIT_MODULE, unix.SYS_FINIT_MODULE, unix.SYS_DELETE_MODULE, unix.SYS_BPF, unix.SYS_ACCT, unix.SYS_SWAPON, unix.SYS_SWAPOFF}},
	{"reboot", true, rebootCalls},
	{"hostname", true, []uint32{unix.SYS_SETHOSTNAME, unix.SYS_SETDOMAINNAME}},
	{"keyring", false, []uint32{unix.SYS_ADD_KEY, unix.SYS_REQUEST_KEY, unix.SYS_KEYCTL}},
	{"io-uring", false, []uint32{unix.SYS_IO_URING_SETUP, unix.SYS_IO_URING_ENTER, unix.SYS_IO_URING_REGISTER}},
	{"mount", false, []uint32{unix.SYS_MOUNT, unix.SYS_UMOUNT2, unix.SYS_PIVOT_ROOT, unix.SYS_OPEN_TREE, unix.SYS_OPEN_TREE_ATTR, unix.SYS_MOVE_MOUNT, unix.SYS_FSOPEN,
		unix.SYS_FSCONFIG, unix.SYS_FSMOUNT, unix.SYS_FSPICK, unix.SYS_MOUNT_SETATTR, unix.SYS_OPEN_BY_HANDLE_AT}},
	{"namespaces", false, []uint32{unix.SYS_UNSHARE, unix.SYS_SETNS}},
}

func groupNames() []string {
	names := []string{standard}
	for _, g := range groups {
		names = append(names, g.name)
	}
	return names
}

// Offsets in struct seccomp_data.
const (
	atNumber    = 0
	atArch      = 4
	atArguments = 16
)

// filter makes the program that answers the calls of these groups with EPERM.
func filter(names []string) ([]unix.SockFilter, error) {
	arch := map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64, "ppc64le": unix.AUDIT_ARCH_PPC64LE,
		"riscv64": unix.AUDIT_ARCH_RISCV64, "s390x": unix.AUDIT_ARCH_S390X}[runtime.GOARCH]
	if arch == 0 {
		return nil, fmt.Errorf("there is no filter for %s", runtime.GOARCH)
	}
	load := func(at uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: at}
	}
	skip := func(test uint16, k uint32, yes, no uint8) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | test | unix.BPF_K, K: k, Jt: yes, Jf: no}
	}
	fail := func(e unix.Errno) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(e)}
	}
	// Other architectures, and x32 with its bit, number their calls otherwise: they get none.
	const x32 = 0x40000000
	p := []unix.SockFilter{load(atArch), skip(unix.BPF_JEQ, arch, 1, 0), fail(unix.ENOSYS), load(atNumber), skip(unix.BPF_JGE, x32, 0, 1), fail(unix.ENOSYS)}
	for _, g := range groups {
		if slices.Contains(names, g.name) || g.standard && slices.Contains(names, standard) {
			for _, call := range g.calls {
				p = append(p, skip(unix.BPF_JEQ, call, 0, 1), fail(unix.EPERM))
			}
		}
	}
	if slices.Contains(names, "namespaces") {
		const fresh = unix.CLONE_NEWNS | unix.CLONE_NEWCGROUP | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC | unix.CLONE_NEWUSER | unix.CLONE_NEWPID | unix.CLONE_NEWNET
		flags := uint32(atArguments)
		if runtime.GOARCH == "s390x" {
			flags += 8 + 4 // the second argument (clone(2)), big-endian
		}
		// The flags of clone3 are in memory, where no filter can look; without it libraries fall back to clone.
		p = append(p, skip(unix.BPF_JEQ, unix.SYS_CLONE3, 0, 1), fail(unix.ENOSYS),
			skip(unix.BPF_JEQ, unix.SYS_CLONE, 0, 3), load(flags), skip(unix.BPF_JSET, fresh, 0, 1), fail(unix.EPERM))
	}
	return append(p, unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW}), nil
}

// deny puts this thread under the filter, with all that it becomes or starts.
func deny(names []string) error {
	p, err := filter(names)
	if err != nil {
		return err
	}
	if os.Geteuid() != 0 { // the kernel demands it of all others
		if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
			return err
		}
	}
	program := unix.SockFprog{Len: uint16(len(p)), Filter: &p[0]}
	if _, _, e := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program))); e != 0 {
		return e
	}
	return nil
}
