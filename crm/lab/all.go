package lab

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/base/version"
)

// AllConfig says what RunAll runs. Nodes and Seed of RunConfig do not count.
type AllConfig struct {
	RunConfig
	Sizes   []int  // machines of the clusters
	Seeds   int    // of each case and size
	Skip    int    // how many of the first seeds are left out, for labs side by side
	Results string // folder for what came of each run, and for the report
}

// outcome is a line of the file of results: a run with what it ran with, so that one with other settings does not count as done.
type outcome struct {
	Timing string        `json:"timing"`
	Hold   time.Duration `json:"hold"`
	result
}

func (o *outcome) key() string {
	return fmt.Sprintf("%s %d %d %s %v", o.Case, o.Nodes, o.Seed, o.Timing, o.Hold)
}

// RunAll runs every case with every size of cluster and every seed, and writes a report. What an earlier call with the same version has
// done is not done again, so it can be stopped at any time. It is to be called inside the lab's own namespaces (Isolated).
func RunAll(ctx context.Context, cfg AllConfig) error {
	if err := cfg.validate(); err != nil {
		return err
	}
	todo, err := cfg.plan()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(cfg.Results, 0o755); err != nil {
		return err
	}
	base := filepath.Join(cfg.Results, "lab-"+version.Version)
	done, err := readOutcomes(base + ".jsonl")
	if err != nil {
		return err
	}
	known := map[string]bool{}
	for i := range done {
		known[done[i].key()] = true
	}
	for i, next := range todo {
		o := outcome{Timing: cfg.Profile, Hold: cfg.Hold, result: result{Case: next.cs.name, Nodes: next.nodes, Seed: next.seed}}
		if known[o.key()] {
			continue
		}
		fmt.Fprintf(cfg.Out, "%d of %d: %d machines, seed %d\n", i+1, len(todo), next.nodes, next.seed)
		run := cfg.RunConfig
		run.Nodes, run.Seed, run.Full = next.nodes, next.seed, true
		o.result = repeatCase(ctx, run, next.cs)
		if ctx.Err() != nil {
			fmt.Fprintln(cfg.Out, "stopped: the same command goes on here")
			return ctx.Err()
		}
		done = append(done, o)
		if err := errors.Join(appendOutcome(base+".jsonl", &o), os.WriteFile(base+".md", []byte(summary(done)), 0o644)); err != nil {
			return err
		}
	}
	fmt.Fprintf(cfg.Out, "report: %s.md\n", base)
	if failed := slices.DeleteFunc(slices.Clone(done), func(o outcome) bool { return o.Err == "" }); len(failed) > 0 {
		return fmt.Errorf("%d of %d runs failed", len(failed), len(done))
	}
	return nil
}

// planned is a run to come.
type planned struct {
	cs    labCase
	nodes int
	seed  uint64
}

// plan lists the runs: all cases with the first seed, then with the next one. A case that means something for one size only has that.
func (cfg *AllConfig) plan() (out []planned, err error) {
	if cfg.Seeds < 1 || len(cfg.Sizes) == 0 {
		return nil, fmt.Errorf("%d seeds and %d sizes of clusters: want at least one of each", cfg.Seeds, len(cfg.Sizes))
	}
	if cfg.Skip < 0 {
		return nil, errors.New("seeds begin at 1")
	}
	for _, n := range cfg.Sizes {
		if n < 2 || n > 7 {
			return nil, fmt.Errorf("a cluster of %d machines: want 2 to 7", n)
		}
	}
	for _, name := range cfg.Cases {
		if !slices.ContainsFunc(labCases, func(c labCase) bool { return c.name == name }) {
			return nil, fmt.Errorf("no case %q", name)
		}
	}
	for seed := cfg.Skip; seed < cfg.Skip+cfg.Seeds; seed++ {
		for _, cs := range labCases {
			if len(cfg.Cases) > 0 && !slices.Contains(cfg.Cases, cs.name) {
				continue
			}
			sizes := cfg.Sizes
			if cs.nodes != 0 {
				sizes = []int{cs.nodes}
			}
			for _, n := range sizes {
				if cs.fits(n) {
					out = append(out, planned{cs, n, uint64(seed + 1)})
				}
			}
		}
	}
	return out, nil
}

func readOutcomes(name string) (list []outcome, err error) {
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var o outcome
		if json.Unmarshal(lines.Bytes(), &o) == nil { // the last line may have been torn; its run is made again
			list = append(list, o)
		}
	}
	return list, lines.Err()
}

func appendOutcome(name string, o *outcome) error {
	line, err := json.Marshal(o)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(append(line, '\n'))
	return errors.Join(err, f.Close())
}

// summary is what came of the runs, for people: each case with its figures over all seeds, what failed, and the figures by which versions are
// compared.
func summary(list []outcome) string {
	type row struct {
		name          string
		nodes         int
		seeds, passed int
		skipped       string
		figures       []string // in their first order
		values        map[string][]float64
		units         map[string]string
	}
	var rows []*row
	var took time.Duration
	var loss, gap []float64
	needless := 0
	var failures strings.Builder
	for i := range list {
		o := &list[i]
		at := slices.IndexFunc(rows, func(r *row) bool { return r.name == o.Case && r.nodes == o.Nodes })
		if at < 0 {
			at = len(rows)
			rows = append(rows, &row{name: o.Case, nodes: o.Nodes, values: map[string][]float64{}, units: map[string]string{}})
		}
		r := rows[at]
		if r.skipped = o.Skipped; o.Skipped != "" {
			continue
		}
		r.seeds++
		took += o.Took
		if o.Err != "" {
			fmt.Fprintf(&failures, "- %s, %d machines, seed %d: %s\n", o.Case, o.Nodes, o.Seed, strings.ReplaceAll(o.Err, "\n", "; "))
			needless += strings.Count(o.Err, "I20: ")
			continue
		}
		r.passed++
		for _, f := range o.Figures {
			if r.values[f.Name] == nil {
				r.figures = append(r.figures, f.Name)
			}
			r.values[f.Name], r.units[f.Name] = append(r.values[f.Name], f.Value), f.Unit
			switch {
			case o.Case == "member-power-off" && f.Name == "recovered":
				loss = append(loss, f.Value)
			case o.Case == "leader-power-off" && f.Name == writeGap:
				gap = append(gap, f.Value)
			}
		}
	}
	slices.SortStableFunc(rows, func(a, b *row) int { return cmp.Compare(a.nodes, b.nodes) })
	var b strings.Builder
	fmt.Fprintf(&b, "# Live lab, version %s\n\n%d runs in %v on %d cores. Figures are median / worst.\n\n", version.Version, len(list), took.Round(time.Second), runtime.NumCPU())
	fmt.Fprintf(&b, "| to compare | median / worst |\n|---|---|\n| services of a lost machine active elsewhere, s | %s |\n| longest pause of writes after the loss of the leader, s | %s |\n| needless fencings in 100 hours | %.3g |\n\n",
		spread(loss), spread(gap), float64(needless)*100/max(took.Hours(), 1e-9))
	fmt.Fprintf(&b, "| machines | case | passed | figures |\n|---|---|---|---|\n")
	for _, r := range rows {
		var figures []string
		for _, name := range r.figures {
			figures = append(figures, strings.TrimSpace(fmt.Sprintf("%s %s %s", name, spread(r.values[name]), r.units[name])))
		}
		passed := fmt.Sprintf("%d of %d", r.passed, r.seeds)
		if r.skipped != "" {
			passed = "skipped: " + r.skipped
		}
		fmt.Fprintf(&b, "| %d | %s | %s | %s |\n", r.nodes, r.name, passed, strings.Join(figures, "; "))
	}
	if failures.Len() > 0 {
		fmt.Fprintf(&b, "\n## Failed\n\n%s", failures.String())
	}
	return b.String()
}

// spread is the median and the worst of some values.
func spread(values []float64) string {
	if len(values) == 0 {
		return "-"
	}
	sorted := slices.Sorted(slices.Values(values))
	return fmt.Sprintf("%.3g / %.3g", sorted[len(sorted)/2], sorted[len(sorted)-1])
}
