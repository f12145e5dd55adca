package node

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/executor"
	"github.com/quorate/quorate/crm/node/operation"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// Adopt tells of agent runs that go on from before a restart of this process.
func (n *Node) Adopt(now membership.Instant, runs []executor.Running) {
	// What an earlier process stopped without quorum is known to the runner alone if that process ended before it could tell.
	n.acted = n.acted || slices.ContainsFunc(runs, func(r executor.Running) bool {
		key, ok := executor.KeyOf(r.ID)
		return ok && key.Transition >= ownRuns && (r.Operation == agents.OpStop || r.Operation == agents.OpDemote)
	})
	for i := range runs {
		n.fences.attendRun(runs[i].ID)
	}
	// A fencing that an earlier process began is none of the executor's runs, and keeps no device busy.
	n.exec.Adopt(now, slices.DeleteFunc(slices.Clone(runs), func(r executor.Running) bool { return isFenceRun(r.ID) }))
}

// RunFinished gives the result of a run.
func (n *Node) RunFinished(now membership.Instant, wall time.Time, r agents.Result) {
	n.at(now, wall)
	n.runner.answered = now // a ping may wait behind many runs
	if n.fences.finished(r) {
		n.work()
		return
	}
	n.taken = append(n.taken, r.ID)
	n.exec.RunFinished(now, r)
	n.work()
}

// sendResults proposes results that are waiting, again when they may have been lost.
func (n *Node) sendResults() {
	for _, l := range n.local {
		n.member.Finished(l.id, l.result)
	}
	n.local = nil
	if n.resendAt != 0 && n.now >= n.resendAt {
		if n.resendAt = 0; n.member.Overdue() {
			n.member.Resend()
		} else if n.member.Outbox() > 0 {
			n.resendAt = n.now.Add(resendAfter + 2*n.con.rep.Exchange())
		}
	}
	if n.con.role.Leader == 0 || n.survivor.outlived != "" || n.gathers() || n.own.holdsResults() {
		return
	}
	list := n.member.Results()
	if list == nil {
		return
	}
	e := &command.Entry{Kind: command.KindResults, Actor: "cluster", Time: wallMS(n.wall), Results: list}
	if !n.con.proposeOwn(n.now, e) {
		n.member.Resend()
	}
	if n.resendAt == 0 {
		n.member.Overdue() // from now on
		n.resendAt = n.now.Add(resendAfter + 2*n.con.rep.Exchange())
	}
}

// gatherResources is the size of a cluster from which on a node with few operations, too, gathers results while the cluster is busy.
const gatherResources = 300

// gathers reports whether results wait for more of them.
func (n *Node) gathers() bool {
	waiting, urgent := n.member.Unsent()
	if n.gatherUntil == 0 {
		n.gatherSince = n.now
	}
	until := n.now
	switch {
	case waiting == 0 || urgent || len(n.runs) == 0:
	case waiting >= gatherResults:
		n.refillBy = n.now.Add(refillTime)
	case len(n.runs) >= gatherRuns:
		until = n.gatherSince.Add(gatherTime)
	case waiting >= gatherRuns: // it has run low: the leader hands out more when it hears of that
		n.refillBy = n.now.Add(refillTime)
	case len(n.con.state.Pending) >= gatherRuns && len(n.con.state.Document.Config.Resources) >= gatherResources:
		until = n.gatherSince.Add(refillTime) // others have much to do, and each entry takes their time
	default:
		until = n.refillBy
	}
	if n.gatherUntil = 0; n.now < until {
		n.gatherUntil = until
	}
	return n.gatherUntil != 0
}

// do hands an operation to the executor, the fencing core, or answers it at once.
func (n *Node) do(p command.Pending) {
	if p.Task == "stonith" {
		n.fences.do(p)
		return
	}
	key := operation.KeyOf(p.ID)
	if p.ID.Term == 0 {
		// Decided by this node itself while alone: numbered as of the newest term seen, after everything, and unlike what an earlier
		// process did alone, of which the runner may still have the results.
		n.solo++
		n.acted = n.acted || n.member.Alone()
		key = executor.Key{Term: n.con.state.Term, Transition: ownRuns | uint64(n.cfg.Incarnation)>>2, Action: n.solo}
	}
	if p.IsConnection() {
		n.relay.Do(n.relayWorld(), p)
		return
	}
	n.runs[key] = p.ID
	index := max(p.Index, n.con.state.Index)
	if p.Task == "cancel" {
		n.exec.Cancel(n.now, operation.Cancel(&p, key, index, n.cfg.Incarnation))
		return
	}
	if p.Class == agents.ClassFence && n.fenceDevice(key, &p) {
		return
	}
	n.exec.Do(n.now, operation.Start(&p, key, index, n.cfg.Incarnation, n.defs.own(n.con.state, &p)))
}

// fenceDevice handles operations of fence devices, which are no services: to start one is to check that it
// answers, and to stop one needs no agent. It returns true when the operation is answered.
func (n *Node) fenceDevice(key executor.Key, p *command.Pending) bool {
	answer := func(rc int) bool {
		delete(n.runs, key)
		n.local = append(n.local, localResult{p.ID, command.Result{RC: rc, LastChange: n.wall.Unix()}})
		return true
	}
	switch {
	case p.Task == "stop":
		delete(n.devices, p.Resource)
		return answer(int(agents.RCOK))
	case p.Task == "monitor" && p.IntervalMS == 0:
		if n.devices[p.Resource] {
			return answer(int(agents.RCOK))
		}
		return answer(int(agents.RCNotRunning))
	case p.Task == "start":
		n.devices[p.Resource] = true
	}
	return false
}

// executorOutput passes on what the executor wants.
func (n *Node) executorOutput() {
	o := n.exec.Ready()
	n.out.Cancel = append(n.out.Cancel, o.Cancel...)
	n.out.Start = append(n.out.Start, o.Start...)
	n.out.ByHand = append(n.out.ByHand, o.ByHand...)
	for _, r := range o.Refused {
		id, ok := n.runs[r.Key]
		delete(n.runs, r.Key)
		n.note(Warn, "operation refused", "reason", r.Reason)
		if ok {
			n.member.Finished(id, command.Result{RC: int(agents.RCGeneric), Status: int(agents.StatusError), ExitReason: r.Reason, LastChange: n.wall.Unix()})
		}
	}
	for i := range o.Results {
		n.result(&o.Results[i])
	}
	for _, run := range n.taken {
		if _, keep := n.unacked[run]; !keep && !slices.ContainsFunc(n.late, func(l lateResult) bool { return l.run == run }) {
			n.out.Ack = append(n.out.Ack, run)
		}
	}
	n.taken = nil
	if len(o.Results)+len(o.Refused) > 0 {
		n.sendResults()
		for n.con.rep.HasReady() {
			if !n.replicate() {
				break
			}
		}
	}
}

func (n *Node) result(r *executor.Result) {
	res := operation.Result(r, n.wall)
	if !r.First {
		n.member.Changed(*res.Recurring, res)
		return
	}
	id, ok := n.runs[r.Key]
	if !ok {
		n.late = append(n.late, lateResult{r.Result.ID, res.ID, res})
		n.handIn()
		return
	}
	delete(n.runs, r.Key)
	n.member.Finished(id, res)
	n.unacked[r.Result.ID] = id
}

// handIn reports results of an earlier process, once the cluster has let this one join: from then on it is certain
// which of them the cluster does not have. A node that acted alone meanwhile knows better what is true of it.
func (n *Node) handIn() {
	if !n.started {
		return
	}
	for _, l := range n.late {
		wanted := slices.ContainsFunc(n.con.state.Orphans, func(p command.Pending) bool { return p.ID == l.id && p.Node == n.cfg.Name })
		if !wanted || n.acted {
			n.out.Ack = append(n.out.Ack, l.run)
			continue
		}
		n.member.Finished(l.id, l.result)
		n.unacked[l.run] = l.id
	}
	n.late = nil
}

// acknowledge lets the runner forget the results that the cluster has.
func (n *Node) acknowledge() {
	if !n.member.Dropped() {
		return
	}
	for _, run := range slices.Sorted(maps.Keys(n.unacked)) {
		if !n.member.Holds(n.unacked[run]) {
			delete(n.unacked, run)
			n.out.Ack = append(n.out.Ack, run)
		}
	}
}
