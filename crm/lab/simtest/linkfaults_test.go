package simtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
)

// linkTroubles is what the status on a machine says of links.
func (m *machine) linkTroubles() string {
	local := api.Local{Node: m.name}
	local.Peers, local.Matrix = m.proc.n.Peers()
	return strings.Join(health.LinkTroubles(&local), "\n")
}

// One of two links loses TCP between the leader and a follower, or all followers. Nothing stops, nobody is fenced, the leader stays, and
// each node names the link for as long as the fault lasts.
func TestStreamsLostOnOneLink(t *testing.T) {
	for i, c := range []struct {
		nodes                          int
		all, oneWay, reject, otherLink bool
	}{
		{nodes: 2},
		{nodes: 2, oneWay: true, reject: true},
		{nodes: 3, oneWay: true},
		{nodes: 3, all: true},
		{nodes: 3, otherLink: true},
	} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			cfg := Config{Seed: uint64(i + 1), Nodes: c.nodes, watchdogs: true, script: func(w *world) {
				const lasts = 20 * time.Second
				leader, follower, operations := w.leader(), w.busiest(), w.watch(nil)
				term, fences, link := leader.proc.n.Role().Term, len(w.power.log), *slotOf(&leader.proc.routes, follower.id)
				if c.otherLink {
					link = 1 - link
				}
				w.loseTCP(lasts, slices.DeleteFunc(w.linkOf(leader, link), func(k pathKey) bool {
					return c.oneWay && k.to == leader.id || !c.all && k.to != follower.id && k.from != follower.id
				}), c.reject)
				w.run(w.now + 6*time.Second)
				for _, m := range w.machines {
					text := m.linkTroubles()
					w.want(strings.Contains(text, "Link "+linkNames[link]+" between") && strings.Contains(text, "no TCP"), "the status on %s says %q", m.name, text)
				}
				w.run(w.now + lasts)
				for _, m := range w.machines {
					w.want(m.proc != nil && m.linkTroubles() == "", "%s has ended, or still warns", m.name)
				}
				for _, name := range exclusives {
					w.want(len(operations.of("stop", name, "")) == 0, "%s was stopped", name)
				}
				w.want(len(w.power.log) == fences && w.leader() == leader && leader.proc.n.Role().Term == term, "there was an election, or a fencing: %v", w.power.log)
			}}
			fail(t, simulate(t, cfg), cfg)
		})
	}
}

// A link that is dead, and a node that stands still, are not taken for a fault of TCP.
func TestStreams_NoFalseAlarm(t *testing.T) {
	cfg := Config{Seed: 1, Nodes: 3, script: func(w *world) {
		m := w.busiest()
		m.proc.pause(time.Second)
		w.run(w.now + 5*time.Second)
		w.cutFor(8*time.Second, w.linkOf(m, 0))
		w.run(w.now + 20*time.Second)
		w.want(w.hits["link is dead"] > 0 && w.hits[noTCPWarning] == 0, "the warnings are %v", w.hits)
		w.loseTCP(6*time.Second, w.linkOf(m, 1), false)
		w.run(w.now + 6*time.Second)
		w.want(w.hits[noTCPWarning] > 0, "a real fault is not logged")
	}}
	fail(t, simulate(t, cfg), cfg)
}

const noTCPWarning = "link is without TCP"

// All machines boot, and their links come at different times after their daemons. Services start soon after, and nobody is fenced.
func TestLateLinks(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		cfg := Config{Seed: 1, Nodes: nodes, kind: fenceStatus, script: func(w *world) {
			fences := len(w.power.log)
			for i, m := range w.machines {
				late := [links]time.Duration{15 * time.Second, 15 * time.Second}
				late[1] = time.Duration(5+2*i) * time.Second
				w.bootLate(m, late)
			}
			w.run(w.now + 25*time.Second)
			w.want(w.unserved() == "" && len(w.power.log) == fences, "%s; the fencings are %v", w.unserved(), w.power.log)
		}}
		fail(t, simulate(t, cfg), cfg)
	}
}
