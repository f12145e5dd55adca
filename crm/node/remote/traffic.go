package remote

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/node/operation"
	"github.com/quorate/quorate/crm/store/command"
)

// maxWaiting bounds the results of one remote node that wait for the log. A node has no more actions than that.
const maxWaiting = 2 * command.MaxPending

// passOn sends the actions that the stream has not had.
func (r *Relay) passOn(c *connection, pending []*command.Pending) {
	if len(pending) == 0 || !r.w.Quorate || c.stream == 0 || c.stopped || !r.admitted(r.w.State, c) {
		return
	}
	var list []Action
	for _, p := range pending {
		if p.Index <= c.passed {
			continue
		}
		if len(list) > 0 && list[0].Pending.Index != p.Index { // one dispatch a message bounds its size
			r.send(c, ToNode{Actions: list})
			list = nil
		}
		list = append(list, Action{Pending: *p, Own: r.member.Own(p)})
	}
	if c.passed = r.w.State.Index; len(list) > 0 {
		r.send(c, ToNode{Actions: list})
	}
}

// takeResults keeps results for the log. A remote node speaks for itself alone, and only of operations of resources.
func (r *Relay) takeResults(c *connection, list []command.Result) {
	if len(c.results)+len(list) > maxWaiting {
		c.problem = "it sends more results than it has actions"
		r.close(&c.stream)
		return
	}
	for _, sent := range list {
		if n := len(c.results); sent.CallID <= c.recorded || n > 0 && sent.CallID <= c.results[n-1].CallID {
			continue
		}
		res := command.Result{Node: c.target.Node, Incarnation: c.hello.Incarnation, ID: sent.ID, CallID: sent.CallID,
			RC: sent.RC, Status: sent.Status, LastChange: sent.LastChange, ExecMS: sent.ExecMS, QueueMS: sent.QueueMS,
			ExitReason: clip(sent.ExitReason, agents.MaxReason), Output: clip(sent.Output, operation.MaxOutput)}
		if k := sent.Recurring; k != nil {
			res.Recurring = &command.RecurringKey{Resource: clip(k.Resource, maxText), Task: clip(k.Task, maxText), IntervalMS: k.IntervalMS}
		}
		if d := sent.Ran; d != nil {
			res.Ran = &command.Definition{Class: clip(d.Class, maxText), Provider: clip(d.Provider, maxText), Type: clip(d.Type, maxText),
				Digest: clip(d.Digest, maxText), ForceRestart: clip(d.ForceRestart, maxText), RestartDigest: clip(d.RestartDigest, maxText)}
		}
		c.results = append(c.results, res)
	}
}

// maxText bounds the other texts of a result.
const maxText = 4096

func clip(text string, most int) string {
	return strings.ToValidUTF8(text[:min(len(text), most)], "")
}

// acknowledge tells the node which results are recorded. It reports whether others are on their way into the log.
func (r *Relay) acknowledge(c *connection) (underWay bool) {
	w := &r.w
	if len(c.results) == 0 || !r.admitted(w.State, c) {
		return false
	}
	if last := w.State.Remote(c.target.Node).LastCall; last > c.recorded {
		c.recorded = last
		m := ToNode{Recorded: last, AsOf: w.State.Index}
		for _, res := range c.results {
			if res.CallID <= last && res.Recurring != nil && !w.State.KnowsMonitor(res.Node, res.Recurring) {
				m.Forgotten = append(m.Forgotten, *res.Recurring)
			}
		}
		r.send(c, m)
	}
	c.results = slices.DeleteFunc(c.results, func(res command.Result) bool { return res.CallID <= c.recorded })
	return c.offered > c.recorded && !r.wake(c.offeredAt.Add(w.resend()))
}

// offerResults proposes the results of all nodes together, since each entry costs every member time. Those of a node always begin
// with the oldest that is not recorded, so none overtakes another.
func (r *Relay) offerResults() {
	var entry []command.Result
	propose := func() {
		if len(entry) > 0 {
			r.member.Propose(&command.Entry{Kind: command.KindResults, Results: entry})
			r.wake(r.w.Now.Add(r.w.resend()))
		}
		entry = nil
	}
	for _, c := range r.connections {
		if len(c.results) == 0 || !r.admitted(r.w.State, c) {
			continue
		}
		list := c.results[:min(len(c.results), maxResults)]
		if len(entry)+len(list) > maxResults {
			propose() // the results of a node stay in one entry: if that were the second of two, it could pass the first
		}
		entry = append(entry, list...)
		c.offered, c.offeredAt = list[len(list)-1].CallID, r.w.Now
	}
	propose()
}
