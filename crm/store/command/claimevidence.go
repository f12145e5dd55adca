package command

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// finding is what the result of a monitor says about a resource.
type finding uint8

const (
	foundError    finding = iota // the monitor failed, and says nothing
	foundNothing                 // the resource is not running
	foundActive                  // it is running, and not promoted
	foundPromoted                // it is promoted, whether it works or not
	foundUnusable                // it is not installed or has invalid parameters, so the agent did not look for it
	foundUnprobed                // the node could not run the agent, and does not know whether the resource runs
)

func monitorFinding(status, rc int) finding {
	switch {
	case status == StatusNoSecrets:
		return foundUnprobed
	case status == StatusNotInstalled || rc == rcNotInstalled || rc == rcInvalidParameter:
		return foundUnusable
	case status != StatusDone:
		return foundError
	}
	switch rc {
	case rcNotRunning:
		return foundNothing
	case rcOK, rcDegraded:
		return foundActive
	case rcPromoted, rcFailedPromoted, rcDegradedPromoted:
		return foundPromoted
	}
	return foundError
}

// claimTarget returns the node on which an operation makes its resource active or promoted; "" = it does no such thing.
func claimTarget(p *Pending) string {
	if !claimable(p) {
		return ""
	}
	switch p.Task {
	case cib.OpStart, cib.OpPromote, cib.OpMigrateFrom:
		return p.Node
	case cib.OpMigrateTo:
		return p.Attributes["CRM_meta_migrate_target"]
	}
	return ""
}

// claimDispatched sets the claim of an operation before the operation begins.
func (n claimPart) claimDispatched(p *Pending, out *Outcome) {
	node := claimTarget(p)
	if n.Feature < Level4 || n.Node(node) == nil {
		return
	}
	c := n.claimFor(p, node)
	c.State, c.Source = ClaimStarting, ""
	switch p.Task {
	case cib.OpPromote:
		c.Promoted = true
	case cib.OpMigrateTo:
		c.Source = p.Node
	}
	n.setClaim(c, out)
}

// claimResult changes the claims by the result of an operation. It runs before the history takes the result.
func (n claimPart) claimResult(p *Pending, r *Result, out *Outcome) {
	if n.Feature < Level4 || !claimable(p) {
		return
	}
	if target := claimTarget(p); target != "" {
		n.claimStarted(p, r, target, out)
		return
	}
	if r.Status == StatusCancelled {
		return
	}
	if p.IntervalMS == 0 && (p.Task == cib.OpMonitor || p.Task == cib.OpStop) {
		n.claimInterruptedMigration(p, out)
	}
	succeeded := r.Status == StatusDone && r.RC == rcOK
	ignored := p.Attributes["CRM_meta_on_fail"] == "ignore" // the administrator has accepted the risk
	old := n.Claim(p.Resource, p.Node)
	switch {
	case p.Task == cib.OpMonitor:
		n.claimMonitored(p, r, out)
	case !old.Holds() || !n.proves(r, old):
	case p.Task == cib.OpStop && (succeeded || ignored):
		if old.State != ClaimUnprobed { // a node that cannot probe answers a stop without its agent
			n.dropClaim(p.Resource, p.Node, out)
		}
	case p.Task == cib.OpStop && old.State != ClaimUnprobed:
		// The failure is in the history now. After a cleanup a probe decides, or else nothing could ever clear the claim.
		c := *old
		c.State = ClaimActive
		n.setClaim(c, out)
	case p.Task == cib.OpDemote && (succeeded || ignored || monitorFinding(r.Status, r.RC) == foundNothing):
		c := *old
		c.Promoted = false
		n.setClaim(c, out)
	}
}

// claimStarted takes the result of a start, a promotion or a live migration, which has left its claim on target.
func (n claimPart) claimStarted(p *Pending, r *Result, target string, out *Outcome) {
	old := n.Claim(p.Resource, target)
	if n.Node(target) == nil {
		return // it was removed meanwhile
	}
	if p.Task == cib.OpMigrateTo && (!old.Holds() || old.Source != p.Node) { // the target was fenced meanwhile
		mayHaveArrived := r.Status == StatusDone && r.RC == rcOK && !n.remotes().isOff(n.Remote(target)) // after its boot
		if old.Holds() || !mayHaveArrived {
			return
		}
	}
	c := n.claimFor(p, target)
	c.State = ClaimActive
	began := r.LastChange != 0
	if began && (r.Status == StatusTimeout || r.Status == StatusError || r.Status == StatusCancelled) {
		c.State = ClaimNeedsStop // the agent was killed, but not the program that it had asked
	}
	if target == p.Node {
		c.Call = max(c.Call, r.CallID)
		c.Promoted = c.Promoted || p.Task == cib.OpPromote
	}
	n.setClaim(c, out)
}

// claimInterruptedMigration is called when a node has probed or stopped a resource. It runs one operation of a resource at a time,
// so a live migration from there that is not pending any more has ended without a result, and the hypervisor may still complete it.
func (n claimPart) claimInterruptedMigration(p *Pending, out *Outcome) {
	for _, old := range n.claimsOf(p.Resource) {
		if old.State == ClaimStarting && old.Source == p.Node && !n.pendingFor(old) {
			c := *old
			c.State = ClaimNeedsStop
			n.setClaim(c, out)
		}
	}
}

// claimMonitored takes the result of a probe or of a recurring monitor.
func (n claimPart) claimMonitored(p *Pending, r *Result, out *Outcome) {
	old := n.Claim(p.Resource, p.Node)
	if old.Holds() && !n.proves(r, old) {
		return
	}
	probe := p.IntervalMS == 0
	c := n.claimFor(p, p.Node)
	started := old.Holds() && old.State != ClaimUnprobed && old.State != ClaimRebooted // in this boot
	switch found := monitorFinding(r.Status, r.RC); {
	case found == foundActive || found == foundPromoted:
		interruptedPromotion := c.State != ClaimActive && started && c.Promoted && found != foundPromoted
		if interruptedPromotion {
			c.State = ClaimNeedsStop
		} else {
			c.State, c.Promoted = ClaimActive, found == foundPromoted
		}
		c.Source, c.Reason, c.Call = "", "", r.CallID
		c.Found = c.Found || !started
		n.setClaim(c, out)
	case found == foundNothing && started && old.State != ClaimActive, probe && found == foundUnusable && started:
		c.State = ClaimNeedsStop
		n.setClaim(c, out)
	case found == foundNothing, probe && found == foundUnusable:
		if old.Holds() && (probe || old.State != ClaimUnprobed) { // a node that cannot probe answers a monitor without its agent
			n.dropClaim(p.Resource, p.Node, out)
		}
	case probe && found == foundUnprobed && (old == nil || old.State != ClaimConfirmed):
		if c.Reason = r.ExitReason; !started {
			c.State, c.Promoted = ClaimUnprobed, true
		}
		n.setClaim(c, out)
	}
}

// forgetFormerPlaces is called when a node turns out to be unable to probe a resource. The resource may then be restarted only where
// it is active now. The history tells such a node by its starts and stops, so it is erased where the resource ran earlier.
func (n claimPart) forgetFormerPlaces(ed *cib.Editor, resource string) {
	for _, st := range ed.Document().Status.Nodes {
		if LastChange(st.Resource(resource)) != nil && !n.Claim(resource, st.Name).Holds() {
			ed.DeleteHistory(ed.Node(st.Name, st.ID), resource)
		}
	}
}

// proves reports whether a result of the claim's node is newer than all that has made the claim.
func (s claimPart) proves(r *Result, c *Claim) bool {
	switch {
	case r.CallID < c.Call:
		return false
	case c.State != ClaimStarting:
		return true
	case c.Source != "":
		return s.lapsed(c.Source, false) // until then the resource may still arrive
	}
	return !s.pendingFor(c)
}

// pendingFor reports whether an operation is pending that has set the claim.
func (s claimPart) pendingFor(c *Claim) bool {
	for i := range s.Pending {
		if p := &s.Pending[i]; p.Resource == c.Resource && claimTarget(p) == c.Node {
			return true
		}
	}
	return false
}

// claimsOfNewProcess is called when another process of a node joins. Call ids begin anew with it.
func (n claimPart) claimsOfNewProcess(node string, rebooted bool) {
	if len(n.Claims) == 0 {
		return
	}
	configured := ConfiguredIn(&n.Document.Config)
	n.rewriteClaims(func(c *Claim) bool {
		if rebooted {
			migrationEnded(c, node)
		}
		if c.Node != node {
			return true
		}
		c.Call = 0
		switch {
		case !rebooted, c.State == ClaimStarting && c.Source != "": // a live migration may arrive after the boot
			return true
		case !c.Holds() || !configured(c.Resource): // nothing would probe it
			return false
		}
		c.State, c.Source, c.Reason = ClaimRebooted, "", ""
		return true
	})
}

// WithNewProcess returns the state with the claims as they will be when another process of a node has joined.
func (s *State) WithNewProcess(node string, rebooted bool) *State {
	n := *s
	n.claims().claimsOfNewProcess(node, rebooted)
	return &n
}

// dropClaimsOf clears the claims of a node that is certainly off.
func (n claimPart) dropClaimsOf(node string) {
	n.rewriteClaims(func(c *Claim) bool {
		migrationEnded(c, node)
		return c.Node != node
	})
}

// migrationEnded lets a probe of its target settle a live migration whose source is off.
func migrationEnded(c *Claim, source string) {
	if c.State == ClaimStarting && c.Source == source {
		c.State = ClaimActive
	}
}

// claimForgotten is called before an administrator has the history of a resource on a node erased. That clears no claim on what
// the cluster may start, with two exceptions that only concern a node that is online. A probe that could not be made is made
// again, and sets its claim again. And a resource that has left the configuration is given up if the cluster cannot stop it or is
// not to: that is how a service is taken out of the cluster while it runs.
func (n claimPart) claimForgotten(st *cib.NodeState, resource string, configured func(string) bool, out *Outcome) {
	c, m := n.Claim(resource, st.Name), n.Node(st.Name)
	if !c.Holds() || m == nil || !m.Online {
		return
	}
	last := LastChange(st.Resource(resource))
	stopFailed := last != nil && last.Operation == cib.OpStop && last.RC != rcOK
	switch {
	case c.State == ClaimUnprobed:
		n.dropClaim(resource, st.Name, out)
	case !configured(resource) && (stopFailed || n.leavesRemovedAlone(st)):
		n.setClaim(Claim{Resource: resource, Node: st.Name, State: ClaimGivenUp}, out)
	default:
		return
	}
	out.DecisionNeeded = true
}

// leavesRemovedAlone reports whether the cluster does not stop resources on a node that have left the configuration.
func (s claimPart) leavesRemovedAlone(st *cib.NodeState) bool {
	return s.inMaintenance(st) || s.unmanagedByDefault() || s.managesNothing() ||
		!cib.IsTrue(s.Property("stop-removed-resources"))
}

// managesNothing reports whether the whole cluster is in maintenance, or held for a move.
func (s claimPart) managesNothing() bool {
	return s.Held() || cib.IsTrue(s.Property("maintenance-mode"))
}

// ConfirmStopped records that an administrator has made sure that a resource does not run on a node.
type ConfirmStopped struct {
	// Resource is the id of a primitive. It stands for all instances of it.
	Resource string `cbor:"1,keyasint"`
	Node     string `cbor:"2,keyasint"`
}

// confirmStopped clears claims by the word of an administrator, and erases the history, so that a node which is online probes.
func (n claimPart) confirmStopped(c *ConfirmStopped, out *Outcome) error {
	m := n.Node(c.Node)
	if m == nil {
		return fmt.Errorf("no node is called %q", c.Node)
	}
	resources := slices.DeleteFunc(n.ClaimedOn(c.Node), func(id string) bool { return !namesResource(c.Resource, id) })
	if len(resources) == 0 {
		return fmt.Errorf("%s is not thought to be active on %s", c.Resource, c.Node)
	}
	ed := cib.NewEditor(n.Document)
	node, _ := n.stateID(c.Node)
	at := ed.Node(c.Node, node)
	for _, id := range resources {
		if slices.ContainsFunc(n.Pending, func(p Pending) bool { return p.Resource == id && (p.Node == c.Node || claimTarget(&p) == c.Node) }) {
			return fmt.Errorf("an operation of %s is under way on %s: wait for its result, or have the node fenced", id, c.Node)
		}
		if known := readHistory(ed.State(at).Resource(id)); m.Online && known.active && !known.failed {
			return fmt.Errorf("%s is known to run on %s: stop it, or have it probed again (crm resource refresh %[1]s %[2]s)", id, c.Node)
		}
		n.setClaim(Claim{Resource: id, Node: c.Node, State: ClaimConfirmed}, out)
		ed.DeleteHistory(at, id)
	}
	n.Document = ed.Document()
	out.DecisionNeeded = true
	return nil
}

// confirmedResult turns a probe that could not be made into "cannot run here" where an administrator has confirmed that the
// resource is stopped, as the node would report it if it had seen that itself.
func (s claimPart) confirmedResult(p *Pending, r *Result) *Result {
	c := s.Claim(p.Resource, p.Node)
	if c == nil || c.State != ClaimConfirmed || p.Task != cib.OpMonitor || p.IntervalMS != 0 || r.Status != StatusNoSecrets {
		return r
	}
	confirmed := *r
	confirmed.Status, confirmed.RC = StatusNotInstalled, rcNotInstalled
	confirmed.ExitReason = "confirmed as stopped; " + r.ExitReason
	return &confirmed
}

// namesResource reports whether name is the id of a history, or the primitive of which that is an instance.
func namesResource(name, id string) bool {
	return name == id || name == cib.WithoutInstance(id)
}
