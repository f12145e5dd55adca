package controller

import (
	"time"

	"github.com/quorate/quorate/crm/store/command"
)

// situation is what the leader knows of the cluster. Every part of a Leader reads it, and only Leader writes it.
type situation struct {
	cfg     LeaderConfig
	term    uint64
	started time.Duration // is when the term began; like all such times here it is monotonic
	now     time.Duration // is the time of the last Tick
	state   *command.State
	view    []NodeView
	limits  limits // are those of the configuration in state
}

// online reports whether the state has a member or remote node as online.
func (s *situation) online(node string) bool {
	m := s.state.Node(node)
	return m != nil && m.Online
}

// awaited reports whether the result of an action can come. With fencing off, what a lost node was handed stays pending until it is back.
func (s *situation) awaited(p command.Pending) bool { return s.online(p.Node) }

// wallAt is the wall time of a monotonic one, in whole seconds so that it stays the same; wall is that of s.now.
func (s *situation) wallAt(at time.Duration, wall time.Time) time.Time {
	return wall.Add(max(0, at-s.now)).UTC().Round(time.Second)
}

// earliest returns the first of some times, of which 0 means never.
func earliest(times ...time.Duration) (first time.Duration) {
	for _, at := range times {
		if at != 0 && (first == 0 || at < first) {
			first = at
		}
	}
	return first
}
