package node

import (
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/store/replica"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/membership"
)

// correction is a change of the fence devices that a node has taken without quorum, because it needs a working device to
// get quorum back. The node fences by it at once, and proposes it when there is a leader. Only then is the client answered.
type correction struct {
	request replica.RequestID
	data    []byte
	// state is what the entry makes of base.
	state, base *command.State
	// peerKeeps says that the peer keeps its services by the configuration that it has, so that only its end will do.
	peerKeeps bool
}

// ErrNoCorrection says that an entry has to wait for a leader like any other.
var ErrNoCorrection = errors.New("the entry corrects no fence device that this node is waiting for")

// Correct hands in a client's entry that changes only fence devices, their levels or a secret of theirs, while this node
// tries to fence its peer. It replaces an earlier one. The answer comes in Output.Replies.
func (n *Node) Correct(now membership.Instant, wall time.Time, e *command.Entry) (replica.RequestID, error) {
	n.at(now, wall)
	if !n.Corrects(e) {
		return replica.RequestID{}, ErrNoCorrection
	}
	if err := n.check(e); err != nil {
		return replica.RequestID{}, err
	}
	c := &correction{request: n.con.id()}
	e.Time, e.Request, e.Origin = wallMS(wall), c.request.Lo, n.cfg.Name
	var err error
	if c.data, err = e.Encode(); err != nil {
		return c.request, err
	}
	if out := c.applyTo(n.con.state); out.Err != nil {
		n.out.Replies = append(n.out.Replies, Reply{Request: c.request, Outcome: out})
		return c.request, nil
	}
	if old := n.correction; old == nil {
		c.peerKeeps = n.keepsServices(n.nameOf(n.survivor.target))
	} else {
		c.peerKeeps = old.peerKeeps
		n.out.Replies = append(n.out.Replies, Reply{Request: old.request, Outcome: command.Outcome{Err: errors.New("a later correction has replaced this one")}})
	}
	n.correction = c
	n.fences.read(c.state)
	n.note(Warn, "this node fences by a corrected configuration, and stores that when it has quorum", "actor", e.Actor)
	return c.request, nil
}

func (c *correction) applyTo(s *command.State) (out command.Outcome) {
	c.base = s
	c.state, out = command.Apply(s, s.Index+1, s.Term, c.data)
	return out
}

// Corrects reports whether Correct would take the entry now.
func (n *Node) Corrects(e *command.Entry) bool {
	if !n.survivor.contends() {
		return false
	}
	doc := n.con.state.Document
	devices := verify.UsableFenceDevices(doc, n.wall)
	switch {
	case e.Kind == command.KindSecretSet && e.SecretSet != nil:
		return slices.ContainsFunc(devices, func(d verify.FenceDevice) bool {
			for _, value := range d.Params {
				if kind, name, ok := cib.ParseReference(value); ok && kind == "store" && name == e.SecretSet.Name {
					return true
				}
			}
			return false
		})
	case e.Kind == command.KindConfig && e.Config != nil:
		return len(e.Config.Changes) > 0 && !slices.ContainsFunc(e.Config.Changes, func(c cib.Change) bool { return !ofFencing(doc, &c) })
	}
	return false
}

// ofFencing reports whether a change is of a fencing level, or of a resource that is a fence device before and after it.
func ofFencing(doc *cib.Document, c *cib.Change) bool {
	if c.Kind != cib.KindResource {
		return c.Kind == cib.KindLevel
	}
	before, existed := cib.FindObject(&doc.Config, c.Kind, c.ID)
	isDevice := func(o *cib.Object) bool { return o.Resource != nil && onlyFenceDevices(doc, o.Resource) }
	return (!existed || isDevice(&before)) && (c.Object == nil || isDevice(c.Object))
}

// onlyFenceDevices reports whether a resource is a fence device, or a group or clone of such.
func onlyFenceDevices(doc *cib.Document, r *cib.Resource) bool {
	if len(r.Members) > 0 {
		return !slices.ContainsFunc(r.Members, func(m *cib.Resource) bool { return m == nil || !onlyFenceDevices(doc, m) })
	}
	if template, found := cib.FindObject(&doc.Config, cib.KindResource, r.Template); found {
		r = template.Resource
	}
	return r.Class == "stonith"
}

// FencingState is the state by whose devices and secrets this node fences: the newest one, with a correction that waits.
func (n *Node) FencingState() *command.State {
	c := n.correction
	if c == nil {
		return n.con.state
	}
	if c.base != n.con.state {
		c.applyTo(n.con.state)
	}
	return c.state
}

// proposeCorrection hands a correction to the leader as soon as there is one.
func (n *Node) proposeCorrection() {
	c := n.correction
	if c == nil || !n.leaderHeard() || n.con.rep.Propose(n.now, c.request, c.data) != nil {
		return
	}
	n.correction = nil
	n.fences.read(n.con.state)
}
