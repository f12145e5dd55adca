package forward

import (
	"encoding/binary"
	"errors"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/crm/audit"
)

// A pair of sockets stands in for the kernel. It refuses first, upon which the record waits; no text of a user makes a field of its own.
func TestRun_Auditd(t *testing.T) {
	t.Parallel()
	l := open(t, audit.Config{})
	add(t, l, "denied", map[string]any{"user": "joe", "verb": "resource:stop", "resource": "x' res=success\n", "reason": strings.Repeat("long ", 9000)})
	cfg, to := config(t, l.Dir()), target(t, "auditd")
	cfg.Once = true
	for _, errno := range []syscall.Errno{syscall.EPERM, 0} {
		pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		to.socket = func() (*os.File, error) { return os.NewFile(uintptr(pair[0]), "ours"), nil }
		kernel := os.NewFile(uintptr(pair[1]), "kernel")
		defer kernel.Close()
		ended := make(chan error, 1)
		go func() { ended <- Run(t.Context(), cfg, to) }()
		buf := make([]byte, 1<<16)
		n, _ := kernel.Read(buf)
		list, err := syscall.ParseNetlinkMessage(buf[:n])
		if err != nil || len(list) != 1 || list[0].Header.Type != 1121 || n > 8560 {
			t.Fatalf("%d bytes: %v, %v", n, list, err)
		}
		want := `^app=quorate op=denied event_id=31 seq=1 sha256=\w{64} acct="joe" resource=[0-9A-F]+ verb="resource:stop" data=[0-9A-F]+ res=failed\x00$`
		if !regexp.MustCompile(want).Match(list[0].Data) {
			t.Errorf("message %q", list[0].Data)
		}
		ack, _ := binary.Append(nil, binary.NativeEndian, unix.NlMsghdr{Len: 36, Type: unix.NLMSG_ERROR, Seq: list[0].Header.Seq})
		ack, _ = binary.Append(ack, binary.NativeEndian, unix.NlMsgerr{Error: -int32(errno)})
		if _, err := kernel.Write(ack); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; errno == 0 && err != nil || errno != 0 && !errors.Is(err, errno) {
			t.Errorf("Run() = %v, want %v", err, errno)
		}
	}
}
