package drill

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/simulate"
)

// fate says what a scenario does to the nodes. The sets are by name.
type fate struct {
	// struck are those on which everything ends at once: the lost ones, their guests, and those that are fenced for the loss.
	struck map[string]bool
	// away are those of them that do not come back. What the history still has there is no service.
	away map[string]bool
	// untouched are the remote nodes, with their guests, on which a cluster without quorum changes nothing.
	untouched map[string]bool
	after     *model.Cluster
}

// fateOf compares the cluster before a scenario with the one after it.
func fateOf(before, after *model.Cluster, s Scenario, fenced []string) *fate {
	f := &fate{struck: map[string]bool{}, away: map[string]bool{}, untouched: map[string]bool{}, after: after}
	for _, name := range slices.Concat(s.Lost, fenced) {
		f.struck[name] = true
	}
	for _, guest := range simulate.GuestsOn(before, s.Lost) {
		f.struck[guest.Name] = true
	}
	var remote []string
	for _, n := range after.Nodes {
		f.away[n.Name] = n.IsGuestKind() && f.struck[n.Name] && !n.Online || !n.IsGuestKind() && slices.Contains(s.Lost, n.Name)
		if s.NoQuorum && n.Kind == model.RemoteNode && !slices.Contains(s.Lost, n.Name) {
			remote = append(remote, n.Name)
		}
	}
	for _, guest := range simulate.GuestsOn(before, remote) {
		remote = append(remote, guest.Name)
	}
	for _, name := range remote {
		f.untouched[name] = true
		delete(f.struck, name)
	}
	return f
}

// served returns the places of a service in the end, from those that the history has before and after.
func (f *fate) served(before, after []string) []string {
	places := []string{}
	for _, place := range before {
		if f.untouched[strings.TrimSuffix(place, promotedMark)] {
			places = append(places, place)
		}
	}
	for _, place := range after {
		if node := strings.TrimSuffix(place, promotedMark); !f.away[node] && !f.untouched[node] {
			places = append(places, place)
		}
	}
	slices.Sort(places)
	return places
}

// replaced reports whether a resource is the container of a bundle for which another replica stands in. One with an address has none.
func (f *fate) replaced(id string) bool {
	r := f.after.Resource(id)
	if r == nil || r.Replica == nil || r.Replica.Container != r || r.Replica.Address != "" {
		return false
	}
	return slices.ContainsFunc(r.Replica.Bundle.Bundle.Replicas, func(other *model.Replica) bool {
		return slices.ContainsFunc(other.Container.Active, func(host *model.Node) bool { return !f.away[host.Name] })
	})
}
