package datagram

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/membership"
)

const (
	// receiveBuffer asks the system for room for some thousand packets, so that heartbeats survive a stall of the process.
	receiveBuffer = 1 << 20
	// trafficClass marks the packets as network control (DSCP CS6, RFC 4594, 3.1), so that switches and the
	// queues of the host prefer heartbeats to bulk.
	trafficClass = 0xc0
)

// target is an address in the forms that look-up and sending need.
type target struct {
	addr netip.AddrPort // canonical: no zone, IPv4 not mapped
	raw  unix.Sockaddr  // is written to by each send, so the lock of its peer guards it
}

func canonical(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

func newTarget(a netip.AddrPort) (*target, error) {
	addr := a.Addr().Unmap()
	if !addr.IsValid() || addr.IsUnspecified() || addr.IsMulticast() || a.Port() == 0 {
		return nil, fmt.Errorf("%v is not the address and port of a host", a)
	}
	t := &target{addr: canonical(a)}
	if addr.Is4() {
		t.raw = &unix.SockaddrInet4{Addr: addr.As4(), Port: int(a.Port())}
		return t, nil
	}
	raw := &unix.SockaddrInet6{Addr: addr.As16(), Port: int(a.Port())}
	t.raw = raw
	if z := addr.Zone(); z != "" {
		n, err := strconv.ParseUint(z, 10, 32)
		if err != nil {
			ifi, err := net.InterfaceByName(z)
			if err != nil {
				return nil, fmt.Errorf("%v: zone: %w", a, err)
			}
			n = uint64(ifi.Index)
		}
		raw.ZoneId = uint32(n)
	}
	return t, nil
}

// Socket is the UDP socket of one link.
type Socket struct {
	hub  *Hub
	link membership.LinkID
	addr netip.AddrPort
	conn *net.UDPConn
	raw  syscall.RawConn

	counters [numReasons]atomic.Uint64
}

// Listen opens the socket of a link at an address of this node. The port may be 0 in tests. The self-test comes first. Run must be
// called to receive, and closes the socket.
func (h *Hub) Listen(link membership.LinkID, at netip.AddrPort) (*Socket, error) {
	if int(link) >= membership.MaxLinks {
		return nil, fmt.Errorf("open a datagram socket: %w: %d", ErrLink, link)
	}
	if err := selfTest(h.cfg.Session.aead); err != nil {
		return nil, err
	}
	if a := at.Addr(); !a.IsValid() || a.IsUnspecified() || a.IsMulticast() {
		return nil, fmt.Errorf("open a datagram socket on link %d: %v is not an address of this node; packets must leave from the address that the peers expect", link, at)
	}
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(at.Addr().Unmap(), at.Port())))
	if err != nil {
		return nil, fmt.Errorf("open a datagram socket on link %d: %w", link, err)
	}
	s := &Socket{hub: h, link: link, addr: conn.LocalAddr().(*net.UDPAddr).AddrPort(), conn: conn}
	if err := s.configure(); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("open a datagram socket on link %d: %w", link, err)
	}
	if !h.sockets[link].CompareAndSwap(nil, s) {
		_ = conn.Close()
		return nil, fmt.Errorf("open a datagram socket: link %d has one already", link)
	}
	return s, nil
}

func (s *Socket) configure() (err error) {
	// The size of the buffer is a wish; the system cuts it to its own limit.
	_ = s.conn.SetReadBuffer(receiveBuffer)
	s.raw, err = s.conn.SyscallConn()
	if err != nil {
		return err
	}
	level, option := unix.IPPROTO_IPV6, unix.IPV6_TCLASS
	if s.addr.Addr().Unmap().Is4() {
		level, option = unix.IPPROTO_IP, unix.IP_TOS
	}
	var setErr error
	err = s.raw.Control(func(fd uintptr) { setErr = unix.SetsockoptInt(int(fd), level, option, trafficClass) })
	return errors.Join(err, setErr)
}

// Addr returns the address that the socket is bound to.
func (s *Socket) Addr() netip.AddrPort { return s.addr }

// Link returns the link of the socket.
func (s *Socket) Link() membership.LinkID { return s.link }

// Counters returns how many packets came through the socket, by what became of them.
func (s *Socket) Counters() Counters {
	var c Counters
	for i := range c {
		c[i] = s.counters[i].Load()
	}
	return c
}

// Close closes the socket. A Run that goes on returns; more calls do nothing.
func (s *Socket) Close() error {
	s.hub.sockets[s.link].CompareAndSwap(s, nil)
	_ = s.conn.Close()
	return nil
}

// send never waits. The connection's own Write would while the send buffer is full, as it is when packets queue up
// for a neighbour that does not answer, and so hold up the heartbeats on all other links.
func (s *Socket) send(packet []byte, to *target) error {
	var sendErr error
	err := s.raw.Write(func(fd uintptr) (done bool) {
		sendErr = unix.Sendto(int(fd), packet, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL, to.raw)
		return true
	})
	return errors.Join(err, sendErr)
}

// Run receives until ctx ends, then closes the socket and returns nil, or returns the error that ended it.
func (s *Socket) Run(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() { _ = s.Close() })
	defer stop()
	defer func() { _ = s.Close() }()
	buffer := make([]byte, MaxPacket+1) // one more byte than the largest packet tells a longer one apart
	for {
		n, from, err := s.conn.ReadFromUDPAddrPort(buffer)
		switch {
		case err == nil:
			s.counters[s.hub.receive(s.link, canonical(from), buffer[:n])].Add(1)
		case errors.Is(err, net.ErrClosed):
			return nil
		case !temporary(err):
			return fmt.Errorf("receive on link %d: %w", s.link, err)
		}
	}
}

// temporary reports whether an error of receiving concerns an earlier send or a moment, so that the socket goes on.
func temporary(err error) bool {
	var errno syscall.Errno
	passing := []syscall.Errno{syscall.ECONNREFUSED, syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.ENOBUFS, syscall.ENOMEM}
	return errors.As(err, &errno) && slices.Contains(passing, errno)
}
