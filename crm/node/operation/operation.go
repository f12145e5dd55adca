// Package operation translates between the actions and results of the log and those of the executor, for members and for remote nodes.
package operation

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/executor"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
	"github.com/quorate/quorate/membership"
)

// MaxOutput bounds what the history keeps of what a failed agent wrote, in bytes: its last lines.
const MaxOutput = 1024

// KeyOf is the executor's name of an action.
func KeyOf(id command.ActionID) executor.Key {
	return executor.Key{Term: id.Term, Transition: id.Transition, Action: uint64(id.Action)}
}

// Start builds the executor's form of a pending operation. own names the parameters that belong to the operation.
func Start(p *command.Pending, key executor.Key, index uint64, process membership.Incarnation, own []string) executor.Start {
	params, meta, feature := agents.SplitAttributes(p.Attributes)
	s := executor.Start{
		Key: key, Index: index, Incarnation: process,
		Request: agents.Request{
			Resource: p.Resource, Agent: agents.Ref{Class: p.Class, Provider: p.Provider, Type: p.Type},
			Operation: agents.Operation(p.Task), Interval: time.Duration(p.IntervalMS) * time.Millisecond,
			Timeout: time.Duration(p.TimeoutMS) * time.Millisecond,
			Params:  params, Meta: meta, FeatureSet: feature, Node: p.Node,
			Digest: p.Digest(), Own: own,
		},
		Digest: Digest(params),
	}
	if ms, err := strconv.ParseInt(meta["start_delay"], 10, 64); err == nil && ms > 0 {
		s.Delay = time.Duration(ms) * time.Millisecond
	}
	return s
}

// Cancel builds the executor's form of the cancellation of a recurring monitor.
func Cancel(p *command.Pending, key executor.Key, index uint64, process membership.Incarnation) executor.CancelStart {
	return executor.CancelStart{Key: key, Index: index, Incarnation: process, Resource: p.Resource,
		Operation: agents.Operation(cmp.Or(p.Attributes["CRM_meta_operation"], "monitor")), Interval: time.Duration(p.IntervalMS) * time.Millisecond}
}

// Digest is equal for equal parameters.
func Digest(params map[string]string) string {
	attrs := make([]transition.Attr, 0, len(params))
	for name, value := range params {
		attrs = append(attrs, transition.Attr{Name: name, Value: value})
	}
	slices.SortFunc(attrs, func(a, b transition.Attr) int { return strings.Compare(a.Name, b.Name) })
	return transition.Digest(attrs)
}

// Result builds the log's form of a result, without its node and its number.
func Result(r *executor.Result, wall time.Time) command.Result {
	res := command.Result{
		RC: int(r.Result.RC), Status: int(r.Result.Status), ExitReason: r.Result.Reason,
		LastChange: r.Result.Finished.Unix(), ExecMS: r.Result.ExecTime.Milliseconds(), QueueMS: r.Result.QueueTime.Milliseconds(),
		Output: keptOutput(&r.Result),
	}
	if r.Result.Finished.IsZero() {
		res.LastChange = wall.Unix()
	}
	if !r.First {
		res.Recurring = &command.RecurringKey{Resource: r.Resource, Task: string(r.Operation), IntervalMS: r.Interval.Milliseconds()}
		return res
	}
	res.ID = command.ActionID{Term: r.Key.Term, Transition: r.Key.Transition, Action: int(r.Key.Action)}
	res.Ran = ran(r)
	return res
}

// keptOutput is the end of what an agent wrote; nothing of one that went well.
func keptOutput(r *agents.Result) string {
	if r.Status == agents.StatusDone && (r.RC == agents.RCOK || r.RC == agents.RCNotRunning || r.RC == agents.RCRunningPromoted) {
		return ""
	}
	text := strings.TrimSpace(r.Output)
	if len(text) > MaxOutput {
		text = strings.ToValidUTF8(text[len(text)-MaxOutput:], "")
	}
	return text
}

// ran is what the history is to say of the definition of a resource that was found or made active. Monitors that recur are compared
// with what they were asked to do.
func ran(r *executor.Result) *command.Definition {
	d := r.Result.Ran
	if d == nil || r.Interval > 0 || !slices.Contains([]agents.Operation{agents.OpMonitor, agents.OpStart, agents.OpMigrateFrom, agents.OpReload, agents.OpReloadAgent}, r.Operation) {
		return nil
	}
	return &command.Definition{Class: d.Agent.Class, Provider: d.Agent.Provider, Type: d.Agent.Type, Digest: d.Digest, ForceRestart: d.ForceRestart, RestartDigest: d.RestartDigest}
}
