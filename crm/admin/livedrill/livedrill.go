// Package livedrill causes a real loss of nodes, a link, a disk or the quorum, takes it back, and measures how long the
// services were down. The daemons end the loss by themselves when its time is over, should this process be killed.
package livedrill

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/admin/failover"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// How long a live drill lasts where nobody says otherwise, and what follows it.
const (
	nodeTime            = 2 * time.Minute  // for lost nodes to be fenced; it ends when they are
	linkTime            = 15 * time.Second // without a link: several times what it takes to notice
	quorumTime          = time.Minute      // without quorum: services stop in that time
	restTime            = 5 * time.Minute  // for the cluster to come to rest
	interruptedRestTime = 20 * time.Second // the same after Ctrl-C
)

// Order says which loss is to be caused.
type Order struct {
	// Kind is "node", "site", "disk", "link" or "quorum".
	Kind     string
	Scenario drill.Scenario
	// Links are those that are cut. None means all.
	Links []string
	// Time bounds the loss. Zero means what is usual for the kind.
	Time time.Duration
}

// Drill is a loss that has passed all checks. Nothing happens until Run.
type Drill struct {
	Order
	// Cluster is the name of the cluster.
	Cluster string
	// Cut are the nodes that lose their links or their disk.
	Cut []string
	// Expected is what came of playing the scenario.
	Expected *drill.Result

	client *client.Client
	// lost are the nodes that the others have to fence.
	lost     []string
	progress func(text string)
	report   Report
}

// Prepare checks that the cluster can afford a loss now, and plays it. in and snap are the cluster as it was just read.
func Prepare(ctx context.Context, cl *client.Client, in policy.Input, snap *editor.Snapshot, o Order) (*Drill, error) {
	v, err := admin.Connect(cl).Read(ctx)
	if err != nil {
		return nil, err
	}
	d := &Drill{Order: o, Cluster: snap.State.ClusterName(), client: cl}
	if err := d.choose(snap.State, v.Local.Node, drill.LossesOf(in).Online); err != nil {
		return nil, err
	}
	// The right to fence is checked for all nodes before the first loses a link; that to the report would be only afterwards.
	if _, err := cl.Audits(ctx, audit.Query{Node: v.Local.Node, Newest: true}); err != nil {
		return nil, fmt.Errorf("nothing was done, because the report is made from the audit log, which the role auditor may read: %w", err)
	}
	if err := checkHealthy(v); err != nil {
		return nil, err
	}
	rest, err := drill.Settled(in)
	if err != nil {
		return nil, err
	}
	d.Expected, err = drill.PlayOn(rest, in, snap, v.Leader, d.Scenario)
	return d, err
}

// choose says who loses what, and refuses what would go beyond the scenario. here is the node that runs the drill.
func (d *Drill) choose(st *command.State, here string, online []string) error {
	sc := &d.Scenario
	switch d.Kind {
	case "node", "site", "disk":
		d.Cut, d.lost, d.Time = sc.Lost, sc.Lost, cmp.Or(d.Time, nodeTime)
		return checkLoss(st, here, sc)
	case "link":
		if len(sc.Lost) > 0 {
			return admin.Failf("no-drill", "no other link joins all nodes: %s would be lost with it", strings.Join(sc.Lost, ", ")).
				Next("crm drill node NODE --live loses a node")
		}
		d.Cut, d.Time = online, cmp.Or(d.Time, linkTime)
	case "quorum":
		d.Cut, d.Time = online, cmp.Or(d.Time, quorumTime)
		sc.Name = "Quorum is lost: no node hears another"
	default:
		return admin.Failf("bad-usage", "%q is none of node, site, disk, link, quorum", d.Kind)
	}
	return nil
}

// checkLoss refuses a loss of nodes from which the others would not recover.
func checkLoss(st *command.State, here string, sc *drill.Scenario) error {
	switch {
	case sc.NoQuorum:
		return admin.Failf("no-drill", "without %s the rest has no quorum, and all services would stop", strings.Join(sc.Lost, ", ")).
			Next("crm drill quorum --live is for that")
	case slices.Contains(sc.Lost, here):
		return admin.Failf("no-drill", "%s is this node, which would be fenced with the drill on it", here).Next("call it on a node that stays")
	case !options.Enabled(st.Document, time.Now(), "fencing-enabled"):
		return admin.Failf("no-fencing", "fencing is off: the services of a lost node would run twice").
			Next("crm configure property fencing-enabled=true, with a device")
	}
	for _, name := range sc.Lost {
		if st.Member(name) == nil {
			return admin.Failf("no-drill", "%s is no member, and --live cuts the links of members only", name).Next("crm node fence %s", name)
		}
		if !failover.CanFence(st, name) {
			return admin.Failf("no-fencing", "nothing can fence %s: its services would stay down", name).
				Next("crm configure primitive NAME stonith:AGENT ...")
		}
	}
	return nil
}

// checkHealthy refuses a cluster in which something is wrong already: then a loss may be one too many.
func checkHealthy(v *admin.View) error {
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
	return admin.Failf("no-drill", "the cluster is not healthy, so nothing was done: %s", admin.Some(wrong)).Next("fix that first: crm top says how")
}
