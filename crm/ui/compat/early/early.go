// Package early sends the usual change of attrd_updater before the program has started. Agents call the tool with each monitor, and
// the start of the Go runtime and of a hundred packages costs its process several times as much as all the rest.
//
// The process ends when the daemon has said yes. Everything else, from other options to the wording of errors, is left to package
// compat. There are two ways in: the program's entry point where there is one (entry_amd64.go), and else this package's init.
//
// Without the runtime there is no heap, no scheduler and no panic, and no package is initialised. So what Update calls allocates
// nothing, and asks the kernel by RawSyscall alone.
package early

import (
	"os"
	"path"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Asked is the descriptor of the connection on which the change was sent, and from which nothing was read; 0 = none was sent. The change must not be
// sent again: "value++" would count twice.
var Asked int

// A package is initialised as soon as its imports are, before all that come later in the alphabet (the Go specification, "Program initialization").
func init() {
	if Asked == 0 {
		run(os.Args, os.Getenv)
	}
}

// run ends the process if it is attrd_updater and its work is done.
func run(args []string, getenv func(string) string) {
	if len(args) == 0 || path.Base(args[0]) != "attrd_updater" {
		return
	}
	var done bool
	if Asked, done = Update(args[1:], getenv); done {
		unix.RawSyscall(unix.SYS_EXIT_GROUP, 0, 0, 0)
	}
}

// Update sends the change that the arguments ask for, if it is a usual one. Unless the daemon has made it within a second, it returns
// the descriptor of the connection, or 0 if nothing was sent.
func Update(args []string, getenv func(string) string) (asked int, done bool) {
	c, usual := parse(args)
	if !usual || getenv("CIB_file") != "" || getenv("CIB_shadow") != "" || getenv("QUORATE_HOST") != "" {
		return 0, false
	}
	if c.node == "" || c.node == "auto" || c.node == "localhost" {
		c.node = getenv("OCF_RESKEY_CRM_meta_on_node")
	}
	var room [maxRequest]byte
	request, daemon := c.request(&room), socket(getenv)
	if request == nil || daemon.family == 0 {
		return 0, false
	}
	fd, _, errno := unix.RawSyscall(unix.SYS_SOCKET, unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if errno != 0 {
		return 0, false
	}
	// In the place of a closed standard stream the connection would get what the tool prints. The runtime fills such places when it starts.
	if sent := fd > 2 && send(fd, &daemon, request); !sent {
		unix.RawSyscall(unix.SYS_CLOSE, fd, 0, 0)
		return 0, false
	}
	if !granted(fd) {
		return int(fd), false
	}
	unix.RawSyscall(unix.SYS_CLOSE, fd, 0, 0)
	return 0, true
}

// address is a sockaddr_un of unix(7).
type address struct {
	family uint16
	path   [108]byte
}

// socket is client.Socket; zero = it is not the path of a file, or too long.
func socket(getenv func(string) string) (a address) {
	name, rest := getenv("QUORATE_SOCKET"), ""
	if name == "" {
		if name, rest = getenv("QUORATE_ROOT"), "/run/api.sock"; name == "" {
			name, rest = "/run/quorate/api.sock", ""
		}
	}
	if name[0] != '@' && len(name)+len(rest) < len(a.path) {
		a.family = unix.AF_UNIX
		copy(a.path[copy(a.path[:], name):], rest)
	}
	return a
}

// send reports whether the whole request went to a daemon of root or of this user. A part of one changes nothing.
func send(fd uintptr, to *address, request []byte) bool {
	if _, _, errno := unix.RawSyscall(unix.SYS_CONNECT, fd, uintptr(unsafe.Pointer(to)), unsafe.Sizeof(*to)); errno != 0 {
		return false
	}
	var peer unix.Ucred
	size := uint32(unix.SizeofUcred)
	_, _, errno := unix.RawSyscall6(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_PEERCRED, uintptr(unsafe.Pointer(&peer)), uintptr(unsafe.Pointer(&size)), 0)
	if errno != 0 || peer.Uid != 0 && int(peer.Uid) != unix.Getuid() {
		return false
	}
	n, _, errno := unix.RawSyscall6(unix.SYS_SENDTO, fd, uintptr(unsafe.Pointer(&request[0])), uintptr(len(request)), unix.MSG_NOSIGNAL, 0, 0)
	return errno == 0 && int(n) == len(request)
}

// granted waits for the answer, and looks at it without taking it.
func granted(fd uintptr) bool {
	const yes = "HTTP/1.1 200 "
	poll, left := unix.PollFd{Fd: int32(fd), Events: unix.POLLIN}, unix.Timespec{Sec: 1}
	for errno := unix.EINTR; errno == unix.EINTR; { // the system call counts the time down in left, ppoll(2)
		_, _, errno = unix.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&poll)), 1, uintptr(unsafe.Pointer(&left)), 0, 0, 0)
	}
	var answer [len(yes)]byte
	unix.RawSyscall6(unix.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(&answer)), uintptr(len(answer)), unix.MSG_PEEK, 0, 0)
	return string(answer[:]) == yes
}
