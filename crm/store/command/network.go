package command

import (
	"cmp"
	"fmt"
	"math/bits"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// NetworkError refuses a change of addresses, links or ports that could take the quorum away, and with it the way back.
type NetworkError struct{ Text string }

// Error implements error.
func (e *NetworkError) Error() string { return e.Text }

// place is an address of a member on a link, by the number of the link.
type place struct {
	link    int
	address netip.Addr
}

// CheckNetwork returns a *NetworkError for a change of the configuration after which the voters might not find each other, or a member that is away would
// not find them. Only who proposes asks: the voters are no part of the state. Config.Force goes on.
func (s *State) CheckNetwork(e *Entry, voters []string) error {
	if e.Config == nil || e.Config.Force || s.ClusterID == "" ||
		!slices.ContainsFunc(e.Config.Changes, func(c cib.Change) bool { return c.Kind == cib.KindNode || c.Kind == cib.KindCluster }) {
		return nil
	}
	doc, err := cib.Apply(s.Document, e.Config.Changes)
	if err != nil {
		return nil // Apply says so
	}
	next := *s
	next.Document = doc
	next.numberLinks()
	return s.members().leadsTo(&next, voters)
}

// leadsTo checks the way from the addresses of s to those of next.
func (s memberPart) leadsTo(next *State, voters []string) error {
	var away, moved []string // members that are not there, and those that keep none of their addresses
	changed := false
	for i := range s.Members {
		m := &s.Members[i]
		if m.Removed {
			continue
		}
		if !m.Online {
			away = append(away, m.Name)
		}
		before, after := s.places(m.Name), next.members().places(m.Name)
		changed = changed || !slices.Equal(before, after)
		if len(before) > 0 && !slices.ContainsFunc(before, func(p place) bool { return slices.Contains(after, p) }) {
			moved = append(moved, m.Name)
		}
	}
	was, ports := s.Document.Config.Cluster.Ports, next.Document.Config.Cluster.Ports
	if !changed && ports == was {
		return nil
	}
	const back = `; start it first, or take it out with "crm cluster remove %[1]s", or use --force`
	if len(away) > 0 {
		switch {
		case ports != was:
			return refuseNetwork("%s is away, and would look for the others at the old ports when it comes back"+back, away[0])
		case len(moved) > 0:
			return refuseNetwork("%s is away, and knows %s by the old address alone when it comes back"+back, away[0], moved[0])
		}
	}
	moved = slices.DeleteFunc(moved, func(name string) bool { return !slices.Contains(voters, name) })
	if needed := len(voters)/2 + 1; len(voters) > 1 && len(moved) >= needed {
		return refuseNetwork("%s would keep none of their addresses, and they are %d of %d voters: if the new ones do not work, no majority is left to take them back; "+
			"change one node after the other, or give them a second link before the first one goes, or use --force", strings.Join(moved, ", "), len(moved), len(voters))
	}
	return next.members().together(voters)
}

// together checks that a majority of the voters has links that join each one with each other one.
func (s memberPart) together(voters []string) error {
	var sees []uint // by voter: whom it shares a link with, itself included
	for _, a := range voters {
		own, set := s.places(a), uint(0)
		for j, b := range voters {
			if a == b || slices.ContainsFunc(s.places(b), func(p place) bool {
				return slices.ContainsFunc(own, func(q place) bool { return p.link == q.link })
			}) {
				set |= 1 << j
			}
		}
		sees = append(sees, set)
	}
	best := uint(0)
	for set := uint(1); set < 1<<len(voters); set++ {
		whole := true
		for j := range voters {
			whole = whole && (set&(1<<j) == 0 || sees[j]&set == set)
		}
		if whole && bits.OnesCount(set) > bits.OnesCount(best) {
			best = set
		}
	}
	if most := bits.OnesCount(best); most < len(voters)/2+1 {
		return refuseNetwork("at most %d of %d voters would have a link in common (%s), and %d are needed for quorum", most, len(voters), strings.Join(voters, ", "), len(voters)/2+1)
	}
	return nil
}

// places are the addresses at which a member can be reached.
func (s memberPart) places(name string) (list []place) {
	at := slices.IndexFunc(s.Document.Config.Nodes, func(n cib.Node) bool { return n.Name == name })
	if at < 0 {
		return nil
	}
	for _, l := range s.Document.Config.Cluster.Joining(&s.Document.Config.Nodes[at]) {
		number := slices.Index(s.Links, l.Link)
		if a, err := netip.ParseAddr(l.Address); err == nil && number >= 0 {
			list = append(list, place{number, a.Unmap()})
		}
	}
	slices.SortFunc(list, func(a, b place) int { return cmp.Or(cmp.Compare(a.link, b.link), a.address.Compare(b.address)) })
	return list
}

func refuseNetwork(format string, args ...any) error {
	return &NetworkError{fmt.Sprintf(format, args...) + "; nothing was changed"}
}
