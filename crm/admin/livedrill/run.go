package livedrill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/editor"
)

// Run causes the loss and takes it back, also when ctx ends. progress is called with each step, in words for people.
func (d *Drill) Run(ctx context.Context, progress func(text string)) (*Report, error) {
	d.progress = progress
	d.report = Report{Cluster: d.Cluster, Scenario: d.Scenario.Name}
	if err := d.cause(ctx); err != nil {
		return nil, err
	}
	after, done := editor.TakingBack(ctx)
	defer done()
	return &d.report, d.measure(after)
}

// cause causes the loss, waits for what it is to show, and takes it back, whatever happens.
func (d *Drill) cause(ctx context.Context) error {
	reply, err := d.client.Drill(ctx, api.DrillRequest{Nodes: d.Cut, Links: d.Links, Time: d.Time, Disk: d.Kind == "disk"})
	if err != nil {
		return err
	}
	d.report.Begins = reply.Begins
	if d.Kind == "disk" {
		d.say("%s cannot write its log until it is restarted, or until %s", d.Cut[0], admin.Clock(reply.Begins.Add(d.Time)))
	} else {
		d.say("%s: links are pulled; Ctrl-C puts them back", strings.Join(d.Cut, ", "))
	}
	over, cancel := context.WithDeadline(ctx, reply.Begins.Add(d.Time))
	defer cancel()
	d.watch(over)
	d.report.Interrupted = ctx.Err() != nil
	after, done := editor.TakingBack(ctx)
	defer done()
	if d.Kind != "disk" {
		if _, err := d.client.Drill(after, api.DrillRequest{Nodes: d.Cut}); err != nil {
			d.problem("the links come back by themselves at %s: %v", admin.Clock(reply.Begins.Add(d.Time)), err)
		}
		d.say("links are back")
	}
	d.report.Ended = time.Now()
	if err := editor.WaitFor(ctx, d.client, restTime, nil); err != nil && !d.report.Interrupted {
		d.problem("the cluster has not come to rest: %v", err)
	}
	if d.report.Interrupted {
		_ = editor.WaitFor(after, d.client, interruptedRestTime, nil)
	}
	d.report.Rested = time.Since(reply.Begins).Milliseconds()
	return nil
}

func (d *Drill) say(format string, args ...any) {
	d.progress(fmt.Sprintf(format, args...))
}

func (d *Drill) problem(format string, args ...any) {
	d.report.Problems = append(d.report.Problems, fmt.Sprintf(format, args...))
}

// watch waits until lost nodes are fenced and their services are back, or else until the time is over.
func (d *Drill) watch(ctx context.Context) {
	err := admin.Poll(ctx, func() (bool, error) {
		l, err := d.client.Local(ctx)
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
		d.problem("not all were fenced within %v: %s", d.Time, strings.Join(d.lost, ", "))
	}
	if err == nil { // the links stay away until the services are back
		if err := editor.WaitFor(ctx, d.client, d.Time, nil); err != nil && ctx.Err() == nil {
			d.problem("%v", err)
		}
	}
}

// fencings notes which of the lost nodes were fenced.
func (d *Drill) fencings(ctx context.Context) {
	st, err := d.client.State(ctx, true)
	if err != nil {
		return // asked again
	}
	for _, f := range st.Fencing {
		if f.OK && f.Op != "on" && f.Ended >= d.report.Begins.UnixMilli() && slices.Contains(d.lost, f.Target) && !slices.Contains(d.gone(), f.Target) {
			d.report.Fenced = append(d.report.Fenced, Fencing{Node: f.Target, By: f.By, Device: f.Device, Milliseconds: f.Ended - d.report.Begins.UnixMilli()})
			d.say("%s was fenced", f.Target)
		}
	}
}

// gone are the nodes that were fenced. What runs on one that was only cut off runs on.
func (d *Drill) gone() (names []string) {
	for _, f := range d.report.Fenced {
		names = append(names, f.Node)
	}
	return names
}

// missed reports whether this node has noticed the loss.
func (d *Drill) missed(l *api.Local) bool {
	if d.Kind == "quorum" {
		return !l.Quorate
	}
	return slices.ContainsFunc(l.Peers, func(p api.Peer) bool {
		if len(d.Links) == 0 {
			return slices.Contains(d.lost, p.Node) && p.State != "reachable"
		}
		return slices.ContainsFunc(p.Links, func(k api.PeerLink) bool { return slices.Contains(d.Links, k.Link) && k.State == "dead" })
	})
}
