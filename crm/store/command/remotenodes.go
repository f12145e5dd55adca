package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// MaxRemoteNodes bounds the remote nodes, guests and containers of bundles together.
const MaxRemoteNodes = 4096

// RemoteNode is a node that runs resources and is no member: a remote node, a guest, or the container of a bundle. Actions, results,
// history and claims name it as they name a member. Its relay only carries them, so nothing of that changes when the connection moves.
//
// A RemoteNode is never changed once it is part of a State.
type RemoteNode struct {
	// Node has its name, its key and the process that the cluster has admitted. It has no node id and no raft id, and a container has no key.
	Node Member `cbor:"1,keyasint"`
	// Relay is the member that holds the connection, and Connection the index of the entry that told it to open that.
	Relay      string `cbor:"2,keyasint,omitempty"`
	Connection uint64 `cbor:"3,keyasint,omitempty"`
	// Launcher is the resource that runs a guest or a container.
	Launcher string `cbor:"4,keyasint,omitempty"`
	// LastCall is the number of the newest result of the admitted process that was applied.
	LastCall int64 `cbor:"5,keyasint,omitempty"`
	// Absent says that no member has reached it since it was lost or fenced, or since it has stopped. No other resource waits for it then.
	Absent bool `cbor:"6,keyasint,omitempty"`
	// Unreached names the members that have failed to open the connection, or have lost it while others reached the node. Their fail count
	// keeps the connection away from them until they reach it again.
	Unreached []string `cbor:"7,keyasint,omitempty"`
	// Left says that it may have left resources running when its daemon stopped in order, or when the working connection of a remote node
	// was stopped. Until it is connected again it is not lost, however that fails: its claims count, and it is fenced only for a managed resource.
	Left bool `cbor:"8,keyasint,omitempty" level:"5"`
}

// Vacant reports whether the node is known to run nothing.
func (r *RemoteNode) Vacant() bool { return r == nil || r.Node.Incarnation == 0 }

// outOfReach reports whether nothing can be probed on the node until something else has happened: it is lost, or the host of a guest has gone.
func (r *RemoteNode) outOfReach() bool {
	return r != nil && (r.Absent || r.Launcher != "" && r.Relay == "")
}

// HeldBy reports whether the cluster counts on that connection of that member.
func (r *RemoteNode) HeldBy(member string, connection uint64) bool {
	return r != nil && r.Relay == member && r.Connection == connection
}

func (s remotePart) findRemote(name string) (int, bool) {
	return slices.BinarySearchFunc(s.Remotes, name, func(r *RemoteNode, name string) int { return strings.Compare(r.Node.Name, name) })
}

// Remote returns the remote node of that name, or nil.
func (s *State) Remote(name string) *RemoteNode {
	if at, found := s.remotes().findRemote(name); found {
		return s.Remotes[at]
	}
	return nil
}

// Node returns the member or the remote node of that name, or nil. The caller must not change it.
func (s *State) Node(name string) *Member {
	if r := s.Remote(name); r != nil {
		return &r.Node
	}
	return s.Member(name)
}

// ownRemotes copies the list of remote nodes before the first change by an entry.
func (n remotePart) ownRemotes(out *Outcome) {
	if !out.remotesCopied {
		n.Remotes = slices.Clone(n.Remotes)
		out.remotesCopied = true
	}
}

// editRemote returns a copy of a remote node that is part of the new state and may be changed. It adds one that is not there.
func (n remotePart) editRemote(name string, out *Outcome) *RemoteNode {
	n.ownRemotes(out)
	at, found := n.findRemote(name)
	if !found {
		n.Remotes = slices.Insert(n.Remotes, at, &RemoteNode{Node: Member{Name: name, Joined: n.Index}})
		return n.Remotes[at]
	}
	r := *n.Remotes[at]
	n.Remotes[at] = &r
	return &r
}

// dropRemote forgets a remote node with its status.
func (n remotePart) dropRemote(name string, out *Outcome) {
	at, found := n.findRemote(name)
	if !found {
		return
	}
	n.ownRemotes(out)
	if n.Remotes = slices.Delete(n.Remotes, at, at+1); len(n.Remotes) == 0 {
		n.Remotes = nil
	}
	d := *n.Document
	d.Status.Nodes = slices.DeleteFunc(slices.Clone(d.Status.Nodes), func(st cib.NodeState) bool { return st.Name == name })
	n.Document = &d
	n.dropAttributes(name)
	n.claims().dropClaimsOf(name)
}

// checkVacant refuses to give the name of a remote node to another machine, or to forget it, while something may run there.
func (n remotePart) checkVacant(name string) error {
	switch r := n.Remote(name); {
	case r.Vacant():
		return nil
	case r.Node.Online:
		return fmt.Errorf("remote node %s is connected: stop its connection first (crm resource stop %[1]s)", name)
	}
	return fmt.Errorf("resources may still run on remote node %s: have it fenced (crm node fence %[1]s), or make sure that it is off and confirm that (crm node clearstate %[1]s)", name)
}

// addRemote takes the key of a machine that joins as a remote node or guest. It may replace the key of an earlier one.
func (n remotePart) addRemote(a *MemberAdd, out *Outcome) error {
	switch {
	case !cib.ValidName(a.Name):
		return fmt.Errorf("%q cannot be a node name: letters, digits, dot, dash and underscore, at most 128, and no dash first", a.Name)
	case len(a.Key) == 0:
		return fmt.Errorf("node %s has no public key", a.Name)
	case n.Member(a.Name) != nil:
		return fmt.Errorf("the node name %s is taken; remove that node first, or choose another name", a.Name)
	case n.Remote(a.Name) == nil && len(n.Remotes) >= MaxRemoteNodes:
		return fmt.Errorf("the cluster has %d remote nodes, and more are not possible: remove one first", MaxRemoteNodes)
	}
	if err := n.checkVacant(a.Name); err != nil {
		return err
	}
	r := n.editRemote(a.Name, out)
	r.Node.Key, r.Node.Feature, r.Absent = a.Key, a.Feature, false
	out.DecisionNeeded = true
	return n.history().forget(&Forget{Resource: a.Name, OnlyFailed: true}, out) // its connection has failed for want of the key
}

// removeRemote forgets the key of a remote node, so that no member connects to it any more.
func (n remotePart) removeRemote(name string, out *Outcome) error {
	if err := n.checkVacant(name); err != nil {
		return err
	}
	n.orders().dropPending(func(p *Pending) bool { return p.Node == name }, out)
	n.dropRemote(name, out)
	if n.hasRemoteEntry(name) {
		d := *n.Document
		d.Config.Nodes = slices.DeleteFunc(slices.Clone(d.Config.Nodes), func(c cib.Node) bool { return c.Name == name })
		n.Document = &d
		n.touch(cib.ObjectKey(cib.KindNode, name))
		out.ConfigChanged = true
	}
	out.DecisionNeeded = true
	return nil
}

// hasRemoteEntry reports whether the list of nodes has an entry for the permanent attributes of a remote node.
func (s remotePart) hasRemoteEntry(name string) bool {
	c := s.Document.Config.Node(name)
	return c != nil && c.Type == "remote" && s.Member(name) == nil
}

// takesResult reports whether a result comes from the admitted process of its node, and for a remote node also for the first time.
func (n remotePart) takesResult(r *Result, out *Outcome) bool {
	m := n.Node(r.Node)
	if m == nil || m.Incarnation != r.Incarnation {
		return false
	}
	if remote := n.Remote(r.Node); remote != nil {
		if r.CallID <= remote.LastCall || r.Local != nil {
			return false
		}
		n.editRemote(r.Node, out).LastCall = r.CallID
	}
	return true
}

// relayLost has the remote nodes of a member count as not connected. With resumes the member still is their relay, and reconnects.
func (n remotePart) relayLost(member string, resumes bool, out *Outcome) {
	for i := range n.Remotes {
		old := n.Remotes[i]
		if old.Relay == member {
			r := n.editRemote(old.Node.Name, out)
			if r.Node.Online = false; !resumes {
				r.Relay = ""
			}
		}
		if old.Relay == member || slices.Contains(old.Unreached, member) {
			out.retried = append(out.retried, old.Node.Name)
		}
	}
}

// retryConnection has all members try before a remote node is fenced for the loss of its relay. One that is stopping says so again.
func (n remotePart) retryConnection(name string, out *Outcome) {
	r := n.Remote(name)
	if r == nil {
		return
	}
	n.reachedAgain(name, r.Unreached, out)
	if !r.Node.Online && n.TransientValue(name, "shutdown").Set {
		ed := cib.NewEditor(n.Document)
		ed.DeleteTransient(ed.Node(name, name), "shutdown")
		n.Document = ed.Document()
	}
}

// reachedAgain lets members hold the connection to a remote node that have failed to reach it before.
func (n remotePart) reachedAgain(name string, members []string, out *Outcome) {
	if n.Remote(name) == nil || len(members) == 0 {
		return
	}
	r, ed := n.editRemote(name, out), cib.NewEditor(n.Document)
	for _, member := range members {
		if m := n.Member(member); m != nil {
			at := ed.Node(member, NodeStateID(m.NodeID))
			clearFailures(ed, at, name, "", 0)
			dropLastFailure(ed, at, name)
		}
	}
	if r.Unreached = slices.DeleteFunc(slices.Clone(r.Unreached), func(m string) bool { return slices.Contains(members, m) }); len(r.Unreached) == 0 {
		r.Unreached = nil
	}
	n.Document = ed.Document()
}

// remoteDown is the part of fencingPart.down for a remote node that is certainly off.
func (n remotePart) remoteDown(name string, out *Outcome) {
	r := n.editRemote(name, out)
	if r.Node.Incarnation != 0 {
		r.Node.Fenced = r.Node.Incarnation
	}
	r.Node.Online, r.Node.Incarnation, r.Absent, r.Left = false, 0, true, false
}

// settleRemotes draws the conclusions for remote nodes from what an entry has done to their connections and launchers.
func (n remotePart) settleRemotes(before *State, timeMS int64, out *Outcome) {
	if len(n.Remotes) == 0 {
		return
	}
	for _, name := range out.disconnected {
		n.disconnect(name, timeMS, out)
	}
	for _, name := range out.retried {
		n.retryConnection(name, out)
	}
	if out.ConfigChanged {
		n.dropUnusedContainers(out)
	}
	if len(before.Claims) == len(n.Claims) && (len(n.Claims) == 0 || &before.Claims[0] == &n.Claims[0]) {
		return
	}
	for again := true; again; { // a guest may run on another one
		again = false
		claimed := n.claims().claimedNodes()
		for i := range n.Remotes {
			if r := n.Remotes[i]; n.isOff(r) && (!r.Vacant() || claimed(r.Node.Name)) {
				n.fencings().down(r.Node.Name, timeMS, out)
				again = true
			}
		}
	}
}

// isOff reports whether r, which may be nil, is a guest or container whose launcher runs nowhere.
func (s remotePart) isOff(r *RemoteNode) bool {
	return r != nil && r.Launcher != "" && s.runsNowhere(r.Launcher)
}

// runsNowhere reports whether there is evidence that a resource is stopped on every node. That is how a guest is known to be off.
func (s remotePart) runsNowhere(resource string) bool {
	return !slices.ContainsFunc(s.claims().claimsOf(resource), func(c *Claim) bool { return c.State != ClaimConfirmed })
}

// dropUnusedContainers forgets the containers of bundles that are stopped and not configured any more.
func (n remotePart) dropUnusedContainers(out *Outcome) {
	var configured map[string]connection
	for _, r := range slices.Clone(n.Remotes) {
		if len(r.Node.Key) > 0 || !r.Vacant() {
			continue
		}
		if configured == nil {
			configured = connections(&n.Document.Config)
		}
		if _, ok := configured[r.Node.Name]; !ok {
			n.dropRemote(r.Node.Name, out)
		}
	}
}

// remoteLapsed is claimPart.lapsed for a remote node, without the administrator's consent.
func (s remotePart) remoteLapsed(r *RemoteNode, unfenced bool) bool {
	if r.Launcher == "" {
		return r.Absent && !r.Left
	}
	// A guest is lost with its host.
	return !slices.ContainsFunc(s.claims().claimsOf(r.Launcher), func(c *Claim) bool {
		host := s.Remote(c.Node)
		return c.Holds() && (host != nil && host.Launcher != "" || !s.claims().lapsed(c.Node, unfenced))
	})
}

// remotesWithoutKeys is for who may see only what runs where.
func (s remotePart) remotesWithoutKeys() []*RemoteNode {
	list := slices.Clone(s.Remotes)
	for i, r := range list {
		shown := *r
		shown.Node.Key = nil
		list[i] = &shown
	}
	return list
}
