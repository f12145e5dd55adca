package node

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/node/pair"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
	"github.com/quorate/quorate/membership"
)

// keeping decides how long the services of one of two voters run on when it has lost the other. That one continues alone
// only after it has fenced this node. Where that ends this machine, stopping the services here protects nothing and is
// the whole outage, so they are kept whatever no-quorum-policy says. The rest is held only while the two settle who continues.
type keeping struct {
	// allowed is what keepsServices has answered at the time judged, for the configuration of that revision.
	allowed  bool
	revision uint64
	judged   membership.Instant

	contact membership.Instant // of the other one's last message while there was a leader
	held    membership.Instant // see holdServices
}

const (
	// keepJudged is how long an answer of keepsServices is used: rules and the agents' metadata may change it.
	keepJudged = time.Second
	// searchTime is how much earlier than timing.Limits.Hold a new process begins to stop its services: it has to find its services first.
	searchTime = 2 * time.Second
	// reunion is the time for an election when the other one is back before its fencing has ended.
	reunion = time.Second
)

// holdServices returns until when all services run on without a leader, as things are now.
func (n *Node) holdServices(leaderHeard bool) membership.Instant {
	k, s := &n.keep, &n.survivor
	limit := k.contact.Add(n.mem.limits.Hold)
	if k.contact == 0 {
		limit = limit.Add(-searchTime)
	}
	switch state := s.machine.State(); {
	case leaderHeard:
		k.held, k.contact = 0, n.mem.part.said[n.votes.partner()]
	case state == pair.Surviving, n.votes.partner() == 0: // it has won, and is about to lead
	case state == pair.Starting, s.machine.Failed(), n.leaving && state != pair.Together:
		k.held = min(k.held, limit)
	case state == pair.Fencing:
		k.held = n.now.Add(n.mem.quorum)
	case n.now < limit: // it is not this node's turn yet, or the other one is heard and may come back to the log
		k.held = limit
	default:
		k.held = min(k.held, n.now.Add(reunion))
	}
	return k.held
}

// keepServices renews the member's permission to keep its services. The permission outlasts its reason by the quorum
// timeout, which is the time for the election when the other voter is back.
func (n *Node) keepServices(leaderHeard bool) {
	if leaderHeard {
		n.member.KeepFenced(0)
		return
	}
	if !n.cannotBeOutvoted() {
		return
	}
	k := &n.keep
	// The other voter knows nothing of a correction, so the answer from before it stands.
	if n.correction == nil && (k.judged == 0 || k.revision != n.con.state.Revision || n.now >= k.judged.Add(keepJudged)) {
		k.allowed, k.revision, k.judged = n.keepsServices(n.cfg.Name), n.con.state.Revision, n.now
	}
	if k.allowed {
		n.member.KeepFenced(time.Duration(n.now.Add(n.mem.quorum)))
	}
}

// cannotBeOutvoted reports whether nothing can have been committed without this node unless it was fenced: it is one
// of two voters and misses nothing, or is about to lead as the only one.
func (n *Node) cannotBeOutvoted() bool {
	other := n.votes.partner()
	if n.survivor.outlived != "" || n.survivor.taking && other != 0 {
		return true
	}
	// One that says it leads while this node does not follow has gone on all the same, by the word of an administrator
	// or of a device that lied.
	return other != 0 && n.votes.missesNothing() && !n.mem.leads(other)
}

// keepsServices reports whether one of two voters keeps its services: every way to fence it ends its machine. A fabric
// device leaves services running.
func (n *Node) keepsServices(node string) bool {
	if !options.Enabled(n.con.state.Document, n.wall, "fencing-enabled") {
		return true
	}
	f := &n.fences
	f.refresh(n.con.state)
	ends := func(id string) bool {
		at := slices.IndexFunc(f.devices, func(d verify.FenceDevice) bool { return d.ID == id })
		return at < 0 || f.endsMachine(&f.devices[at]) // the watchdog is not among them
	}
	return !slices.ContainsFunc(f.levels(node, f.parsed(nil)), func(level []string) bool { return !slices.ContainsFunc(level, ends) })
}

// endsMachine reports whether a device is known to leave nothing running on its target.
func (f *fencer) endsMachine(d *verify.FenceDevice) bool {
	kind := f.kind(d.Agent.Type)
	if kind == nil || !kind.known {
		return false
	}
	device, _ := fencing.ParseDevice(d.ID, d.Params, kind.can)
	return !device.Fabric && !device.Unfences && !d.Provides
}
