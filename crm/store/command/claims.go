package command

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// Claim records that a resource may be active on a node. The operation history cannot serve for that, because many things erase
// it, and a resource without history counts as stopped. A claim is set before anything is started, and only evidence clears it
// (claimevidence.go). Decisions see claims through PolicyDocument (claimview.go), and StartCheck refuses what would exceed them.
//
// A Claim is never changed once it is part of a State.
type Claim struct {
	// Resource is the id under which the history knows the resource.
	Resource string     `cbor:"1,keyasint"`
	Node     string     `cbor:"2,keyasint"`
	State    ClaimState `cbor:"3,keyasint,omitempty"`
	// Promoted says that the resource may have the promoted role there.
	Promoted bool `cbor:"4,keyasint,omitempty"`
	// Source is the node from which a live migration brings the resource. It is empty for all other claims.
	Source string `cbor:"5,keyasint,omitempty"`
	// Call is the number of the newest result that showed the resource active. An older result of the same process proves nothing.
	Call int64 `cbor:"6,keyasint,omitempty"`

	// The agent and the digest of the parameters say what to stop when the resource has left the configuration.
	Class    string `cbor:"7,keyasint,omitempty"`
	Provider string `cbor:"8,keyasint,omitempty"`
	Type     string `cbor:"9,keyasint,omitempty"`
	Digest   string `cbor:"10,keyasint,omitempty"`
	// Reason says why the node could not probe the resource, if that is so.
	Reason string `cbor:"11,keyasint,omitempty"`
	// Found says that a probe has found the resource, and the cluster has not started it.
	Found bool `cbor:"12,keyasint,omitempty"`
	// Outdated says that the resource got another agent or other parameters while its node was stopped.
	Outdated bool `cbor:"13,keyasint,omitempty"`
}

// ClaimState says what it takes to clear a claim. The numbers are written to disk: append only.
type ClaimState uint8

// States of a claim.
const (
	// ClaimActive was started or found there. A stop clears it, and so does a monitor that finds nothing.
	ClaimActive ClaimState = 0
	// ClaimStarting has a start, a promotion or a live migration without a result, which may still take effect.
	ClaimStarting ClaimState = 1
	// ClaimNeedsStop is cleared by a stop alone: a start was interrupted and another program may complete it, or the agent can no
	// longer tell whether the resource runs.
	ClaimNeedsStop ClaimState = 2
	// ClaimRebooted is from an earlier boot of the machine. Any probe that does not find the resource clears it.
	ClaimRebooted ClaimState = 3
	// ClaimUnprobed stands for a probe that the node could not run, such as for a missing secret.
	ClaimUnprobed ClaimState = 4
	// ClaimConfirmed is no claim. It remembers until the next boot that an administrator has confirmed the resource as stopped, so
	// that a node which cannot probe it does not claim it again.
	ClaimConfirmed ClaimState = 5
	// ClaimGivenUp is no claim either. It remembers until the next boot that a removed resource was left running on purpose, so that
	// a new process of the node does not look for it and have it stopped.
	ClaimGivenUp ClaimState = 6
)

// Holds reports whether the resource may be active by this claim; a nil claim does not hold.
func (c *Claim) Holds() bool { return c != nil && c.State != ClaimConfirmed && c.State != ClaimGivenUp }

// findClaim returns the place of a claim in State.Claims, or the place where it would be inserted.
func (s claimPart) findClaim(resource, node string) (int, bool) {
	return slices.BinarySearchFunc(s.Claims, [2]string{resource, node}, func(c *Claim, key [2]string) int {
		if order := strings.Compare(c.Resource, key[0]); order != 0 {
			return order
		}
		return strings.Compare(c.Node, key[1])
	})
}

// Claim returns the claim of a node on a resource, or nil.
func (s *State) Claim(resource, node string) *Claim {
	if at, found := s.claims().findClaim(resource, node); found {
		return s.Claims[at]
	}
	return nil
}

// claimsOf returns the claims of all nodes on a resource. The caller must not change the list.
func (s claimPart) claimsOf(resource string) []*Claim {
	from, _ := s.findClaim(resource, "")
	to := from
	for to < len(s.Claims) && s.Claims[to].Resource == resource {
		to++
	}
	return s.Claims[from:to:to]
}

// ClaimedOn names the resources that may be active on a node.
func (s *State) ClaimedOn(node string) (resources []string) {
	for _, c := range s.Claims {
		if c.Node == node && c.Holds() {
			resources = append(resources, c.Resource)
		}
	}
	return resources
}

// claimedNodes returns the test whether ClaimedOn has anything for a node, for who asks of many nodes or of none.
func (s claimPart) claimedNodes() func(node string) bool {
	var claimed map[string]bool // made at the first question
	return func(node string) bool {
		if claimed == nil {
			claimed = map[string]bool{}
			for _, c := range s.Claims {
				if c.Holds() {
					claimed[c.Node] = true
				}
			}
		}
		return claimed[node]
	}
}

// ownClaims copies the list of claims before the first change by an entry, so that the state before keeps its own.
func (n claimPart) ownClaims(out *Outcome) {
	if !out.claimsCopied {
		n.Claims = slices.Clone(n.Claims)
		out.claimsCopied = true
	}
}

// setClaim adds or replaces a claim. Below Level4 there are none.
func (n claimPart) setClaim(c Claim, out *Outcome) {
	at, found := n.findClaim(c.Resource, c.Node)
	if n.Feature < Level4 || found && *n.Claims[at] == c {
		return
	}
	n.ownClaims(out)
	if found {
		n.Claims[at] = &c
		return
	}
	n.Claims = slices.Insert(n.Claims, at, &c)
}

// dropClaim removes a claim if there is one.
func (n claimPart) dropClaim(resource, node string, out *Outcome) {
	at, found := n.findClaim(resource, node)
	if !found {
		return
	}
	n.ownClaims(out)
	if n.Claims = slices.Delete(n.Claims, at, at+1); len(n.Claims) == 0 {
		n.Claims = nil
	}
}

// rewriteClaims passes a copy of each claim to edit, which may change it and returns whether it stays.
func (n claimPart) rewriteClaims(edit func(c *Claim) (keep bool)) {
	var list []*Claim
	for _, old := range n.Claims {
		switch c := *old; {
		case !edit(&c):
		case c == *old:
			list = append(list, old)
		default:
			changed := c
			list = append(list, &changed)
		}
	}
	n.Claims = list
}

// claimable reports whether an operation is one of a resource that has claims. A fence device runs nowhere, and two
// connections to one remote node do no harm.
func claimable(p *Pending) bool {
	return p.Resource != "" && p.Class != "stonith" && p.RunsOn == "" && !p.IsConnection()
}

// claimFor returns the claim of a node on the resource of an operation, as it is or as a new one would be.
func (s claimPart) claimFor(p *Pending, node string) Claim {
	if c := s.Claim(p.Resource, node); c.Holds() && c.State != ClaimUnprobed {
		return *c
	}
	return Claim{Resource: p.Resource, Node: node, Class: p.Class, Provider: p.Provider, Type: p.Type, Digest: p.Digest()}
}

// deriveClaims gives a cluster that reaches Level4 the claims that its history and its unfinished operations imply.
func (n claimPart) deriveClaims(out *Outcome) {
	for i := range n.Document.Status.Nodes {
		st := &n.Document.Status.Nodes[i]
		if n.Member(st.Name) == nil {
			continue
		}
		for j := range st.History {
			h := &st.History[j]
			if known := readHistory(h); known.active && h.Class != "stonith" && !cib.IsConnectionAgent(h.Class, h.Provider, h.Type) {
				n.setClaim(Claim{Resource: h.ID, Node: st.Name, Promoted: known.promoted,
					Class: h.Class, Provider: h.Provider, Type: h.Type, Digest: known.digest}, out)
			}
			if to := LastChange(h); to != nil && to.Operation == cib.OpMigrateTo && !n.tookPartSince(h.ID, to) {
				n.setClaim(Claim{Resource: h.ID, Node: to.MigrateTarget, Source: st.Name,
					Class: h.Class, Provider: h.Provider, Type: h.Type, Digest: to.OpDigest}, out)
			}
		}
	}
	for i := range n.Pending {
		n.claimDispatched(&n.Pending[i], out)
	}
	out.DecisionNeeded = out.DecisionNeeded || len(n.UnsettledClaims()) > 0
}

// LastChange returns the newest start, stop or migration in a history, or nil.
func LastChange(h *cib.ResourceHistory) (last *cib.HistoryOp) {
	if h == nil {
		return nil
	}
	for i := range h.Operations {
		if op := &h.Operations[i]; acts(op) && (last == nil || op.CallID > last.CallID) {
			last = op
		}
	}
	return last
}

// tookPartSince reports whether the target of a live migration has run any operation of the resource since it was dispatched.
func (s claimPart) tookPartSince(resource string, to *cib.HistoryOp) bool {
	h := s.Document.Status.Node(to.MigrateTarget).Resource(resource)
	return h != nil && slices.ContainsFunc(h.Operations, func(op cib.HistoryOp) bool {
		return DecidedLater(&op, to) || byItself(&op) || op.Operation == cib.OpMigrateFrom && !DecidedLater(to, &op)
	})
}

// historyState is what the history of a node says about a resource.
type historyState struct {
	// hasFailure says that an operation has failed, also if a later one has succeeded.
	hasFailure bool
	active     bool // it may be active, which it may also be after a failure
	promoted   bool
	failed     bool   // the newest operation has failed, so that a decision recovers the resource
	unprobed   bool   // the last probe could not be made, and nothing was done since
	call       int64  // the highest call id
	digest     string // of the parameters with which it runs
}

// readHistory goes through the operations of a resource in the order in which they ended. A nil history says nothing.
func readHistory(h *cib.ResourceHistory) (known historyState) {
	if h == nil {
		return known
	}
	ops := make([]*cib.HistoryOp, 0, 8)
	for i := range h.Operations {
		if op := &h.Operations[i]; op.Operation != cib.OpNotify && op.CallID >= 0 {
			ops = append(ops, op)
		}
	}
	slices.SortStableFunc(ops, func(a, b *cib.HistoryOp) int { return cmp.Compare(a.CallID, b.CallID) })
	for _, op := range ops {
		known.call = op.CallID
		if op.Interval == 0 && op.OpDigest != "" {
			known.digest = op.OpDigest
		}
		done := op.Status == StatusDone
		probe := op.Operation == cib.OpMonitor && op.Interval == 0
		found := monitorFinding(op.Status, op.RC)
		if op.Interval == 0 {
			known.unprobed = probe && found == foundUnprobed
		}
		switch {
		case op.Operation == cib.OpStop && done && op.RC == rcOK,
			op.Operation == cib.OpMonitor && found == foundNothing,
			probe && (found == foundUnusable || found == foundUnprobed):
			known.active, known.promoted, known.failed = false, false, false
		case op.Operation == cib.OpMonitor && (found == foundActive || found == foundPromoted):
			known.active, known.promoted, known.failed = true, found == foundPromoted, op.RC == rcFailedPromoted
		default:
			known.active, known.failed = true, !done || op.RC != rcOK
			known.promoted = op.Operation == cib.OpPromote || known.promoted && (known.failed || op.Operation != cib.OpDemote)
		}
		known.hasFailure = known.hasFailure || known.failed
	}
	return known
}
