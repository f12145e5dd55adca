package controller

import (
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

// A service that fails as soon as it runs would be restarted many times a second: each time costs the node and fills the history. So the
// first restarts come at once, and the next ones after pauses that double. migration-threshold and failure-timeout count as always.
const (
	freeRestarts = 5 // failures in a row on a node that are answered at once
	firstPause   = 100 * time.Millisecond
	longestPause = 5 * time.Second // so that a service whose cause is mended is back soon
	calmAfter    = time.Minute     // without a failure, after which it starts anew
)

// storms are failures in a row, by resource and node. A new leader begins without them.
type storms map[stormKey]*storm

type stormKey struct{ resource, node string }

type storm struct {
	count int
	last  time.Duration // monotonic
}

// pause is how long the next start waits after the last failure.
func (s *storm) pause() time.Duration {
	return doubling(s.count-freeRestarts, firstPause, longestPause)
}

// applied takes what an entry recorded.
func (s storms) applied(o *command.Outcome, now time.Duration) {
	if o.Kind == command.KindForget {
		clear(s) // an administrator has mended something
	}
	for i := range o.Failed {
		f := &o.Failed[i]
		key := stormKey{familyName(f.Resource), f.Node}
		x := s[key]
		if x == nil || now-x.last > calmAfter {
			x = &storm{}
			s[key] = x
		}
		x.count, x.last = x.count+1, now
	}
}

// until is when a start may begin; 0 = now. Old entries go.
func (s storms) until(a *transition.Action, now time.Duration) time.Duration {
	if a.Task != cib.OpStart || a.Resource == nil {
		return 0
	}
	key := stormKey{familyName(a.Resource.ID), a.Node}
	x := s[key]
	if x == nil {
		return 0
	}
	if now-x.last > calmAfter {
		delete(s, key)
		return 0
	}
	if at := x.last + x.pause(); at > now {
		return at
	}
	return 0
}
