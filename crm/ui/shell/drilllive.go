package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/admin/failover"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// How long a live drill lasts where nobody says otherwise, and what follows it.
const (
	liveNode   = 2 * time.Minute  // for lost nodes to be fenced; it ends when they are
	liveLink   = 15 * time.Second // without a link: several times what it takes to notice
	liveQuorum = time.Minute      // without quorum: services stop in that time
	liveRest   = 5 * time.Minute  // for the cluster to come to rest
	liveAfter  = 20 * time.Second // the same after Ctrl-C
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

// liveReport is what came of a live drill.
type liveReport struct {
	Scenario string    `json:"scenario"`
	Cluster  string    `json:"cluster"`
	Begins   time.Time `json:"begins"`
	Ended    time.Time `json:"ended"` // links were put back
	// Noticed and Rested are counted from the beginning: until this node missed what was lost, and until the cluster had no more to do.
	Noticed     int64           `json:"noticed_ms"`
	Rested      int64           `json:"rested_ms"`
	Fenced      []liveFencing   `json:"fenced"`
	Services    []drill.Service `json:"services"`
	Problems    []string        `json:"problems"`
	Interrupted bool            `json:"interrupted"`
}

// liveFencing is a node that was fenced in the drill.
type liveFencing struct {
	Node         string `json:"node"`
	By           string `json:"by"`
	Device       string `json:"device,omitempty"`
	Milliseconds int64  `json:"milliseconds"` // from the beginning of the drill
}

// liveDrill is one that is under way.
type liveDrill struct {
	s      *Shell
	cl     *client.Client
	what   string
	links  []string // none = all
	cut    []string // nodes that lose them
	lost   []string // nodes that the others have to fence
	limit  time.Duration
	report liveReport
}

func (s *Shell) drillLive(c *call, o *liveOptions, in policy.Input, snap *editor.Snapshot, list []drill.Scenario) error {
	cl, err := s.live()
	if err != nil {
		return err
	}
	d := &liveDrill{s: s, cl: cl, what: "all"}
	if len(c.args) > 0 {
		d.what = c.args[0]
	}
	local, err := cl.Local(c.ctx)
	if err != nil {
		return explain(err)
	}
	if err := d.choose(c, o, snap.State, local, onlineNodes(in), list); err != nil {
		return err
	}
	// The right to fence is checked for all nodes before the first loses a link; that to the report would be only afterwards.
	if _, err := cl.Audits(c.ctx, audit.Query{Node: local.Node, Newest: true}); err != nil {
		return fmt.Errorf("nothing was done, because the report is made from the audit log, which the role auditor may read: %w", explain(err))
	}
	if err := s.healthy(c.ctx); err != nil {
		return err
	}
	rest, err := settled(in)
	if err != nil {
		return err
	}
	expected, err := play(rest, in, snap, list[0])
	if err != nil {
		return err
	}
	d.report.Cluster, d.report.Scenario = snap.State.ClusterName(), list[0].Name
	if !c.json {
		s.printf("What is to be expected:\n\n")
		printDrill(s, expected)
		s.printf("\n")
	}
	if err := d.consent(o); err != nil {
		return err
	}
	if err := d.run(c.ctx); err != nil {
		return err
	}
	after, stop := editor.TakingBack(c.ctx)
	defer stop()
	if err := d.measure(after, expected.Services); err != nil {
		return err
	}
	if c.json {
		err = s.printJSON(d.report)
	} else {
		d.print(expected)
	}
	if err == nil && len(d.report.Problems) > 0 {
		err = failf("drill-failed", "the drill did not go well: %s", strings.Join(d.report.Problems, "; "))
	}
	return err
}

// choose says who loses what, and refuses what would go beyond the scenario.
func (d *liveDrill) choose(c *call, o *liveOptions, st *command.State, local *api.Local, nodes []string, list []drill.Scenario) error {
	sc := &list[0]
	switch d.what {
	case "node", "site", "disk":
		d.cut, d.lost, d.limit = sc.Lost, sc.Lost, liveNode
		if sc.NoQuorum {
			return hint(fmt.Errorf("without %s the rest has no quorum, and all services would stop", strings.Join(sc.Lost, ", ")), "crm drill quorum --live is for that")
		}
		if slices.Contains(sc.Lost, local.Node) {
			return hint(fmt.Errorf("%s is this node, which would be fenced with the drill on it", local.Node), "call it on a node that stays")
		}
		if enabled := cib.EffectiveProperty(st.Document, "fencing-enabled"); !cib.IsTrue(enabled) {
			return hint(errors.New("fencing is off: the services of a lost node would run twice"), "crm configure property fencing-enabled=true, with a device")
		}
		for _, name := range sc.Lost {
			if !failover.CanFence(st, name) {
				return hint(fmt.Errorf("nothing can fence %s: its services would stay down", name), "crm configure primitive NAME stonith:AGENT ...")
			}
		}
	case "link":
		if len(sc.Lost) > 0 {
			return hint(fmt.Errorf("no other link joins all nodes: %s would be lost with it", strings.Join(sc.Lost, ", ")), "crm drill node NODE --live loses a node")
		}
		d.cut, d.links, d.limit = nodes, c.args[1:], liveLink
	case "quorum":
		d.cut, d.limit = nodes, liveQuorum
		sc.Name = "Quorum is lost: no node hears another"
	default:
		return c.usage("--live causes the loss of a node, a site, a link, a disk or the quorum, one at a time")
	}
	d.limit = cmp.Or(o.time, d.limit)
	return nil
}

// healthy refuses a cluster in which something is wrong already: then a loss may be one too many.
func (s *Shell) healthy(ctx context.Context) error {
	v, err := s.view(ctx, (*editor.Live).Fetch)
	if err != nil {
		return err
	}
	look, err := health.Read(v, time.Now())
	if err != nil {
		return err
	}
	var wrong []string
	waiting := look.Homeless() // a drill takes nothing from these, and they may wait on purpose, as for a ticket
	for _, n := range look.Notices() {
		if !slices.Contains(waiting, n) {
			wrong = append(wrong, n.What)
		}
	}
	if len(wrong) == 0 {
		return nil
	}
	return hint(fmt.Errorf("the cluster is not healthy, so nothing was done: %s", admin.Some(wrong)), "fix that first: crm top says how")
}

// consent has a person type the name of the cluster.
func (d *liveDrill) consent(o *liveOptions) error {
	if o.yes {
		return nil
	}
	name := d.report.Cluster
	ask := d.s.asker()
	if ask == nil {
		return hint(errors.New("this causes a real loss, and nobody is there to agree"), "--yes says it")
	}
	from := "all links"
	if len(d.links) > 0 {
		from = "the link " + strings.Join(d.links, ", ")
	}
	does := fmt.Sprintf("cuts %s off from %s", strings.Join(d.cut, ", "), from)
	if d.what == "disk" {
		does = fmt.Sprintf("has %s find its disk full, and be fenced,", d.cut[0])
	}
	text, err := ask(fmt.Sprintf("This %s now, for at most %v. Type the name of the cluster to continue", does, d.limit), "")
	if err != nil || text != name {
		return failf("not-stored", "nothing was done: the name of the cluster is %s", name)
	}
	return nil
}

// run causes the loss, waits for what it is to show, and takes it back, whatever happens.
func (d *liveDrill) run(ctx context.Context) error {
	ctx, stop := editor.UntilInterrupted(ctx)
	defer stop()
	reply, err := d.cl.Drill(ctx, api.DrillRequest{Nodes: d.cut, Links: d.links, Time: d.limit, Disk: d.what == "disk"})
	if err != nil {
		return explain(err)
	}
	d.report.Begins = reply.Begins
	if d.what == "disk" {
		d.say("%s cannot write its log until it is restarted, or until %s", d.cut[0], admin.Clock(reply.Begins.Add(d.limit)))
	} else {
		d.say("%s: links are pulled; Ctrl-C puts them back", strings.Join(d.cut, ", "))
	}
	over, cancel := context.WithDeadline(ctx, reply.Begins.Add(d.limit))
	defer cancel()
	d.watch(over)
	d.report.Interrupted = ctx.Err() != nil
	after, done := editor.TakingBack(ctx)
	defer done()
	if d.what != "disk" {
		if _, err := d.cl.Drill(after, api.DrillRequest{Nodes: d.cut}); err != nil {
			d.problem("the links come back by themselves at %s: %v", admin.Clock(reply.Begins.Add(d.limit)), explain(err))
		}
		d.say("links are back")
	}
	d.report.Ended = time.Now()
	if err := (&editor.Live{Client: d.cl}).WaitIdle(ctx, liveRest); err != nil && !d.report.Interrupted {
		d.problem("the cluster has not come to rest: %v", err)
	}
	if d.report.Interrupted {
		_ = (&editor.Live{Client: d.cl}).WaitIdle(after, liveAfter)
	}
	d.report.Rested = time.Since(reply.Begins).Milliseconds()
	return nil
}

func (d *liveDrill) say(format string, args ...any) {
	d.s.info("%s  "+format, append([]any{time.Now().Format("15:04:05.0")}, args...)...)
}

func (d *liveDrill) problem(format string, args ...any) {
	d.report.Problems = append(d.report.Problems, fmt.Sprintf(format, args...))
}

// watch waits until lost nodes are fenced and their services are back, or else until the time is over.
func (d *liveDrill) watch(ctx context.Context) {
	err := poll(ctx, func() (bool, error) {
		l, err := d.cl.Local(ctx)
		if err != nil {
			return false, nil
		}
		if d.report.Noticed == 0 && d.missed(l) {
			d.report.Noticed = max(1, time.Since(d.report.Begins).Milliseconds())
			d.say("the loss is noticed")
		}
		if len(d.lost) == 0 {
			return false, nil
		}
		d.fencings(ctx)
		return len(d.report.Fenced) == len(d.lost), nil
	})
	if len(d.lost) > 0 && errors.Is(err, context.DeadlineExceeded) {
		d.problem("not all were fenced within %v: %s", d.limit, strings.Join(d.lost, ", "))
	}
	if err == nil { // the links stay away until the services are back
		if err := (&editor.Live{Client: d.cl}).WaitIdle(ctx, d.limit); err != nil && ctx.Err() == nil {
			d.problem("%v", err)
		}
	}
}

// fencings notes which of the lost nodes were fenced.
func (d *liveDrill) fencings(ctx context.Context) {
	st, err := d.cl.State(ctx, true)
	if err != nil {
		return // asked again
	}
	for _, f := range st.Fencing {
		if f.OK && f.Op != "on" && f.Ended >= d.report.Begins.UnixMilli() && slices.Contains(d.lost, f.Target) && !slices.Contains(d.gone(), f.Target) {
			d.report.Fenced = append(d.report.Fenced, liveFencing{Node: f.Target, By: f.By, Device: f.Device, Milliseconds: f.Ended - d.report.Begins.UnixMilli()})
			d.say("%s was fenced", f.Target)
		}
	}
}

// gone are the nodes that were fenced. What runs on one that was only cut off runs on.
func (d *liveDrill) gone() (names []string) {
	for _, f := range d.report.Fenced {
		names = append(names, f.Node)
	}
	return names
}

// missed reports whether this node has noticed the loss.
func (d *liveDrill) missed(l *api.Local) bool {
	if d.what == "quorum" {
		return !l.Quorate
	}
	return slices.ContainsFunc(l.Peers, func(p api.Peer) bool {
		if len(d.links) == 0 {
			return slices.Contains(d.lost, p.Node) && p.State != "reachable"
		}
		return slices.ContainsFunc(p.Links, func(k api.PeerLink) bool { return slices.Contains(d.links, k.Link) && k.State == "dead" })
	})
}

// turn is a moment at which a service came up or went down on a node.
type turn struct {
	at   time.Time
	node string
	up   bool
}

// measure finds out how long each service was away, by the audit logs of all nodes.
func (d *liveDrill) measure(ctx context.Context, expected []drill.Service) error {
	if len(d.lost) > 0 {
		d.fencings(ctx) // one may have ended after the drill was broken off
	}
	list, err := d.cl.Audits(ctx, audit.Query{Event: "agent-run", Since: d.report.Begins})
	if err != nil {
		return explain(err)
	}
	turns, err := turnsOf(list, d.gone())
	if err != nil {
		return err
	}
	in, err := d.s.present(ctx)
	if err != nil {
		return err
	}
	after, err := drill.Places(in)
	if err != nil {
		return err
	}
	d.report.Services = []drill.Service{}
	for _, was := range expected {
		v := drill.Service{Resource: was.Resource, Before: was.Before, After: append([]string{}, after[was.Resource]...), Recorded: true}
		v.Milliseconds = away(turns, v.Resource, v.Before, d.gone(), d.report.Begins)
		switch {
		case v.Milliseconds < 0:
			d.problem("%s is not back", v.Resource)
		case v.Milliseconds > 0 && d.what == "link":
			d.problem("%s was down, though another link was up", v.Resource)
		}
		d.report.Services = append(d.report.Services, v)
	}
	return nil
}

// turnsOf reads from the logs when services came up or went down, by resource; a promotion is that of "RESOURCE!". What lost nodes did meanwhile does not count.
func turnsOf(list []audit.Answer, lost []string) (map[string][]turn, error) {
	out := map[string][]turn{}
	for _, a := range list {
		if slices.Contains(lost, a.Node) {
			continue
		}
		for _, line := range a.Lines {
			r, err := audit.Parse([]byte(line))
			if err != nil {
				return nil, err
			}
			if r.Text("rc") != "0" || r.Text("status") != "0" {
				continue
			}
			id, us := base(r.Text("resource")), int64(0)
			us, _ = strconv.ParseInt(r.Text("duration_us"), 10, 64)
			began := r.Time.Add(-time.Duration(us) * time.Microsecond)
			switch r.Text("operation") {
			case "start", "migrate_from":
				out[id] = append(out[id], turn{r.Time, a.Node, true})
			case "promote":
				out[id+"!"] = append(out[id+"!"], turn{r.Time, a.Node, true})
			case "stop":
				out[id] = append(out[id], turn{began, a.Node, false})
				out[id+"!"] = append(out[id+"!"], turn{began, a.Node, false})
			case "demote":
				out[id+"!"] = append(out[id+"!"], turn{began, a.Node, false})
			}
		}
	}
	for _, turns := range out {
		slices.SortStableFunc(turns, func(a, b turn) int { return a.at.Compare(b.at) })
	}
	return out, nil
}

// away adds up the time for which a service was active nowhere; -1 = it still is not. Of a promotable one the promoted instance counts.
func away(turns map[string][]turn, id string, before, lost []string, begins time.Time) int64 {
	up := map[string]bool{}
	key := id
	for _, place := range before {
		if node, promoted := strings.CutSuffix(place, " (Promoted)"); promoted {
			key, up = id+"!", map[string]bool{node: true}
			break
		}
		up[place] = true
	}
	for _, node := range lost {
		delete(up, node)
	}
	since, sum := begins, time.Duration(0)
	for _, t := range turns[key] {
		was := len(up)
		if t.up {
			up[t.node] = true
		} else {
			delete(up, t.node)
		}
		switch {
		case was == 0 && len(up) > 0:
			sum += max(0, t.at.Sub(since))
		case was > 0 && len(up) == 0:
			since = t.at
		}
	}
	if len(up) == 0 {
		return -1
	}
	return sum.Milliseconds()
}

func (d *liveDrill) print(expected *drill.Result) {
	r := &d.report
	s := d.s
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
	if d.what != "disk" {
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
		rows = append(rows, []string{v.Resource, strings.Join(v.Before, ", "), orNone(strings.Join(v.After, ", ")), text(v.Milliseconds, ""), text(cmp.Or(expected.Services[i].Worst, expected.Services[i].Milliseconds), "at most ")})
	}
	if len(r.Services) > 0 {
		s.table(rows)
	}
	for _, f := range r.Fenced {
		s.printf("%s is taken back by itself when it has started again.\n", f.Node)
	}
}
