package command

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/transition"
)

// Values of op-status (docs/policy/state.md 8.1).
const (
	StatusDone         = 0
	StatusCancelled    = 1
	StatusTimeout      = 2
	StatusNotSupported = 3
	StatusError        = 4
	StatusNotInstalled = 7
	StatusNotConnected = 8
	StatusNoSecrets    = 11
)

// Exit codes of agents (docs/policy/state.md 8.1).
const (
	rcOK               = 0
	rcGeneric          = 1
	rcInvalidParameter = 2
	rcNotInstalled     = 5
	rcNotRunning       = 7
	rcPromoted         = 8
	rcFailedPromoted   = 9
	rcDegraded         = 190
	rcDegradedPromoted = 191
)

// featureSet is the crm_feature_set of the history entries that Quorate writes.
const featureSet = "3.20.5"

// dropLastFailure removes the last failure of a resource (under any instance number) from the history of node state i. While it is there
// with other parameters than the resource has now, each decision wants it cleared (docs/policy/actions.md 9.4).
func dropLastFailure(ed *cib.Editor, i int, resource string) {
	last := func(op cib.HistoryOp) bool { return strings.HasSuffix(op.ID, "_last_failure_0") }
	for _, h := range ed.State(i).History {
		if base := cib.WithoutInstance(h.ID); (h.ID == resource || base == resource) && slices.ContainsFunc(h.Operations, last) {
			at := ed.History(i, h.ID, cib.ResourceHistory{ID: h.ID})
			own := &ed.State(i).History[at]
			own.Operations = slices.DeleteFunc(own.Operations, last)
		}
	}
}

// Clears reports whether clear_failcount would change anything. Below feature level 3 it leaves the last failure in the history.
func (s *State) Clears(node, resource string) bool {
	st := s.Document.Status.Node(node)
	return s.Feature >= Level3 || st != nil && len(failCounts(st, resource, "", 0)) > 0
}

// clearFailures removes the fail counts of a resource on node state i and reports whether there were any.
func clearFailures(ed *cib.Editor, i int, resource, operation string, intervalMS int64) bool {
	names := failCounts(ed.State(i), resource, operation, intervalMS)
	for _, name := range names {
		ed.DeleteTransient(i, name)
	}
	return len(names) > 0
}

// failCounts names the attributes that count the failures of a resource (under any instance number). An empty operation means all.
func failCounts(st *cib.NodeState, resource, operation string, intervalMS int64) (names []string) {
	for _, set := range st.Attributes {
		for _, p := range set.Pairs {
			for _, prefix := range [...]string{"fail-count-", "last-failure-"} {
				rest, ok := strings.CutPrefix(p.Name, prefix)
				if !ok {
					continue
				}
				rsc, op, _ := strings.Cut(rest, "#")
				base := cib.WithoutInstance(rsc)
				if resource != "" && rsc != resource && base != resource {
					continue
				}
				if operation != "" && op != operation+"_"+strconv.FormatInt(intervalMS, 10) {
					continue
				}
				names = append(names, p.Name)
			}
		}
	}
	return names
}

// historyNode is the node whose history an action belongs to.
func historyNode(p *Pending) string {
	if p.RunsOn != "" {
		return p.RunsOn
	}
	return p.Node
}

// finish writes the history entry of a finished operation (docs/policy/simulation.md 4 has the names of
// entries) and counts its failure.
func (n historyPart) finish(ed *cib.Editor, p *Pending, r *Result, out *Outcome) {
	name := historyNode(p)
	id, err := n.stateID(name)
	if err != nil {
		return
	}
	i := ed.Node(name, id)
	if p.Task == cib.OpCancel {
		n.cancelled(ed, i, p)
		return
	}
	if n.Feature >= Level4 && p.IsConnection() && !n.remotes().connectionResult(p, r, out) {
		return
	}
	if p.Task == cib.OpStop && r.Status == StatusDone {
		n.probeNamesakes(ed, i, p)
	}
	r = n.claims().confirmedResult(p, r)
	claimed := n.Claim(p.Resource, p.Node).Holds()
	n.claims().claimResult(p, r, out)
	if c := n.Claim(p.Resource, p.Node); !claimed && c.Holds() && c.State == ClaimUnprobed {
		n.claims().forgetFormerPlaces(ed, p.Resource)
	}
	if r.Status == StatusCancelled {
		return
	}
	n.orders().notified(p)
	h := ed.History(i, p.Resource, cib.ResourceHistory{ID: p.Resource, Class: p.Class, Provider: p.Provider, Type: p.Type})
	op := entryOf(p, r)
	if d := r.Ran; d != nil {
		was := &ed.State(i).History[h]
		was.Class, was.Provider, was.Type = d.Class, d.Provider, d.Type
		op.OpDigest, op.ForceRestart, op.RestartDigest = d.Digest, d.ForceRestart, d.RestartDigest
	}
	if p.OldSecret && n.Feature >= Level2 {
		outdate(&op, nil)
	}
	if n.Feature >= Level2 {
		carryOn(&op, p, ed.State(i).History[h].Operations)
	}
	probe := p.Task == cib.OpMonitor && p.IntervalMS == 0
	failed := !n.success(r, p.Task, p.ExpectedRC)
	switch {
	case failed && p.Task == cib.OpNotify && n.Feature >= Level2:
		op.ID = entryID(p)
		ed.Record(i, h, op)
		out.Failed = append(out.Failed, Failure{name, p.Resource, p.Task, p.IntervalMS, r.RC, r.Status, r.ExitReason})
	case failed && !probe:
		n.definitions().limitFencing(p, &op, &ed.State(i).History[h])
		op.ID = p.Resource + "_last_failure_0"
		ed.Record(i, h, op)
		op.ID = entryID(p)
		n.record(ed, i, h, op)
		n.countFailure(ed, i, p.Resource, p.Task, p.IntervalMS, r.LastChange)
		out.Failed = append(out.Failed, Failure{name, p.Resource, p.Task, p.IntervalMS, r.RC, r.Status, r.ExitReason})
	default:
		op.ID = entryID(p)
		n.record(ed, i, h, op)
	}
	if r.Status == StatusDone && p.Task == cib.OpStop && r.RC == 0 {
		n.dropRecurring(ed, i, h)
	}
}

// record enters an operation unless the node did something newer, of which the cluster was told first: results may overtake each other when
// leaders change.
func (n historyPart) record(ed *cib.Editor, i, h int, op cib.HistoryOp) {
	newer := func(o cib.HistoryOp) bool { return o.ID == op.ID && o.CallID > op.CallID }
	if n.Feature < Level2 || !slices.ContainsFunc(ed.State(i).History[h].Operations, newer) {
		ed.Record(i, h, op)
	}
}

// dropRecurring removes all recurring monitors from the history of a resource that was stopped; the next decision starts those of the
// stopped role again. The last failure stays until it is cleaned up: people want to know why a service was restarted.
func (n historyPart) dropRecurring(ed *cib.Editor, i, h int) {
	st := ed.State(i)
	st.History[h].Operations = slices.DeleteFunc(st.History[h].Operations, func(op cib.HistoryOp) bool {
		return op.Interval > 0 && (n.Feature < Level2 || !strings.HasSuffix(op.ID, "_last_failure_0"))
	})
}

func (n historyPart) cancelled(ed *cib.Editor, i int, p *Pending) {
	st := ed.State(i)
	for j := range st.History {
		if st.History[j].ID != p.Resource {
			continue
		}
		h := ed.History(i, p.Resource, cib.ResourceHistory{ID: p.Resource})
		st = ed.State(i)
		task := p.Attributes["CRM_meta_operation"]
		st.History[h].Operations = slices.DeleteFunc(st.History[h].Operations, func(op cib.HistoryOp) bool {
			// The last failure stays, as in dropRecurring: the monitor of a failed promoted instance is cancelled before its demote.
			failure := n.Feature >= Level4 && strings.HasSuffix(op.ID, "_last_failure_0")
			return op.Interval == p.IntervalMS && (task == "" || op.Operation == task) && !failure
		})
		return
	}
}

func entryOf(p *Pending, r *Result) cib.HistoryOp {
	op := cib.HistoryOp{
		Key: p.Resource + "_" + p.Task + "_" + strconv.FormatInt(p.IntervalMS, 10), Operation: p.Task,
		Interval: p.IntervalMS, CallID: r.CallID, RC: r.RC, Status: r.Status, ExitReason: r.ExitReason,
		OnNode: historyNode(p), LastRCChange: r.LastChange, LastRun: -1, ExecTime: r.ExecMS, QueueTime: r.QueueMS,
		FeatureSet: featureSet, Origin: "quorated", Output: r.Output,
	}
	switch p.Task {
	case cib.OpReload, cib.OpReloadAgent:
		op.Operation = cib.OpStart
		op.Key = p.Resource + "_start_0"
	case cib.OpMigrateTo, cib.OpMigrateFrom:
		op.MigrateSource, op.MigrateTarget = p.Attributes["CRM_meta_migrate_source"], p.Attributes["CRM_meta_migrate_target"]
	}
	op.TransitionKey = transitionKey(p)
	op.TransitionMagic = strconv.Itoa(op.Status) + ":" + strconv.Itoa(op.RC) + ";" + op.TransitionKey
	op.TransitionKey = op.TransitionMagic[len(op.TransitionMagic)-len(op.TransitionKey):] // kept once
	op.OpDigest = p.Digest()
	return op
}

func transitionKey(p *Pending) string {
	// The uuid part tells clusters apart in Pacemaker; here the term of the leader takes its place.
	return fmt.Sprintf("%d:%d:%d:00000000-0000-0000-0000-%012x", p.ID.Action, p.ID.Transition, p.ExpectedRC, p.ID.Term)
}

// Digest is that of the parameters, by which the history remembers them.
func (p *Pending) Digest() string { return transition.Digest(digestAttrs(p)) }

// digestAttrs are the parameters that count for the digest of an operation (docs/policy/actions.md 3.5).
func digestAttrs(p *Pending) []transition.Attr {
	names := make([]string, 0, 16)
	for name := range p.Attributes {
		switch {
		case name == "CRM_meta_timeout":
			if p.IntervalMS == 0 {
				continue
			}
		case strings.HasPrefix(name, "CRM_meta_"), name == "id", name == "crm_feature_set", name == "op-digest",
			name == "on_node", name == "on_node_uuid", name == "pcmk_external_ip":
			continue
		}
		names = append(names, name)
	}
	slices.Sort(names)
	attrs := make([]transition.Attr, len(names))
	for i, name := range names {
		attrs[i] = transition.Attr{Name: name, Value: p.Attributes[name]}
	}
	return attrs
}

func entryID(p *Pending) string {
	switch {
	case p.Task == cib.OpNotify:
		return p.Resource + "_" + p.Attributes["CRM_meta_notify_type"] + "_notify_" + p.Attributes["CRM_meta_notify_operation"] + "_0"
	case p.Task == cib.OpMigrateTo || p.Task == cib.OpMigrateFrom:
		return p.Resource + "_" + p.Task + "_0"
	case p.IntervalMS > 0:
		return p.Resource + "_" + p.Task + "_" + strconv.FormatInt(p.IntervalMS, 10)
	}
	return p.Resource + "_last_0"
}

// recurring records a changed result of a recurring monitor that runs already.
func (n historyPart) recurring(ed *cib.Editor, r *Result, out *Outcome) {
	node, _ := n.stateID(r.Node) // the caller has found the node
	i := ed.Node(r.Node, node)
	st := ed.State(i)
	at := slices.IndexFunc(st.History, func(h cib.ResourceHistory) bool { return h.ID == r.Recurring.Resource })
	if at < 0 {
		return
	}
	ops := st.History[at].Operations
	id := r.Recurring.Resource + "_" + r.Recurring.Task + "_" + strconv.FormatInt(r.Recurring.IntervalMS, 10)
	o := slices.IndexFunc(ops, func(op cib.HistoryOp) bool { return op.ID == id })
	if o < 0 || ops[o].CallID >= r.CallID {
		return
	}
	h := ed.History(i, r.Recurring.Resource, cib.ResourceHistory{ID: r.Recurring.Resource})
	if was := &st.History[at]; r.Recurring.Task == cib.OpMonitor {
		n.claims().claimResult(&Pending{Node: r.Node, Task: cib.OpMonitor, IntervalMS: r.Recurring.IntervalMS,
			Resource: was.ID, Class: was.Class, Provider: was.Provider, Type: was.Type}, r, out)
	}
	op := ops[o]
	expected := expectedRC(op.TransitionKey)
	op.CallID, op.RC, op.Status, op.ExitReason, op.Output = r.CallID, r.RC, r.Status, r.ExitReason, r.Output
	op.LastRCChange, op.ExecTime, op.QueueTime = r.LastChange, r.ExecMS, r.QueueMS
	op.TransitionMagic = fmt.Sprintf("%d:%d;%s", op.Status, op.RC, op.TransitionKey)
	ed.Record(i, h, op)
	if !n.success(r, r.Recurring.Task, expected) {
		op.ID = r.Recurring.Resource + "_last_failure_0"
		ed.Record(i, h, op)
		n.countFailure(ed, i, r.Recurring.Resource, r.Recurring.Task, r.Recurring.IntervalMS, r.LastChange)
		out.Failed = append(out.Failed, Failure{r.Node, r.Recurring.Resource, r.Recurring.Task, r.Recurring.IntervalMS, r.RC, r.Status, r.ExitReason})
	}
	out.DecisionNeeded = true
}

// success reports whether an operation came to what was expected. A monitor may also say of an active service that it is not well
// yet works: that is shown, and counts as no failure.
func (n historyPart) success(r *Result, task string, expected int) bool {
	rc := r.RC
	if n.Feature >= Level2 && task == cib.OpMonitor {
		switch rc {
		case rcDegraded:
			rc = rcOK
		case rcDegradedPromoted:
			rc = rcPromoted
		}
	}
	return r.Status == StatusDone && rc == expected
}

// expectedRC is the third number of a transition key.
func expectedRC(key string) int {
	parts := strings.SplitN(key, ":", 4)
	if len(parts) < 4 {
		return 0
	}
	rc, err := strconv.Atoi(parts[2])
	if err != nil {
		return 0
	}
	return rc
}

// countFailure counts a failure: a failed stop, and a failed start while start-failure-is-fatal holds, for
// good; others by one.
func (n historyPart) countFailure(ed *cib.Editor, i int, resource, task string, intervalMS, seconds int64) {
	fatal := task == cib.OpStop || task == cib.OpStart && n.startFailureFatal()
	ed.AddFailure(i, resource, task, intervalMS, fatal, seconds)
}

func (n historyPart) startFailureFatal() bool {
	switch strings.ToLower(n.Property("start-failure-is-fatal")) {
	case "false", "off", "no", "n", "0":
		return false
	}
	return true
}

// forget deletes history, so that the resources are probed again, and fail counts.
func (n historyPart) forget(f *Forget, out *Outcome) error {
	if f.Node != "" {
		if _, err := n.stateID(f.Node); err != nil {
			return err
		}
	}
	ed, configured := cib.NewEditor(n.Document), ConfiguredIn(&n.Document.Config)
	for i := range n.Document.Status.Nodes {
		name := n.Document.Status.Nodes[i].Name
		if f.Node != "" && name != f.Node {
			continue
		}
		at := ed.Node(name, n.Document.Status.Nodes[i].ID)
		var ids []string
		for j := range ed.State(at).History {
			h := &ed.State(at).History[j]
			base := cib.WithoutInstance(h.ID)
			if f.Resource != "" && h.ID != f.Resource && base != f.Resource {
				continue
			}
			if f.OnlyFailed && !hasFailure(h) && !n.hasFailCount(ed, at, h.ID) {
				continue
			}
			ids = append(ids, h.ID)
		}
		if f.Operation != "" {
			// Only the count of one operation: the history stays.
			clearFailures(ed, at, f.Resource, f.Operation, f.IntervalMS)
			out.DecisionNeeded = true
			continue
		}
		for _, id := range n.ClaimedOn(name) {
			unknown := ed.State(at).Resource(id) == nil && (f.Resource == "" || namesResource(f.Resource, id))
			if unknown || slices.Contains(ids, id) {
				n.claims().claimForgotten(ed.State(at), id, configured, out)
			}
		}
		for _, id := range ids {
			clearFailures(ed, at, id, "", 0)
			n.sent(ed, at, id)
			ed.DeleteHistory(at, id)
			out.DecisionNeeded = true
		}
		if f.Resource != "" && clearFailures(ed, at, f.Resource, "", 0) {
			out.DecisionNeeded = true
		}
	}
	n.Document = ed.Document()
	return nil
}

func hasFailure(h *cib.ResourceHistory) bool {
	for _, op := range h.Operations {
		if strings.HasSuffix(op.ID, "_last_failure_0") {
			return true
		}
		if op.Status > StatusCancelled || op.Status == StatusDone && op.RC != expectedRC(op.TransitionKey) {
			return true
		}
	}
	return false
}

func (n historyPart) hasFailCount(ed *cib.Editor, i int, resource string) bool {
	for _, set := range ed.State(i).Attributes {
		for _, p := range set.Pairs {
			if rest, ok := strings.CutPrefix(p.Name, "fail-count-"); ok {
				if rsc, _, _ := strings.Cut(rest, "#"); rsc == resource {
					return true
				}
			}
		}
	}
	return false
}
