package node

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// unfencingHold is how long a leader waits at most for the first answer about a fence agent, before it decides without.
const unfencingHold = 2 * time.Second

// unfencers are the types of configured agents that give a node back what they took from it, as their metadata says. What is not
// known of an agent stays as it was reported.
func (f *fencer) unfencers() string {
	var list []string
	for _, k := range f.kinds {
		if k.can.Unfences || !k.known && slices.Contains(strings.Split(command.Unfencing(f.n.con.state, f.n.cfg.Name), ","), k.name) {
			list = append(list, k.name)
		}
	}
	slices.Sort(list)
	return strings.Join(list, ",")
}

// report tells the cluster which agents unfence: the policy has no metadata.
func (f *fencer) report() {
	n := f.n
	text := f.unfencers()
	if !n.started || n.leaving || n.member.Alone() || f.told != 0 && n.now < f.told.Add(time.Second) || text == command.Unfencing(n.con.state, n.cfg.Name) {
		return
	}
	f.told = n.now
	n.con.proposeOwn(n.now, &command.Entry{Kind: command.KindAttributes, Actor: "cluster", Time: wallMS(n.wall),
		Attributes: []command.Attribute{{Node: n.cfg.Name, Name: command.UnfencingAttribute, Value: text, Delete: text == ""}}})
}

// unclear returns until when a leader must not decide: it would start resources on nodes that have to be unfenced first. 0 = it may.
func (f *fencer) unclear() membership.Instant {
	if !f.n.started || len(f.kinds) == 0 {
		return 0
	}
	var until membership.Instant
	for _, k := range f.kinds {
		if !k.tried {
			until = max(until, k.first.Add(unfencingHold))
		}
	}
	if hold := f.changed.Add(unfencingHold); hold > f.n.now {
		if text := f.unfencers(); text != "" && text != command.Unfencing(f.n.con.state, f.n.cfg.Name) {
			until = max(until, hold)
		}
	}
	if until <= f.n.now {
		return 0
	}
	return until
}
