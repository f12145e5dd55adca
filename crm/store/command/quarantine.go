package command

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

// A node that is lost again and again does more harm than good: each time its services move, and are down for a moment. When it comes back it is
// kept out for a while: it is in standby until a time that a transient attribute has. Who leaves in order is not lost, and what happens to all alike,
// such as a loss of power, is no fault of one node.
const (
	// quarantineAttribute has the end of the quarantine of a node, in seconds since 1970.
	quarantineAttribute = "#quarantine"
	standbyAttribute    = "standby"

	flapLosses = 5                // losses within flapTime that make a node one that flaps
	flapLead   = 3                // how many more these must be than those of any other node
	flapTime   = 30 * time.Minute // for which a loss counts
	maxLosses  = 16               // losses that are remembered
)

// Losses is how often a node was lost lately.
func (m *Member) Losses(now time.Time) (count int) {
	for _, at := range m.Lost {
		if now.Unix()-at < int64(flapTime/time.Second) {
			count++
		}
	}
	return count
}

// lostAgain remembers that a process of the member that was there has ended without leaving.
func (n memberPart) lostAgain(m *Member, timeMS int64) {
	if n.Feature >= Level2 {
		m.Lost = append(slices.Clone(m.Lost[max(0, len(m.Lost)-maxLosses+1):]), timeMS/1000)
	}
}

// Quarantined reports until when a node is kept out because it flaps.
func (s *State) Quarantined(node string) (until time.Time, is bool) {
	for i := range s.Document.Status.Nodes {
		st := &s.Document.Status.Nodes[i]
		if st.Name != node {
			continue
		}
		text, _ := cib.Value(st.Attributes, quarantineAttribute)
		standby, _ := cib.Value(st.Attributes, standbyAttribute)
		seconds, err := strconv.ParseInt(text, 10, 64)
		return time.Unix(seconds, 0), err == nil && cib.IsTrue(standby)
	}
	return until, false
}

// quarantine keeps a member that has just joined out for a while if it flaps.
func (n memberPart) quarantine(ed *cib.Editor, i int, m *Member, timeMS int64) {
	length, err := cib.ParseInterval(n.Property("node-quarantine"))
	now := time.UnixMilli(timeMS)
	if n.Feature < Level2 || err != nil || length <= 0 || m.Losses(now) < flapLosses || !n.others(m.Name) {
		return
	}
	for j := range n.Members {
		if o := &n.Members[j]; !o.Removed && o.Name != m.Name && m.Losses(now) < o.Losses(now)+flapLead {
			return
		}
	}
	ed.SetTransient(i, quarantineAttribute, strconv.FormatInt((timeMS+length)/1000, 10))
	ed.SetTransient(i, standbyAttribute, "on")
}

// others reports whether another member is there and may run services.
func (s memberPart) others(name string) bool {
	return slices.ContainsFunc(s.Members, func(m Member) bool {
		if m.Removed || !m.Online || m.Name == name {
			return false
		}
		c := s.Document.Config.Node(m.Name)
		return (c == nil || !c.Witness) && !s.standsBy(m.Name)
	})
}

// Resume lists the changes that end every standby of a node that is not permanent: one until the next boot, after a boot, or in quarantine.
func (s *State) Resume(node string) (list []Attribute) {
	for i := range s.Document.Status.Nodes {
		st := &s.Document.Status.Nodes[i]
		for _, name := range []string{standbyAttribute, cib.BootedAttribute} {
			if _, set := cib.Value(st.Attributes, name); set && strings.EqualFold(st.Name, node) {
				list = append(list, Attribute{Node: st.Name, Name: name, Delete: true})
			}
		}
	}
	return list
}

// Release lists the changes that take back the nodes whose quarantine is over: its time has passed, an administrator has ended it, or there is no other
// node left for the services.
func (s *State) Release(now time.Time) (list []Attribute) {
	for i := range s.Document.Status.Nodes {
		st := &s.Document.Status.Nodes[i]
		if _, marked := cib.Value(st.Attributes, quarantineAttribute); !marked {
			continue
		}
		length, err := cib.ParseInterval(s.Property("node-quarantine"))
		if err != nil {
			length = 0
		}
		until, is := s.Quarantined(st.Name)
		// A clock that was set back must not keep it out for longer than it was to be.
		if left := until.Sub(now); is && left > 0 && left <= time.Duration(length)*time.Millisecond && s.members().others(st.Name) {
			continue
		}
		list = append(list, Attribute{Node: st.Name, Name: quarantineAttribute, Delete: true})
		if is {
			list = append(list, Attribute{Node: st.Name, Name: standbyAttribute, Delete: true})
		}
	}
	return list
}
