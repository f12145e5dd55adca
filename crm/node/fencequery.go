package node

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node/pair"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/fencing"
	"github.com/quorate/quorate/membership"
)

// queryGrace is how long after its timeout the result of a query is given up.
const queryGrace = 10 * time.Second

// powerQuery asks the fence devices of a node whether they answer, and whether it is off. That proves nothing: the
// node is fenced all the same.
type powerQuery struct {
	levels  [][]string
	runs    map[string]queryRun   // those under way, by id
	said    map[string]pair.Power // by device
	problem string
	until   membership.Instant
}

type queryRun struct {
	device string
	// tellsPower says that "off" from this device means that the node cannot fence anybody.
	tellsPower bool
}

// queryPower begins a query, whose outcome goes to survivor.queried. A device without a status is monitored instead if
// that is known to work, and otherwise counts as answering.
func (f *fencer) queryPower(node string) {
	n := f.n
	devices := f.parsed(f.unusable)
	q := &powerQuery{levels: f.levels(node, devices), runs: map[string]queryRun{}, said: map[string]pair.Power{}}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(q.levels...)))) {
		d, operation := deviceByID(devices, id), agents.Operation(fencing.Status)
		at := slices.IndexFunc(f.devices, func(c verify.FenceDevice) bool { return c.ID == id })
		monitored := slices.ContainsFunc(n.con.state.Document.Status.Nodes, func(st cib.NodeState) bool { return deviceActive(&st, id) })
		if at < 0 || !d.Verifies && !monitored {
			q.said[id] = pair.MayBeOn
			continue
		}
		params := f.devices[at].Params
		if _, port := d.Knows(node); d.Verifies {
			params = fenceParams(&f.devices[at], &fencing.Run{Target: node, Port: port, Argument: d.Argument})
		} else {
			operation = agents.OpMonitor
		}
		f.asked++
		run := fmt.Sprintf("%s%x:s%d", fenceRunPrefix, uint64(n.cfg.Incarnation), f.asked)
		timeout := cmp.Or(d.Status.Timeout, f.timeout())
		q.runs[run], q.until = queryRun{id, d.Verifies && !d.Fabric}, max(q.until, n.now.Add(timeout+queryGrace))
		n.out.Start = append(n.out.Start, agents.Request{ID: run, Resource: id, Agent: f.devices[at].Agent, Operation: operation,
			Timeout: timeout, Params: params, Node: n.cfg.Name})
	}
	f.query = q
	f.concludeQuery()
}

// queried takes the result of a run if it belongs to the query.
func (f *fencer) queried(r *agents.Result) bool {
	q := f.query
	if q == nil {
		return false
	}
	run, ours := q.runs[r.ID]
	if !ours {
		return false
	}
	delete(q.runs, r.ID)
	f.n.out.Ack = append(f.n.out.Ack, r.ID)
	switch result := fenceResult(&fencing.Run{Operation: fencing.Status}, r); {
	case result.Outcome != fencing.Success:
		q.problem = run.device + ": " + agents.CleanLine(result.Reason, agents.MaxReason)
	case result.Off && run.tellsPower:
		q.said[run.device] = pair.IsOff
	default:
		q.said[run.device] = pair.MayBeOn
	}
	f.concludeQuery()
	return true
}

// expireQuery ends a query whose runner has not answered.
func (f *fencer) expireQuery() {
	if q := f.query; q != nil && f.n.now >= q.until {
		clear(q.runs)
		q.problem = "no answer from the runner of the agent"
		f.concludeQuery()
	}
}

// concludeQuery reports the outcome when it is known. A level says as much as its least informative device.
func (f *fencer) concludeQuery() {
	q, best := f.query, pair.NoAnswer
	if len(q.levels) == 0 {
		best = pair.MayBeOn // the fencing will say why there is no device
	}
	for _, level := range q.levels {
		said := pair.IsOff
		for _, id := range level {
			said = min(said, q.said[id])
		}
		best = max(best, said)
	}
	if best == pair.IsOff || len(q.runs) == 0 {
		f.query = nil
		f.n.survivor.queried(best, q.problem)
	}
}
