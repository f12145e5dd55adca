package fencecheck

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/fencing"
)

// What a fence device has in common with the node that it is to fence, so that both can fail together.

// shared says where a device hangs on the node that it is to fence: one that is reached at the node's own address is gone with it.
func shared(doc *cib.Document, d *fencing.Device, params map[string]string) (notes []string) {
	for _, name := range []string{"ip", "ipaddr"} {
		for i := range doc.Config.Nodes {
			n := &doc.Config.Nodes[i]
			if k, _ := d.Knows(n.Name); k == fencing.No || params[name] == "" {
				continue
			}
			for _, l := range n.Links {
				if strings.EqualFold(l.Address, params[name]) || strings.EqualFold(n.Name, params[name]) {
					notes = append(notes, fmt.Sprintf("it is reached at %s, an address of %s itself: when that has no power or network, it cannot be fenced", params[name], n.Name))
					break
				}
			}
		}
	}
	return notes
}

// boardAgents begin the names of the agents for management boards that sit in the machine which they switch.
var boardAgents = []string{"fence_ipmilan", "fence_ilo", "fence_idrac", "fence_drac", "fence_imm", "fence_redfish", "fence_amt", "fence_rsa", "fence_rsb", "fence_alom"}

// needsOfTarget says what a device needs of the node itself: its power, or its watchdog.
func needsOfTarget(d *fencing.Device, agent string, online []string) (notes []string) {
	if slices.ContainsFunc(boardAgents, func(prefix string) bool { return strings.HasPrefix(agent, prefix) }) {
		notes = append(notes, "a management board shares the power of its machine: when that fails, only a second device or a watchdog lets services start elsewhere")
	}
	for _, node := range d.Unguarded {
		if slices.Contains(online, node) {
			notes = append(notes, fmt.Sprintf("%s has reported no armed watchdog that goes by the shared disk: see [watchdog] in its quorated.toml, and its log", node))
		}
	}
	return notes
}

// network finds the link of the cluster in whose network the device is, and notes when the nodes have no other.
func (d *Device) network(doc *cib.Document, params map[string]string, networks []netip.Prefix) {
	address, err := netip.ParseAddr(cmp.Or(params["ip"], params["ipaddr"]))
	if err != nil {
		return
	}
	only := false
	for i := range doc.Config.Nodes {
		for _, l := range doc.Config.Nodes[i].Links {
			own, _ := netip.ParseAddr(l.Address)
			if slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(address) && p.Contains(own) }) {
				d.Link, only = l.Link, only || len(doc.Config.Nodes[i].Links) == 1
			}
		}
	}
	if only {
		d.Notes = append(d.Notes, "it shares the network of "+d.Link+", the only link: what cuts a node off may cut the way to the device, too")
	}
}
