package shell

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/ui/compat"
)

// statusDocument returns the document with the operations under way, and the leader, if one is known.
func (s *Shell) statusDocument(ctx context.Context) (doc *cib.Document, leader string, err error) {
	v, err := s.view(ctx, (*editor.Live).Fetch)
	if err != nil {
		return nil, "", err
	}
	return v.Document, v.Leader, nil
}

// view reads the cluster. Without a leader nobody knows what is newest: it is what this node knows then, and said to be that.
func (s *Shell) view(ctx context.Context, fetch admin.Fetch) (*admin.View, error) {
	v, err := s.cluster().ReadBy(ctx, fetch)
	if err != nil || v.Local == nil {
		return v, explain(err)
	}
	s.statusOnly = v.Local.StatusOnly
	if v.Leader == "" {
		s.warn("%s", status.StaleLine(v.Local))
		if v.Local.Waits != "" {
			s.warn("%s", v.Local.Waits)
		}
		for _, w := range v.Local.Warnings {
			s.warn("%s", w)
		}
	}
	return v, nil
}

// state reads a document the way the policy does.
func state(doc *cib.Document, quorate bool) (*model.Cluster, error) {
	return policy.State(policy.Input{Document: doc, Now: time.Now(), Quorate: quorate})
}

// clusterView is the cluster as the policy reads it from the newest status, and the name of the leader, "" for a file.
func (s *Shell) clusterView(ctx context.Context) (*model.Cluster, string, error) {
	doc, leader, err := s.statusDocument(ctx)
	if err != nil {
		return nil, "", err
	}
	cluster, err := state(doc, leader != "")
	return cluster, leader, err
}

// statusRequest is what crm status was asked.
type statusRequest struct {
	o             status.Options
	output        string
	watch, simple bool
	top           bool // nodes with what runs there, as crm top
	width         int  // of the terminal, for crm top; 0 = not known
	fencings      bool // all of the fencing history
	masked        bool // without passwords, also for who may see them
}

// details reports whether more is shown than the overview of a state has.
func (r *statusRequest) details() bool {
	return r.output == "xml" || r.o.Attributes || r.o.Operations || r.o.Tickets || r.o.Bans
}

// statusWords are the words of crm status, as crmsh has them.
var statusWords = map[string]func(r *statusRequest){
	"bynode":     func(r *statusRequest) { r.o.ByNode = true },
	"inactive":   func(r *statusRequest) { r.o.ActiveOnly = false },
	"active":     func(r *statusRequest) { r.o.ActiveOnly = true },
	"brief":      func(r *statusRequest) { r.o.Brief = true },
	"detail":     func(r *statusRequest) { r.o.Detail = true },
	"attributes": func(r *statusRequest) { r.o.Attributes = true },
	"ops":        func(r *statusRequest) { r.o.Operations = true },
	"timing":     func(r *statusRequest) { r.o.Operations, r.o.Timing = true, true },
	"failcounts": func(r *statusRequest) { r.o.FailCounts = true },
	"tickets":    func(r *statusRequest) { r.o.Tickets = true },
	"bans":       func(r *statusRequest) { r.o.Bans = true },
	"fencing":    func(r *statusRequest) { r.fencings = true },
	"simple":     func(r *statusRequest) { r.simple = true },
	"xml":        func(r *statusRequest) { r.output = "xml" },
	"json":       func(r *statusRequest) { r.output = "json" },
	"--full":     statusFull,
	"full":       statusFull,
}

// statusFull asks for everything.
func statusFull(r *statusRequest) {
	r.o.Attributes, r.o.Operations, r.o.Timing, r.o.Tickets, r.o.Bans, r.fencings = true, true, true, true, true, true
}

func readStatusRequest(c *call) (*statusRequest, error) {
	r := &statusRequest{output: "text", o: status.Options{Pending: true, FailCounts: true, Failures: true, Degraded: true, Sparse: true}}
	for i := 0; i < len(c.args); i++ {
		a := c.args[i]
		word, ok := statusWords[a]
		switch {
		case ok:
			word(r)
		case a == "--watch" || a == "-w":
			r.watch = true
		case a == "--output" || a == "-o":
			if i+1 == len(c.args) {
				return nil, c.usage("--output needs text, json or xml")
			}
			i++
			r.output = c.args[i]
		case strings.HasPrefix(a, "--output="):
			r.output = strings.TrimPrefix(a, "--output=")
		default:
			names := slices.Sorted(maps.Keys(statusWords))
			if near := cib.Nearest(a, names); near != "" {
				return nil, c.usage("%q is not known; did you mean %q?", a, near)
			}
			return nil, c.usage("%q is none of %s", a, strings.Join(names, ", "))
		}
	}
	if r.output != "text" && r.output != "json" && r.output != "xml" {
		return nil, c.usage("%q is none of text, json, xml", r.output)
	}
	return r, nil
}

// monOptions reports whether the arguments are options of crm_mon, which people type behind "crm status", too.
func monOptions(args []string) bool {
	own := []string{"--watch", "-w", "--output", "-o"}
	return slices.ContainsFunc(args, func(a string) bool {
		name, _, _ := strings.Cut(a, "=")
		return len(a) > 1 && a[0] == '-' && !slices.Contains(own, name) && a != "--full"
	})
}

// cmdMon answers as crm_mon does, once.
func (s *Shell) cmdMon(args []string) error {
	// The tool looks for the cluster as it does on its own.
	for name, value := range map[string]string{"QUORATE_SOCKET": s.opts.socket, "CIB_file": s.workFile()} {
		if before, had := os.LookupEnv(name); value != "" {
			os.Setenv(name, value)
			defer func() {
				if os.Unsetenv(name); had {
					os.Setenv(name, before)
				}
			}()
		}
	}
	tool, _ := compat.Lookup("crm_mon")
	if code := tool(compat.IO{In: s.cfg.In, Out: s.out, Err: s.err}, append([]string{"-1"}, args...)); code != 0 {
		return failf("program-failed", "crm_mon ended with exit code %d", code)
	}
	return nil
}

// workFile is the file that the commands work on; "" = the cluster.
func (s *Shell) workFile() string {
	if f, ok := s.connect().(*editor.File); ok {
		return f.Path
	}
	return ""
}

func (s *Shell) cmdStatus(c *call) error {
	if monOptions(c.args) {
		return s.cmdMon(c.args)
	}
	r, err := readStatusRequest(c)
	if err != nil {
		return err
	}
	if !r.watch {
		return s.showStatus(c.ctx, r)
	}
	return s.watch(c, r)
}

func (s *Shell) showStatus(ctx context.Context, r *statusRequest) error {
	fetch := (*editor.Live).Overview
	if r.details() {
		fetch = (*editor.Live).Fetch
	}
	errs := s.err
	if r.top { // it says all that is wrong itself
		s.err = io.Discard
	}
	v, err := s.view(ctx, fetch)
	s.err = errs
	if err != nil {
		return err
	}
	if r.masked {
		v.Document = cib.WithoutSecrets(v.Document, nil)
	}
	doc, leader, snap := v.Document, v.Leader, &editor.Snapshot{Doc: v.Document, State: v.State}
	if snap.State != nil {
		status.Describe(doc, snap.State)
		r.o.Fencing = status.FencingEvents(snap.State, v.Local)
	}
	look, err := health.Read(v, time.Now())
	if err != nil {
		return err
	}
	cluster, quorate := look.Cluster, v.Quorate
	if snap.State != nil {
		status.FeatureSets(cluster)
	}
	if r.output == "xml" {
		s.statusXML(cluster, snap, r)
		return nil
	}
	verdict, err := health.Ask(ctx, s.cluster(), v)
	if err != nil {
		return explain(err)
	}
	switch {
	case r.top:
		s.printTop(look, verdict, leader, r.width)
	case r.output == "json":
		return s.printJSON(look.Report(leader, verdict))
	case r.simple:
		return s.statusSimple(cluster, look.Faults(verdict))
	default:
		lines := look.Troubles()
		if t := look.TieBreaker(); t != nil {
			lines = slices.Insert(lines, 0, health.DescribeTieBreaker(t))
		}
		s.statusText(cluster, snap, leader, quorate, lines, verdict, r)
	}
	return nil
}

// statusXML prints everything in the form of the field's crm_mon.
func (s *Shell) statusXML(cluster *model.Cluster, snap *editor.Snapshot, r *statusRequest) {
	if snap.State != nil {
		for _, p := range status.OwnProperties(snap.State) {
			cluster.Options.Properties[p.Name] = p.Value
		}
	}
	o := r.o
	o.Attributes, o.Operations, o.Timing, o.Tickets, o.Bans = true, true, true, true, true
	w := status.Result("crm", "status", "xml")
	o.Depth = w.Depth()
	w.Raw(status.SummaryXML(cluster, o.Depth) + status.XML(cluster, o))
	status.EndResult(w, 0, "OK")
	s.printf("%s", w.String())
}

// statusSimple prints one line for a monitoring system, and fails where something needs a look.
func (s *Shell) statusSimple(c *model.Cluster, faults []string) error {
	if len(faults) > 0 {
		return failf("unhealthy", "CLUSTER WARN: %s", strings.Join(faults, ", "))
	}
	online := 0
	for _, n := range c.Nodes {
		if n.Online {
			online++
		}
	}
	total, _, _ := status.Instances(c)
	s.printf("CLUSTER OK: %d nodes online, %d resource instances configured\n", online, total)
	return nil
}

func (s *Shell) statusText(cluster *model.Cluster, snap *editor.Snapshot, leader string, quorate bool, troubles []string, v *api.Verdict, r *statusRequest) {
	s.printf("Cluster Summary:\n")
	name := cluster.Options.Properties["cluster-name"]
	if snap.State != nil {
		name = snap.State.ClusterName()
	}
	if name != "" {
		s.printf("  * Cluster: %s\n", name)
	}
	if snap.State != nil {
		s.printf("  * Health: %s\n", health.Word(v.Health))
	}
	q := "partition with quorum"
	if !quorate {
		q = "partition WITHOUT quorum"
	}
	version := ""
	if snap.State != nil {
		version = fmt.Sprintf(" (version %s)", ownProperty(snap.State, "dc-version"))
	} else if at := slices.IndexFunc(cluster.Nodes, func(n *model.Node) bool { return n.IsDC }); at >= 0 {
		leader = cluster.Nodes[at].Name // as the document has it
		if v := cluster.Options.Properties["dc-version"]; v != "" {
			version = fmt.Sprintf(" (version %s)", v)
		}
	}
	s.printf("  * Current DC: %s%s - %s\n", cmp.Or(leader, "NONE"), version, q)
	total, disabled, blocked := status.Instances(cluster)
	s.printf("  * %d nodes configured, %d resource instances configured", len(cluster.Nodes), total)
	if disabled > 0 {
		s.printf(", %d disabled", disabled)
	}
	if blocked > 0 {
		s.printf(", %d BLOCKED from further action due to failure", blocked)
	}
	s.printf("\n")
	if !cluster.Options.FencingEnabled {
		s.printf("  * Fencing is OFF: after a node loss, data may be used by two nodes at once\n")
	}
	if snap.State != nil && snap.State.Held() {
		s.printf("  * HELD for a move from or to Pacemaker: see \"crm migrate status\"\n")
	} else if cluster.Options.Maintenance {
		s.printf("  * MAINTENANCE MODE: \"crm maintenance off\" ends it\n")
	}
	if cluster.Options.StopAll {
		s.printf("  * The property stop-all-resources is true: nothing is to run\n")
	}
	for _, t := range troubles {
		s.printf("  * %s\n", t)
	}
	if cluster.Options.Maintenance {
		s.printf("\n              *** Resource management is DISABLED ***\n  The cluster will not attempt to start, stop or recover services\n")
	}
	notices := slices.DeleteFunc(slices.Clone(v.Notices), func(n api.Notice) bool { return slices.Contains(troubles, n.What) })
	if snap.State != nil && len(notices) > 0 {
		s.printf("\nNotices:\n")
		s.printNotices(notices, "  * ", r.width)
	}
	o := r.o
	o.Fencing = nil
	o.Tickets, o.Expiry = true, true
	text := status.Text(cluster, o)
	if s.colours() && !r.watch { // the whole screen is coloured then
		text = colouredStatus(text)
	}
	s.printf("\n%s", text)
	if snap.State == nil || len(snap.State.Fencing) == 0 {
		return
	}
	newest := 3
	title := "Fencing History (crm history fencing)"
	if r.fencings {
		newest, title = len(snap.State.Fencing), "Fencing History"
	}
	s.printf("\n%s:\n", title)
	list := snap.State.Fencing
	for i := len(list) - 1; i >= max(0, len(list)-newest); i-- {
		s.printf("  * %s %s\n", time.UnixMilli(list[i].Ended).Format(time.DateTime), fencingText(&list[i]))
	}
}

// ownProperty is a property that the cluster sets by itself.
func ownProperty(st *command.State, name string) string {
	for _, p := range status.OwnProperties(st) {
		if p.Name == name {
			return p.Value
		}
	}
	return ""
}

func parseWait(text string) (time.Duration, error) {
	if ms, err := cib.ParseTimeout(text); err == nil && ms > 0 {
		return time.Duration(ms) * time.Millisecond, nil
	}
	return 0, failf("bad-time", "%q is no time, such as 60s", text)
}

func (s *Shell) cmdWait(c *call) error {
	limit := waitTime
	for i := 0; i < len(c.args); i++ {
		value, has := strings.CutPrefix(c.args[i], "--timeout=")
		if c.args[i] == "--timeout" && i+1 < len(c.args) {
			i++
			value, has = c.args[i], true
		}
		if !has {
			return c.usage("%q is not known", c.args[i])
		}
		d, err := parseWait(value)
		if err != nil {
			return c.usage("%v", err)
		}
		limit = d
	}
	err := s.waitIdle(c.ctx, limit)
	if c.json {
		v := waitView{Idle: err == nil}
		if err != nil {
			v.Reason = err.Error()
		}
		return cmp.Or(s.printJSON(v), err)
	}
	return err
}

// waitLeader waits until nothing is under way and the policy wants nothing more.
func (s *Shell) waitLeader(ctx context.Context, limit time.Duration) error {
	cl, err := s.live()
	if err != nil {
		return err
	}
	return explain((&editor.Live{Client: cl}).WaitIdle(ctx, limit))
}

// waitFor waits until the cluster has nothing more to do with some resources.
func (s *Shell) waitFor(ctx context.Context, resources []string) error {
	if _, file := s.connect().(*editor.File); file {
		return nil
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	return explain((&editor.Live{Client: cl}).WaitFor(ctx, waitTime, resources))
}

// waitTime is how long commands wait for the cluster when nothing else is said.
const waitTime = 5 * time.Minute

// waitIdle waits until the leader has nothing more to do. limit 0 = waitTime.
func (s *Shell) waitIdle(ctx context.Context, limit time.Duration) error {
	if _, file := s.connect().(*editor.File); file {
		return nil
	}
	if limit <= 0 {
		limit = waitTime
	}
	return s.waitLeader(ctx, limit)
}
