package command

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// Bounds of evidence. It is part of every snapshot.
const (
	keptEvidence = 20 // newest fencings that keep theirs
	maxEvidence  = 20 // lines of each kind
)

// Evidence is what is known of a fencing beside its result: for those who ask later why a node was switched off.
type Evidence struct {
	Contact    []Contact `cbor:"1,keyasint,omitempty"` // with the target, when the fencing began, as the node heard it that carried it out
	Transcript []string  `cbor:"2,keyasint,omitempty"` // what devices were asked, and what came of it; secrets are masked
	// Last are the last records of the target's own audit log, which it tells when it is back.
	Last []string `cbor:"3,keyasint,omitempty"`
}

// Contact is when a node was heard last on a link.
type Contact struct {
	Link  string `cbor:"1,keyasint"`
	Heard int64  `cbor:"2,keyasint,omitempty"` // milliseconds since 1970; 0 = not since the process that tells it was started
}

// fencedAs adds a fencing to the history. Only the newest keep their evidence.
func (n fencingPart) fencedAs(rec FencingRecord) {
	n.Fencing = appendBounded(n.Fencing, rec, maxFencingHistory)
	if old := len(n.Fencing) - 1 - keptEvidence; old >= 0 {
		n.Fencing[old].Evidence = nil
	}
}

// askedFencing notes who wants a node fenced: the policy fences a node that has the attribute terminate.
func (n fencingPart) askedFencing(e *Entry, out *Outcome) {
	for i := range e.Attributes {
		a := &e.Attributes[i]
		if a.Name != "terminate" || n.Feature < Level2 || n.Node(a.Node) == nil {
			continue
		}
		m := n.editMember(a.Node)
		if m == nil {
			m = &n.remotes().editRemote(a.Node, out).Node
		}
		if m.Asker = e.Actor; e.Who != nil && e.Who.User != "" {
			m.Asker = e.Who.User
		}
		if a.Delete || a.Value == "" || a.Value == "0" || a.Value == "false" {
			m.Asker = ""
		}
	}
}

// withdrawn reports whether an action is a fencing that was asked for, and is not any more.
func (n fencingPart) withdrawn(p *Pending) bool {
	if n.Feature < Level4 || !p.Fences() || p.Reason != cib.FencingRequested || n.TransientValue(p.Target, "terminate").Set {
		return false
	}
	entry := n.Document.Config.Node(p.Target)
	return entry == nil || !slices.ContainsFunc(entry.Attributes, func(set cib.AttributeSet) bool {
		return set.IDRef != "" || slices.ContainsFunc(set.Pairs, func(pair cib.NVPair) bool { return pair.Name == "terminate" || pair.IDRef != "" })
	})
}

// asker is who asked for a fencing; "" = the cluster decided on it by itself.
func (n fencingPart) asker(target string) string {
	m := n.Node(target)
	if m == nil || m.Asker == "" {
		return ""
	}
	if st := n.Document.Status.Node(target); st != nil {
		if _, asked := cib.Value(st.Attributes, "terminate"); asked {
			return m.Asker
		}
	}
	return ""
}

// lastRecords keeps what a node that was fenced tells of its end.
func (n fencingPart) lastRecords(name string, list []string) {
	for i := len(n.Fencing) - 1; i >= 0; i-- {
		f := &n.Fencing[i]
		if f.Target != name || !f.OK || f.Op == "on" {
			continue
		}
		if f.Evidence != nil && len(f.Evidence.Last) > 0 || len(n.Fencing)-i > keptEvidence {
			return
		}
		e := Evidence{}
		if f.Evidence != nil {
			e = *f.Evidence
		}
		e.Last = list[max(0, len(list)-maxEvidence):]
		n.Fencing = slices.Clone(n.Fencing)
		n.Fencing[i].Evidence = &e
		return
	}
}

// Unexplained reports whether the newest fencing of a node lacks what the node itself has to tell of it.
func (s *State) Unexplained(name string) bool {
	for i := len(s.Fencing) - 1; i >= 0 && len(s.Fencing)-i <= keptEvidence; i-- {
		if f := &s.Fencing[i]; f.Target == name && f.OK && f.Op != "on" {
			return s.Feature >= Level2 && (f.Evidence == nil || len(f.Evidence.Last) == 0)
		}
	}
	return false
}
