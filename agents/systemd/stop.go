package systemd

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// stopping is the stop of a unit with its parts. The end of the unit's job proves too little: a unit such as Debian's postgresql.service
// is only a handle, and is down long before the servers that are part of it; and a job is "done" also when systemd has given up on
// processes that do not end.
type stopping struct {
	m manager
	// ending says that systemd is stopping quorated. Units are to be stopped after it (stoppedByCluster), and it waits for them; so jobs
	// have to ignore dependencies, and what these would have done for the parts is done here.
	ending bool
	units  []stopped // in the order in which they stop
	seen   map[string]bool
}

// stopped is a unit to be stopped.
type stopped struct {
	name string
	main uint32 // its main process before the stop; 0 = none
}

// stop returns when nothing of the unit and its parts runs any more.
func stop(ctx context.Context, m manager, unit string, st unitState) error {
	s := stopping{m: m, ending: m.Ending(ctx), seen: map[string]bool{ownUnit: true, unit: true}}
	if err := s.collect(ctx, unit, st); err != nil {
		return err
	}
	if !s.ending {
		if err := job(ctx, m, "stop", unit, "replace"); err != nil {
			return err
		}
	}
	for _, u := range s.units {
		if err := s.finish(ctx, u); err != nil && !errors.Is(err, errNoUnit) {
			return err
		}
	}
	return nil
}

// collect lists a unit between its parts that start after it and the other ones.
func (s *stopping) collect(ctx context.Context, unit string, st unitState) error {
	parts := func(startLater bool) error {
		for _, part := range st.Parts {
			if s.seen[part] || slices.Contains(st.Before, part) != startLater {
				continue
			}
			s.seen[part] = true
			its, err := s.m.State(ctx, part)
			if err == nil {
				err = s.collect(ctx, part, its)
			}
			if err != nil && !errors.Is(err, errNoUnit) {
				return err
			}
		}
		return nil
	}
	if err := parts(true); err != nil {
		return err
	}
	p, err := s.m.Processes(ctx, unit)
	if err != nil {
		return err
	}
	s.units = append(s.units, stopped{unit, p.Main})
	return parts(false)
}

// finish waits for the end of one unit.
func (s *stopping) finish(ctx context.Context, u stopped) error {
	for ask := s.ending; ; ask = false {
		st, err := s.m.State(ctx, u.name)
		if err != nil {
			return err
		}
		why := fmt.Errorf("unit %s is %s", u.name, st.Active)
		switch {
		case ask && (!st.idle() || st.HasJob):
			if err := job(ctx, s.m, "stop", u.name, "ignore-dependencies"); err != nil {
				return err
			}
			continue
		case st.idle():
			left, err := leftOver(ctx, s.m, u.name, u.main)
			if err != nil || left == "" {
				return err
			}
			why = errors.New(left)
		case !st.HasJob && st.Active != "deactivating":
			return nil // started again since, as a socket does with its service: no waiting would end that
		}
		if !pause(ctx) {
			return why
		}
	}
}

// leftOver names the processes of an idle unit that should have ended; "" = there are none. Where the unit says that children
// are spared, as that of sshd does, only its former main process counts.
func leftOver(ctx context.Context, m manager, unit string, main uint32) (string, error) {
	p, err := m.Processes(ctx, unit)
	if p.Spared {
		p.All = slices.DeleteFunc(slices.Clone(p.All), func(pid uint32) bool { return pid != main })
	}
	if err != nil || len(p.All) == 0 {
		return "", err
	}
	return fmt.Sprintf("systemd has given up on unit %s, but its processes %v still run", unit, p.All), nil
}
