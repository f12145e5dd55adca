// Package upgrade checks and takes the steps of a rolling upgrade: in which order the nodes are taken, what happens while one is
// down, and when the feature level may be raised.
package upgrade

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	reasons "github.com/quorate/quorate/crm/policy/explain"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// Node is what "cluster upgrade plan" and "status" say of a node.
type Node struct {
	Node    string   `json:"node"`
	Online  bool     `json:"online"`
	Level   uint32   `json:"level"`             // newest feature level that its version can run
	Moves   []string `json:"moves,omitempty"`   // services that go elsewhere while it is upgraded
	Stops   []string `json:"stops,omitempty"`   // services that run nowhere meanwhile
	Refused string   `json:"refused,omitempty"` // why it cannot be taken down now
}

// Status is the answer to "cluster upgrade plan" and "status" as JSON.
type Status struct {
	Level  uint32 `json:"level"`  // of the cluster
	Newest uint32 `json:"newest"` // that all members can run
	Nodes  []Node `json:"nodes"`  // in the order in which to upgrade them
	// Outdated says that the levels of the nodes may be wrong: the leader runs the first release, which does not record them.
	Outdated bool `json:"outdated,omitempty"`
}

// Of tells of each member which version it can run; with plan also what taking it down would do. The leader comes
// last, so that leadership moves once.
func Of(st *command.State, leader string, plan bool) (*Status, error) {
	v := &Status{Level: st.Feature}
	for _, m := range st.Members {
		if m.Removed {
			continue
		}
		n := Node{Node: m.Name, Online: m.Online, Level: m.Feature}
		if plan {
			if err := n.judge(st, leader); err != nil {
				return nil, err
			}
		}
		if v.Newest == 0 || m.Feature < v.Newest {
			v.Newest = m.Feature
		}
		if m.Name == leader && m.Feature < command.Level2 {
			v.Outdated = true
		}
		v.Nodes = append(v.Nodes, n)
	}
	slices.SortStableFunc(v.Nodes, func(a, b Node) int {
		return cmp.Or(cmp.Compare(a.Level, b.Level), bools(a.Node == leader, b.Node == leader), strings.Compare(a.Node, b.Node))
	})
	return v, nil
}

func bools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// judge finds what happens while the node is down.
func (n *Node) judge(st *command.State, leader string) error {
	if refusal := st.CheckRelease(n.Node); refusal != nil {
		n.Refused = refusal.Error()
		return nil
	}
	if !n.Online {
		return nil
	}
	in := policy.Input{Document: command.PolicyDocument(st, leader), Now: time.Now(), Quorate: true}
	in, err := reasons.WhatIf(in, "node "+n.Node+" standby")
	if err != nil {
		return err
	}
	d, err := policy.Decide(in)
	if err != nil {
		return err
	}
	here, served := map[string]bool{}, map[string]bool{}
	cloned := map[string]bool{}
	var walk func(list []*model.Resource, clone bool)
	walk = func(list []*model.Resource, clone bool) {
		for _, r := range list {
			walk(r.Children, clone || r.Kind == cib.Clone)
			if r.Kind != cib.Primitive || r.FenceDevice {
				continue
			}
			name, _, _ := strings.Cut(r.ID, ":")
			cloned[name] = clone
			if r.Current() != nil && r.Current().Name == n.Node {
				here[name] = true
			}
			if r.Assigned != nil && r.Assigned.Name != n.Node {
				served[name] = true
			}
		}
	}
	walk(d.Cluster.Resources, false)
	for name := range here {
		switch {
		case !served[name]:
			n.Stops = append(n.Stops, name)
		case !cloned[name]:
			n.Moves = append(n.Moves, name)
		}
	}
	slices.Sort(n.Moves)
	slices.Sort(n.Stops)
	if len(n.Stops) > 0 {
		n.Refused = fmt.Sprintf("%s would run nowhere meanwhile", strings.Join(n.Stops, ", "))
	}
	return nil
}

// Check finds out what happens while a member is down for its upgrade.
func Check(st *command.State, leader, name string) (*Node, error) {
	m := st.Member(name)
	if m == nil {
		return nil, admin.Failf(api.CodeNotFound, "no node is called %q", name)
	}
	n := &Node{Node: name, Online: m.Online, Level: m.Feature}
	return n, n.judge(st, leader)
}

// NextLevel returns the feature level that the cluster can be raised to now. It is the present one if nothing is left to do.
func NextLevel(st *command.State) (uint32, error) {
	if st.Feature == command.FeatureLevel {
		return st.Feature, nil
	}
	newest := command.FeatureLevel
	for _, m := range st.Members {
		if !m.Removed {
			newest = min(newest, m.Feature)
		}
	}
	const stays = "the cluster stays at feature level %d: "
	if newest <= st.Feature {
		return 0, admin.Failf("upgrade-waits", stays+"\"crm cluster upgrade status\" shows which nodes run no newer version", st.Feature)
	}
	for _, m := range st.Members {
		if !m.Removed && !m.Online {
			return 0, admin.Failf("upgrade-waits", stays+"%s is offline and may come back with the older version; start it, or remove it", st.Feature, m.Name)
		}
	}
	return newest, nil
}
