package forward

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/crm/audit"
)

const (
	// trustedApp is AUDIT_TRUSTED_APP of libaudit.h, the type for programs that write their own fields.
	trustedApp = 1121
	// maxAuditdField and maxAuditdText keep a message below AUDIT_MESSAGE_TEXT_MAX of linux/audit.h, 8560, also in hex.
	maxAuditdField, maxAuditdText = 128, 2500
)

// auditd writes a record as NAME=VALUE for ausearch and aureport. These would decode a field called hash as text.
func auditd(r *audit.Record) []byte {
	out := fmt.Appendf(nil, "app=quorate op=%s event_id=%d seq=%d sha256=%s", word(r.Event, 64), audit.EventOf(r.Event).ID, r.Seq, lineHash(r.Line))
	put := func(name, value string, most int) {
		// What could be taken for the end of a value, or for another field, is written in hex, as libaudit does it.
		if value = value[:min(len(value), most)]; strings.ContainsFunc(value, func(c rune) bool { return c <= ' ' || c > '~' || strings.ContainsRune(`"'=`, c) }) {
			out = fmt.Appendf(out, " %s=%X", name, value)
		} else if value != "" {
			out = fmt.Appendf(out, ` %s="%s"`, name, value)
		}
	}
	put("acct", r.Text("user"), maxAuditdField)
	for _, name := range []string{"login", "address", "resource", "operation", "target", "verb", "decision"} {
		put(name, r.Text(name), maxAuditdField)
	}
	put("data", r.Summary(), maxAuditdText)
	if r.Failed() {
		return append(out, " res=failed"...)
	}
	return append(out, " res=success"...)
}

// kernelAudit opens the audit socket of the kernel, which passes messages on to auditd. A netlink socket without a peer sends to the kernel.
func kernelAudit() (*os.File, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_AUDIT)
	if err != nil {
		return nil, fmt.Errorf("audit socket of the kernel: %w", err)
	}
	return os.NewFile(uintptr(fd), "audit socket of the kernel"), nil
}

// netlink sends each write as one message and waits until it is acknowledged (struct nlmsghdr and nlmsgerr of linux/netlink.h).
type netlink struct {
	socket *os.File
	seq    uint32
}

func (n *netlink) Close() error { return n.socket.Close() }

func (n *netlink) Write(text []byte) (int, error) {
	n.seq++
	// The text ends with a NUL, which the kernel would otherwise write over its last byte.
	size := unix.NLMSG_HDRLEN + len(text) + 1
	m := make([]byte, (size+unix.NLMSG_ALIGNTO-1)&^(unix.NLMSG_ALIGNTO-1))
	copy(m[unix.NLMSG_HDRLEN:], text)
	_, err := binary.Encode(m, binary.NativeEndian, unix.NlMsghdr{Len: uint32(size), Type: trustedApp, Flags: unix.NLM_F_REQUEST | unix.NLM_F_ACK, Seq: n.seq})
	if err := errors.Join(err, n.socket.SetDeadline(time.Now().Add(writeTime))); err != nil {
		return 0, err
	}
	if _, err := n.socket.Write(m); err != nil {
		return 0, err
	}
	for {
		var ack struct {
			Header unix.NlMsghdr
			Error  int32
		}
		got, err := n.socket.Read(m) // what follows the error repeats the request, and may be cut off
		if err != nil {
			return 0, err
		}
		if _, err := binary.Decode(m[:got], binary.NativeEndian, &ack); err != nil || ack.Header.Type != unix.NLMSG_ERROR || ack.Header.Seq != n.seq {
			continue
		}
		if ack.Error != 0 {
			return 0, fmt.Errorf("the kernel refuses audit messages: %w (they need CAP_AUDIT_WRITE, outside any user namespace)", syscall.Errno(-ack.Error))
		}
		return len(text), nil
	}
}
