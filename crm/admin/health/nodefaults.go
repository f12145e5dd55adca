package health

import (
	"errors"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
)

// NodeFaults lists what a node finds wrong with quorum, its peers and their links: what "crm cluster health" fails for.
func NodeFaults(l *api.Local) (bad []error) {
	if !l.Quorate {
		bad = append(bad, admin.Failf("no-quorum", "there is no quorum, so nothing is started or promoted: %s", l.Waits))
	}
	if l.Leader == "" {
		bad = append(bad, admin.Failf("no-quorum", "there is no leader"))
	}
	for _, p := range l.Peers {
		if p.State == "left" {
			bad = append(bad, admin.Failf("unhealthy", "node %s has left in order and is stopped", p.Node))
			continue
		}
		if p.State != "reachable" {
			bad = append(bad, admin.Failf("unhealthy", "node %s is %s", p.Node, p.State))
			continue
		}
		for _, k := range p.Links {
			if k.NoTCP != "" {
				bad = append(bad, admin.Failf("unhealthy", "link %s to %s (%s) passes heartbeats but no TCP: %s", k.Link, p.Node, k.Address, k.NoTCP))
			} else if k.State != "up" {
				bad = append(bad, admin.Failf("unhealthy", "link %s to %s (%s) is %s", k.Link, p.Node, k.Address, k.State))
			}
		}
	}
	for _, w := range l.Warnings {
		bad = append(bad, errors.New(w))
	}
	if l.Decision != "" {
		bad = append(bad, admin.Failf("unhealthy", "the last decision failed: %s", l.Decision))
	}
	return bad
}
