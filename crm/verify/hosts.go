package verify

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/fencing"
)

// FenceDevices returns the fence devices of a configuration as their parameters describe them, without what only agents know.
func FenceDevices(doc *cib.Document, now time.Time) (list []fencing.Device, params []map[string]string) {
	reader := options.At(doc, now)
	for _, r := range reader.FenceDevices() {
		own := reader.Parameters(r.ID, nil).Values
		d, _ := fencing.ParseDevice(r.ID, own, fencing.Capabilities{Status: true})
		list, params = append(list, d), append(params, own)
	}
	return list, params
}

// FenceTopology reads the fencing topology; levels without a number are left out.
func FenceTopology(doc *cib.Document) (out fencing.Topology) {
	for i := range doc.Config.FencingTopology {
		l := &doc.Config.FencingTopology[i]
		index, err := strconv.Atoi(l.Index)
		if err != nil {
			continue
		}
		out = append(out, fencing.Level{Target: l.Target, Pattern: l.TargetPattern, Attribute: l.TargetAttribute, Value: l.TargetValue,
			Index: index, Devices: l.Devices})
	}
	return out
}

// FenceHosts names the fence devices whose list or map of hosts has no node of the cluster in it, because of a slip or of quotes
// that became part of a value: such a device fences nobody.
func FenceHosts(doc *cib.Document, now time.Time) []cib.Problem {
	nodes := nodeNames(doc)
	if len(nodes) == 0 {
		return nil // a definition for nodes that are to come
	}
	var out []cib.Problem
	devices, _ := FenceDevices(doc, now)
	for i := range devices {
		d := &devices[i]
		name, hosts := "pcmk_host_list", slices.Clone(d.Hosts)
		for _, p := range d.Ports {
			hosts = append(hosts, p.Node)
		}
		if len(d.Hosts) == 0 {
			name = "pcmk_host_map"
		}
		if d.Check != fencing.CheckStatic || len(hosts) == 0 || slices.ContainsFunc(nodes, func(n string) bool { return lists(d, n) }) {
			continue
		}
		hint := "the nodes are " + strings.Join(nodes[:min(len(nodes), 8)], ", ")
		if bare := strings.Trim(hosts[0], "\"'`\u201c\u201d\u2018\u2019"); bare != hosts[0] {
			hint = "the quotes are part of the value; " + hint
		} else if near := cib.Nearest(hosts[0], nodes); near != "" && !slices.ContainsFunc(devices, func(x fencing.Device) bool { return lists(&x, near) }) {
			hint = fmt.Sprintf("did you mean %q? %s", near, hint)
		} else { // the name of a node with a device of its own would have this one switch off the wrong machine
			hint += "; if it is for a node that was removed, join that again or delete the device"
		}
		var pos cib.Pos
		cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
			if r.ID == d.ID {
				pos = r.Pos
			}
		})
		out = append(out, problem(cib.Warning, pos, "primitive "+d.ID, hint,
			"%s names no node of the cluster (%s): the device fences nobody", name, strings.Join(hosts[:min(len(hosts), 8)], " ")))
	}
	return out
}

// lists reports whether the list or the map of hosts of a device has the node.
func lists(d *fencing.Device, node string) bool {
	named := func(host string) bool { return strings.EqualFold(host, node) }
	for _, p := range d.Ports {
		if named(p.Node) {
			return true
		}
	}
	return slices.ContainsFunc(d.Hosts, named)
}

// nodeNames are the names that a fence device may be asked for: members, remote nodes and guests.
func nodeNames(doc *cib.Document) (names []string) {
	for i := range doc.Config.Nodes {
		names = append(names, doc.Config.Nodes[i].Name)
	}
	if len(names) == 0 {
		return nil
	}
	for _, n := range doc.Config.RemoteNodes() {
		if !n.Container {
			names = append(names, n.Name)
		}
	}
	return names
}
