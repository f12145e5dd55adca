package shell

import (
	"cmp"
	"context"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/admin/migrate"
	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/api/client"
)

func migrateLevel() *level {
	return &level{name: "migrate", switches: true, help: "Move a running cluster from Pacemaker to Quorate, and back.", commands: []*row{
		{name: "inspect", json: true, args: "[--history] [REPORT]", example: "crm migrate inspect --history", run: (*Shell).cmdMigrateInspect,
			help: "say what blocks a move, what differs and what is translated, of this cluster or of the files of a crm_report; --history compares past decisions"},
		{name: "run", args: "[--rehearse] [--limit TIME]", example: "crm migrate run --rehearse", run: (*Shell).cmdMigrateMove,
			help: "hand the cluster over to Quorate, or go on with that; --rehearse only forms Quorate beside Pacemaker, and checks it"},
		{name: "back", args: "[--limit TIME]", example: "crm migrate back", run: (*Shell).cmdMigrateMove,
			help: "hand the cluster back to Pacemaker with its present configuration, from any step, and remove Quorate"},
		{name: "status", json: true, example: "crm migrate status", run: (*Shell).cmdMigrateStatus,
			help: "say who manages, how both stacks are on each node, and what to type next"},
		{name: "node", old: true, args: "[--lock]", example: "crm migrate node", run: (*Shell).cmdMigrateNode,
			help: "what the other commands start on a node by ssh"},
		{name: "guard", old: true, example: "crm migrate guard", run: (*Shell).cmdMigrateGuard,
			help: "what quorate-migrate.service runs: end a handover whose command has gone"},
	}}
}

// migrating reaches the machines of this node's cluster.
func (s *Shell) migrating(c *call, lock bool) (*migrate.Cluster, error) {
	usual := client.Socket(func(string) string { return "" })
	if s.opts.host != "" || cmp.Or(s.opts.socket, client.Socket(s.cfg.Getenv)) != usual {
		return nil, failf("not-movable", "a move works on this machine with its own folders: leave out --host, --socket and QUORATE_ROOT")
	}
	return migrate.Connect(c.ctx, lock, func() { s.warn("another crm migrate is at work: waiting for its end") })
}

func (s *Shell) cmdMigrateInspect(c *call) error {
	args, has := shadowWords(c.args, "--history")
	if len(args) > 1 || len(args) == 1 && strings.HasPrefix(args[0], "-") {
		return c.usage("%q is not known", args[len(args)-1])
	}
	var result struct {
		Findings migrate.Findings `json:"findings"`
		History  *migrate.History `json:"history,omitempty"`
	}
	var err error
	printed := false
	if len(args) == 1 {
		result.Findings, result.History, err = migrate.InspectReport(c.ctx, args[0], has["--history"])
	} else {
		result.Findings, result.History, err = s.inspectLive(c, has["--history"])
		printed = !c.json
	}
	if err != nil {
		return err
	}
	if c.json {
		err = s.printJSON(result)
	} else {
		if !printed {
			s.printFindings(result.Findings)
		}
		s.printHistory(result.History)
	}
	if blocks := result.Findings.Of(migrate.Blocks); err == nil && len(blocks) > 0 {
		return failf("not-movable", "the cluster cannot be moved as it is: see what blocks (%d)", len(blocks))
	}
	return err
}

// inspectLive prints the findings as text before it compares the history, which can take minutes.
func (s *Shell) inspectLive(c *call, history bool) (migrate.Findings, *migrate.History, error) {
	cluster, err := s.migrating(c, false)
	if err != nil {
		return nil, nil, err
	}
	defer cluster.Close()
	findings, err := cluster.Inspect(c.ctx)
	if err == nil && !c.json {
		s.printFindings(findings)
	}
	if err != nil || !history {
		return findings, nil, err
	}
	if !c.json {
		s.printf("Comparing the saved decisions of all nodes.\n")
	}
	return findings, cluster.History(c.ctx), nil
}

func (s *Shell) printFindings(f migrate.Findings) {
	heads := map[string]string{migrate.Blocks: "Blocks the move", migrate.Differs: "Will differ", migrate.Translated: "Is translated", migrate.Kept: "Is kept",
		migrate.Unchecked: "Was not checked", migrate.Unneeded: "Is not needed"}
	for _, kind := range migrate.Kinds {
		for i, x := range f.Of(kind) {
			if i == 0 {
				s.printf("%s:\n", heads[kind])
			}
			s.printf("  %s: %s\n", x.Subject, x.Text)
			if x.Remedy != "" {
				s.printf("      Remedy: %s\n", x.Remedy)
			}
		}
	}
	switch {
	case len(f.Of(migrate.Blocks)) > 0:
	case len(f.Of(migrate.Unchecked)) > 0:
		s.printf("Nothing blocks the move, as far as it was checked.\n")
	default:
		s.printf("Nothing blocks the move.\n")
	}
}

func (s *Shell) printHistory(h *migrate.History) {
	if h == nil {
		return
	}
	if total := h.Same + len(h.Differences); total == 0 {
		s.printf("No saved decision of Pacemaker was compared.\n")
	} else {
		s.printf("On %d of %d decisions from %s to %s, Quorate would have done the same; %d of these had no action.\n",
			h.Same, total, h.From.Local().Format(time.DateOnly), h.To.Local().Format(time.DateOnly), h.Idle)
	}
	for _, d := range h.Differences {
		s.printf("  %s, %s:\n", d.Input, d.Time.Local().Format(time.DateTime))
		s.printf("      Only Pacemaker: %s\n      Only Quorate: %s\n", orNone(strings.Join(d.OnlyPacemaker, ", ")), orNone(strings.Join(d.OnlyQuorate, ", ")))
		for _, why := range d.Why {
			s.printf("      Why: %s\n", why)
		}
	}
	for _, text := range h.Skipped {
		s.warn("not compared: %s", text)
	}
}

// moveOptions reads the arguments of run and back.
func (c *call) moveOptions() (migrate.Options, error) {
	o := migrate.Options{Goal: steps.Run, Limit: migrate.DefaultLimit}
	if c.cmd.name == "back" {
		o.Goal = steps.Back
	}
	for args := slices.Clone(c.args); len(args) > 0; args = args[1:] {
		name, value, has := strings.Cut(args[0], "=")
		switch {
		case args[0] == "--rehearse" && o.Goal != steps.Back:
			o.Goal = steps.Rehearse
		case name == "--limit":
			if !has && len(args) > 1 {
				args = args[1:]
				value = args[0]
			}
			limit, err := parseWait(value)
			if err != nil || limit <= 0 {
				return o, c.usage("--limit needs a time, such as 90s")
			}
			o.Limit = limit
		default:
			return o, c.usage("%q is not known", args[0])
		}
	}
	return o, nil
}

// move runs a move and prints its progress. A terminal that is stopped must not hold it up while nobody manages.
func (s *Shell) move(ctx context.Context, cluster *migrate.Cluster, o migrate.Options) (time.Duration, error) {
	const most = 10000 // lines that wait; further ones are dropped
	lines, began := make(chan func(), most), time.Now()
	later := func(show func()) {
		select {
		case lines <- show:
		default:
		}
	}
	o.Progress = func(text string) {
		seconds := time.Since(began).Seconds()
		later(func() { s.printf("%5.1f s  %s\n", seconds, text) })
	}
	o.Note = func(f migrate.Finding) { later(func() { s.warn("%s", f) }) }
	var printer sync.WaitGroup
	printer.Go(func() {
		for show := range lines {
			show()
		}
	})
	defer printer.Wait()
	defer close(lines)
	return cluster.Move(ctx, o)
}

func (s *Shell) cmdMigrateMove(c *call) error {
	o, err := c.moveOptions()
	if err != nil {
		return err
	}
	cluster, err := s.migrating(c, true)
	if err != nil {
		return err
	}
	defer cluster.Close()
	// Each of these calls the move off, and none ends this process before somebody manages again.
	ctx, stop := signal.NotifyContext(c.ctx, os.Interrupt, syscall.SIGHUP, syscall.SIGTSTP)
	defer stop()
	defer survive(syscall.SIGPIPE)() // It also comes from the connection to a node that was lost.
	unmanaged, err := s.move(ctx, cluster, o)
	switch {
	case err != nil:
		status := cluster.Status(context.WithoutCancel(ctx))
		s.printf("Manager: %s\n", status.Manager)
		if status.Manager != migrate.ByPacemaker && status.Manager != migrate.ByQuorate {
			s.printf("Next:    %s\n", status.Next)
		}
	case o.Goal == steps.Rehearse:
		s.printf("Quorate runs beside Pacemaker, and would change nothing. Pacemaker manages the cluster. Next: crm migrate run\n")
	case o.Goal == steps.Run:
		s.printf("Quorate manages the cluster.\n")
	default:
		s.printf("Quorate is removed, and the cluster is Pacemaker's.\n")
	}
	if unmanaged > 0 {
		s.printf("The cluster was unprotected for %.1f s.\n", unmanaged.Seconds())
	}
	return err
}

func (s *Shell) cmdMigrateStatus(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	cluster, err := s.migrating(c, false)
	if err != nil {
		return err
	}
	defer cluster.Close()
	status := cluster.Status(c.ctx)
	if c.json {
		return s.printJSON(status)
	}
	since := ""
	if !status.Since.IsZero() {
		since = ", since " + status.Since.Local().Format(time.DateTime)
	}
	s.printf("Phase:   %s\nManager: %s%s\n", orNone(string(status.Phase)), status.Manager, since)
	if status.Unmanaged > 0 {
		s.printf("The last handover left the cluster unprotected for %.1f s.\n", status.Unmanaged.Seconds())
	}
	rows := [][]string{{"NODE", "PACEMAKER", "QUORATE"}}
	for _, n := range status.Nodes {
		rows = append(rows, []string{n.Node, n.Pacemaker, n.Quorate})
	}
	s.printf("\n")
	s.table(rows)
	s.printf("\nNext: %s\n", status.Next)
	return nil
}

func (s *Shell) cmdMigrateNode(c *call) error {
	args, has := shadowWords(c.args, "--lock")
	if len(args) > 0 {
		return c.usage("%q is not known", args[0])
	}
	// What was begun is finished, whatever becomes of the connection.
	defer survive(syscall.SIGHUP, syscall.SIGPIPE)()
	return migrate.Serve(c.ctx, s.cfg.In, s.out, has["--lock"])
}

func (s *Shell) cmdMigrateGuard(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	defer survive(syscall.SIGPIPE)()
	return migrate.Guard(c.ctx, migrate.Options{Limit: migrate.DefaultLimit,
		Progress: func(text string) { s.printf("%s\n", text) }, Note: func(f migrate.Finding) { s.warn("%s", f) }})
}

// survive lets signals have no effect on this process until end is called. Unlike ignored ones, they still end its children.
func survive(signals ...os.Signal) (end func()) {
	dropped := make(chan os.Signal, 1)
	signal.Notify(dropped, signals...)
	return func() { signal.Stop(dropped) }
}
