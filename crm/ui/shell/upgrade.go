package shell

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/upgrade"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/store/command"
)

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
		view, err := upgrade.Of(st, l.Leader, what == "plan")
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

func (s *Shell) showUpgrade(v *upgrade.Status, plan bool) {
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
	newest, err := upgrade.NextLevel(st)
	if err != nil {
		return err
	}
	if newest == st.Feature {
		s.info("nothing is left to do: the cluster is at feature level %d, as are all its nodes", st.Feature)
		return nil
	}
	if s.interactive && !s.confirm("After this no node can go back to the older version. Continue?") {
		return nil
	}
	if _, err := cl.Propose(ctx, &command.Entry{Kind: command.KindFeature, Feature: newest}); err != nil {
		return explain(err)
	}
	s.info("the cluster is at feature level %d now", newest)
	return nil
}

// upgradeOne exchanges the version of one node, until the command is interrupted.
func (s *Shell) upgradeOne(ctx context.Context, cl *client.Client, st *command.State, leader, name string, limit time.Duration) error {
	ctx, stop := editor.UntilInterrupted(ctx)
	defer stop()
	step := upgrade.Step{Client: cl, Node: name, Limit: limit, Force: s.opts.force}
	step.InStandby = func(moves []string) {
		s.info("%s is in standby; its services move: %s", name, cmp.Or(strings.Join(moves, ", "), "none"))
	}
	step.Empty = func() {
		s.printf("%s runs no service now. Install the new version there, and restart the daemon: systemctl restart quorated\nWaiting for it to come back ...\n", name)
	}
	if err := step.Run(ctx, st, leader); err != nil {
		return explain(err)
	}
	s.info("%s is back", name)
	return nil
}
