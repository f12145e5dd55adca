package shell

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/admin/livedrill"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
)

// liveOptions say that a disaster is to be caused.
type liveOptions struct {
	yes  bool
	time time.Duration // 0 = as the scenario has it
}

// readLive takes the options of a live drill out of the arguments; nil = it is none.
func readLive(s *Shell, c *call) (*liveOptions, error) {
	o, live := &liveOptions{yes: s.opts.yes || s.opts.force}, false
	var rest []string
	for i := 0; i < len(c.args); i++ {
		name, value, has := strings.Cut(c.args[i], "=")
		switch {
		case name == "--live" && !has:
			live = true
		case name == "--yes" && !has:
			o.yes = true
		case name == "--time":
			if !has {
				if i++; i >= len(c.args) {
					return nil, c.usage("--time needs a value")
				}
				value = c.args[i]
			}
			ms, err := cib.ParseInterval(value)
			if o.time = time.Duration(ms) * time.Millisecond; err != nil || o.time < time.Second || o.time > 10*time.Minute {
				return nil, c.usage("--time %q: a time from 1s to 10min", value)
			}
		default:
			rest = append(rest, c.args[i])
		}
	}
	if !live {
		if len(rest) < len(c.args) {
			return nil, c.usage("--time and --yes are for --live")
		}
		return nil, nil
	}
	c.args = rest
	return o, nil
}

func (s *Shell) drillLive(c *call, o *liveOptions, in policy.Input, snap *editor.Snapshot, list []drill.Scenario) error {
	cl, err := s.live()
	if err != nil {
		return err
	}
	if len(c.args) == 0 || c.args[0] == "all" || c.args[0] == "ticket" {
		return c.usage("--live causes the loss of a node, a site, a link, a disk or the quorum, one at a time")
	}
	order := livedrill.Order{Kind: c.args[0], Scenario: list[0], Time: o.time}
	if order.Kind == "link" {
		order.Links = c.args[1:]
	}
	d, err := livedrill.Prepare(c.ctx, cl, in, snap, order)
	if err != nil {
		return explain(err)
	}
	if !c.json {
		s.printf("What is to be expected:\n\n")
		printDrill(s, d.Expected)
		s.printf("\n")
	}
	if err := s.consentToDrill(d, o); err != nil {
		return err
	}
	ctx, stop := editor.UntilInterrupted(c.ctx)
	defer stop()
	report, err := d.Run(ctx, func(text string) { s.info("%s  %s", time.Now().Format("15:04:05.0"), text) })
	if err != nil {
		return explain(err)
	}
	if c.json {
		err = s.printJSON(report)
	} else {
		s.printLiveDrill(d, report)
	}
	if err == nil && len(report.Problems) > 0 {
		err = failf("drill-failed", "the drill did not go well: %s", strings.Join(report.Problems, "; "))
	}
	return err
}

// consentToDrill has a person type the name of the cluster.
func (s *Shell) consentToDrill(d *livedrill.Drill, o *liveOptions) error {
	if o.yes {
		return nil
	}
	name := d.Cluster
	ask := s.asker()
	if ask == nil {
		return hint(errors.New("this causes a real loss, and nobody is there to agree"), "--yes says it")
	}
	from := "all links"
	if len(d.Links) > 0 {
		from = "the link " + strings.Join(d.Links, ", ")
	}
	does := fmt.Sprintf("cuts %s off from %s", strings.Join(d.Cut, ", "), from)
	if d.Kind == "disk" {
		does = fmt.Sprintf("has %s find its disk full, and be fenced,", d.Cut[0])
	}
	text, err := ask(fmt.Sprintf("This %s now, for at most %v. Type the name of the cluster to continue", does, d.Time), "")
	if err != nil || text != name {
		return failf("not-stored", "nothing was done: the name of the cluster is %s", name)
	}
	return nil
}

func (s *Shell) printLiveDrill(d *livedrill.Drill, r *livedrill.Report) {
	seconds := func(ms int64) string { return fmt.Sprintf("%.2f s", float64(ms)/1000) }
	s.printf("%s, really, at %s\n", r.Scenario, r.Begins.Local().Format(time.DateTime))
	if r.Interrupted {
		s.printf("It was interrupted after %s.\n", seconds(r.Ended.Sub(r.Begins).Milliseconds()))
	}
	if r.Noticed > 0 {
		s.printf("Noticed after %s", seconds(r.Noticed))
	} else {
		s.printf("Nobody noticed it")
	}
	for _, f := range r.Fenced {
		s.printf("; %s fenced after %s by %s (%s)", f.Node, seconds(f.Milliseconds), f.By, cmp.Or(f.Device, "no device"))
	}
	if d.Kind != "disk" {
		s.printf("; links back after %s", seconds(r.Ended.Sub(r.Begins).Milliseconds()))
	}
	s.printf("; at rest after %s.\n\n", seconds(r.Rested))
	rows := [][]string{{"SERVICE", "BEFORE", "AFTER", "DOWNTIME", "EXPECTED"}}
	for i, v := range r.Services {
		text := func(ms int64, most string) string {
			switch {
			case ms < 0:
				return "NOT BACK"
			case ms == 0:
				return "-"
			}
			return most + seconds(ms)
		}
		rows = append(rows, []string{v.Resource, strings.Join(v.Before, ", "), orNone(strings.Join(v.After, ", ")), text(v.Milliseconds, ""), text(cmp.Or(d.Expected.Services[i].Worst, d.Expected.Services[i].Milliseconds), "at most ")})
	}
	if len(r.Services) > 0 {
		s.table(rows)
	}
	for _, f := range r.Fenced {
		s.printf("%s is taken back by itself when it has started again.\n", f.Node)
	}
}
