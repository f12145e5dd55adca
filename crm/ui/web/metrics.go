package web

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/common/expfmt"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/quorum"
)

// scrapeTime bounds the questions that one scrape asks the daemon.
const scrapeTime = 8 * time.Second

// collector asks the daemon at each scrape. It gives the names and labels of ha_cluster_exporter, so that boards and rules for
// Pacemaker go on to work, and quorate_ ones for what Pacemaker has not.
type collector struct {
	Daemon
	ctx    context.Context
	denied error // why the daemon refused to tell anything
}

func (c *collector) Describe(chan<- *prometheus.Desc) {} // unchecked: what there is depends on the cluster

// sample is a value with its labels, as name and value in turn.
type samples struct{ ch chan<- prometheus.Metric }

func (s samples) add(name, help string, value float64, labels ...string) {
	names, values := make([]string, 0, len(labels)/2), make([]string, 0, len(labels)/2)
	for i := 0; i+1 < len(labels); i += 2 {
		names, values = append(names, labels[i]), append(values, labels[i+1])
	}
	s.send(prometheus.NewConstMetric(prometheus.NewDesc(name, help, names, nil), prometheus.GaugeValue, value, values...))
}

func (s samples) send(m prometheus.Metric, err error) {
	if err != nil {
		m = prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(err), err)
	}
	s.ch <- m
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// score is infinite where the cluster takes it so: rules for the exporter compare with +Inf.
func score(s cib.Score) float64 {
	if s >= cib.Infinity || s <= -cib.Infinity {
		return math.Inf(int(s))
	}
	return float64(s)
}

func (c *collector) Collect(ch chan<- prometheus.Metric) {
	out := samples{ch}
	ctx, cancel := context.WithTimeout(c.ctx, scrapeTime)
	defer cancel()
	began, read := time.Now(), false
	defer func() {
		for _, part := range []string{"pacemaker", "corosync"} {
			out.add("ha_cluster_scrape_success", "Whether a collector succeeded.", number(read), "collector", part)
			out.add("ha_cluster_scrape_duration_seconds", "Duration of a collector scrape.", time.Since(began).Seconds(), "collector", part)
		}
	}()
	l, err := c.Client.Local(ctx)
	if e := (*client.Error)(nil); errors.As(err, &e) && e.Reply.Code == api.CodeDenied {
		c.denied = err
	}
	out.add("quorate_up", "Whether the daemon of this node answers.", number(err == nil || c.denied != nil))
	if err != nil {
		return
	}
	// Without quorum the state of this node is the best there is.
	st, err := c.Client.State(ctx, !l.Quorate)
	if err != nil {
		if st, err = c.Client.State(ctx, true); err != nil {
			return
		}
	}
	leader := ""
	if l.Quorate {
		leader = l.Leader
	}
	doc := command.PolicyDocument(st, leader)
	if leader == "" { // nobody writes who is lost: what this node hears counts
		status.WithoutLeader(doc, l)
	}
	view, err := policy.Read(policy.Input{Document: doc, Now: time.Now(), Quorate: leader != ""})
	if err != nil {
		return
	}
	verdict, err := health.Ask(ctx, admin.Connect(c.Client), &admin.View{Document: doc, State: st, Local: l, Leader: leader, Quorate: leader != ""})
	read = err == nil // without a verdict no rule on it could fire, so the scrape counts as failed
	if read {
		judged(out, l, verdict)
	}
	nodes(out, view)
	remoteNodes(out, view, st)
	resources(out, view)
	tickets(out, view)
	configuration(out, st)
	votes(out, l, st)
	tieBreaker(out, l, st)
	own(out, l, st)
	if !c.Remote {
		backup(ctx, out, c.Client, l.Node)
	}
	if f, err := c.Client.Figures(ctx); err == nil { // a daemon of the first release has none
		figures(out, f)
	}
}

func nodes(out samples, c *model.Cluster) {
	for _, n := range c.Nodes {
		kind := "member"
		if n.IsRemoteKind() {
			kind = "remote"
		}
		for state, is := range map[string]bool{"online": n.Online, "standby": n.Standby, "standby_onfail": n.StandbyOnFail, "maintenance": n.Maintenance,
			"pending": n.Pending, "unclean": n.Unclean, "shutdown": n.Shutdown, "expected_up": n.ExpectedUp, "dc": n.IsDC} {
			out.add("ha_cluster_pacemaker_nodes", "The status of each node in the cluster; 1 means the node is in that status, 0 otherwise", number(is), "node", n.Name, "type", kind, "status", state)
		}
		for name, value := range n.Attributes {
			if !status.Hidden(name) {
				out.add("ha_cluster_pacemaker_node_attributes", "Metadata of the cluster nodes; one line per node attribute", 1, "node", n.Name, "name", name, "value", value)
			}
		}
		out.add("quorate_node_online", "Whether the cluster counts on the node; a node that is down is reported by the others.", number(n.Online && !n.Unclean), "node", n.Name)
	}
}

func resources(out samples, c *model.Cluster) {
	seen := map[[2]string]bool{} // instances of a clone that are stopped look alike
	var walk func(r *model.Resource, group, clone string)
	walk = func(r *model.Resource, group, clone string) {
		switch r.Kind {
		case cib.Group:
			group = r.ID
		case cib.Clone:
			clone = r.ID
		}
		for _, child := range r.Children {
			walk(child, group, clone)
		}
		if r.Kind != cib.Primitive {
			return
		}
		agent := r.Class + ":" + r.Type
		if r.Provider != "" {
			agent = r.Class + ":" + r.Provider + ":" + r.Type
		}
		role := map[model.Role]string{model.RoleStarted: "started", model.RoleStopped: "stopped", model.RolePromoted: "promoted", model.RoleUnpromoted: "unpromoted"}[status.Role(r)]
		if role == "" {
			role = "unknown"
		}
		on := []string{""}
		if len(r.Active) > 0 {
			on = nil
			for _, n := range r.Active {
				on = append(on, n.Name)
			}
		}
		name := r.ConfigID
		if r.Unique {
			name = r.ID
		}
		for _, node := range on {
			if seen[[2]string{name, node}] {
				continue
			}
			seen[[2]string{name, node}] = true
			for state, is := range map[string]bool{"active": node != "", "failed": r.Failed, "blocked": r.Blocked, "orphaned": r.Removed, "failure_ignored": r.FailureIgnored} {
				out.add("ha_cluster_pacemaker_resources", "The status of each resource in the cluster; 1 means the resource is in that status, 0 otherwise", number(is), "node", node, "resource", name, "role", role,
					"managed", strconv.FormatBool(r.Managed), "status", state, "agent", agent, "group", group, "clone", clone)
			}
		}
	}
	for _, r := range c.Resources {
		walk(r, "", "")
	}
	status.FailCounts(c, func(node, resource string, threshold, failures int32) {
		out.add("ha_cluster_pacemaker_migration_threshold", "The migration_threshold number per node and resource id", float64(threshold), "node", node, "resource", resource)
		out.add("ha_cluster_pacemaker_fail_count", "The Fail count number per node and resource id", score(cib.Score(failures)), "node", node, "resource", resource)
	})
}

func configuration(out samples, st *command.State) {
	out.add("ha_cluster_pacemaker_stonith_enabled", "Whether or not stonith is enabled", number(options.Enabled(st.Document, time.Now(), "fencing-enabled")))
	if n := len(st.Changes); n > 0 {
		out.add("ha_cluster_pacemaker_config_last_change", "The timestamp of the last change of the cluster configuration", float64(st.Changes[n-1].Time)/1000)
	}
	for i := range st.Document.Config.Constraints {
		l := &st.Document.Config.Constraints[i]
		if l.Kind != cib.Location {
			continue
		}
		value, _ := cib.ParseScore(l.Score) // 0 where rules have the scores
		out.add("ha_cluster_pacemaker_location_constraints", "Resource location constraints. The value indicates the score.", score(value),
			"constraint", l.ID, "node", l.Node, "resource", l.Resource, "role", strings.ToLower(l.Role))
	}
}

func votes(out samples, l *api.Local, st *command.State) {
	out.add("ha_cluster_corosync_quorate", "Whether or not the cluster is quorate", number(l.Quorate))
	total := 0
	for _, v := range l.Voters {
		heard := v == l.Node || slices.ContainsFunc(l.Peers, func(p api.Peer) bool { return p.Node == v && p.State == "reachable" })
		if m := st.Member(v); m == nil || !m.Online || !l.Quorate && !heard {
			continue
		}
		total++
		out.add("ha_cluster_corosync_member_votes", "How many votes each member node has contributed with to the current quorum", 1, "node_id", nodeID(st, v), "node", v, "local", strconv.FormatBool(v == l.Node))
	}
	for kind, n := range map[string]int{"expected_votes": len(l.Voters), "highest_expected": len(l.Voters), "total_votes": total, "quorum": quorum.Needed(len(l.Voters))} {
		out.add("ha_cluster_corosync_quorum_votes", "Cluster quorum votes; one line per type", float64(n), "type", kind)
	}
	// A link of this node is faulty when a peer that is there is not heard on it, or has no TCP on it.
	faulty := map[string]bool{}
	for _, p := range l.Peers {
		for _, k := range p.Links {
			faulty[k.Link] = faulty[k.Link] || p.State == "reachable" && (k.State == "dead" || k.NoTCP != "")
		}
	}
	errors := 0
	for _, n := range st.Document.Config.Nodes {
		for i, k := range n.Links {
			if n.Name != l.Node {
				continue
			}
			out.add("ha_cluster_corosync_rings", "The status of each Corosync ring; 1 means healthy, 0 means faulty.", number(!faulty[k.Link]),
				"ring_id", k.Link, "node_id", nodeID(st, l.Node), "number", strconv.Itoa(i), "address", k.Address)
			if faulty[k.Link] {
				errors++
			}
		}
	}
	out.add("ha_cluster_corosync_ring_errors", "The total number of faulty corosync rings", float64(errors))
}

func nodeID(st *command.State, name string) string {
	if m := st.Member(name); m != nil {
		return strconv.Itoa(int(m.NodeID))
	}
	return ""
}

// judged are the metrics of the verdict.
func judged(out samples, l *api.Local, v *api.Verdict) {
	for _, state := range []string{api.Healthy, api.Warning, api.Recovering, api.Critical} {
		out.add("quorate_health", "The verdict of crm status: 1 for the state that the cluster is in.", number(v.Health == state), "state", state)
	}
	for _, severity := range []string{api.Info, api.Warning, api.Recovering, api.Critical} {
		count := 0.0
		for _, n := range v.Notices {
			count += number(n.Severity == severity)
		}
		out.add("quorate_notices", "Notices of crm status, by severity.", count, "severity", severity)
	}
	out.add("quorate_services_down", "Services that should run and do not.", float64(len(v.Down)))
	out.add("quorate_warnings", "Warnings of this node, and notices about what needs a person (crm cluster health).",
		float64(len(l.Warnings)+len(health.NeedsPerson(v))))
}

// own are the metrics that Pacemaker has no counterpart for.
func own(out samples, l *api.Local, st *command.State) {
	out.add("quorate_build_info", "Version of the daemon.", 1, "version", l.Version, "node", l.Node)
	out.add("quorate_leader", "Which node decides.", number(l.Leader != ""), "node", l.Leader)
	out.add("quorate_raft_term", "Term of the replicated log; it grows with each election.", float64(l.Term))
	out.add("quorate_raft_applied_index", "Newest entry that this node has applied.", float64(l.Applied))
	out.add("quorate_raft_commit_lag", "Entries that are committed and not applied here.", float64(l.Committed)-float64(l.Applied))
	out.add("quorate_pending_operations", "Operations that are under way in the cluster.", float64(len(st.Pending)))
	out.add("quorate_node_runs", "Operations that this node runs, with results that are not recorded yet.", float64(l.PendingRuns))
	out.add("quorate_deferred_actions", "What the cluster wants and does not begin yet.", float64(len(l.Deferred)))
	out.add("quorate_feature_level", "Feature level of the cluster.", float64(st.Feature))
	if h := l.Health; h != nil {
		out.add("quorate_certificate_days_left", "Days until this node's certificate ends.", time.Until(h.CertificateEnds).Hours()/24)
		out.add("quorate_disk_free_bytes", "Free space where the state lies.", float64(h.DiskFree))
	}
	for _, p := range l.Peers {
		for _, k := range p.Links {
			out.add("quorate_link_up", "Whether a peer is heard on a link.", number(k.State == "up" || k.State == "degraded"), "peer", p.Node, "link", k.Link)
			out.add("quorate_link_latency_seconds", "Round trip to a peer on a link.", k.Latency.Seconds(), "peer", p.Node, "link", k.Link)
			out.add("quorate_link_loss_ratio", "Lost heartbeats of a peer on a link.", k.Loss, "peer", p.Node, "link", k.Link)
			if k.MTU > 0 {
				out.add("quorate_link_mtu_bytes", "MTU of the way to a peer on a link, as the kernel knows it.", float64(k.MTU), "peer", p.Node, "link", k.Link)
			}
		}
	}
	done, failed := 0, 0
	for _, f := range st.Fencing {
		if f.OK {
			done++
		} else {
			failed++
		}
	}
	out.add("quorate_fencings", "Fencings in the history, by result.", float64(done), "result", "ok")
	out.add("quorate_fencings", "Fencings in the history, by result.", float64(failed), "result", "failed")
}

// timingNames are the metrics of what a node has timed, by kind.
var timingNames = map[string]struct{ name, help string }{
	api.TimingDecision:  {"quorate_decision_seconds", "Durations of decisions that this node made as leader."},
	api.TimingOperation: {"quorate_operation_seconds", "Durations of the operations that this node ran, by agent."},
	api.TimingFailover:  {"quorate_failover_seconds", "What the loss of a node took, by phase: detection, fencing, start and total, the last two for each service. Each node counts all."},
}

// figures are the histograms and queues of the node, since its process began.
func figures(out samples, f *api.Figures) {
	for _, t := range f.Timings {
		about, known := timingNames[t.Kind]
		if !known {
			continue
		}
		var names, values []string
		switch t.Kind {
		case api.TimingOperation:
			names, values = []string{"agent", "operation"}, []string{t.Agent, t.Operation}
		case api.TimingFailover:
			names, values = []string{"phase"}, []string{t.Phase}
		}
		buckets := map[float64]uint64{}
		for _, b := range t.Buckets {
			buckets[b.Most.Seconds()] = b.Count
		}
		out.send(prometheus.NewConstHistogram(prometheus.NewDesc(about.name, about.help, names, nil), t.Count, t.Sum.Seconds(), buckets, values...))
	}
	for queue, n := range f.Queues {
		out.add("quorate_queue_length", "What waits on this node: calls of alert agents, decisions to be written, inputs of the state machine.", float64(n), "queue", queue)
	}
}

func (s *Server) metrics(w http.ResponseWriter, r *http.Request) {
	reg := prometheus.NewRegistry()
	reg.MustRegister(&collector{Daemon: s.cfg.Daemon, ctx: r.Context()})
	promhttp.HandlerFor(reg, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}).ServeHTTP(w, r)
}

// WriteMetrics writes the metrics once, as text for the textfile collector of a node exporter.
func WriteMetrics(ctx context.Context, d Daemon, w io.Writer) error {
	reg := prometheus.NewRegistry()
	c := &collector{Daemon: d, ctx: ctx}
	reg.MustRegister(c)
	list, err := reg.Gather()
	if err != nil {
		return err
	}
	for _, f := range list {
		if _, err := expfmt.MetricFamilyToText(w, f); err != nil {
			return err
		}
	}
	return c.denied
}
