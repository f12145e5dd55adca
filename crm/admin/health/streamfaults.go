package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/api"
)

// StreamFaults are the lines about links that pass heartbeats and no TCP: first those of this node, then those that others report.
// A pair of nodes is named once for a link, and the peers of a node that have the same fault share a line.
func StreamFaults(l *api.Local) (lines []string) {
	named := map[[3]string]bool{}
	describe := func(node string, causes map[string]string) {
		var order [][2]string
		peers := map[[2]string][]string{} // by link and cause
		for _, at := range slices.Sorted(maps.Keys(causes)) {
			peer, link, _ := strings.Cut(at, "/")
			pair, fault := [3]string{min(node, peer), max(node, peer), link}, [2]string{link, causes[at]}
			if named[pair] {
				continue
			}
			if named[pair] = true; peers[fault] == nil {
				order = append(order, fault)
			}
			peers[fault] = append(peers[fault], peer)
		}
		for _, fault := range order {
			lines = append(lines, fmt.Sprintf("Link %s between %s and %s passes heartbeats but no TCP: %s. Another link is used; check firewall and MTU",
				fault[0], node, strings.Join(peers[fault], ", "), fault[1]))
		}
	}
	own := map[string]string{}
	for _, p := range l.Peers {
		for _, k := range p.Links {
			if k.NoTCP != "" && p.State == "reachable" {
				own[p.Node+"/"+k.Link] = k.NoTCP
			}
		}
	}
	describe(l.Node, own)
	for _, r := range l.Matrix {
		describe(r.Node, r.NoTCP)
	}
	return lines
}
