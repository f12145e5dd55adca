package controller

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// gate is one condition that an action meets on its way into a dispatch. The first gate that gives a verdict decides what becomes of it.
type gate struct {
	name string
	// reason and ends make the Deferral of an action that waits here, which "crm explain" and "crm status" print.
	// A gate without a reason only orders the work, and its waits are not shown.
	reason, ends string
	tails        tailRule
	check        func(*pass, *transition.Action) *verdict // returns nil if the action may pass
}

// tailRule says how a gate treats the actions of overtaken transitions.
type tailRule uint8

const (
	checkTails tailRule = iota // they are checked like those of the present transition
	passTails                  // they pass
	keptTails                  // they are checked if their transition continues for their resource
	failTails                  // they fail where they would wait: an overtaken transition waits for nobody to come back
)

const (
	endsWithOperation = "that has ended"
	endsWithPause     = `the pause until the next attempt is over; "crm resource cleanup" ends it now`
)

// gates are in the order in which an action meets them. The claims come last, because their check counts what it admits as started.
var gates = [...]gate{
	{"urgent actions first", "", "", passTails, (*pass).urgentFirst},
	{"pseudo event", "", "", checkTails, (*pass).pseudoEvent},
	{"room in the log", WaitsForRoom, "some of them have ended", checkTails, (*pass).logFull},
	{"turn of the transition", "", "", checkTails, (*pass).otherTransition},
	{"notified already", "", "", checkTails, (*pass).notifiedAlready},
	{"change of the state alone", WaitsForCalm, endsWithPause, checkTails, (*pass).internal},
	{"shutdown, and other work of the leader", WaitsForOperation, endsWithOperation, checkTails, (*pass).clusterOperation},
	{"probe that would give secrets away", "", "", passTails, (*pass).assumeStopped},
	{"takeover", WaitsForTakeover, "that has ended (crm migrate status)", checkTails, (*pass).takeover},
	{"dispatch window", "", "", checkTails, (*pass).windowFull},
	{"migration from a lost node", WaitsForOperation, endsWithOperation, checkTails, (*pass).stillSending},
	{"operation on the same resource", WaitsForOperation, endsWithOperation, passTails, (*pass).resourceBusy},
	{"notifications", WaitsForOperation, endsWithOperation, keptTails, (*pass).awaitsNotifications},
	{"probes of a node that has joined", WaitsForOperation, endsWithOperation, keptTails, (*pass).awaitsSearch},
	{"first promotion scores", WaitsForOperation, endsWithOperation, keptTails, (*pass).awaitsScores},
	{"unwanted change of a related resource", WaitsForOperation, endsWithOperation, passTails, (*pass).relatedChange},
	{"related resource on an unheard node", WaitsForMembers, "", checkTails, (*pass).reliesOnHearsay},
	{"operation of an earlier process", WaitsForOperation, endsWithOperation, checkTails, (*pass).awaitsOrphan},
	{"probes on other nodes", WaitsForOperation, "the other nodes have answered", checkTails, (*pass).awaitsOtherProbes},
	{"target may be booting", WaitsForMembers, "it joins, or the time is over", failTails, (*pass).targetMayJoin},
	{"failed fencing", WaitsForRetry, "the pause until the next attempt is over", failTails, (*pass).fencingFailed},
	{"fencer", WaitsForFencer, "a node joins that can, or a fence device for it is configured", failTails, (*pass).noFencer},
	{"node is online", WaitsForNode, "it joins again, or is fenced", failTails, (*pass).nodeOffline},
	{"nothing left to announce", "", "", checkTails, (*pass).announced},
	{"same operation of an older decision", WaitsForOperation, endsWithOperation, checkTails, (*pass).duplicate},
	{"repeated failures", WaitsForCalm, endsWithPause, checkTails, (*pass).keepsFailing},
	{"repeated operation", WaitsForCalm, endsWithPause, checkTails, (*pass).repeated},
	{"repeated fencing", WaitsForCalm, "the pause is over", checkTails, (*pass).repeatedFencing},
	{"limits", WaitsForRoom, "", checkTails, (*pass).limited},
	{"claims", WaitsForClaim, "it is stopped or probed there (crm resource refresh), or that node is fenced", checkTails, (*pass).claimed},
}

// verdict is what becomes of an action that does not pass a gate.
type verdict struct {
	outcome transition.Outcome
	text    string        // says why the action waits; a wait without it is not shown
	ends    string        // replaces that of the gate, if it is set
	until   time.Duration // is when the wait ends by itself; 0 = it does not
}

var (
	done  = &verdict{outcome: transition.Done}
	later = &verdict{outcome: transition.Deferred}
	held  = &verdict{outcome: transition.Held}
)

// when returns v if the condition holds, and lets the action pass otherwise.
func when(condition bool, v *verdict) *verdict {
	if condition {
		return v
	}
	return nil
}

func wait(text string) *verdict { return &verdict{outcome: transition.Deferred, text: text} }

func waitUntil(at time.Duration, text string) *verdict {
	return &verdict{outcome: transition.Deferred, text: text, until: at}
}

// endedBy names what ends a wait, where that depends on the action.
func (v *verdict) endedBy(ends string) *verdict {
	v.ends = ends
	return v
}

func (p *pass) urgentFirst(a *transition.Action) *verdict {
	return when(p.urgent && a.Task == "monitor" && !p.progress.Awaited(p.synapse), later)
}

func (p *pass) pseudoEvent(a *transition.Action) *verdict {
	return when(a.Kind == transition.PseudoEvent, done)
}

func (p *pass) logFull(*transition.Action) *verdict {
	if p.hasRoom() {
		return nil
	}
	return wait(fmt.Sprintf("%d operations are under way", len(p.state.Pending)+len(p.dispatch.Actions)))
}

// otherTransition leaves a resource to the tail that takes care of it, and lets that tail wait while a newer decision is due.
func (p *pass) otherTransition(a *transition.Action) *verdict {
	if p.present {
		return when(a.Resource != nil && p.transitions.inTransition[familyName(a.Resource.ID)], later)
	}
	return when(p.keeps(a) && !p.all && a.Task != "notify", later)
}

func (p *pass) notifiedAlready(a *transition.Action) *verdict {
	return when(p.transitions.notices.knows(a), done)
}

// internal adds an action to the dispatch that only changes the state.
func (p *pass) internal(a *transition.Action) *verdict {
	is := a.Task == "delete"
	if a.Kind == transition.ClusterOp {
		is = a.Task == "lrm_delete" || a.Task == "clear_failcount" && p.state.Clears(a.Node, a.Resource.ID)
	}
	if !is {
		return nil
	}
	if v := p.paused(a, repeatKey{task: a.Task, resource: a.Resource.ID, node: a.Node}); v != nil {
		return v
	}
	p.dispatch.Internal = append(p.dispatch.Internal, command.InternalAction{Task: a.Task, Resource: a.Resource.ID, Node: a.Node})
	return done
}

// clusterOperation ends the actions that no node has to carry out. Of these only a shutdown waits: what runs on a node is known once its
// probes have answered, and the order of the graph has only the stops of what is known. So a node may go when nothing else is to be done on it.
func (p *pass) clusterOperation(a *transition.Action) *verdict {
	if a.Kind != transition.ClusterOp || a.Task != "do_shutdown" {
		return when(a.Kind == transition.ClusterOp && !a.Fencing(), done)
	}
	if on := p.occupied(a.Node); !p.last || len(on) > 0 {
		return cmp.Or(waitFor(on...), later)
	}
	if p.migratedSince(a.Node) {
		return wait("a live migration has brought a service to " + a.Node).endedBy("that service has left it again")
	}
	if left := p.state.ForgottenByLeave(a.Node); len(left) > 0 && !p.roster.stopsWithAll(a.Node) {
		return wait(left[0] + " would start a second time, since the cluster cannot record yet that it runs on").
			endedBy("the maintenance of " + a.Node + " ends, or the upgrade is finished")
	}
	p.roster.left = append(p.roster.left, a.Node)
	return done
}

func (p *pass) takeover(a *transition.Action) *verdict {
	if !withheld(p.state, a) {
		return nil
	}
	return wait("the cluster is held for a move from or to Pacemaker")
}

func (p *pass) windowFull(a *transition.Action) *verdict {
	window := &p.dispatcher.window
	if a.Fencing() || window.room(a.Node) > p.handing[a.Node] || !p.online(a.Node) {
		return nil
	}
	window.hold(a.Node)
	return held
}

func (p *pass) resourceBusy(a *transition.Action) *verdict {
	return waitFor(p.changing(a, p.inFlight)...)
}

func (p *pass) awaitsSearch(a *transition.Action) *verdict {
	on, until := p.search.holds(a)
	p.deferrals.wake(until)
	return waitFor(on...)
}

func (p *pass) awaitsScores(a *transition.Action) *verdict {
	if on := p.scores.holds(a); len(on) > 0 && !p.search.failed(p.family(a.Resource.ID)) {
		return waitFor(on...)
	}
	return nil
}

func (p *pass) relatedChange(a *transition.Action) *verdict {
	if p.undone == nil || !buildsUp(a) {
		return nil
	}
	ops := p.undone[p.family(a.Resource.ID)]
	if r := p.state.Remote(a.Node); r != nil { // it relies on the connection and the launcher, too
		ops = slices.Concat(ops, p.undone[p.family(a.Node)], p.undone[p.family(r.Launcher)])
	}
	return waitFor(ops...)
}

func (p *pass) awaitsOtherProbes(a *transition.Action) *verdict {
	if recurring(a) && p.sentAway(a) { // the probe's result brings a new decision, which has no such monitor
		return wait("it is not known yet what has become of its live migration")
	}
	if leadsTo(a) == "promote" && p.progress.Undone(func(b *transition.Action) bool { return probesOther(b, a) }) {
		return wait("it is not known yet whether it is active, or promoted, on another node")
	}
	return nil
}

func (p *pass) targetMayJoin(a *transition.Action) *verdict {
	if !a.Fencing() || fenceOp(a) == "on" || p.comesBy(a.Node) == 0 {
		return nil
	}
	return waitUntil(p.comesBy(a.Node), a.Node+" has not been heard since "+p.cfg.Node+" was started or regained quorum, and may be booting or reconnecting")
}

func (p *pass) fencingFailed(a *transition.Action) *verdict {
	if at, waits := p.fencing.after[a.Node]; waits && a.Fencing() {
		return waitUntil(at, "the last fencing of "+a.Node+" has failed")
	}
	return nil
}

func (p *pass) noFencer(a *transition.Action) *verdict {
	if !a.Fencing() || p.operation(a).Node != "" {
		return nil
	}
	return wait("no node that is there can fence " + a.Node)
}

func (p *pass) nodeOffline(a *transition.Action) *verdict {
	if node := p.operation(a).Node; !p.online(node) {
		return wait(node + " is not there")
	}
	return nil
}

func (p *pass) announced(a *transition.Action) *verdict {
	return when(!p.announces(p.operation(a)), done)
}

func (p *pass) duplicate(a *transition.Action) *verdict {
	if q := p.samePending(p.operation(a)); q != nil {
		return waitFor(*q)
	}
	return nil
}

func (p *pass) keepsFailing(a *transition.Action) *verdict {
	if at := p.storms.until(a, p.now); at != 0 {
		return waitUntil(at, "it has failed again and again on "+a.Node)
	}
	return nil
}

func (p *pass) repeated(a *transition.Action) *verdict {
	return p.paused(a, repeatKeyOf(p.operation(a)))
}

func (p *pass) repeatedFencing(a *transition.Action) *verdict {
	op := p.operation(a)
	if pause := p.fencingPause(op, p.wall); pause > 0 {
		return waitUntil(p.now+pause, "nodes were fenced again and again for the same reason: "+op.Reason)
	}
	return nil
}
