package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"
)

const (
	// addressSettle is the pause after an address event. The kernel announces an IPv4 address just before it can be bound, and events
	// come in bursts.
	addressSettle = 20 * time.Millisecond
	// listenAgain is the time after which a socket that could not be opened is tried again without an event, as for a port that was taken.
	listenAgain = time.Second
)

// addressWatch follows the addresses of this machine by the kernel's events (rtnetlink(7)), which needs no privilege. An IPv6 address
// that is tentative cannot be bound; the kernel announces it again when duplicate address detection has ended.
type addressWatch struct {
	events  *os.File // nil if the kernel does not give them
	changed chan struct{}
}

// watchAddresses begins to follow the addresses. It is called before the first attempt to use one, so that no event is missed.
// Where a sandbox forbids netlink, the watch only paces the attempts.
func watchAddresses(log hclog.Logger) *addressWatch {
	w := &addressWatch{changed: make(chan struct{}, 1)}
	var err error
	if w.events, err = openAddressEvents(); err != nil {
		log.Warn("network settings: the kernel's address events are not available, so a missing address is tried every second; allow AF_NETLINK in the unit", "error", err)
		return w
	}
	go w.read()
	return w
}

func openAddressEvents() (*os.File, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("open a netlink socket: %w", err)
	}
	if err := unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR}); err != nil {
		return nil, errors.Join(fmt.Errorf("subscribe to address events: %w", err), unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), "address events"), nil
}

// read runs until the socket is closed. What an event says does not matter, since those who wait try all their addresses. So events
// that the kernel has dropped (ENOBUFS) count as one.
func (w *addressWatch) read() {
	buffer := make([]byte, unix.NLMSG_HDRLEN) // the rest of a datagram is discarded
	for {
		if _, err := w.events.Read(buffer); err != nil && !errors.Is(err, unix.ENOBUFS) {
			return
		}
		w.wake()
	}
}

// wake ends the present or the next wait.
func (w *addressWatch) wake() {
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// wait returns true after the next change of the addresses, or at the latest when again fires. It returns false when ctx has ended.
func (w *addressWatch) wait(ctx context.Context, again <-chan time.Time) bool {
	select {
	case <-w.changed:
		time.Sleep(addressSettle)
	case <-again:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

func (w *addressWatch) close() {
	if w.events != nil {
		_ = w.events.Close() // nothing was written
	}
}

// followAddresses opens the sockets of a link as soon as the machine has its address, until ctx ends. A socket stays open while its
// address is gone, and works again when that returns.
func (n *network) followAddresses(ctx context.Context, watch *addressWatch) {
	for {
		var again <-chan time.Time
		n.mu.Lock()
		if n.failure != "" {
			again = time.After(listenAgain)
		}
		n.mu.Unlock()
		if !watch.wait(ctx, again) {
			return
		}
		_ = n.apply(false) // it logs what is still wrong
	}
}
