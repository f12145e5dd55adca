package lab

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/lab/twin"
)

const (
	// restLimit is how long a cluster may take to come to rest after a step.
	restLimit = 90 * time.Second
	// quietTime is how long no agent must have been called, routine monitors aside. It exceeds their intervals.
	quietTime = 1500 * time.Millisecond
	// noQuorumTime is how long a cluster is watched that has lost its quorum, as it has no leader that could say that it is idle.
	noQuorumTime = 8 * time.Second
	// rebootLimit is how long a node that was switched off may wait for the "on" of its reboot.
	rebootLimit = 30 * time.Second
	lookEvery   = 200 * time.Millisecond
)

var errRestless = errors.New("no rest")

// awaitRest waits until agents are not called any more and the stack's own tools say that all is done. It notes the
// monitors that run then, and the status.
func (p *player) awaitRest(ctx context.Context, outcome *twin.Outcome) error {
	var why error
	quorumLost := false // the tools have said so
	for began := p.waited; p.waited-began < restLimit; {
		log, err := p.agentLog(0)
		if err != nil {
			return err
		}
		if strings.Contains(log, " hang\n") && p.agentHangs() {
			why = errors.New("an agent hangs")
			if err := p.pause(ctx); err != nil {
				return err
			}
			continue
		}
		quiet := quietTime
		if quorumLost {
			quiet = noQuorumTime
		}
		monitors, err := p.watch(ctx, len(log), quiet)
		if errors.Is(err, errRestless) {
			why = errors.New("agents are called again and again")
			continue
		} else if err != nil {
			return err
		}
		var status *twin.Status
		if status, why = p.idle(); why != nil {
			continue
		}
		if !status.Quorate && !quorumLost {
			quorumLost, why = true, errors.New("the quorum has just been lost")
			continue
		}
		// A monitor may have been cancelled before the cluster became idle.
		if why = p.awaitMonitors(ctx, monitors); why != nil {
			continue
		}
		since, err := p.agentLog(len(log))
		if err != nil {
			return err
		}
		if _, calls := p.ticks(since); calls == 0 {
			outcome.Monitors, outcome.Status, outcome.Quorate = monitors, status.Facts, status.Quorate
			return nil
		}
		why = errors.New("agents are called although the cluster says that it is idle")
	}
	return fmt.Errorf("%w: %w", errRestless, why)
}

// agentHangs reports whether an operation that was made to hang still does. A cluster says that it is idle until a
// recurring monitor times out.
func (p *player) agentHangs() bool {
	return slices.ContainsFunc(p.up(), func(m *machine) bool {
		h, err := m.powered()
		return err == nil && slices.ContainsFunc(h.processes(), func(x process) bool { return slices.Equal(x.args, []string{"sleep", "600"}) })
	})
}

// watch follows the agents' log from a place on, and returns errRestless as soon as it has a call. Otherwise it returns
// the recurring monitors once each has run twice, so that none is missed on a computer that stalls.
func (p *player) watch(ctx context.Context, from int, quiet time.Duration) ([]string, error) {
	for began := p.waited; ; {
		if err := p.pause(ctx); err != nil {
			return nil, err
		}
		log, err := p.agentLog(from)
		if err != nil {
			return nil, err
		}
		ticks, calls := p.ticks(log)
		unfinished := slices.Contains(slices.Collect(maps.Values(ticks)), 1)
		switch took := p.waited - began; {
		case calls > 0 || unfinished && took > 3*quiet:
			return nil, errRestless
		case took > quiet && !unfinished:
			return slices.Sorted(maps.Keys(ticks)), nil
		}
	}
}

// ticks is twin.Ticks for a cluster that is to come to rest. Without quorum Quorate repeats some probes for ever, so they
// do not count then. They are recorded and compared like all calls.
func (p *player) ticks(log string) (ticks map[string]int, calls int) {
	if !p.expectsQuorum() {
		log = twin.WithoutProbes(log)
	}
	return twin.Ticks(log)
}

// awaitMonitors waits until each of the monitors has run once more.
func (p *player) awaitMonitors(ctx context.Context, monitors []string) error {
	before, err := p.agentLog(0)
	for began := p.waited; err == nil; err = p.pause(ctx) {
		log, err := p.agentLog(len(before))
		if err != nil {
			return err
		}
		ticks, _ := twin.Ticks(log)
		missing := slices.IndexFunc(monitors, func(monitor string) bool { return ticks[monitor] == 0 })
		if missing < 0 {
			return nil
		}
		if p.waited-began > 3*quietTime {
			return fmt.Errorf("%s has ended", monitors[missing])
		}
	}
	return err
}

// agentLog returns the whole lines of the agents' log from a place on.
func (p *player) agentLog(from int) (string, error) {
	data, err := os.ReadFile(filepath.Join(p.dir, "calls", "log"))
	if err != nil {
		return "", err
	}
	log := string(data[from:])
	return log[:strings.LastIndexByte(log, '\n')+1], nil
}

func (p *player) expectsQuorum() bool {
	up := len(slices.DeleteFunc(p.up(), func(m *machine) bool { return m.remote }))
	members := len(p.members())
	return 2*up > members || up == 1 && members == 2
}

// idle returns the status if the cluster has taken note of all that has happened to its machines and has nothing to do.
func (p *player) idle() (*twin.Status, error) {
	if since := p.offSince.Load(); since != nil && time.Since(*since) < rebootLimit {
		return nil, errors.New("a fenced node has not been switched on yet")
	}
	out, err := p.shell("crm_mon --output-as=xml --inactive --exclude=fencing 2>/dev/null")
	if err != nil {
		return nil, err
	}
	status, err := twin.ReadStatus(out)
	switch {
	case err != nil:
		return nil, err
	case status.Quorate != p.expectsQuorum():
		return nil, fmt.Errorf("quorum is %v", status.Quorate)
	case !status.Quorate:
		return status, nil
	}
	for _, m := range p.nodes {
		want := "offline"
		if slices.Contains(p.up(), m) {
			want = "online"
		}
		// A remote node is not known until the first step has configured its connection.
		if got, known := status.Nodes[m.name]; got != want && (known || !m.remote) {
			return nil, fmt.Errorf("%s is %s", m.name, got)
		}
	}
	leader := p.node(status.Leader)
	if leader == nil {
		return nil, fmt.Errorf("the leader is %q", status.Leader)
	}
	out, err = p.shellOn(leader, "timeout 10 crmadmin --timeout 5000 --status "+status.Leader)
	if err == nil && !strings.Contains(out, "S_IDLE") {
		err = errors.New(strings.TrimSpace(out))
	}
	return status, err
}

// pause waits until the next look is due, or ctx ends.
func (p *player) pause(ctx context.Context) error {
	p.waited += lookEvery
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(lookEvery):
		return nil
	}
}
