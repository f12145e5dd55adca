package tiebreaker

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
)

const (
	// probeEvery is how often a node probes the tie-breaker and asks for the state of its shared disks.
	probeEvery = 10 * time.Second
	// retryAfter is when a probe that has failed for the first time is repeated. Only the second failure is reported.
	retryAfter = time.Second
)

// findings are the values that the attributes of this node should have.
type findings struct {
	of         *tiebreak.Settings
	tieBreaker string
	disks      string
	failed     bool // the last probe
}

// Run reports whether this node reaches the tie-breaker and its shared disks, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	var found findings
	var due, quiet time.Time
	for {
		st, err := s.Log.State(ctx, false)
		if err != nil {
			return
		}
		if changed := !st.TieBreaker.Equal(found.of); changed || !time.Now().Before(due) {
			if changed {
				found = findings{of: st.TieBreaker, disks: found.disks}
			}
			due = time.Now().Add(s.look(ctx, st, &found))
		}
		// A cluster that refuses the report must not get it again with each entry.
		if !time.Now().Before(quiet) && !s.report(ctx, st, &found) {
			quiet = time.Now().Add(retryAfter)
		}
		wait, cancel := ctx, context.CancelFunc(func() {})
		if st.TieBreaker != nil || s.WatchesDisks {
			wait, cancel = context.WithDeadline(ctx, due)
		}
		_, err = s.Log.Wait(wait, st.Index)
		cancel()
		if err != nil && !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return
		}
	}
}

// look probes, and returns when to do it again.
func (s *Service) look(ctx context.Context, st *command.State, found *findings) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, tiebreak.Timeout)
	defer cancel()
	if s.WatchesDisks {
		// A runner that hangs has a report of its own.
		if text, err := (&runnerDisks{runner: s.Runner}).ask(ctx, diskTrouble, tiebreak.Key{}, ""); err == nil {
			found.disks = agents.CleanLine(text, maxProblem)
		}
	}
	if st.TieBreaker == nil {
		return probeEvery
	}
	store, err := s.open(ctx, st, st.TieBreaker)
	if err == nil {
		err = store.Probe(ctx, st.ClusterID)
	}
	if err == nil {
		if found.tieBreaker != "" && found.tieBreaker != command.ReachOK {
			s.Logger.Info("the tie-breaker works again")
		}
		found.tieBreaker, found.failed = command.ReachOK, false
		return probeEvery
	}
	if !found.failed {
		found.failed = true
		return retryAfter
	}
	reach := command.ReachNone
	if _, is := errors.AsType[tiebreak.DegradedError](err); is {
		reach = command.ReachDegraded
	}
	// The words of an error may differ each time, as by a port in them. The first ones stand while the trouble lasts.
	if !strings.HasPrefix(found.tieBreaker, reach) {
		found.tieBreaker = reach + ": " + describe(err)
		s.Logger.Warn("the tie-breaker does not work as configured", "reach", reach, "error", describe(err))
	}
	return probeEvery
}

// report proposes the attributes that differ from the findings. It reports whether the cluster has them now.
func (s *Service) report(ctx context.Context, st *command.State, found *findings) bool {
	if m := st.Member(s.Node); m == nil || !m.Online {
		return true
	}
	var list []command.Attribute
	for _, a := range [...]command.Attribute{{Name: command.TieBreakerAttribute, Value: found.tieBreaker}, {Name: command.SharedDiskAttribute, Value: found.disks}} {
		if st.Reported(s.Node, a.Name) != a.Value {
			a.Node, a.Delete = s.Node, a.Value == ""
			list = append(list, a)
		}
	}
	if len(list) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, tiebreak.Timeout)
	defer cancel()
	_, out, err := s.Log.Propose(ctx, &command.Entry{Kind: command.KindAttributes, Actor: "cluster", Time: time.Now().UnixMilli(), Attributes: list})
	if err = cmp.Or(err, out.Err); err != nil {
		s.Logger.Debug("report the state of the tie-breaker and the shared disks", "error", err)
	}
	return err == nil
}
