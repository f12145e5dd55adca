package command

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// Doubt says why the history of a node does not account for a claim.
type Doubt uint8

// The doubts.
const (
	// DoubtOffline is a claim of a node that is not online.
	DoubtOffline Doubt = iota + 1
	// DoubtUnprobed is a claim of a node that cannot probe the resource.
	DoubtUnprobed
	// DoubtNeedsProbe is settled by the probe that the next decision asks for.
	DoubtNeedsProbe
	// DoubtNeedsStop is settled by a stop.
	DoubtNeedsStop
	// DoubtRemoved is a claim on a resource that has left the configuration, and that therefore nothing probes.
	DoubtRemoved
)

// UnsettledClaim is a claim that says more than the history: the resource may run on the node, although it is not known to.
type UnsettledClaim struct {
	*Claim
	Doubt Doubt

	known historyState
}

// UnsettledClaims lists the claims that the history does not account for, by resource and node. A cluster at rest has none.
func (s *State) UnsettledClaims() (list []UnsettledClaim) {
	if len(s.Claims) == 0 {
		return nil
	}
	histories := s.claims().claimedHistories()
	var configured func(string) bool
	for i, c := range s.Claims {
		st := s.Document.Status.Node(c.Node)
		if !c.Holds() || st == nil {
			continue
		}
		h := histories[i]
		known := readHistory(h)
		online := st.CRMD != "" && st.CRMD != "0" && !s.Remote(c.Node).outOfReach()
		doubt := DoubtNeedsProbe
		switch {
		case c.State == ClaimUnprobed:
			doubt = DoubtUnprobed
		case known.active && c.State == ClaimNeedsStop && !known.hasFailure && online:
			doubt = DoubtNeedsStop // the demote that comes before the stop has made it look well
		case known.active && (known.failed || known.promoted || !c.Promoted):
			continue
		case !online:
			doubt = DoubtOffline
		case known.unprobed:
			doubt = DoubtUnprobed
		case h == nil:
		case c.State == ClaimNeedsStop:
			doubt = DoubtNeedsStop
		case c.State == ClaimStarting && (c.Source == "" || !s.claims().lapsed(c.Source, false)), s.claims().arrives(c):
			continue
		}
		if doubt == DoubtNeedsProbe || doubt == DoubtUnprobed {
			if configured == nil {
				configured = ConfiguredIn(&s.Document.Config)
			}
			if !configured(c.Resource) {
				if c.State == ClaimRebooted || c.State == ClaimUnprobed {
					continue // the cluster has not started it in this boot
				}
				doubt = DoubtRemoved
			}
		}
		list = append(list, UnsettledClaim{c, doubt, known})
	}
	return list
}

// claimedHistories returns the history that belongs to each claim, or nil, with one pass over the status.
func (s claimPart) claimedHistories() []*cib.ResourceHistory {
	byNode := map[string]map[string]int{}
	for i, c := range s.Claims {
		if byNode[c.Node] == nil {
			byNode[c.Node] = map[string]int{}
		}
		byNode[c.Node][c.Resource] = i
	}
	found := make([]*cib.ResourceHistory, len(s.Claims))
	for i := range s.Document.Status.Nodes {
		st := &s.Document.Status.Nodes[i]
		claimed := byNode[st.Name]
		for j := 0; j < len(st.History) && len(claimed) > 0; j++ {
			if at, ok := claimed[st.History[j].ID]; ok {
				found[at] = &st.History[j]
			}
		}
	}
	return found
}

// arrives reports whether the history of the source of a live migration tells a decision that the resource is on the claim's node.
func (s claimPart) arrives(c *Claim) bool {
	if c.Source == "" || s.lapsed(c.Source, false) {
		return false
	}
	h := s.Document.Status.Node(c.Source).Resource(c.Resource)
	return h != nil && slices.ContainsFunc(h.Operations, func(to cib.HistoryOp) bool {
		return to.Operation == cib.OpMigrateTo && to.MigrateTarget == c.Node && !s.tookPartSince(c.Resource, &to)
	})
}

// showClaims writes the unsettled claims into the history of a decision's document, in terms that any reader of a CIB knows. So
// plans, explanations and saved inputs agree with the decision. The policy's part is in docs/policy/state.md 14.
func (s claimPart) showClaims(ed *cib.Editor) {
	for _, c := range s.UnsettledClaims() {
		n := ed.Node(c.Node, "")
		if c.Doubt == DoubtNeedsProbe {
			ed.DeleteHistory(n, c.Resource)
		}
		at := ed.History(n, c.Resource, cib.ResourceHistory{ID: c.Resource, Class: c.Class, Provider: c.Provider, Type: c.Type})
		h := &ed.State(n).History[at]
		h.Claimed = true
		probe := Pending{Resource: c.Resource, Node: c.Node, Task: cib.OpMonitor, ExpectedRC: rcNotRunning}
		result := Result{CallID: c.known.call + 1, LastChange: -1}
		if c.Promoted {
			result.RC = rcPromoted
		}
		switch c.Doubt {
		case DoubtNeedsProbe:
			continue
		case DoubtOffline, DoubtRemoved:
		case DoubtUnprobed:
			if len(h.Operations) > 0 || ed.State(n).CRMD != "0" {
				continue // the probe is in the history, or the node makes it again
			}
			result.Status, result.RC, result.ExitReason = StatusNoSecrets, rcGeneric, c.Reason
		case DoubtNeedsStop:
			probe.Task, probe.ExpectedRC = asyncMonitor, rcOK
			result.RC, result.ExitReason = rcGeneric, "it may be active although no monitor finds it, so it has to be stopped"
			if c.Promoted {
				result.RC = rcFailedPromoted
			}
		}
		op := entryOf(&probe, &result)
		op.ID, op.OpDigest = c.Resource+"_claim_0", cmp.Or(c.known.digest, c.Digest)
		if c.Doubt == DoubtNeedsStop {
			op.OpDigest = ""
		}
		ed.Record(n, at, op)
	}
}

// ConfiguredIn returns the test whether a resource, by its id in the history, comes from the configuration.
func ConfiguredIn(c *cib.Configuration) func(resource string) bool {
	var primitives map[string]bool // made at the first question
	var bundles []string
	return func(resource string) bool {
		if primitives == nil {
			primitives = map[string]bool{}
			cib.EachResource(c, func(r, _ *cib.Resource) {
				primitives[r.ID] = r.Kind == cib.Primitive
				if r.Kind == cib.Bundle {
					bundles = append(bundles, r.ID+"-")
				}
			})
		}
		base := cib.WithoutInstance(resource)
		// A bundle has resources of its own for containers and addresses, which are named after it.
		return primitives[base] || slices.ContainsFunc(bundles, func(prefix string) bool { return strings.HasPrefix(base, prefix) })
	}
}
