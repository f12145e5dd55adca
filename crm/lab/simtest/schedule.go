package simtest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// step is one fault of a schedule: what happens, when, and the seed of all that is drawn for it. So it is the same
// whichever other faults are left out.
type step struct {
	at    time.Duration // since the beginning of the faults
	fault *fault
	seed  uint64
}

// schedule draws the faults of a run. It depends on the seed, Faults, Long and Only, and not on Keep.
func (cfg *Config) schedule() (list []step) {
	rng := rand.New(rand.NewPCG(cfg.Seed, 0x5c))
	between := func(from, to time.Duration) time.Duration { return from + time.Duration(rng.Int64N(int64(to-from))) }
	choices := cfg.faultChoices()
	add := func(at time.Duration) {
		f := &choices[rng.IntN(len(choices))]
		for len(cfg.Only) > 0 && !slices.Contains(cfg.Only, f.name) {
			f = &choices[rng.IntN(len(choices))]
		}
		list = append(list, step{at, f, rng.Uint64()})
	}
	var storm time.Duration
	if cfg.Long > cfg.Faults {
		storm = between(0, cfg.Long-cfg.Faults)
		for at := between(0, longestCalm); at < cfg.Long; at += between(0, longestCalm) {
			add(at)
		}
	}
	for at := storm; at < storm+cfg.Faults; {
		add(at)
		if rng.IntN(100) < 20 {
			at += between(0, 300*time.Millisecond)
		} else {
			at += between(200*time.Millisecond, 6*time.Second)
		}
	}
	slices.SortStableFunc(list, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	return list
}

// Times of long runs.
const (
	longestCalm = 12 * time.Minute // between two faults
	// Clients are busy so long before and after each fault, and ask seldom otherwise: each write costs a decision.
	busyBefore, busyAfter = time.Second, 6 * time.Second
	// aftermath is how long after a fault something may be started, stopped or fenced for it.
	aftermath = 3 * time.Minute
)

// await runs until the next fault is due.
func (w *world) await(at time.Duration) bool {
	last := w.now
	if w.cfg.Long > 0 && at-last > busyAfter+busyBefore {
		w.run(last + busyAfter)
		w.lull = true
		if w.run(min(last+aftermath, at-busyBefore)) && w.now < at-busyBefore {
			w.untouched, w.checks.calm = true, true
			w.run(at - busyBefore)
		}
		w.lull, w.untouched, w.checks.calm = false, false, false
	}
	return w.run(max(w.now, at))
}

// faults carries the schedule out.
func (w *world) faults() {
	began := w.now
	for i, s := range w.cfg.schedule() {
		if w.cfg.Keep != nil && !slices.Contains(w.cfg.Keep, i) {
			continue
		}
		if !w.await(began + s.at) {
			return
		}
		w.hit(s.fault.name)
		w.steps = append(w.steps, i)
		rest := w.rng
		w.rng = rand.New(rand.NewPCG(s.seed, 0x5d))
		s.fault.begin(w)
		w.rng = rest
		w.topology()
	}
	w.await(began + max(w.cfg.Faults, w.cfg.Long))
}

// Shrink looks for a smaller set of faults with which a run that broke an invariant breaks the same one. It drops more and
// more single faults as long as that succeeds, and asks for tries runs at most. It returns the configuration, with Keep set,
// and its report.
func Shrink(cfg Config, report *Report, tries int, run func(Config) *Report) (Config, *Report) {
	broken, ok := report.Err.(*Violation)
	if !ok {
		return cfg, report
	}
	cfg.Keep = slices.Clone(report.Steps) // later ones never began
	if cfg.Keep == nil {
		cfg.Keep = []int{}
	}
	for size := (len(cfg.Keep) + 1) / 2; size > 0 && tries > 0; {
		smaller := false
		for from := 0; from < len(cfg.Keep) && tries > 0; {
			try := cfg
			try.Keep = slices.Delete(slices.Clone(cfg.Keep), from, min(from+size, len(cfg.Keep)))
			tries--
			if r := run(try); r.Err != nil && r.Err.(*Violation).Invariant == broken.Invariant {
				cfg, report, smaller = try, r, true
			} else {
				from += size
			}
		}
		if size > 1 {
			size = (size + 1) / 2
		} else if !smaller {
			break
		}
	}
	return cfg, report
}

// Steps tells the faults that a configuration keeps, one in a line.
func (cfg *Config) Steps() (lines []string) {
	for i, s := range cfg.schedule() {
		if cfg.Keep == nil || slices.Contains(cfg.Keep, i) {
			lines = append(lines, fmt.Sprintf("%3d  %8.3f s  %s", i, s.at.Seconds(), s.fault.name))
		}
	}
	return lines
}
