package shell

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	reasons "github.com/quorate/quorate/crm/policy/explain"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/quorum"
)

// upgradeNode is what "cluster upgrade plan" and "status" say of a node.
type upgradeNode struct {
	Node    string   `json:"node"`
	Online  bool     `json:"online"`
	Level   uint32   `json:"level"`             // newest feature level that its version can run
	Moves   []string `json:"moves,omitempty"`   // services that go elsewhere while it is upgraded
	Stops   []string `json:"stops,omitempty"`   // services that run nowhere meanwhile
	Refused string   `json:"refused,omitempty"` // why it cannot be taken down now
}

// upgradeView is the answer to "cluster upgrade plan" and "status" as JSON.
type upgradeView struct {
	Level  uint32        `json:"level"`  // of the cluster
	Newest uint32        `json:"newest"` // that all members can run
	Nodes  []upgradeNode `json:"nodes"`  // in the order in which to upgrade them
	// Outdated says that the levels of the nodes may be wrong: the leader runs the first release, which does not record them.
	Outdated bool `json:"outdated,omitempty"`
}

func (s *Shell) cmdClusterUpgrade(c *call) error {
	args, output, limit := c.args, "text", time.Duration(0)
	var rest []string
	for i := 0; i < len(args); i++ {
		name, value, given := strings.Cut(args[i], "=")
		if name != "--output" && name != "--timeout" {
			rest = append(rest, args[i])
			continue
		}
		if !given {
			if i++; i == len(args) {
				return c.usage("%s wants a value", name)
			}
			value = args[i]
		}
		if name == "--output" {
			output = value
			continue
		}
		var err error
		if limit, err = parseWait(value); err != nil {
			return c.usage("%v", err)
		}
	}
	if output != "text" && output != "json" {
		return c.usage("--output %q: text or json", output)
	}
	what := "status"
	if len(rest) > 0 {
		what, rest = rest[0], rest[1:]
	}
	if len(rest) > 0 && what != "node" || len(rest) > 1 {
		return c.usage("%q is too much", rest[len(rest)-1])
	}
	cl, l, err := s.local(c.ctx)
	if err != nil {
		return err
	}
	st, err := cl.State(c.ctx, false)
	if err != nil {
		return explain(err)
	}
	switch what {
	case "plan", "status":
		view, err := viewUpgrade(st, l.Leader, what == "plan")
		if err != nil {
			return err
		}
		if output == "json" {
			data, err := json.MarshalIndent(view, "", "  ")
			s.printf("%s\n", data)
			return err
		}
		s.showUpgrade(view, what == "plan")
		return nil
	case "finish":
		return s.finishUpgrade(c.ctx, cl, st)
	case "node":
		name := l.Node
		if len(rest) == 1 {
			name = rest[0]
		}
		return s.upgradeOne(c.ctx, cl, st, l.Leader, name, cmp.Or(limit, time.Hour))
	}
	return c.usage("%q: want plan, status, node or finish", what)
}

// viewUpgrade tells of each member which version it can run; with plan also what taking it down would do. The leader comes
// last, so that leadership moves once.
func viewUpgrade(st *command.State, leader string, plan bool) (*upgradeView, error) {
	v := &upgradeView{Level: st.Feature}
	for _, m := range st.Members {
		if m.Removed {
			continue
		}
		n := upgradeNode{Node: m.Name, Online: m.Online, Level: m.Feature}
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
	slices.SortStableFunc(v.Nodes, func(a, b upgradeNode) int {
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
func (n *upgradeNode) judge(st *command.State, leader string) error {
	voters, others := 0, 0
	for _, m := range st.Members {
		if m.Removed {
			continue
		}
		voters++
		if m.Online && m.Name != n.Node {
			others++
		}
	}
	// Of two, the one that stays goes on alone, since the other leaves in order.
	if need := quorum.Needed(min(voters, quorum.Target(voters))); others == 0 || voters > 2 && others < need {
		n.Refused = fmt.Sprintf("without it %d of %d nodes would be there, and %d are needed: quorum would be lost", others, voters, need)
		return nil
	}
	if !n.Online {
		return nil
	}
	in := policy.Input{Document: command.PolicyDocument(st, leader), Now: time.Now().UTC(), Quorate: true}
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

func (s *Shell) showUpgrade(v *upgradeView, plan bool) {
	rows := [][]string{{"NODE", "STATE", "LEVEL"}}
	if plan {
		rows[0] = append(rows[0], "WHILE IT IS DOWN")
	}
	for _, n := range v.Nodes {
		row := []string{n.Node, map[bool]string{true: "online", false: "offline"}[n.Online], fmt.Sprint(n.Level)}
		if plan {
			text := "nothing moves"
			if len(n.Moves) > 0 {
				text = "moves " + strings.Join(n.Moves, ", ")
			}
			if n.Refused != "" {
				text = "NOT NOW: " + n.Refused
			}
			row = append(row, text)
		}
		rows = append(rows, row)
	}
	s.table(rows)
	switch {
	case v.Outdated:
		s.printf("\nThe cluster is at feature level %d. Its leader runs the first release, which does not record the levels of nodes:\n"+
			"one that you have upgraded shows its new level only when the leader is upgraded, too.\n", v.Level)
	case v.Newest > v.Level:
		s.printf("\nThe cluster is at feature level %d, and all nodes can run %d. Its leader raises it when that has been so for an hour; \"crm cluster upgrade finish\" does so now.\n"+
			"Until then each node can go back to the older version.\n", v.Level, v.Newest)
	case v.Nodes[len(v.Nodes)-1].Level > v.Level:
		s.printf("\nThe cluster is at feature level %d until all nodes run a newer version. Until then each node can go back to the older one.\n", v.Level)
	default:
		s.printf("\nThe cluster is at feature level %d, as are all its nodes.\n", v.Level)
	}
	if plan {
		s.printf("One after the other, in this order: crm cluster upgrade node NODE\n")
	}
}

func (s *Shell) finishUpgrade(ctx context.Context, cl *client.Client, st *command.State) error {
	newest := command.FeatureLevel
	for _, m := range st.Members {
		if !m.Removed && m.Feature < newest {
			newest = m.Feature
		}
	}
	if st.Feature == command.FeatureLevel {
		s.info("nothing is left to do: the cluster is at feature level %d, as are all its nodes", st.Feature)
		return nil
	}
	if newest <= st.Feature {
		return failf("upgrade-waits", "the cluster stays at feature level %d: \"crm cluster upgrade status\" shows which nodes run no newer version", st.Feature)
	}
	for _, m := range st.Members {
		if !m.Removed && !m.Online {
			return failf("upgrade-waits", "the cluster stays at feature level %d: %s is offline and may come back with the older version; start it, or remove it", st.Feature, m.Name)
		}
	}
	if s.interactive && !s.confirm("After this no node can go back to the older version. Go on?") {
		return nil
	}
	if _, err := cl.Propose(ctx, &command.Entry{Kind: command.KindFeature, Feature: newest}); err != nil {
		return explain(err)
	}
	s.info("the cluster is at feature level %d now", newest)
	return nil
}

// upgradeOne empties a node, waits until its daemon was exchanged, and lets services back.
func (s *Shell) upgradeOne(ctx context.Context, cl *client.Client, st *command.State, leader, name string, limit time.Duration) (err error) {
	m := st.Member(name)
	if m == nil {
		return notFound("no node is called %q", name)
	}
	n := upgradeNode{Node: name, Online: m.Online}
	if err := n.judge(st, leader); err != nil {
		return err
	}
	if n.Refused != "" && !(s.opts.force && len(n.Stops) > 0) {
		if len(n.Stops) > 0 {
			return hint(errors.New(n.Refused), "give them a second place, or accept it with \"crm -F cluster upgrade node %s\"", name)
		}
		return failf("wrong-state", "%s", n.Refused)
	}
	incarnation := m.Incarnation
	if m.Online {
		// Also when it is broken off: the node takes services again. A restarted one has forgotten the mark already.
		var stop func()
		ctx, stop = editor.UntilInterrupted(ctx)
		defer stop()
		standby := func(ctx context.Context, a command.Attribute) error {
			a.Node, a.Name = name, "standby"
			_, err := cl.Propose(ctx, &command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{a}})
			return explain(err)
		}
		if err := standby(ctx, command.Attribute{Value: "on"}); err != nil {
			return err
		}
		defer func() {
			after, cancel := editor.TakingBack(ctx)
			defer cancel()
			if undo := standby(after, command.Attribute{Delete: true}); undo != nil {
				err = errors.Join(err, fmt.Errorf("%s is still in standby: %w; end it with: crm node online %[1]s", name, undo))
			}
		}()
		s.info("%s is in standby; its services move: %s", name, cmp.Or(strings.Join(n.Moves, ", "), "none"))
		if err := (&editor.Live{Client: cl}).WaitIdle(ctx, limit); err != nil {
			return explain(err)
		}
	}
	s.printf("%s runs no service now. Install the new version there, and restart the daemon: systemctl restart quorated\nWaiting for it to come back ...\n", name)
	wait, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := poll(wait, func() (bool, error) {
		now, err := cl.State(wait, false)
		if err != nil {
			return false, nil // it may be this node's daemon
		}
		m := now.Member(name)
		if m == nil {
			return false, failf("wrong-state", "node %s was removed", name)
		}
		return m.Online && m.Incarnation != incarnation, nil
	}); err != nil {
		if errors.Is(err, context.DeadlineExceeded) {
			err = failf("timed-out", "its daemon was not restarted within %v; services may run there again", limit)
		}
		if errors.Is(err, context.Canceled) {
			return failf("interrupted", "interrupted before %s was back with a new daemon; services may run there again", name)
		}
		return fmt.Errorf("%s did not come back with a new daemon: %w", name, err)
	}
	s.info("%s is back", name)
	return nil
}
