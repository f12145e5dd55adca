package controller

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// localFencing is a fencing that this node has decided on by itself, with the notifications that instances here are to get if it succeeds.
type localFencing struct {
	action        command.Pending
	notifications []command.Notification
}

// Fence asks for a decision on the fencing of the other one of two voters, on which the log cannot decide for want of a
// majority: what the policy would do if it had one. The answer goes to Fenced. The error says why there can be none.
func (m *Member) Fence(target string, wall time.Time) (*Question, error) {
	if m.state == nil || m.state.Member(target) == nil {
		return nil, fmt.Errorf("%s is no member", target)
	}
	if m.state.WithholdsSurvival() {
		return nil, command.ErrHeld
	}
	s := m.withOutbox()
	e := command.Entry{Kind: command.KindNodes, Time: wall.UnixMilli(),
		Nodes: &command.Nodes{Facts: []command.NodeFact{{Name: target, Change: command.NodeLost, Incarnation: s.Member(target).Incarnation}}}}
	data, err := e.Encode()
	if err != nil {
		return nil, err
	}
	s, out := command.Apply(s, s.Index, s.Term, data)
	if out.Err != nil {
		return nil, out.Err
	}
	return &Question{State: mayHaveContinued(s, target), Node: m.cfg.Node, Now: wall}, nil
}

// mayHaveContinued is the state in which a member is missing unexpectedly, whatever the log has recorded of it: without
// a majority, this node would not have learned that it has started again. A move from Pacemaker does not hold this state.
func mayHaveContinued(s *command.State, target string) *command.State {
	n, ed := *s, cib.NewEditor(s.Document)
	at := ed.Node(target, strconv.Itoa(int(s.Member(target).NodeID)))
	st := ed.State(at)
	st.InCCM, st.CRMD, st.Join, st.Expected = "0", "0", "down", "member"
	n.Document, n.Takeover = ed.Document(), nil
	n.Pending = slices.DeleteFunc(slices.Clone(s.Pending), func(p command.Pending) bool { return p.Task == "stonith" && p.Target == target })
	return &n
}

// notPlanned says why a decision does not fence a node that is lost.
func notPlanned(c *model.Cluster) error {
	switch {
	case !c.Options.FencingEnabled:
		return errors.New("fencing is switched off (stonith-enabled=false)")
	case c.Options.Maintenance:
		return errors.New("nobody is fenced while the cluster is in maintenance (maintenance-mode=true)")
	}
	return errors.New("the policy plans no fencing: no resource is managed, or there is no fence device")
}

// Fenced turns the answer to the question q of Fence into the fencing to carry out, with the policy's action.
// The result given to Finished is reported like those of stops without quorum. The error says why there is none.
func (m *Member) Fenced(target, reason string, q *Question, a *Answer, wall time.Time) (command.Pending, error) {
	var none command.Pending
	if a.Err != nil {
		return none, a.Err
	}
	d := a.Decision
	at := slices.IndexFunc(d.Graph.Synapses, func(s transition.Synapse) bool {
		return s.Action.Fencing() && s.Action.Node == target && fenceOp(&s.Action) != "on"
	})
	if at < 0 {
		return none, notPlanned(d.Cluster)
	}
	p := pendingOf(&d.Graph.Synapses[at].Action)
	p.FenceOp = fenceOp(&d.Graph.Synapses[at].Action)
	p.Reason = reason
	p = m.ownFencing(p, target, q.State.Member(target).Incarnation, wall)
	if q.State.Feature >= command.Level4 {
		// No leader has the term 0, and no other fencing has this number.
		unsent := unsentNotifications{progress: a.progress, transition: p.ID.Transition + uint64(p.ID.Action)}
		m.fences[p.ID] = localFencing{action: p, notifications: unsent.ofFencing(target)}
	}
	return p, nil
}

// ConfirmDown records, as Fence and Finished would, that a node is off by the word of an administrator.
func (m *Member) ConfirmDown(target, actor string, wall time.Time) {
	p := command.Pending{Task: "stonith", FenceOp: "off", Actor: actor}
	if mem := m.state.Member(target); mem != nil {
		p = m.ownFencing(p, target, mem.Incarnation, wall)
		m.Finished(p.ID, command.Result{LastChange: wall.Unix(), ExitReason: command.ConfirmedDetail})
	}
}

func (m *Member) ownFencing(p command.Pending, target string, incarnation uint64, wall time.Time) command.Pending {
	m.soloNumber++
	p.ID = command.ActionID{Transition: m.cfg.Incarnation, Action: m.soloNumber}
	p.Node, p.Incarnation, p.Since = m.cfg.Node, m.cfg.Incarnation, wall.Unix()
	p.Target, p.TargetIncarnation = target, incarnation
	m.fences[p.ID] = localFencing{action: p}
	return p
}

// FencedAll has the successful fencings of a member that this node has not told yet count for the process that the cluster knows now.
func (m *Member) FencedAll(target *command.Member) {
	for i := range m.outbox {
		if r := &m.outbox[i]; target != nil && r.Local != nil && r.Local.Task == "stonith" && r.Local.Target == target.Name && r.RC == 0 {
			p := *r.Local
			p.TargetIncarnation, r.Local = target.Incarnation, &p
		}
	}
}

// Untold reports whether a fencing that this node decided on by itself is not recorded yet. Nothing should be decided
// before it is.
func (m *Member) Untold() bool { return slices.ContainsFunc(m.outbox, isOwnFencing) }

// UntoldResults returns the results for which Untold holds, oldest first.
func (m *Member) UntoldResults() (list []command.Result) {
	for i := range m.outbox {
		if isOwnFencing(m.outbox[i]) {
			list = append(list, m.outbox[i])
		}
	}
	return list
}

func isOwnFencing(r command.Result) bool { return r.Local != nil && r.Local.Task == "stonith" }
