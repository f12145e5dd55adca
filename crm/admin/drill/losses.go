package drill

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
)

// Losses makes the scenarios that can befall a cluster.
type Losses struct {
	Document *cib.Document
	// Online are the members that can be lost, Remote the remote nodes, and Guests the guests and containers.
	Online, Remote, Guests []string
}

// LossesOf finds the nodes that could be lost.
func LossesOf(in policy.Input) Losses {
	l := Losses{Document: in.Document}
	now, err := policy.State(in)
	if err != nil {
		return l // whoever decides on it says so
	}
	for _, n := range now.Nodes {
		switch {
		case !n.Online:
		case n.IsGuestKind():
			l.Guests = append(l.Guests, n.Name)
		case n.IsRemoteKind():
			l.Remote = append(l.Remote, n.Name)
		default:
			l.Online = append(l.Online, n.Name)
		}
	}
	return l
}

// of is the loss of some nodes. Of two members one continues alone; otherwise a majority must be left.
func (l Losses) of(title string, names ...string) Scenario {
	left := len(l.Online)
	for _, name := range names {
		if slices.Contains(l.Online, name) {
			left--
		}
	}
	return Scenario{Name: title, Lost: names, NoQuorum: left*2 <= len(l.Online) && (len(l.Online) != 2 || left == 0)}
}

// Nodes is the loss of nodes at the same moment.
func (l Losses) Nodes(names []string) (Scenario, error) {
	var distinct []string
	all := slices.Concat(l.Online, l.Remote, l.Guests)
	for _, name := range names {
		if !slices.Contains(all, name) {
			return Scenario{}, admin.Failf("which-node", "no node %s is online; these are: %s", name, cmp.Or(strings.Join(all, ", "), "(none)"))
		}
		if !slices.Contains(distinct, name) {
			distinct = append(distinct, name)
		}
	}
	return l.of("Lost: "+strings.Join(distinct, ", "), distinct...), nil
}

// Disk is the loss of a node whose disk is full.
func (l Losses) Disk(node string) (Scenario, error) {
	sc, err := l.Nodes([]string{node})
	if err == nil && !slices.Contains(l.Online, node) {
		return sc, admin.Failf("no-drill", "%s is no member, and keeps no log", node).Next("crm drill node %s", node)
	}
	sc.Name = "The disk of " + node + " is full: it cannot write its log, ends, and is lost"
	return sc, err
}

// Site is the loss of all nodes whose attribute has a value.
func (l Losses) Site(attribute, value string) (Scenario, error) {
	var names []string
	reader := options.At(l.Document, time.Now())
	for i := range l.Document.Config.Nodes {
		n := &l.Document.Config.Nodes[i]
		if reader.Permanent(n.Name).Text(attribute) == value && (slices.Contains(l.Online, n.Name) || slices.Contains(l.Remote, n.Name)) {
			names = append(names, n.Name)
		}
	}
	if len(names) == 0 {
		return Scenario{}, admin.Failf("no-node", "no node that is online has the attribute %s=%s", attribute, value).
			Next("crm node attribute NODE set %s %s", attribute, value)
	}
	return l.of("Lost with "+attribute+"="+value+": "+strings.Join(names, ", "), names...), nil
}

// Link is the loss of a link, and of the nodes that no other link reaches.
func (l Losses) Link(link string) (Scenario, error) {
	sc, err := withoutLink(l.Document, link, l.Online)
	if err != nil || len(sc.Lost) == 0 {
		return sc, err
	}
	return l.of(sc.Name, sc.Lost...), nil
}

// Quorum leaves the first node alone.
func (l Losses) Quorum() (Scenario, error) {
	if len(l.Online) < 2 {
		return Scenario{}, admin.Failf("no-drill", "a cluster of one node cannot lose its quorum and continue")
	}
	return Scenario{Name: "Quorum is lost: " + l.Online[0] + " is cut off from all others", Lost: l.Online[1:], NoQuorum: true}, nil
}

// All is the loss of each member and remote node, and with more than two members that of the quorum.
func (l Losses) All() (list []Scenario) {
	for _, name := range slices.Concat(l.Online, l.Remote) {
		list = append(list, l.of("Lost: "+name, name))
	}
	if sc, err := l.Quorum(); err == nil && len(l.Online) > 2 {
		list = append(list, sc)
	}
	return list
}

// withoutLink finds the nodes that the largest part cannot reach when a link is gone.
func withoutLink(doc *cib.Document, link string, nodes []string) (Scenario, error) {
	var parts [][]string // nodes that reach each other
	var names []string
	links := map[string]int{} // which part each link joins
	for i := range doc.Config.Nodes {
		n := &doc.Config.Nodes[i]
		if !slices.Contains(nodes, n.Name) {
			continue
		}
		own := []string{n.Name}
		for _, l := range doc.Config.Cluster.Joining(n) {
			if !slices.Contains(names, l.Link) {
				names = append(names, l.Link)
			}
			if l.Link == link {
				continue
			}
			if at, known := links[l.Link]; known && len(parts[at]) > 0 {
				own = append(own, parts[at]...)
				parts[at] = nil
			}
		}
		slices.Sort(own)
		parts = append(parts, slices.Compact(own))
		for name, at := range links {
			if len(parts[at]) == 0 {
				links[name] = len(parts) - 1
			}
		}
		for _, l := range doc.Config.Cluster.Joining(n) {
			if l.Link != link {
				links[l.Link] = len(parts) - 1
			}
		}
	}
	if !slices.Contains(names, link) {
		return Scenario{}, admin.Failf(api.CodeNotFound, "there is no link %s; the links are %s", link, cmp.Or(strings.Join(names, ", "), "(none)"))
	}
	largest := slices.MaxFunc(parts, func(a, b []string) int { return len(a) - len(b) })
	sc := Scenario{Name: "Link " + link + " is gone: the other links carry the cluster"}
	for _, name := range nodes {
		if !slices.Contains(largest, name) {
			sc.Lost = append(sc.Lost, name)
		}
	}
	if len(sc.Lost) > 0 {
		sc.Name = "Link " + link + " is gone, and no other joins all nodes: " + strings.Join(largest, ", ") + " no longer hears " + strings.Join(sc.Lost, ", ")
	}
	return sc, nil
}
