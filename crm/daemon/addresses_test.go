package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/transport"
)

// inOwnNetwork reports whether the test runs in a network namespace of its own, which has the interface lan0. Otherwise it runs the test
// again in one.
func inOwnNetwork(t *testing.T) bool {
	t.Helper()
	const marker = "QUORATE_TEST_OWN_NETWORK"
	if os.Getenv(marker) != "" {
		for _, words := range []string{"link set lo up", "link add lan0 type veth peer name lan1", "link set lan0 up", "link set lan1 up"} {
			runIP(t, words)
		}
		return true
	}
	t.Parallel()
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skipf("needs root and namespaces, with iproute2: %v", err)
	}
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.run=^"+t.Name()+"$")
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), marker+"=1"), &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Skipf("needs root and namespaces: %v", err)
	}
	if err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
	return false
}

func runIP(t *testing.T, words string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "ip", strings.Fields(words)...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v: %s", words, err, out)
	}
}

// The kernel's events alone, without any timer, lead to an address that can be bound. One of IPv6 is tentative at first.
func TestAddressWatch(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	addresses := []string{"192.0.2.1"}
	if setting, err := os.ReadFile("/proc/sys/net/ipv6/conf/lan0/disable_ipv6"); err == nil && setting[0] == '0' {
		addresses = append(addresses, "2001:db8::1")
	}
	for _, address := range addresses {
		watch, at := watchAddresses(hclog.NewNullLogger()), netip.AddrPortFrom(netip.MustParseAddr(address), transport.StreamPort)
		runIP(t, "address add "+address+" dev lan0")
		for err := error(syscall.EADDRNOTAVAIL); err != nil; err = tryListen(at, at) {
			if !watch.wait(ctx, nil) {
				t.Fatalf("no event for %s: %v", address, err)
			}
		}
		watch.close()
	}
}

// A member and a remote node start before their addresses are there, and find each other when those come.
func TestLive_LateAddresses(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	alpha, far := newMachine(t), newMachine(t)
	alpha.address, far.address = netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	addresses := func(verb string) {
		for _, m := range []*machine{alpha, far} {
			runIP(t, fmt.Sprintf("address %s %v/32 dev lan0", verb, m.address))
		}
	}
	addresses("add")
	member := alpha.runs()
	foundWithoutFencing(t, alpha)
	remote := joinAsRemoteNode(t, alpha, far, "far")
	awaitRemoteNodes(t, alpha, 1)
	_, err := far.client().Leave(t.Context(), false)
	must(t, err)
	must(t, <-remote.done)
	alpha.stop(member)

	addresses("del")
	member, remote = alpha.start(), far.start()
	for m, d := range map[*machine]*daemonProcess{alpha: member, far: remote} {
		m.wait(d, func(*api.Local) bool {
			return strings.Contains(d.out.String(), "no interface of this machine has the address")
		})
	}
	addresses("add")
	alpha.wait(member, func(*api.Local) bool {
		return strings.Contains(member.out.String(), "the sockets of all links are open")
	})
	far.wait(remote, func(l *api.Local) bool { return l.Quorate })
	conn, err := net.Dial("tcp", netip.AddrPortFrom(alpha.address, transport.StreamPort).String())
	must(t, err)
	must(t, conn.Close())
}

func TestDialFault(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		err  error
		want string
	}{
		{&net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}, "connections get no answer"},
		{&net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}, "connections are rejected"},
		{&net.OpError{Op: "read", Err: os.NewSyscallError("read", syscall.ETIMEDOUT)}, "connections open and then hang"},
		{context.DeadlineExceeded, "connections open and then hang"},
		{errors.New("bad certificate"), ""},
	} {
		if got, _, _ := strings.Cut(dialFault(c.err), ","); got != c.want {
			t.Errorf("dialFault(%v) = %q, want %q", c.err, got, c.want)
		}
	}
}
