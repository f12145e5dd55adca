package command

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// Three voters on one link, and what a change of their addresses, links and ports may do at once.
func TestCheckNetwork(t *testing.T) {
	t.Parallel()
	names := []string{"n1", "n2", "n3"}
	lan := func(i int) []cib.NodeLink { return []cib.NodeLink{{Link: "lan", Address: fmt.Sprintf("10.0.0.%d", i)}} }
	node := func(i int, links ...cib.NodeLink) cib.Change {
		name := fmt.Sprintf("n%d", i)
		return cib.Change{Kind: cib.KindNode, ID: name, Object: &cib.Object{Node: &cib.Node{ID: name[1:], Name: name, Links: links}}}
	}
	moved := func(i int) cib.Change {
		return node(i, cib.NodeLink{Link: "lan", Address: fmt.Sprintf("10.9.0.%d", i)})
	}
	ports := cib.Change{Kind: cib.KindCluster, Object: &cib.Object{Cluster: &cib.ClusterSettings{Ports: cib.PortSettings{Stream: 7000}}}}
	for _, c := range []struct {
		what    string
		changes []cib.Change
		away    string
		force   bool
		want    string // in the refusal; "" = none
	}{
		{what: "one node moves", changes: []cib.Change{moved(1)}},
		{what: "two nodes move", changes: []cib.Change{moved(1), moved(2)}, want: "2 of 3 voters"},
		{what: "two nodes move, by force", changes: []cib.Change{moved(1), moved(2)}, force: true},
		{what: "all get a second link", changes: []cib.Change{node(1, append(lan(1), cib.NodeLink{Link: "san", Address: "10.1.0.1"})...),
			node(2, append(lan(2), cib.NodeLink{Link: "san", Address: "10.1.0.2"})...), node(3, append(lan(3), cib.NodeLink{Link: "san", Address: "10.1.0.3"})...)}},
		{what: "the link gets another name", changes: []cib.Change{node(1, cib.NodeLink{Link: "net", Address: "10.0.0.1"}),
			node(2, cib.NodeLink{Link: "net", Address: "10.0.0.2"}), node(3, cib.NodeLink{Link: "net", Address: "10.0.0.3"})}, want: "3 of 3 voters"},
		{what: "a name in the place of an address", changes: []cib.Change{node(1, cib.NodeLink{Link: "lan", Address: "n1.example"}), node(2, cib.NodeLink{Link: "lan", Address: "n2.example"})}, want: "2 of 3 voters"},
		{what: "one node moves while another is away", changes: []cib.Change{moved(1)}, away: "n3", want: "n3 is away, and knows n1 by the old address alone"},
		{what: "the only link is given to clients", changes: []cib.Change{{Kind: cib.KindCluster, Object: &cib.Object{Cluster: &cib.ClusterSettings{Links: []cib.LinkSettings{{Name: "lan", Purpose: cib.LinkAPI}}}}}}, want: "3 of 3 voters"},
		{what: "other ports", changes: []cib.Change{ports}},
		{what: "other ports while a node is away", changes: []cib.Change{ports}, away: "n3", want: "n3 is away, and would look for the others at the old ports"},
		{what: "something else while a node is away", changes: []cib.Change{node(2, lan(2)...)}, away: "n3"},
	} {
		s := New()
		s.ClusterID, s.Feature, s.Links = "x", FeatureLevel, []string{"lan"}
		for i, name := range names {
			s.Members = append(s.Members, Member{Name: name, NodeID: uint16(i + 1), RaftID: uint64(i + 1), Online: name != c.away})
			s.Document.Config.Nodes = append(s.Document.Config.Nodes, cib.Node{ID: name[1:], Name: name, Links: lan(i + 1)})
		}
		err := s.CheckNetwork(&Entry{Kind: KindConfig, Config: &Config{Changes: c.changes, Force: c.force}}, names)
		var refused *NetworkError
		if errors.As(err, &refused) != (c.want != "") || c.want != "" && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: CheckNetwork() = %v, want %q", c.what, err, c.want)
		}
	}
	// One after the other each step is safe, until nobody hears a majority.
	s := New()
	s.ClusterID, s.Feature, s.Links = "x", FeatureLevel, []string{"lan"}
	for i, name := range names {
		s.Members = append(s.Members, Member{Name: name, NodeID: uint16(i + 1), RaftID: uint64(i + 1), Online: true})
		s.Document.Config.Nodes = append(s.Document.Config.Nodes, cib.Node{ID: name[1:], Name: name, Links: lan(i + 1)})
	}
	s.Document.Config.Nodes[0].Links = []cib.NodeLink{{Link: "san", Address: "10.1.0.1"}}
	err := s.CheckNetwork(&Entry{Kind: KindConfig, Config: &Config{Changes: []cib.Change{node(2, cib.NodeLink{Link: "dmz", Address: "10.2.0.2"})}}}, names)
	if err == nil || !strings.Contains(err.Error(), "at most 1 of 3 voters") {
		t.Errorf("CheckNetwork() of voters on three links = %v", err)
	}
}
