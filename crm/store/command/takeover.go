package command

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// Phase says how far a takeover from Pacemaker has come. The texts are written to disk.
//
// The phases form a ring: rehearsing, freezing, detaching, managing, holding, thawing, and rehearsing again. A handover
// that has not passed its gate is called off by a shortcut, from freezing to thawing or from holding to detaching.
// Detaching leads to thawing if an administrator has put Pacemaker back in charge meanwhile. A cluster with sbd goes
// from detaching to managing through arming, and from there to holding if a watchdog cannot be armed.
type Phase string

// Phases of a takeover. In all but PhaseManaging the cluster is held; see State.Held.
const (
	PhaseRehearsing Phase = "rehearsing" // Pacemaker manages.
	PhaseFreezing   Phase = "freezing"   // Pacemaker is put into maintenance, and its state is copied.
	PhaseDetaching  Phase = "detaching"  // Quorate is to manage next. Pacemaker is stopped first.
	PhaseArming     Phase = "arming"     // sbd has ended, and Quorate arms the watchdogs.
	PhaseManaging   Phase = "managing"   // Quorate manages.
	PhaseHolding    Phase = "holding"    // The state is copied to a Pacemaker that is in maintenance.
	PhaseThawing    Phase = "thawing"    // Pacemaker is to manage next. Its maintenance is ended.
)

// Leads reports whether a takeover can go from p to the next phase. The empty phase is that of a cluster without one.
func (p Phase) Leads(next Phase) bool {
	switch p {
	case "", PhaseThawing:
		return next == PhaseRehearsing
	case PhaseRehearsing:
		return next == PhaseFreezing
	case PhaseFreezing, PhaseHolding:
		return next == PhaseDetaching || next == PhaseThawing
	case PhaseDetaching:
		return next == PhaseArming || next == PhaseManaging || next == PhaseThawing
	case PhaseArming:
		return next == PhaseManaging || next == PhaseHolding
	case PhaseManaging:
		return next == PhaseHolding
	}
	return false
}

// Unmanaged reports whether nobody can be relied on to recover a failure in this phase.
func (p Phase) Unmanaged() bool { return p != "" && p != PhaseRehearsing && p != PhaseManaging }

// Takeover is the replicated record of "crm migrate".
type Takeover struct {
	Phase Phase `cbor:"1,keyasint"`
	// Index is that of the entry which began the phase.
	Index uint64 `cbor:"2,keyasint"`
	// Since is when the present manager began, or when the last one ended, in milliseconds since 1970.
	Since int64 `cbor:"3,keyasint"`
	// UnmanagedMS is how long nobody managed during the last handover that has ended.
	UnmanagedMS int64 `cbor:"4,keyasint,omitempty"`
}

// TakeoverStep begins the next phase, or has everything probed again, or both.
type TakeoverStep struct {
	// After is the Index of the record that the proposer saw, or 0 if there was none. An entry that comes late is refused.
	After uint64 `cbor:"1,keyasint,omitempty"`
	// Phase is the next phase. If it is empty, the phase stays.
	Phase Phase `cbor:"2,keyasint,omitempty"`
	// Probe erases the history of the nodes that are online. Unlike a refresh it keeps the fail counts.
	Probe bool `cbor:"3,keyasint,omitempty"`
	// Revision, if it is set, is the StatusRevision that the state must still have.
	Revision uint64 `cbor:"4,keyasint,omitempty"`
}

// Phase returns the phase of the takeover, or "" if the cluster was not taken over.
func (s *State) Phase() Phase {
	if s.Takeover == nil {
		return ""
	}
	return s.Takeover.Phase
}

// Held reports whether the resources belong to another cluster manager, or are on their way to or from it. A held
// cluster probes and takes attributes. It runs no other operation, no alert, and no fencing but that of
// WithholdsSurvival. This is not the property maintenance-mode, which is the administrator's, although decisions see
// it as that.
func (s *State) Held() bool { return s.Takeover != nil && s.Takeover.Phase != PhaseManaging }

// Withholds reports whether the hold forbids an operation.
func (s *State) Withholds(task string, intervalMS int64) bool {
	return s.Held() && task != cib.OpCancel && (task != cib.OpMonitor || intervalMS != 0)
}

// WithholdsWatchdog reports whether the watchdogs must be left to sbd.
func (s *State) WithholdsWatchdog() bool { return s.Held() && s.Takeover.Phase != PhaseArming }

// WithholdsSurvival reports whether the hold forbids one of two voters to fence the other, which it needs to do for a
// quorum. It may where Pacemaker is in maintenance and only an entry of the log can put a manager in charge.
func (s *State) WithholdsSurvival() bool {
	return s.Phase() == PhaseRehearsing || s.Phase() == PhaseThawing
}

// ErrHeld refuses what a held cluster does not do.
var ErrHeld = errors.New(`the cluster is held for a move from or to Pacemaker, and only probes: see "crm migrate status"`)

func (n *State) takeoverStep(step *TakeoverStep, timeMS int64, out *Outcome) error {
	var now Takeover
	if n.Takeover != nil {
		now = *n.Takeover
	}
	switch {
	case step.After != now.Index:
		return fmt.Errorf("the takeover has gone on meanwhile, to the phase %q", now.Phase)
	case step.Revision != 0 && step.Revision != n.StatusRevision:
		return errors.New("the cluster has changed since it was checked")
	case step.Phase != "" && !now.Phase.Leads(step.Phase):
		return fmt.Errorf("a takeover cannot go from the phase %q to %q", now.Phase, step.Phase)
	case n.Takeover == nil && len(n.Document.Config.Resources) > 0:
		return errors.New("a takeover begins with a cluster that has no resources")
	case step.Probe && !n.Held():
		return errors.New("only a held cluster is probed by a takeover")
	}
	if step.Phase == PhaseHolding {
		if at := slices.IndexFunc(n.Pending, func(p Pending) bool { return p.Task != cib.OpMonitor }); at >= 0 {
			return fmt.Errorf("%s is under way on %s", n.Pending[at].Key, n.Pending[at].Node)
		}
	}
	if step.Probe {
		if err := n.probeAgain(out); err != nil {
			return err
		}
	}
	out.DecisionNeeded = true
	if step.Phase == "" {
		return nil
	}
	if now.Phase.Unmanaged() && !step.Phase.Unmanaged() {
		now.UnmanagedMS = max(0, timeMS-now.Since)
	}
	if !now.Phase.Unmanaged() || !step.Phase.Unmanaged() {
		now.Since = timeMS
	}
	now.Phase, now.Index = step.Phase, n.Index
	n.Takeover = &now
	return nil
}

// probeAgain is a refresh of the nodes that are online, after which they have the attributes that they had.
func (n *State) probeAgain(out *Outcome) error {
	before := n.Document
	for i := range n.Members {
		if m := &n.Members[i]; m.Online {
			if err := n.history().forget(&Forget{Node: m.Name}, out); err != nil {
				return err
			}
		}
	}
	doc := *n.Document
	doc.Status.Nodes = slices.Clone(doc.Status.Nodes)
	for i := range doc.Status.Nodes {
		if was := before.Status.Node(doc.Status.Nodes[i].Name); was != nil {
			doc.Status.Nodes[i].Attributes = was.Attributes
		}
	}
	n.Document = &doc
	return nil
}

// inMaintenance returns a copy of the cluster's properties in which maintenance-mode is on, whatever they say.
func inMaintenance(sets []cib.AttributeSet) []cib.AttributeSet {
	const name = "maintenance-mode"
	sets = cib.CloneSets(sets)
	cib.DeleteValue(sets, name)
	return append(sets, cib.AttributeSet{ID: "takeover-hold", Pairs: []cib.NVPair{{ID: "takeover-hold-mode", Name: name, Value: "true"}}})
}
