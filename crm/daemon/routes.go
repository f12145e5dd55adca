package daemon

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

// route asks the kernel by which own address another one is reached, and what it knows of the MTU on the way (ip(7), ipv6(7)).
// Connecting a datagram socket sends nothing.
func route(to netip.Addr) (from netip.Addr, mtu int, err error) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9)))
	if err != nil {
		return from, 0, err
	}
	defer conn.Close()
	level, option := unix.IPPROTO_IP, unix.IP_MTU
	if !to.Unmap().Is4() {
		level, option = unix.IPPROTO_IPV6, unix.IPV6_MTU
	}
	raw, err := conn.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { mtu, _ = unix.GetsockoptInt(int(fd), level, option) })
	}
	local, _ := conn.LocalAddr().(*net.UDPAddr)
	return local.AddrPort().Addr().Unmap(), mtu, err
}

// bound returns the address that this node uses on a link: its own, unless bind names another one or an interface.
func (c *Config) bound(l cib.NodeLink) (netip.Addr, error) {
	own, err := netip.ParseAddr(l.Address)
	name := c.Bind[l.Link]
	if a, bad := netip.ParseAddr(name); bad == nil {
		return a, nil
	}
	if name == "" || err != nil {
		return own, err
	}
	var usable []netip.Addr
	if face, err := net.InterfaceByName(name); err == nil {
		list, _ := face.Addrs() // else it has none
		for _, x := range list {
			if p, err := netip.ParsePrefix(x.String()); err == nil && p.Addr().Is4() == own.Is4() && !p.Addr().IsLinkLocalUnicast() {
				usable = append(usable, p.Addr())
			}
		}
	}
	if len(usable) == 0 {
		return own, fmt.Errorf("bind: %q is neither an address nor an interface that has one: link %s uses %s", name, l.Link, own)
	}
	if slices.Contains(usable, own) {
		return own, nil
	}
	return usable[0], nil
}

// routes adds what the routes of this machine say about its links.
func (d *instance) routes(out *api.Local, c *cib.Configuration) {
	for _, p := range out.Peers {
		for i := range p.Links {
			if to, err := netip.ParseAddr(p.Links[i].Address); err == nil {
				_, p.Links[i].MTU, _ = route(to) // without a route the link is dead, which says more
			}
		}
	}
	if c.Node(d.name) == nil {
		return
	}
	var fencing []netip.Addr
	for _, l := range c.Node(d.name).Links {
		a, err := d.config.bound(l)
		if err != nil && a.IsValid() {
			out.Warnings = append(out.Warnings, err.Error())
		}
		if link := c.Cluster.Link(l.Link); link.Purpose == cib.LinkFencing && !link.Disabled && a.IsValid() {
			fencing = append(fencing, a)
		}
	}
	if len(fencing) > 0 {
		out.Warnings = append(out.Warnings, strayDevices(c, fencing)...)
	}
}

// strayDevices names the fence devices that this machine does not reach from one of these addresses. Their agents are not forced onto
// the link: fencing by the wrong way is better than none.
func strayDevices(c *cib.Configuration, fencing []netip.Addr) (warnings []string) {
	reader := options.At(&cib.Document{Config: *c}, time.Now())
	for _, r := range reader.FenceDevices() {
		parameters := reader.Parameters(r.ID, nil)
		to, err := netip.ParseAddr(cmp.Or(parameters.Text("ip"), parameters.Text("ipaddr")))
		if err != nil {
			continue
		}
		if from, _, err := route(to); err != nil {
			warnings = append(warnings, fmt.Sprintf("there is no route to fence device %s (%s): is the fencing link down?", r.ID, to))
		} else if !slices.Contains(fencing, from) {
			warnings = append(warnings, fmt.Sprintf("fence device %s (%s) is reached from %s, not over the fencing link (%s): see \"ip route get %[2]s\"", r.ID, to, from, fencing[0]))
		}
	}
	return warnings
}
