package command

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

func (n *State) bootstrap(b *Bootstrap, out *Outcome) error {
	if n.ClusterID != "" {
		return fmt.Errorf("the cluster %s was made already", n.ClusterID)
	}
	if b.ClusterID == "" || len(b.CA) == 0 {
		return fmt.Errorf("a cluster needs an id and a certificate authority")
	}
	n.ClusterID, n.Name, n.CAs = b.ClusterID, b.Name, [][]byte{b.CA}
	n.Feature = b.First.Feature
	if b.Config != nil {
		d := *b.Config
		d.Status = cib.Status{}
		if p := cib.FirstError(&d, n.shippedRoles()...); p != nil {
			return fmt.Errorf("initial configuration: %s", p)
		}
		d.Config.Nodes = n.members().reserveNodeIDs(d.Config.Nodes)
		n.Document = &d
	}
	out.ConfigChanged = true
	n.Revision = n.Index
	return n.members().addMember(&b.First, out)
}

func (n memberPart) memberAdd(a *MemberAdd, timeMS int64, out *Outcome) error {
	if a.Token != "" {
		i := slices.IndexFunc(n.Tokens, func(t Token) bool { return t.ID == a.Token })
		if i < 0 {
			return fmt.Errorf("the join token is not known: it was revoked, or has expired long ago")
		}
		t := n.Tokens[i]
		if t.Used != "" {
			return fmt.Errorf("the join token was used already, by node %s", t.Used)
		}
		if timeMS/1000 > t.Expires {
			return fmt.Errorf("the join token has expired")
		}
		if t.Node != "" && t.Node != a.Name {
			return fmt.Errorf("the join token is for node %s, not for %s", t.Node, a.Name)
		}
		if t.Remote && !a.Remote {
			return fmt.Errorf("the join token is for a remote node: join with --remote")
		}
		if a.Remote && !t.Remote {
			return fmt.Errorf("the join token is for a member: make one with \"crm cluster token create --remote %s\"", a.Name)
		}
		n.Tokens = slices.Clone(n.Tokens)
		n.Tokens[i].Used = a.Name
	}
	if a.Feature < n.Feature {
		return fmt.Errorf("node %s runs feature level %d, the cluster is at %d: install a newer build on it", a.Name, a.Feature, n.Feature)
	}
	if a.Remote {
		return n.remotes().addRemote(a, out)
	}
	if n.Remote(a.Name) != nil {
		return fmt.Errorf("the node name %s is taken by a remote node; remove that first, or choose another name", a.Name)
	}
	if m := n.Member(a.Name); m != nil {
		if !a.Rejoin || !bytes.Equal(m.Key, a.Key) {
			return fmt.Errorf("the node name %s is taken; remove that node first, or choose another name", a.Name)
		}
		m = n.editMember(a.Name)
		m.RaftID = n.NextRaftID
		m.Online, m.Incarnation = false, 0
		n.NextRaftID++
		out.MembersChanged, out.DecisionNeeded = true, true
		return nil
	}
	return n.addMember(a, out)
}

// makeRoom refuses one member more than is possible. Removed ones count only below Level2; the oldest of them are forgotten.
func (n memberPart) makeRoom() error {
	if n.Feature < Level2 {
		if len(n.Members) >= maxSeen {
			return fmt.Errorf("the cluster has seen %d members, which is the most it can remember", maxSeen)
		}
		return nil
	}
	removed := 0
	for i := range n.Members {
		if n.Members[i].Removed {
			removed++
		}
	}
	if len(n.Members)-removed >= MaxMembers {
		return fmt.Errorf("the cluster has %d members, and more are not possible: remove one first", MaxMembers)
	}
	if removed >= MaxMembers {
		oldest := slices.IndexFunc(n.Members, func(m Member) bool { return m.Removed })
		n.Members = slices.Delete(slices.Clone(n.Members), oldest, oldest+1)
	}
	return nil
}

func (n memberPart) addMember(a *MemberAdd, out *Outcome) error {
	if !cib.ValidName(a.Name) {
		return fmt.Errorf("%q cannot be a node name: letters, digits, dot, dash and underscore, at most 128, and no dash first", a.Name)
	}
	if len(a.Key) == 0 {
		return fmt.Errorf("node %s has no public key", a.Name)
	}
	if err := n.makeRoom(); err != nil {
		return err
	}
	nodeID, err := n.takeNodeID(a.Name)
	if err != nil {
		return err
	}
	place, _ := slices.BinarySearchFunc(n.Members, nodeID, func(m Member, id uint16) int { return cmp.Compare(m.NodeID, id) })
	n.Members = slices.Insert(slices.Clone(n.Members), place, Member{
		Name: a.Name, NodeID: nodeID, RaftID: n.NextRaftID, Key: a.Key, Feature: a.Feature, Joined: n.Index,
	})
	if _, known := n.AuditHeads[a.Name]; known && n.Feature >= Level2 { // of who had the name before, whose log it need not have
		n.AuditHeads = maps.Clone(n.AuditHeads)
		delete(n.AuditHeads, a.Name)
	}
	id := NodeStateID(nodeID)
	n.NextRaftID++

	// The configuration names every member, with its addresses.
	d := *n.Document
	d.Config.Nodes = slices.Clone(d.Config.Nodes)
	i := slices.IndexFunc(d.Config.Nodes, func(x cib.Node) bool { return x.Name == a.Name })
	if i < 0 {
		d.Config.Nodes = append(d.Config.Nodes, cib.Node{Name: a.Name})
		i = len(d.Config.Nodes) - 1
	}
	node := &d.Config.Nodes[i]
	node.ID = id
	if len(a.Links) > 0 {
		node.Links = a.Links
	}
	node.Witness = node.Witness || a.Witness
	n.Document = &d
	n.numberLinks()
	// It has never run anything, so until it comes it is down and not in an unknown state: nobody fences it.
	ed := cib.NewEditor(n.Document)
	st := ed.State(ed.Node(a.Name, id))
	st.InCCM, st.CRMD, st.Join, st.Expected = "0", "0", "down", "down"
	n.Document = ed.Document()
	n.touch(cib.ObjectKey("node", a.Name))
	out.MembersChanged, out.ConfigChanged, out.DecisionNeeded = true, true, true
	return nil
}

func (n memberPart) memberRemove(name string, out *Outcome) error {
	if n.Remote(name) != nil || n.Feature >= Level4 && n.remotes().hasRemoteEntry(name) {
		return n.remotes().removeRemote(name, out)
	}
	m := n.Member(name)
	if m == nil {
		return fmt.Errorf("no node is called %q", name)
	}
	live := 0
	for _, x := range n.Members {
		if !x.Removed {
			live++
		}
	}
	if live == 1 {
		return fmt.Errorf("%s is the last node of the cluster", name)
	}
	if m.Online && n.hasActive(name, false) {
		return fmt.Errorf("node %s still runs resources: put it into standby or stop it first", name)
	}
	// A lost node may still run its services. Removing it deletes its history, and they would start elsewhere without a fencing.
	if !m.Online && (n.hasActive(name, true) || slices.ContainsFunc(n.Pending, func(p Pending) bool { return p.Node == name })) {
		return fmt.Errorf("node %s was lost while it ran resources, and is not known to be off: have it fenced (crm node fence %s), or make sure that it is off and vouch for it (crm node clearstate %s)", name, name, name)
	}
	if err := n.checkUnclaimed(name); err != nil {
		return err
	}
	n.claims().dropClaimsOf(name)
	m = n.editMember(name)
	m.Removed, m.Online, m.Incarnation = true, false, 0
	d := *n.Document
	if at := slices.IndexFunc(d.Config.Nodes, func(x cib.Node) bool { return x.Name == name }); at >= 0 && n.Feature >= Level2 {
		m.Links = d.Config.Nodes[at].Links
	}
	d.Config.Nodes = slices.DeleteFunc(slices.Clone(d.Config.Nodes), func(x cib.Node) bool { return x.Name == name })
	d.Status.Nodes = slices.DeleteFunc(slices.Clone(d.Status.Nodes), func(x cib.NodeState) bool { return x.Name == name })
	n.Document = &d
	n.orders().dropPending(func(p *Pending) bool { return p.Node == name }, out)
	n.secrets().unseal(name)
	n.remotes().relayLost(name, false, out)
	n.dropAttributes(name)
	n.touch(cib.ObjectKey("node", name))
	out.MembersChanged, out.ConfigChanged, out.DecisionNeeded = true, true, true
	return nil
}

// checkUnclaimed refuses to remove or rename a node on which a resource may be active. A node that is online and cannot probe a
// resource may be removed: it has started nothing, and would otherwise have to be given the secret first.
func (n memberPart) checkUnclaimed(name string) error {
	m, configured := n.Member(name), ConfiguredIn(&n.Document.Config)
	resources := slices.DeleteFunc(n.ClaimedOn(name), func(id string) bool {
		state := n.Claim(id, name).State
		return state == ClaimUnprobed && m.Online || (state == ClaimUnprobed || state == ClaimRebooted) && !configured(id)
	})
	const named = 3
	list := strings.Join(resources[:min(len(resources), named)], ", ")
	if len(resources) > named {
		list += fmt.Sprintf(" and %d more", len(resources)-named)
	}
	switch {
	case len(resources) == 0:
		return nil
	case m.Online:
		return fmt.Errorf("%s may still run on node %s: put it into standby or stop it first", list, name)
	}
	return fmt.Errorf("%s may still run on node %s: have it fenced (crm node fence %[2]s), or make sure that nothing runs there and confirm that (crm node clearstate %[2]s)", list, name)
}

// CheckRemoval refuses to remove a node whose history was erased while it is lost, or while it is being probed: nothing says what it
// runs. Claims do from Level4 on. Below it Apply has to agree with older builds, so who proposes asks first.
func (n *State) CheckRemoval(e *Entry) error {
	if e.MemberRemove == nil || n.Feature >= Level4 {
		return nil
	}
	name := e.MemberRemove.Name
	m, st := n.Member(name), n.Document.Status.Node(name)
	switch {
	case m == nil || st == nil || m.Incarnation == 0 || len(n.Document.Config.Resources) == 0:
	case !m.Online:
		return fmt.Errorf("node %s was lost, and is not known to be off: have it fenced (crm node fence %[1]s), or make sure that it is off and confirm that (crm node clearstate %[1]s)", name)
	case slices.ContainsFunc(n.Pending, func(p Pending) bool { return p.Node == name && p.Resource != "" }):
		return fmt.Errorf("operations are under way on node %s: wait for their end (crm wait)", name)
	}
	return nil
}

// hasActive reports whether the history says that something runs on the node; with doubtful also what failed there counts,
// which may run or not.
func (n memberPart) hasActive(name string, doubtful bool) bool {
	for i := range n.Document.Status.Nodes {
		st := &n.Document.Status.Nodes[i]
		if st.Name != name {
			continue
		}
		for _, h := range st.History {
			ops := h.Operations
			if n.Feature >= Level2 {
				// A record keeps its place when a newer result takes it; the calls tell the order.
				ops = slices.Clone(ops)
				slices.SortStableFunc(ops, func(a, b cib.HistoryOp) int { return cmp.Compare(uint64(a.CallID), uint64(b.CallID)) })
			}
			active := false
			for _, op := range ops {
				switch {
				case op.Operation == "stop" && op.RC == 0:
					active = false
				case op.Operation == "monitor" && (op.RC == 7 || op.RC == 5):
				case op.RC == 0 || op.RC == 8 || doubtful:
					active = true
				}
			}
			if active {
				return true
			}
		}
	}
	return false
}

func (n memberPart) memberUpdate(u *MemberUpdate, out *Outcome) error {
	m := n.editMember(u.Name)
	if m == nil {
		return fmt.Errorf("no node is called %q", u.Name)
	}
	if len(u.Key) > 0 {
		m.Key = u.Key
		out.MembersChanged = true
	}
	if len(u.Seal) > 0 {
		m.Seal = u.Seal
	}
	if u.Renewal.Rotation > m.Renewal.Rotation {
		m.Renewal = u.Renewal
	}
	if len(u.Last) > 0 {
		n.fencings().lastRecords(u.Name, u.Last)
	}
	if u.Feature > 0 {
		if u.Feature < n.Feature {
			return fmt.Errorf("node %s runs feature level %d, the cluster is at %d", u.Name, u.Feature, n.Feature)
		}
		m.Feature = u.Feature
	}
	return nil
}

func (n memberPart) tokenAdd(t Token, timeMS int64) error {
	if t.ID == "" || len(t.Hash) == 0 {
		return fmt.Errorf("a join token needs an id and a hash")
	}
	if t.Node != "" && n.Member(t.Node) != nil {
		return fmt.Errorf("the node name %s is taken", t.Node)
	}
	tokens := slices.DeleteFunc(slices.Clone(n.Tokens), func(x Token) bool { return timeMS/1000 > x.Expires || x.ID == t.ID })
	open := 0
	for i := range tokens {
		if tokens[i].Used == "" {
			open++
		}
	}
	if len(tokens) >= 2*maxTokens { // an hour's worth of joins; the oldest used ones need not be told of any more
		tokens = slices.DeleteFunc(tokens, func(x Token) bool { return x.Used != "" })
	}
	if open >= maxTokens {
		return fmt.Errorf("%d join tokens are open already; revoke one", maxTokens)
	}
	n.Tokens = append(tokens, t)
	return nil
}

func (n memberPart) tokenDrop(id string) error {
	i := slices.IndexFunc(n.Tokens, func(t Token) bool { return t.ID == id && t.Used == "" })
	if i < 0 {
		return fmt.Errorf("no open join token has the id %q", id)
	}
	n.Tokens = slices.Delete(slices.Clone(n.Tokens), i, i+1)
	return nil
}

// numberLinks gives numbers to links that have none yet. A link keeps its number for good: keys and the
// connectivity matrix go by it.
func (n *State) numberLinks() {
	links := slices.Clone(n.Links)
	add := func(name string) {
		if name != "" && !slices.Contains(links, name) && len(links) < maxLinks {
			links = append(links, name)
		}
	}
	for _, l := range n.Document.Config.Cluster.Links {
		add(l.Name)
	}
	for i := range n.Document.Config.Nodes {
		for _, l := range n.Document.Config.Nodes[i].Links {
			add(l.Link)
		}
	}
	n.Links = links
}

// touch records that the object was changed by the present entry.
func (n *State) touch(keys ...string) {
	n.Objects = n.Objects.with(n.Index, keys)
	n.Revision = n.Index
}
