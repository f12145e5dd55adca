package controller

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/store/command"
)

// Without quorum there is no log by which instances on other nodes could be notified. So a node that stops or demotes its own instance asks
// the members that it still hears to run the notification, and waits a short time for their answers.

// What runs on a node without quorum must end soon, whatever the others do. A member that is heard may still get no messages, so it has
// peerAcceptWait to say that it runs the notification, and only then peerNotifyWait for the result.
const peerAcceptWait, peerNotifyWait = 250 * time.Millisecond, 5 * time.Second

// PeerNotice is such a request, or the answer to it. Either may be lost.
type PeerNotice struct {
	Peer   string           `cbor:"-"` // who is to get it, or who sent it
	Number int              `cbor:"1,keyasint"`
	Notify *command.Pending `cbor:"2,keyasint,omitempty"` // nil = it is an answer
	// Running says that the notification has begun, and that another answer follows at its end.
	Running bool `cbor:"3,keyasint,omitempty"`
}

// PeerNotices returns what is to be sent to other members, and forgets it.
func (m *Member) PeerNotices() []PeerNotice {
	out := m.peerNotices
	m.peerNotices = nil
	return out
}

// notifyPeers sends a notification, as this node's instance gets it, to the other instances that can be reached. It returns the ids under which
// their answers end.
func (m *Member) notifyPeers(own *command.Pending) (asked []command.ActionID) {
	for _, st := range m.state.Document.Status.Nodes {
		peer := m.state.Member(st.Name)
		if peer == nil || peer.Name == m.cfg.Node || peer.Feature < command.Level4 || m.cfg.Hears == nil || !m.cfg.Hears(peer) {
			continue
		}
		for i := range st.History {
			h := &st.History[i]
			if familyName(h.ID) != familyName(own.Resource) || !h.Active() {
				continue
			}
			p := *own
			p.Node, p.Resource, p.Attributes = st.Name, h.ID, maps.Clone(own.Attributes)
			p.Attributes["CRM_meta_on_node"], p.Attributes["CRM_meta_on_node_uuid"] = st.Name, st.ID
			// The node's own instances of a unique clone all get the same notification, and the others need it once.
			if key := repeatKeyOf(&p); !m.solo.relayed[key] {
				m.solo.relayed[key] = true
				m.soloNumber++
				m.peerNotices = append(m.peerNotices, PeerNotice{Peer: st.Name, Number: m.soloNumber, Notify: &p})
				asked = append(asked, command.ActionID{Action: m.soloNumber})
			}
		}
	}
	return asked
}

// PeerNotice takes what another member has sent.
func (m *Member) PeerNotice(n PeerNotice, wall time.Time) {
	if n.Notify == nil {
		id := command.ActionID{Action: n.Number}
		switch {
		case m.solo == nil || m.solo.answerBy[id] == 0:
		case n.Running:
			m.solo.answerBy[id] = m.now + peerNotifyWait
		default:
			m.solo.end(id, true)
		}
		return
	}
	answer := PeerNotice{Peer: n.Peer, Number: n.Number}
	p := *n.Notify
	if p.Task != cib.OpNotify || p.Node != m.cfg.Node || p.IntervalMS != 0 || !m.mayNotify(p.Resource) {
		m.peerNotices = append(m.peerNotices, answer)
		return
	}
	m.answers[m.runOwn(p, wall)] = answer
	m.peerNotices = append(m.peerNotices, PeerNotice{Peer: n.Peer, Number: n.Number, Running: true})
}

// mayNotify reports whether an instance runs here, is not being stopped, and is not left to an administrator.
func (m *Member) mayNotify(resource string) bool {
	if m.state == nil {
		return false
	}
	self, st := m.state.Member(m.cfg.Node), m.state.Document.Status.Node(m.cfg.Node)
	if h := st.Resource(resource); self == nil || self.Incarnation != m.cfg.Incarnation || h == nil || !h.Active() {
		return false
	}
	return !cib.IsTrue(options.At(m.state.Document, m.state.Now()).Node(m.cfg.Node).Text("maintenance")) &&
		!slices.ContainsFunc(m.ownOperations(), func(p *command.Pending) bool { return p.Resource == resource && p.Task == cib.OpStop })
}
