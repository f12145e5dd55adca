package datagram

import (
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/membership"
)

// maxCollected bounds the packets that Collect takes of a socket, so that a flood does not hold up its caller.
const maxCollected = 8 * batchSize

// Datagram is one that was held.
type Datagram struct {
	From    membership.NodeID
	Link    membership.LinkID
	Payload []byte
	Came    time.Time // by the kernel's wall clock
}

// held is the memory of Collect.
type held struct {
	batch  *batch
	stamps [batchSize]stamp
	count  int              // of packets in batch
	read   func(fd uintptr) // fills batch; made once
	list   []Datagram
	bytes  []byte
}

// stamp is the control message of SO_TIMESTAMPNS (socket(7)).
type stamp struct {
	unix.Cmsghdr
	at unix.Timespec
}

func newHeld() *held {
	m := &held{batch: newBatch()}
	m.read = func(fd uintptr) {
		for i := range m.stamps {
			m.batch.headers[i].hdr.Control = (*byte)(unsafe.Pointer(&m.stamps[i]))
			m.batch.headers[i].hdr.SetControllen(int(unsafe.Sizeof(stamp{})))
		}
		if n, errno := m.batch.read(fd); errno == 0 {
			m.count = n
		}
	}
	return m
}

// Hold has datagrams wait in the sockets for Collect and wake nobody, or go to Receive again, those that wait included. A socket that is
// opened later is not held before the next call. Hold and Collect belong to one goroutine.
func (h *Hub) Hold(on bool) {
	for i := range h.sockets {
		if s := h.sockets[i].Load(); s != nil && s.held != on {
			s.hold(on)
		}
	}
}

// hold leaves the socket as it is where a call fails.
func (s *Socket) hold(on bool) {
	ready, err := s.ready.SyscallConn()
	if err != nil {
		return
	}
	wakes := unix.EpollEvent{Events: unix.EPOLLIN}
	if on {
		wakes.Events = 0
	}
	_ = ready.Control(func(ep uintptr) {
		_ = s.raw.Control(func(fd uintptr) {
			if unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1) == nil && unix.EpollCtl(int(ep), unix.EPOLL_CTL_MOD, int(fd), &wakes) == nil {
				s.held = on
			}
		})
	})
}

// Collect returns the accepted datagrams that wait in held sockets, in the order in which they came, and whether these are all. They are
// valid until the next call. It never waits.
func (h *Hub) Collect() (list []Datagram, all bool) {
	if h.held != nil {
		h.held.list, h.held.bytes = h.held.list[:0], h.held.bytes[:0]
	}
	all = true
	for i := range h.sockets {
		if s := h.sockets[i].Load(); s != nil && s.held {
			if h.held == nil {
				h.held = newHeld()
			}
			all = h.held.collect(s) && all
			list = h.held.list
		}
	}
	slices.SortStableFunc(list, func(a, b Datagram) int { return a.Came.Compare(b.Came) })
	return list, all
}

func (m *held) collect(s *Socket) (all bool) {
	for range maxCollected / batchSize {
		m.count = 0
		_ = s.raw.Control(m.read) // a closed socket has nothing
		for i := range m.count {
			source, packet := m.batch.packet(i)
			from, payload, reason := s.hub.open(s.link, source, packet)
			if s.counters[reason].Add(1); reason == Accepted {
				m.bytes = append(m.bytes, payload...)
				m.list = append(m.list, Datagram{from, s.link, m.bytes[len(m.bytes)-len(payload):], time.Unix(m.stamps[i].at.Unix())})
			}
		}
		if m.count < batchSize {
			return true
		}
	}
	return false
}
