package daemon

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/crm/admin/fencecheck"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// fenceTestLook is how often the leader looks whether a test of the fence devices is due.
const fenceTestLook = 5 * time.Second

// testFencing does what "crm fence test" does, by the cluster's schedule and while this node leads, until ctx ends.
func (d *instance) testFencing(ctx context.Context) {
	// A test must fail twice in a row: a node may just have been leaving, or a device busy with its monitor.
	for failed := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(fenceTestLook):
		}
		s, err := d.loop.State(ctx, false)
		if err != nil || d.leaderName(s) != d.name {
			failed = false
			continue
		}
		switch schedule := fencecheck.ScheduleOf(s.Document); {
		case schedule.Interval == 0:
			d.recordFenceTest(ctx, fencecheck.Forget(s.Document))
		case schedule.Due(time.Now()):
			whole, failure := d.askDevices(ctx, s)
			if whole && (failure == nil || failed) {
				d.recordFenceTest(ctx, fencecheck.Record(s.Document, d.name, time.Now(), failure))
			}
			if failed = whole && failure != nil; failed {
				d.log.Warn("test of the fence devices", "error", failure)
			}
		}
	}
}

// askDevices makes one test. It is not whole when it gave way to a fencing or to another leader, or when nodes came or went.
func (d *instance) askDevices(ctx context.Context, s *command.State) (whole bool, failure error) {
	var gaveWay atomic.Bool
	check := fencecheck.Run(s, nil, func(device, node, operation string) fencecheck.Answer {
		if now, err := d.loop.State(ctx, true); err != nil || fencecheck.Needed(now) || now.Term != s.Term {
			gaveWay.Store(true)
			return fencecheck.Answer{Node: node}
		}
		reply, err := d.manualOps.run(ctx, api.RunRequest{Resource: device, Operation: operation, Node: node}, "cluster")
		return fencecheck.AnswerOf(node, &reply, err)
	})
	// A node that dies is no fault of a device.
	now, err := d.loop.State(ctx, true)
	return err == nil && !gaveWay.Load() && fencecheck.Conclusive(s, now), check.Err()
}

// recordFenceTest tells the cluster. What it does not take is still due at the next look.
func (d *instance) recordFenceTest(ctx context.Context, list []command.Attribute) {
	if len(list) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	if _, out, err := d.loop.Propose(ctx, &command.Entry{Kind: command.KindAttributes, Actor: "cluster", Time: time.Now().UnixMilli(), Attributes: list}); err != nil || out.Err != nil {
		d.log.Warn("the test of the fence devices is not recorded", "error", err, "refusal", out.Err)
	}
}
