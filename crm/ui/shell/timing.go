package shell

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/failover"
	"github.com/quorate/quorate/crm/cib"
)

func (s *Shell) cmdTiming(c *call) error {
	if len(c.args) != 0 {
		return c.usage("%q is not known", strings.Join(c.args, " "))
	}
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	l, err := cl.Local(c.ctx)
	if err != nil {
		return explain(err)
	}
	v, err := failover.Of(st, l.Leader, time.Now().UTC())
	if err != nil {
		return err
	}
	if c.json {
		err = s.printJSON(v)
	} else {
		printTiming(s.out, v)
	}
	if err == nil && len(v.Contradictions) > 0 {
		err = failf("invalid", "the timings contradict each other")
	}
	return err
}

func printTiming(w io.Writer, v *failover.Timing) {
	fmt.Fprintln(w, "When a node is lost, its services run elsewhere at the latest after:")
	for _, n := range v.Nodes {
		fmt.Fprintf(w, "%s: %v\n", n.Node, time.Duration(n.Milliseconds)*time.Millisecond)
		for _, p := range n.Parts {
			fmt.Fprintf(w, "  %-9s %8v  %s\n", p.Part, time.Duration(p.Milliseconds)*time.Millisecond, p.Why)
		}
	}
	fmt.Fprintln(w, "These are time-outs: a device that answers, and services that start, are as fast as they are.")
	printLimits(w, v.Limits)
	if v.Budget != nil {
		fmt.Fprintln(w, budgetText(v.Budget))
	}
	for _, text := range v.Contradictions {
		fmt.Fprintln(w, "CONTRADICTION:", text)
	}
}

// tellContradictions warns of times that contradict each other since a change of properties: those of the nodes count, too.
func (s *Shell) tellContradictions(ctx context.Context, was *cib.Document, changes []cib.Change) {
	if !slices.ContainsFunc(changes, func(c cib.Change) bool { return c.Kind == cib.KindProperties || c.Kind == cib.KindCluster }) {
		return
	}
	st, err := s.liveState(ctx)
	if err != nil {
		return // a file, or the cluster went away after the change
	}
	before := *st
	before.Document = was
	known := failover.Contradictions(&before)
	for _, text := range failover.Contradictions(st) {
		if !slices.Contains(known, text) {
			s.warn("%s", text)
		}
	}
}

func printLimits(w io.Writer, list []failover.Limit) {
	_, _ = fmt.Fprintln(w, "Limits, and what happens when each has passed:")
	for _, l := range list {
		_, _ = fmt.Fprintf(w, "  %-15s %8v  %s\n", l.Limit, time.Duration(l.Milliseconds)*time.Millisecond, l.Then)
	}
}

// budgetText is a line for people.
func budgetText(v *failover.Budget) string {
	text := fmt.Sprintf("Budget: %v, of which %v are left for the fence device and the start of the services; %s", milliseconds(v.Milliseconds), milliseconds(v.Left), v.Why)
	if v.Fencing > 0 {
		text += fmt.Sprintf("; the slowest fencing on record took %v", milliseconds(v.Fencing))
	}
	if v.Start > 0 {
		text += fmt.Sprintf("; the slowest start on record took %v", milliseconds(v.Start))
	}
	return text
}

func milliseconds(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
