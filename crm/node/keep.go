package node

import (
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
	"github.com/quorate/quorate/membership"
)

// keeping decides whether one of two voters keeps its services while it cannot fence the other one, as when that has
// lost its power together with its management board. The other one goes on alone only after it has fenced this node.
// Where that means switching this machine off, stopping the services here protects nothing and is the whole outage.
type keeping struct {
	// allowed is what keepAllowed has answered at the time judged, for the configuration of that revision.
	allowed  bool
	revision uint64
	judged   membership.Instant
}

// keepJudged is how long an answer of keepAllowed is used: rules and the agents' metadata may change it.
const keepJudged = time.Second

// keepServices renews the member's permission to keep its services. The permission outlasts its reason by the quorum
// timeout, which is the time for the election when the other voter is back.
func (n *Node) keepServices(leaderHeard bool) {
	if leaderHeard {
		n.member.KeepFenced(0)
		return
	}
	if !n.votes.cannotBeOutvoted() {
		return
	}
	k := &n.keep
	if k.judged == 0 || k.revision != n.con.state.Revision || n.now >= k.judged.Add(keepJudged) {
		*k = keeping{allowed: n.keepAllowed(), revision: n.con.state.Revision, judged: n.now}
	}
	if k.allowed {
		n.member.KeepFenced(time.Duration(n.now.Add(n.mem.quorum)))
	}
}

// cannotBeOutvoted reports whether nothing can have been committed without this node unless it was fenced: it is one
// of two voters and misses nothing, or is about to lead as the only one.
func (v *votes) cannotBeOutvoted() bool {
	self := slices.Index(v.conf.Voters, v.n.cfg.RaftID)
	switch {
	case self < 0 || len(v.conf.Outgoing) > 0:
		return false
	case v.taking || v.outlived != "":
		return true
	case len(v.conf.Voters) != 2:
		return false
	}
	// One that says it leads while this node does not follow has gone on all the same, by the word of an administrator
	// or of a device that lied.
	return v.missesNothing() && !v.n.mem.leads(v.conf.Voters[1-self])
}

// keepAllowed reports whether the administrator has left the choice open, and every way to fence this node cuts its
// power. A watchdog, a message on a shared disk and the loss of a fabric all leave services running for a while or
// for good.
func (n *Node) keepAllowed() bool {
	doc := n.con.state.Document
	_, explicit := options.At(doc, n.wall).Properties().Get("no-quorum-policy")
	_, watchdogs := command.WatchdogTimeout(doc)
	if explicit || watchdogs || n.cfg.SharedDisk || !options.Enabled(doc, n.wall, "fencing-enabled") {
		return false
	}
	f := &n.fences
	f.refresh(n.con.state)
	power := f.parsed(func(d *verify.FenceDevice) bool {
		kind := f.kind(d.Agent.Type)
		return command.ByDisk(d.Agent.Type) || kind == nil || !kind.known
	})
	cutsPower := func(id string) bool {
		return slices.ContainsFunc(power, func(d fencing.Device) bool { return d.ID == id && !d.Fabric && !d.Unfences })
	}
	levels := f.levels(n.cfg.Name, f.parsed(nil))
	for _, level := range levels {
		if !slices.ContainsFunc(level, cutsPower) {
			return false
		}
	}
	return len(levels) > 0
}
