package command

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/base/mutant"
	"github.com/quorate/quorate/crm/cib"
)

// StartCheck is the last line of defence against a service that runs twice. It knows nothing of placement or history: it counts the
// nodes that have a claim on a resource, and refuses a start, a promotion or a live migration that would make them more than the
// resource allows. It refuses nothing else. Every node runs it when it applies a dispatch, and the leader before it proposes one.
type StartCheck struct {
	state    *State
	admitted map[string][]*Claim // what the actions admitted so far will claim, by resource
}

// NewStartCheck begins the check of the actions of one dispatch.
func (s *State) NewStartCheck() *StartCheck {
	return &StartCheck{state: s, admitted: map[string][]*Claim{}}
}

// Admit returns a *ClaimError if the action must not begin. Otherwise the action counts for the ones that follow.
func (k *StartCheck) Admit(p *Pending) error {
	target := claimTarget(p)
	if target == "" || k.state.Feature < Level4 || mutant.NoStartCheck {
		return nil
	}
	promote := p.Task == cib.OpPromote
	source := p.Attributes["CRM_meta_migrate_source"] // source and target of a live migration count once
	var others []*Claim
	for _, c := range slices.Concat(k.state.claims().claimsOf(p.Resource), k.admitted[p.Resource]) {
		switch {
		case !c.Holds(), c.Node == target, c.Node == source:
		case promote && !c.Promoted:
		case k.state.claims().lapsed(c.Node, p.Unfenced):
		case c.State == ClaimUnprobed && !promote && k.state.claims().ranOn(p.Resource, target): // a restart in place
		case !slices.ContainsFunc(others, func(o *Claim) bool { return o.Node == c.Node }):
			others = append(others, c)
		}
	}
	if limit := instanceLimit(p); len(others) >= limit {
		return &ClaimError{Task: p.Task, Resource: p.Resource, Node: target, Limit: limit, Claims: others}
	}
	k.admitted[p.Resource] = append(k.admitted[p.Resource], &Claim{Resource: p.Resource, Node: target, State: ClaimStarting, Promoted: promote})
	return nil
}

// instanceLimit is on how many nodes the resource of an action may be active, or promoted if the action promotes. These are the
// numbers that the agent is given, too. Each instance of a globally unique clone has an id of its own, and runs once.
func instanceLimit(p *Pending) int {
	name := "CRM_meta_clone_max"
	if p.Task == cib.OpPromote {
		name = "CRM_meta_promoted_max"
	}
	limit, err := strconv.Atoi(p.Attributes[name])
	if err != nil || cib.IsTrue(p.Attributes["CRM_meta_globally_unique"]) {
		return 1
	}
	return max(limit, 1)
}

// lapsed reports whether the claims of a node do not count. That is so for a node that was lost, where the administrator has accepted
// the risk: fencing is off, or the resource does not require it. A node that stopped in order and left services running is not lost.
func (s claimPart) lapsed(node string, unfenced bool) bool {
	m := s.Member(node)
	lost := m != nil && !m.Online && m.Incarnation != 0
	if r := s.Remote(node); r != nil {
		lost = s.remotes().remoteLapsed(r, unfenced)
	}
	return lost && (unfenced || !cib.IsTrue(s.Property("fencing-enabled")))
}

// ranOn reports whether the cluster has started or stopped a resource on a node since that node joined.
func (s claimPart) ranOn(resource, node string) bool {
	return LastChange(s.Document.Status.Node(node).Resource(resource)) != nil
}

// ClaimError refuses an action because its resource may be active, or promoted, on as many other nodes as it may be at all.
type ClaimError struct {
	Task, Resource, Node string
	Limit                int
	Claims               []*Claim
}

// Nodes names the nodes whose claims stand in the way.
func (e *ClaimError) Nodes() string {
	var names []string
	for _, c := range e.Claims {
		names = append(names, c.Node)
	}
	slices.SortFunc(names, cmp.Compare)
	return strings.Join(names, ", ")
}

// Error implements error.
func (e *ClaimError) Error() string {
	role := "run"
	if e.Task == cib.OpPromote {
		role = "be promoted"
	}
	return fmt.Sprintf("%s of %s on %s is refused: it may still %s on %s, and the limit is %d", e.Task, e.Resource, e.Node, role, e.Nodes(), e.Limit)
}
