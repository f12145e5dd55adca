package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// RunConfig says what to run.
type RunConfig struct {
	Bin     string   // folder with quorated and quorate-lab
	Dir     string   // folder on a real disk for the state of the machines; "" = /var/tmp
	Nodes   int      // machines of a cluster; 0 = 3
	Profile string   // timing profile; "" = default
	Seed    uint64   // of the switch
	Cases   []string // names; none = the short set
	// Hold is how long a fault lasts that a cluster must ride out; 0 = 15 s.
	Hold time.Duration
	Full bool // the resources of fullSet instead of four
	Keep bool // keep the folders of cases that went well too
	Out  io.Writer
}

func (cfg *RunConfig) validate() error {
	if cfg.Nodes == 0 {
		cfg.Nodes = 3
	}
	if cfg.Nodes < 2 || cfg.Nodes > 7 {
		return fmt.Errorf("a cluster of %d machines: want 2 to 7", cfg.Nodes)
	}
	if cfg.Profile == "" {
		cfg.Profile = "default"
	}
	if _, ok := profiles[cfg.Profile]; !ok {
		return fmt.Errorf("timing profile %q: want %s", cfg.Profile, strings.Join(keys(profiles), " or "))
	}
	if cfg.Dir == "" {
		cfg.Dir = "/var/tmp"
	}
	if cfg.Hold == 0 {
		cfg.Hold = 15 * time.Second
	}
	if cfg.Hold < 0 || cfg.Hold > time.Hour {
		return fmt.Errorf("faults that last %v: want at most an hour", cfg.Hold)
	}
	for _, name := range []string{"quorated", "quorate-lab", "crm"} {
		if _, err := os.Stat(filepath.Join(cfg.Bin, name)); err != nil {
			return fmt.Errorf("%w: build it first (make build)", err)
		}
	}
	var st unix.Statfs_t
	if err := unix.Statfs(cfg.Dir, &st); err != nil {
		return fmt.Errorf("%s: %w", cfg.Dir, err)
	}
	if st.Type == unix.TMPFS_MAGIC {
		return fmt.Errorf("%s is in memory: the lab wants a folder on a disk, where syncing takes its time", cfg.Dir)
	}
	return nil
}

// caseLimit is how long one case may take without the time that its faults last.
const caseLimit = 3 * time.Minute

// repeats is how often a case is run again because the lab itself was held up.
const repeats = 5

// trial is one run of a case.
type trial struct {
	*cluster
	ctx      context.Context
	hold     time.Duration // how long a fault lasts that the cluster must ride out
	clients  *clients
	evidence Evidence
	notes    []string
	figures  []Figure
	equipped int // descriptors that a daemon needs for what the case has given it
}

// Figure is what a run of a case has measured.
type Figure struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Unit  string  `json:"unit,omitempty"`
}

func (t *trial) note(format string, args ...any) {
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

// figure notes a figure. Of one that is taken several times the worst counts, which is the largest.
func (t *trial) figure(name string, value float64, unit string) {
	for i := range t.figures {
		if f := &t.figures[i]; f.Name == name {
			f.Value = max(f.Value, value)
			return
		}
	}
	t.figures = append(t.figures, Figure{name, value, unit})
}

// errLate says that the lab itself was held up, so that the run says nothing.
var errLate = errors.New("the lab's own ticker was held up")

// Run runs cases and says how they went. It is to be called inside the lab's own namespaces (Isolated).
func Run(ctx context.Context, cfg RunConfig) error {
	if err := cfg.validate(); err != nil {
		return err
	}
	list, err := pickCases(cfg.Cases, cfg.Nodes)
	if err != nil {
		return err
	}
	failed, repeated := 0, 0
	for _, cs := range list {
		r := repeatCase(ctx, cfg, cs)
		repeated += r.Repeated
		if r.Err != "" {
			failed++
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	fmt.Fprintf(cfg.Out, "%d cases, %d failed, %d runs repeated because the lab was held up (%d nodes, timing %s)\n", len(list), failed, repeated, cfg.Nodes, cfg.Profile)
	if failed > 0 {
		return fmt.Errorf("%d of %d cases failed", failed, len(list))
	}
	return nil
}

// result is how a case went.
type result struct {
	Case     string        `json:"case"`
	Nodes    int           `json:"nodes"`
	Seed     uint64        `json:"seed"`
	Err      string        `json:"error,omitempty"`
	Skipped  string        `json:"skipped,omitempty"` // why it did not run
	Took     time.Duration `json:"took"`
	Repeated int           `json:"repeated,omitempty"` // runs that say nothing, because the lab itself was held up
	Figures  []Figure      `json:"figures,omitempty"`
}

// repeatCase runs a case until the lab was not held up, and says how it went.
func repeatCase(ctx context.Context, cfg RunConfig, cs labCase) result {
	r := result{Case: cs.name, Nodes: cfg.Nodes, Seed: cfg.Seed}
	if cs.needs != "" {
		if _, err := exec.LookPath(cs.needs); err != nil {
			r.Skipped = cs.needs + " is not installed"
		}
	}
	if _, err := os.Stat(clockDaemon(cfg.Bin)); cs.clocks && err != nil {
		r.Skipped = "the daemon with a clock that can be set is not built (.ci/clock)"
	}
	if r.Skipped != "" {
		fmt.Fprintf(cfg.Out, "skip  %-18s         %s\n", cs.name, r.Skipped)
		return r
	}
	for {
		began := time.Now()
		t, dir, err := runCase(ctx, cfg, cs)
		r.Took = time.Since(began).Round(100 * time.Millisecond)
		switch {
		case errors.Is(err, errLate) && r.Repeated < repeats:
			r.Repeated++
			fmt.Fprintf(cfg.Out, "again %-18s %6v  %v\n", cs.name, r.Took, err)
			os.RemoveAll(dir)
			continue
		case err != nil:
			r.Err = err.Error()
			fmt.Fprintf(cfg.Out, "FAIL  %-18s %6v  seed %d, kept in %s\n", cs.name, r.Took, cfg.Seed, dir)
			for _, line := range strings.Split(r.Err, "\n") {
				fmt.Fprintf(cfg.Out, "      %s\n", line)
			}
			return r
		}
		r.Figures = t.figures
		var notes []string
		for _, f := range t.figures {
			notes = append(notes, strings.TrimSpace(fmt.Sprintf("%s %.4g %s", f.Name, f.Value, f.Unit)))
		}
		fmt.Fprintf(cfg.Out, "ok    %-18s %6v  %s\n", cs.name, r.Took, strings.Join(append(notes, t.notes...), "; "))
		if !cfg.Keep {
			os.RemoveAll(dir)
		}
		return r
	}
}

// runCase makes a cluster, runs the case and checks the invariants.
func runCase(ctx context.Context, cfg RunConfig, cs labCase) (t *trial, dir string, err error) {
	ctx, cancel := context.WithTimeout(ctx, caseLimit+cfg.Hold+leakWait)
	defer cancel()
	dir, err = os.MkdirTemp(cfg.Dir, "quorate-lab-")
	if err != nil {
		return nil, "", err
	}
	prof := profiles[cfg.Profile]
	def := oracles(cfg.Nodes, 4, prof.name)
	if cfg.Full {
		def = fullSet(cfg.Nodes, prof.name)
	}
	late := watchTicker(ctx)
	c, err := newCluster(ctx, clusterConfig{nodes: cfg.Nodes, bin: cfg.Bin, dir: dir, profile: prof, seed: cfg.Seed, def: def})
	if err != nil {
		return nil, dir, err
	}
	t = &trial{cluster: c, ctx: ctx, hold: cfg.Hold}
	if cs.clocks {
		err = t.ownClocks()
	}
	if cs.disks {
		for _, m := range c.nodes {
			err = errors.Join(err, c.mountDisk(m))
		}
	}
	if err == nil {
		err = t.run(cs)
	}
	c.Close()
	if err == nil && !cs.another {
		err = t.check()
	}
	if worst := late(); worst > prof.late && cs.timed {
		err = errors.Join(fmt.Errorf("%w: %v late", errLate, worst.Round(time.Millisecond)), err)
	}
	if err != nil {
		os.WriteFile(filepath.Join(dir, "failure"), []byte(err.Error()+"\n"), 0o600)
		if history, err := json.MarshalIndent(t.evidence.Ops, "", " "); err == nil {
			os.WriteFile(filepath.Join(dir, "history.json"), history, 0o600)
		}
	}
	return t, dir, err
}

// run carries out a case: a formed cluster with all resources up, clients, the case, the end of the clients,
// rest, and the collection of the evidence.
func (t *trial) run(cs labCase) error {
	if err := t.form(t.ctx); err != nil {
		return err
	}
	if err := t.waitHeld(10*time.Second, nil); err != nil {
		return err
	}
	if err := t.waitAll(10 * time.Second); err != nil {
		return err
	}
	if err := t.noFencing(); err != nil {
		return err
	}
	if cs.another {
		return cs.run(t)
	}
	base, err := t.baseHolding()
	if err != nil {
		return err
	}
	watch := t.watch()
	t.clients = startClients(t.ctx, t.cluster)
	caseErr := cs.run(t)
	if caseErr == nil { // a case may be over before the clients have asked much
		caseErr = t.poll(t.ctx, 10*time.Second, "answers to clients", t.clients.enough)
	}
	t.evidence.Ops = t.clients.end()
	if caseErr == nil {
		t.evidence.Rest, caseErr = t.rest(t.ctx, convergence)
	}
	t.evidence.Sightings = watch()
	if caseErr == nil {
		caseErr = errors.Join(t.final(), t.sound(), t.noLeaks(base))
	}
	if t.evidence.Records, err = readLedger(t.ledger()); err != nil {
		return errors.Join(caseErr, err)
	}
	if t.evidence.Runs, err = t.audits(); err != nil {
		return errors.Join(caseErr, err)
	}
	t.evidence.End = mono()
	t.evidence.StartLimit, t.evidence.StopLimit = t.profile.start, t.profile.stop
	if caseErr != nil {
		// What does not hold says more than that the case did not get on.
		var broken []error
		for _, v := range Check(&t.evidence) {
			broken = append(broken, errors.New(v.String()))
		}
		return errors.Join(append([]error{caseErr}, broken...)...)
	}
	writes, reads, unknown := t.clients.count()
	t.figure(writeGap, longestGap(t.evidence.Ops).Seconds(), "s")
	t.note("%d writes, %d reads, %d requests of unknown outcome", writes, reads, unknown)
	return nil
}

// writeGap is the figure of how long no client could write at worst.
const writeGap = "writes paused"

// longestGap is the longest time without an acknowledged write, from the first request on: a fault may come before any answer.
func longestGap(ops []ClientOp) time.Duration {
	ends := []int64{1<<63 - 1}
	for _, op := range ops {
		ends[0] = min(ends[0], op.Call)
		if op.Write && op.Outcome == OutcomeOK {
			ends = append(ends, op.Return)
		}
	}
	slices.Sort(ends)
	var longest int64
	for i := 1; i < len(ends); i++ {
		longest = max(longest, ends[i]-ends[i-1])
	}
	return time.Duration(longest)
}

// convergence is how long a cluster may take to come to rest after everything is well again.
const convergence = 15 * time.Second

// sound checks what the daemons have left: no panic in their logs, and a whole chain of audit records.
func (t *trial) sound() error {
	for _, m := range t.nodes {
		data, err := os.ReadFile(filepath.Join(t.dir, m.name+".log"))
		if err != nil {
			return err
		}
		for _, bad := range []string{"\npanic: ", "\nfatal error: "} {
			if at := bytes.Index(data, []byte(bad)); at >= 0 {
				return fmt.Errorf("the daemon of %s ended by a %.200s", m.name, data[at+1:])
			}
		}
		if _, err := t.crm(m, "audit", "verify", "--all"); err != nil {
			return fmt.Errorf("I16: %w", err)
		}
	}
	return nil
}

// final asks every machine for the registers.
func (t *trial) final() error {
	t.evidence.Final = map[string]map[string]string{}
	for _, m := range t.nodes {
		ctx, cancel := context.WithTimeout(t.ctx, askTimeout)
		s, err := m.client.State(ctx, true)
		cancel()
		if err != nil {
			return fmt.Errorf("%s: %w", m.name, err)
		}
		values := map[string]string{}
		for i := range registers {
			values[registerName(i)] = register(s, registerName(i))
		}
		t.evidence.Final[m.name] = values
	}
	return nil
}

// check turns violations into an error.
func (t *trial) check() error {
	var errs []error
	for _, v := range Check(&t.evidence) {
		errs = append(errs, errors.New(v.String()))
	}
	return errors.Join(errs...)
}

// watch notes who says that it leads, until the returned function is called.
func (t *trial) watch() func() []Sighting {
	ctx, cancel := context.WithCancel(t.ctx)
	var group sync.WaitGroup
	var mu sync.Mutex
	var list []Sighting
	for _, m := range t.nodes {
		group.Go(func() {
			tick := time.NewTicker(100 * time.Millisecond)
			defer tick.Stop()
			for {
				select {
				case <-ctx.Done():
					return
				case <-tick.C:
				}
				if l, err := m.local(ctx); err == nil {
					mu.Lock()
					list = append(list, Sighting{At: mono(), Node: m.name, Leads: l.Role == "leader", Term: l.Term, Index: l.Applied})
					mu.Unlock()
				}
			}
		})
	}
	return func() []Sighting {
		cancel()
		group.Wait()
		return list
	}
}

// watchTicker runs the lab's own 10 ms ticker; the returned function stops it and says how late it came at
// worst.
func watchTicker(ctx context.Context) func() time.Duration {
	const every = 10 * time.Millisecond
	ctx, cancel := context.WithCancel(ctx)
	worst := make(chan time.Duration, 1)
	go func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		var most time.Duration
		last := time.Now()
		for {
			select {
			case <-ctx.Done():
				worst <- most
				return
			case <-tick.C:
				now := time.Now()
				most = max(most, now.Sub(last)-every)
				last = now
			}
		}
	}()
	return func() time.Duration {
		cancel()
		return <-worst
	}
}

// oracles is the definition of a cluster with n exclusive resources.
func oracles(nodes, n int, timing string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "[cluster]\nname = \"lab\"\nfencing-enabled = true\nnode-quarantine = \"0\" # the same machines fail again and again\n\n[timing]\nprofile = %q\n", timing)
	for i := range n {
		fmt.Fprintf(&b, "\n[primitives.r%d]\nagent = \"ocf:quorate:Oracle\"\nparams = { base = \"BASE\" }\nop.monitor = { interval = \"1s\", timeout = \"10s\" }\nop.stop = { timeout = %q }\n", i+1, stopTimeout)
	}
	var names []string
	for i := range nodes {
		names = append(names, fmt.Sprintf("%q", fmt.Sprintf("n%d", i+1)))
	}
	fmt.Fprintf(&b, "\n[fencing.power]\nagent = \"stonith:fence_lab\"\nparams = { socket = \"BASE/power.sock\" }\ntargets = [%s]\n", strings.Join(names, ", "))
	return b.String()
}
