package daemon

import (
	"errors"
	"net"
	"net/netip"
	"syscall"

	"github.com/quorate/quorate/transport/stream"
)

// dialFault says what a connection that did not come about shows of the network; "" = nothing.
func dialFault(err error) string {
	timeout, isNet := errors.AsType[net.Error](err)
	timedOut := isNet && timeout.Timeout()
	op, isOp := errors.AsType[*net.OpError](err)
	dialling := isOp && op.Op == "dial"
	switch {
	case dialling && timedOut:
		return "connections get no answer, as when a firewall drops them"
	case timedOut:
		return "connections open and then hang, as when the MTU is wrong and large packets are lost"
	}
	for _, rejected := range []error{syscall.ECONNREFUSED, syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.EACCES, syscall.EPERM} {
		if dialling && errors.Is(err, rejected) {
			return "connections are rejected, as by a firewall (" + rejected.Error() + ")"
		}
	}
	return ""
}

// noteDialFault keeps why the newest connection with an address of a member has failed, for the status of its link.
func (n *network) noteDialFault(e stream.Report) {
	text, addr := dialFault(e.Err), e.Remote.Addr()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, m := range n.layout.members {
		if text != "" && addressOf(m.Links, addr) {
			n.dialFaults[addr] = text
		}
	}
}

// dialFaultOf returns what was kept for an address. The caller holds mu.
func (n *network) dialFaultOf(address string) string {
	addr, err := netip.ParseAddr(address)
	if err != nil {
		return ""
	}
	return n.dialFaults[addr]
}

// forgetDialFault is called when a connection has come about. The caller holds mu.
func (n *network) forgetDialFault(e stream.PeerUp) {
	for _, m := range n.layout.members {
		if m.Node != e.Node || int(e.Link) >= len(n.layout.links) {
			continue
		}
		for _, l := range m.Links {
			if addr, err := netip.ParseAddr(l.Address); err == nil && l.Link == n.layout.links[e.Link] {
				delete(n.dialFaults, addr)
			}
		}
	}
}
