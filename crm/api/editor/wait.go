package editor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// pollTime is how often WaitIdle looks.
const pollTime = 200 * time.Millisecond

// BusyError says that the cluster was still busy when the time was over.
type BusyError struct {
	Limit time.Duration
	Why   string
}

// Error implements error.
func (e *BusyError) Error() string { return fmt.Sprintf("waited %v: %s", e.Limit, e.Why) }

// WaitIdle waits until nothing is under way and the policy wants nothing more. The leader knows it; on another node
// the same decision is made from the same state. The attempts to reach a remote node that is down do not count. A *BusyError says that limit was not enough.
func (b *Live) WaitIdle(ctx context.Context, limit time.Duration) error {
	return b.WaitFor(ctx, limit, nil)
}

// WaitFor waits until nothing is under way with some resources and what constraints tie to them, and the policy wants nothing more of them. Others are not
// waited for: one that fails again and again keeps the cluster busy for good. No resources = WaitIdle.
func (b *Live) WaitFor(ctx context.Context, limit time.Duration, resources []string) error {
	return WaitFor(ctx, b.Client, limit, resources)
}

// Observer is a node that is asked how far the cluster is: a *client.Client, or the daemon itself.
type Observer interface {
	Local(ctx context.Context) (*api.Local, error)
	State(ctx context.Context, stale bool) (*command.State, error)
}

// WaitFor is Live.WaitFor for any node.
func WaitFor(ctx context.Context, node Observer, limit time.Duration, resources []string) error {
	caller := ctx
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	w := waiter{node: node, of: resources}
	over := func() error {
		if caller.Err() != nil {
			return fmt.Errorf("interrupted: %s", w.reason())
		}
		return &BusyError{limit, w.reason()}
	}
	tick := time.NewTicker(pollTime)
	defer tick.Stop()
	for {
		idle, err := w.look(ctx)
		if err == nil && !idle {
			idle, err = w.lookAt(ctx)
		}
		switch {
		case ctx.Err() != nil:
			return over()
		case idle || err != nil:
			return err
		}
		select {
		case <-ctx.Done():
			return over()
		case <-tick.C:
		}
	}
}

type waiter struct {
	node    Observer
	of      []string
	leader  string // that decides; "" = none has quorum
	looks   int    // since the last that was at single resources
	why     string // it goes on waiting
	decided uint64 // index of the state that was decided on
	idle    bool   // what that came to
	heard   bool   // the daemon has answered
	gone    int    // how often it did not, since
	local   bool   // all nodes are members
}

// mostGone is how often in a row WaitIdle finds no daemon before it gives up: it takes 15 s. One that crashed is started again.
const mostGone = int(15 * time.Second / pollTime)

func (w *waiter) look(ctx context.Context) (idle bool, err error) {
	l, err := w.node.Local(ctx)
	if w.leader = ""; err == nil && l.Quorate {
		w.leader = l.Leader
	}
	if w.heard && w.gone < mostGone && (errors.Is(err, client.ErrNotRunning) || errors.Is(err, client.ErrEnded)) {
		w.gone++
		w.why = "the daemon of this node does not run"
		return false, nil
	}
	if err == nil {
		w.heard, w.gone = true, 0
	}
	switch {
	case err != nil:
		return false, err
	case l.Leader == "" || !l.Quorate:
		w.why = "there is no leader with quorum"
		if l.Waits != "" {
			w.why += ": " + l.Waits
		}
		return false, nil
	case len(l.Deferred) > 0:
		w.why = strings.Join(DescribeDeferrals(l.Deferred, 3), "; ")
		return false, nil
	case l.Leader == l.Node:
		w.why = ""
		return l.Idle, nil
	}
	st, err := w.node.State(ctx, false)
	switch {
	case err != nil || st.Document == nil:
		w.why = "the state cannot be read"
		return false, nil
	case len(st.Pending) > 0:
		w.why = ""
		return false, nil
	}
	if st.Index != w.decided {
		d, err := policy.Decide(policy.Input{Document: command.PolicyDocument(st, l.Leader), Now: time.Now().UTC(), Quorate: true})
		if err != nil {
			return false, err
		}
		w.decided, w.idle = st.Index, len(d.Graph.Synapses) == 0
	}
	w.why = ""
	return w.idle, nil
}

// partLooks is at which look in vain it is found out whether only others are busy: that takes the whole state and a decision.
const partLooks = 5

// lookAt reports whether nothing more is to be done with the resources of the waiter; without any, with all but the remote nodes that are down.
func (w *waiter) lookAt(ctx context.Context) (done bool, err error) {
	all := len(w.of) == 0
	if w.looks++; w.looks%partLooks != 0 || w.leader == "" || all && w.local {
		return false, nil
	}
	st, err := w.node.State(ctx, false)
	if err != nil || st.Document == nil {
		return false, nil // look says what is wrong
	}
	w.local = len(st.Remotes) == 0
	concerns := related(&st.Document.Config, w.of)
	if all {
		if !slices.ContainsFunc(st.Pending, func(p command.Pending) bool { return st.Awaits(p.Resource) }) {
			return false, nil
		}
		concerns = func(id string) bool { return !st.Awaits(id) }
	}
	if slices.ContainsFunc(st.Pending, func(p command.Pending) bool { return (all || p.Resource != "") && concerns(p.Resource) }) {
		return false, nil
	}
	d, err := policy.Decide(policy.Input{Document: command.PolicyDocument(st, w.leader), Now: time.Now().UTC(), Quorate: true})
	if err != nil {
		return false, err
	}
	// What runs on a node that is to be fenced has no operation of its own, and is not stopped until the node is off.
	for _, r := range d.Cluster.All {
		if slices.ContainsFunc(r.Active, func(n *model.Node) bool { return n.Unclean }) && concerns(r.ID) {
			return false, nil
		}
	}
	return !slices.ContainsFunc(d.Graph.Synapses, func(s transition.Synapse) bool {
		return all && s.Action.Fencing() || s.Action.Kind == transition.ResourceOp && concerns(s.Action.Resource.ID) && !st.Awaits(s.Action.Node)
	}), nil
}

// related tells which operations concern some resources, by the id of their resource: those of what is in one resource with them, and of what orders
// and colocations tie to that.
func related(conf *cib.Configuration, ids []string) func(id string) bool {
	top := make(map[string]string) // the outermost resource that one is in
	cib.EachResource(conf, func(r, parent *cib.Resource) {
		if top[r.ID] = r.ID; parent != nil {
			top[r.ID] = top[parent.ID]
		}
	})
	tied := make(map[string][]string) // by constraint
	cib.EachReference(conf, func(r cib.Reference) {
		if r.Kind == cib.KindConstraint && r.Target == cib.ToResource && top[r.To] != "" {
			tied[r.ID] = append(tied[r.ID], top[r.To])
		}
	})
	mine := make(map[string]bool)
	for _, id := range ids {
		mine[top[id]] = true
	}
	for grown := true; grown; {
		grown = false
		for _, list := range tied {
			if !slices.ContainsFunc(list, func(id string) bool { return mine[id] }) {
				continue
			}
			for _, id := range list {
				grown = grown || !mine[id]
				mine[id] = true
			}
		}
	}
	return func(id string) bool {
		base := cib.WithoutInstance(id)
		if t, known := top[base]; known {
			return mine[t]
		}
		// What the cluster makes of a bundle is called after it.
		return slices.ContainsFunc(conf.Resources, func(r *cib.Resource) bool {
			return r.Kind == cib.Bundle && mine[r.ID] && strings.HasPrefix(id, r.ID+"-")
		})
	}
}

// reasonTime bounds the last question of one who has waited in vain.
const reasonTime = 2 * time.Second

// reason says what keeps the cluster busy.
func (w *waiter) reason() string {
	if w.why != "" {
		return w.why
	}
	ctx, cancel := context.WithTimeout(context.Background(), reasonTime)
	defer cancel()
	st, err := w.node.State(ctx, true)
	if ctx.Err() != nil {
		return client.ErrSilent.Error()
	}
	if err != nil || st.Document == nil {
		return "the cluster is still busy"
	}
	return describeBusy(st)
}

// describeBusy says what is under way, or which fencing is about to be tried again.
func describeBusy(st *command.State) string {
	var list []string
	nodes := slices.Clone(st.Members)
	for _, r := range st.Remotes {
		nodes = append(nodes, r.Node)
	}
	for i := range nodes {
		m := &nodes[i]
		if failed := st.FencingFailures(m.Name); len(failed) > 0 && !m.Online && !m.Removed {
			list = append(list, fmt.Sprintf("fencing of %s has failed and is tried again (%s)", m.Name, failed[0].Detail))
		}
	}
	if len(list) == 0 && len(st.Pending) == 0 {
		return "the leader has more to do"
	}
	for _, p := range st.Pending {
		what := p.Resource
		if what == "" {
			what = p.Target
		}
		list = append(list, strings.TrimSpace(p.Task+" "+what)+" on "+p.Node)
	}
	sort.Strings(list)
	const most = 5
	if len(list) > most {
		list = append(list[:most], fmt.Sprintf("and %d more", len(list)-most))
	}
	return "still under way: " + strings.Join(list, ", ")
}
