package controller

import (
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// LevelSettles is how long all members have to run a newer version before the leader raises the cluster's feature level by
// itself. Until then each of them can go back to the older version.
const LevelSettles = time.Hour

// levels keeps the feature levels of the state: that of each member is what its program says when it connects, so that it
// falls again when the older version is installed; the cluster's rises when all members are there and can run a newer one.
type levels struct {
	asked   bool          // an entry is under way
	next    uint32        // the level that all members can run; 0 = none that is newer than the cluster's
	raiseAt time.Duration // monotonic, when next becomes the cluster's; 0 = never
}

// tick returns the entry to propose, if one is due.
func (l *levels) tick(now time.Duration, s *command.State, view []NodeView) *command.Entry {
	next := command.FeatureLevel
	at := 0 // both are in about the same order
	for i := range s.Members {
		m := &s.Members[i]
		if m.Removed {
			continue
		}
		runs := uint32(0)
		for k := range view {
			if v := &view[(at+k)%len(view)]; v.Name == m.Name {
				if at += k + 1; v.Reachable {
					runs = v.Feature
				}
				break
			}
		}
		if runs != 0 && runs != m.Feature && runs >= s.Feature && !l.asked {
			l.asked = true
			return &command.Entry{Kind: command.KindMemberUpdate, Actor: "cluster", MemberUpdate: &command.MemberUpdate{Name: m.Name, Feature: runs}}
		}
		next = min(next, runs, m.Feature)
	}
	switch {
	case next <= s.Feature:
		l.next, l.raiseAt = 0, 0
	case next != l.next:
		l.next, l.raiseAt = next, now+LevelSettles
	case now >= l.raiseAt && !l.asked:
		l.asked = true
		return &command.Entry{Kind: command.KindFeature, Actor: "cluster", Feature: next}
	}
	return nil
}

// answered says that an entry of the kind was applied, or dropped.
func (l *levels) answered(kind command.Kind) {
	if kind == command.KindMemberUpdate || kind == command.KindFeature {
		l.asked = false
	}
}
