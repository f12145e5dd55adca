package server

import (
	"fmt"
	"net"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/crm/acl"
)

// maxGroups bounds the supplementary groups read of a peer; the kernel's own limit is 65,536.
const maxGroups = 65536

// peerIdentity reads who is at the other end of a unix socket from the kernel, as of connect time. Nothing
// that the peer says itself counts.
func peerIdentity(c net.Conn) (acl.Identity, *process, error) {
	uc, ok := c.(*net.UnixConn)
	if !ok {
		return acl.Identity{}, nil, fmt.Errorf("read peer credentials: %T is not a unix socket", c)
	}
	raw, err := uc.SyscallConn()
	if err != nil {
		return acl.Identity{}, nil, fmt.Errorf("read peer credentials: %w", err)
	}
	var id acl.Identity
	var p *process
	var opErr error
	err = raw.Control(func(fd uintptr) {
		cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
		if err != nil {
			opErr = err
			return
		}
		id.UID, id.GID, id.PID = cred.Uid, cred.Gid, cred.Pid
		if id.Groups, opErr = peerGroups(fd); opErr == nil {
			p = peerProcess(fd)
		}
	})
	if err == nil {
		err = opErr
	}
	if err != nil {
		return acl.Identity{}, nil, fmt.Errorf("read peer credentials: %w", err)
	}
	return id, p, nil
}

// process is a handle of the process that connected, which no later process with its number can be taken for. nil = the kernel gives none.
type process struct{ *os.File }

// soPeerPidfd is SO_PEERPIDFD, of Linux 6.5.
const soPeerPidfd = 77

func peerProcess(fd uintptr) *process {
	handle, err := unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, soPeerPidfd)
	if err != nil {
		return nil
	}
	unix.CloseOnExec(handle)
	return &process{os.NewFile(uintptr(handle), "client")}
}

func (p *process) close() {
	if p != nil {
		p.File.Close()
	}
}

// lives reports whether the process has not ended, so that what was read by its number is true of it.
func (p *process) lives() bool {
	if p == nil {
		return false
	}
	raw, err := p.SyscallConn()
	if err != nil {
		return false
	}
	lives := false
	err = raw.Control(func(fd uintptr) {
		poll := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		n, err := unix.Poll(poll, 0)
		lives = err == nil && n == 0
	})
	return err == nil && lives
}

func peerGroups(fd uintptr) ([]uint32, error) {
	groups := make([]uint32, 64)
	for {
		size := uint32(len(groups) * 4)
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_PEERGROUPS,
			uintptr(unsafe.Pointer(&groups[0])), uintptr(unsafe.Pointer(&size)), 0)
		switch {
		case errno == 0:
			return groups[:size/4], nil
		case errno == unix.ERANGE && len(groups) < maxGroups:
			groups = make([]uint32, len(groups)*8)
		default:
			return nil, errno
		}
	}
}
