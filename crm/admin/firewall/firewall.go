// Package firewall writes rules that let nobody but the nodes of a cluster to its ports, as text for the usual tools. The same rules are right on all nodes.
package firewall

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/transport"
)

// Rules say who may reach which ports.
type Rules struct {
	Cluster  string
	Nodes    []Node
	Joining  []netip.Prefix // may reach the port of streams, where nodes join
	Stream   int            // TCP
	Datagram int            // UDP
}

// Node is a node with its addresses on all links.
type Node struct {
	Name      string
	Addresses []netip.Addr
}

// Of reads the rules out of a configuration.
func Of(doc *cib.Document, cluster string) (*Rules, error) {
	r := &Rules{Cluster: cluster, Stream: transport.StreamPort, Datagram: transport.DatagramPort}
	if p := doc.Config.Cluster.Ports; p.Stream > 0 {
		r.Stream = p.Stream
	}
	if p := doc.Config.Cluster.Ports; p.Datagram > 0 {
		r.Datagram = p.Datagram
	}
	for i := range doc.Config.Nodes {
		n := &doc.Config.Nodes[i]
		if len(n.Links) == 0 {
			continue // it has not joined, or is a remote node
		}
		node := Node{Name: n.Name}
		for _, l := range doc.Config.Cluster.Joining(n) {
			a, err := netip.ParseAddr(l.Address)
			if err != nil {
				return nil, fmt.Errorf("the address %q of node %s on link %s is a name: rules need numbers", l.Address, n.Name, l.Link)
			}
			node.Addresses = append(node.Addresses, a.WithZone(""))
		}
		r.Nodes = append(r.Nodes, node)
	}
	if len(r.Nodes) == 0 {
		return nil, fmt.Errorf("no node of the configuration has an address")
	}
	slices.SortFunc(r.Nodes, func(a, b Node) int { return strings.Compare(a.Name, b.Name) })
	return r, nil
}

// addresses lists those of one family, in order.
func (r *Rules) addresses(v6 bool) (out []string) {
	var list []netip.Addr
	for _, n := range r.Nodes {
		for _, a := range n.Addresses {
			if a.Is6() == v6 {
				list = append(list, a)
			}
		}
	}
	slices.SortFunc(list, netip.Addr.Compare)
	for _, a := range slices.Compact(list) {
		out = append(out, a.String())
	}
	return out
}

// joining lists the ranges of one family, without those that lie in another: nft refuses a set whose ranges overlap.
func (r *Rules) joining(v6 bool) (out []string) {
	for i, p := range r.Joining {
		covered := false
		for j, other := range r.Joining {
			covered = covered || other.Overlaps(p) && (other.Bits() < p.Bits() || other.Bits() == p.Bits() && j < i)
		}
		if p.Addr().Is6() == v6 && !covered {
			out = append(out, p.Masked().String())
		}
	}
	return out
}

// Formats are the tools for which Text writes rules.
var Formats = map[string]func(*Rules) string{"nftables": (*Rules).nftables, "iptables": (*Rules).iptables, "firewalld": (*Rules).firewalld}

func (r *Rules) heading(load string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Ports of the cluster %s, for its nodes alone: %d/tcp and %d/udp.\n# %s\n", strings.Map(printable, r.Cluster), r.Stream, r.Datagram, load)
	for _, n := range r.Nodes {
		b.WriteString("#   " + n.Name)
		for _, a := range n.Addresses {
			b.WriteString(" " + a.String())
		}
		b.WriteByte('\n')
	}
	return b.String()
}

func printable(c rune) rune {
	if c < ' ' || c == 0x7f {
		return ' '
	}
	return c
}

func (r *Rules) nftables() string {
	var b strings.Builder
	b.WriteString(r.heading("Load it with: nft -f FILE. It closes the ports for others; a chain of yours that drops what it does not know must accept them as well."))
	b.WriteString("table inet quorate\ndelete table inet quorate\ntable inet quorate {\n")
	for _, f := range []struct {
		name, kind string
		v6         bool
	}{{"4", "ipv4_addr", false}, {"6", "ipv6_addr", true}} {
		set := func(name string, list []string) {
			fmt.Fprintf(&b, "\tset %s%s {\n\t\ttype %s\n", name, f.name, f.kind)
			if name == "joining" {
				b.WriteString("\t\tflags interval\n")
			}
			if len(list) > 0 {
				fmt.Fprintf(&b, "\t\telements = { %s }\n", strings.Join(list, ", "))
			}
			b.WriteString("\t}\n")
		}
		set("nodes", r.addresses(f.v6))
		set("joining", r.joining(f.v6))
	}
	fmt.Fprintf(&b, `	chain input {
		type filter hook input priority -5; policy accept;
		tcp dport %[1]d jump members
		udp dport %[2]d jump members
	}
	chain members {
		iif lo accept
		ip saddr @nodes4 accept
		ip6 saddr @nodes6 accept
		tcp dport %[1]d ip saddr @joining4 accept
		tcp dport %[1]d ip6 saddr @joining6 accept
		counter drop
	}
}
`, r.Stream, r.Datagram)
	return b.String()
}

func (r *Rules) iptables() string {
	var b strings.Builder
	b.WriteString("#!/bin/sh\n" + r.heading("Run it as root, again after each change of the nodes.") + "set -e\n")
	for _, f := range []struct {
		tool string
		v6   bool
	}{{"iptables", false}, {"ip6tables", true}} {
		nodes, joining := r.addresses(f.v6), r.joining(f.v6)
		if len(nodes)+len(joining) == 0 {
			continue
		}
		fmt.Fprintf(&b, "%[1]s -N QUORATE 2>/dev/null || %[1]s -F QUORATE\n%[1]s -A QUORATE -i lo -j ACCEPT\n", f.tool)
		for _, a := range nodes {
			fmt.Fprintf(&b, "%s -A QUORATE -s %s -j ACCEPT\n", f.tool, a)
		}
		for _, a := range joining {
			fmt.Fprintf(&b, "%s -A QUORATE -p tcp --dport %d -s %s -j ACCEPT\n", f.tool, r.Stream, a)
		}
		fmt.Fprintf(&b, "%s -A QUORATE -j DROP\n", f.tool)
		for _, port := range []string{fmt.Sprintf("-p tcp --dport %d", r.Stream), fmt.Sprintf("-p udp --dport %d", r.Datagram)} {
			fmt.Fprintf(&b, "%[1]s -C INPUT %[2]s -j QUORATE 2>/dev/null || %[1]s -I INPUT %[2]s -j QUORATE\n", f.tool, port)
		}
	}
	return b.String()
}

func (r *Rules) firewalld() string {
	var b strings.Builder
	b.WriteString("#!/bin/sh\n" + r.heading("Run it as root, again after each change of the nodes. The default zone must not open these ports to all.") + "set -e\n")
	for _, f := range []struct {
		family, inet string
		v6           bool
	}{{"ipv4", "inet", false}, {"ipv6", "inet6", true}} {
		set := func(name string, list []string, ports ...string) {
			if len(list) == 0 {
				return
			}
			name = "quorate-" + name + "-" + f.family
			fmt.Fprintf(&b, "firewall-cmd -q --permanent --new-ipset=%s --type=hash:net --option=family=%s 2>/dev/null || true\n", name, f.inet)
			fmt.Fprintf(&b, "for old in $(firewall-cmd --permanent --ipset=%[1]s --get-entries); do firewall-cmd -q --permanent --ipset=%[1]s --remove-entry=\"$old\"; done\n", name)
			for _, a := range list {
				fmt.Fprintf(&b, "firewall-cmd -q --permanent --ipset=%s --add-entry=%s\n", name, a)
			}
			for _, p := range ports {
				port, protocol, _ := strings.Cut(p, "/")
				fmt.Fprintf(&b, "firewall-cmd -q --permanent --add-rich-rule='rule family=\"%s\" source ipset=\"%s\" port port=\"%s\" protocol=\"%s\" accept'\n", f.family, name, port, protocol)
			}
		}
		set("nodes", r.addresses(f.v6), fmt.Sprintf("%d/tcp", r.Stream), fmt.Sprintf("%d/udp", r.Datagram))
		set("joining", r.joining(f.v6), fmt.Sprintf("%d/tcp", r.Stream))
	}
	b.WriteString("firewall-cmd -q --reload\n")
	return b.String()
}
