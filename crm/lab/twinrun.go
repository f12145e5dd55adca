package lab

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/quorate/quorate/crm/base/atomicfile"
	"github.com/quorate/quorate/crm/lab/twin"
)

// TwinConfig says which scenarios the twin lab plays, and where.
type TwinConfig struct {
	Scenarios []*twin.Scenario
	Bin       string // folder with quorated, crm and its other names, and quorate-lab
	Dir       string // folder for the machines' state
	// Results is the folder of the recordings. One of the same scenario, agents and programs is used again.
	Results string
	Jobs    int  // scenarios that run side by side
	Tries   int  // how often Pacemaker plays a scenario at most while differences are unexplained
	Keep    bool // keep the machines' state and logs
	// PeerOnly has the scenarios played on Pacemaker alone, for later comparisons.
	PeerOnly bool
	Out      io.Writer

	release  string            // of Pacemaker, as our tools are to announce it
	programs map[string]string // what identifies the programs of each stack
}

// RunTwin plays scenarios on the installed Pacemaker and on Quorate. It fails if a difference is unexplained.
func RunTwin(ctx context.Context, cfg TwinConfig) error {
	if why := PeerNeeds(); why != "" {
		return errors.New(why + "; .ci/with-pacemaker provides them")
	}
	if cfg.Jobs < 1 || cfg.Tries < 1 {
		return errors.New("jobs and tries must be at least 1")
	}
	if err := cfg.identify(); err != nil {
		return err
	}
	_, _ = fmt.Fprintf(cfg.Out, "Quorate beside %s\n", cfg.programs[stackPacemaker])
	var (
		group   sync.WaitGroup
		mu      sync.Mutex // guards summary and cfg.Out
		summary twin.Summary
	)
	slots := make(chan struct{}, cfg.Jobs)
	for _, s := range cfg.Scenarios {
		slots <- struct{}{}
		if ctx.Err() != nil {
			break
		}
		group.Go(func() {
			defer func() { <-slots }()
			result, err := cfg.compare(ctx, s)
			mu.Lock()
			defer mu.Unlock()
			_, _ = io.WriteString(cfg.Out, summary.Add(s, result, err))
		})
	}
	group.Wait()
	_, _ = io.WriteString(cfg.Out, summary.String())
	if summary.Failed > 0 {
		return fmt.Errorf("%d scenarios failed; their texts and recordings are in %s", summary.Failed, cfg.Results)
	}
	return ctx.Err()
}

func (cfg *TwinConfig) identify() error {
	digest := sha256.New()
	for _, name := range []string{"quorated", "crm"} {
		data, err := os.ReadFile(filepath.Join(cfg.Bin, name))
		if err != nil {
			return err
		}
		digest.Write(data)
	}
	cfg.release = peerRelease()
	cfg.programs = map[string]string{stackPacemaker: peerVersion(), stackQuorate: fmt.Sprintf("%x %s", digest.Sum(nil), cfg.release)}
	return os.MkdirAll(cfg.Results, 0o755)
}

// compare records a scenario on both stacks at once. Only Pacemaker gets further tries: each run of Quorate counts.
func (cfg *TwinConfig) compare(ctx context.Context, s *twin.Scenario) (twin.Result, error) {
	if err := os.WriteFile(filepath.Join(cfg.Results, s.Name+".txt"), []byte(s.Text), 0o644); err != nil {
		return twin.Result{}, err
	}
	if cfg.PeerOnly {
		_, err := cfg.recording(ctx, s, stackPacemaker, 1)
		return twin.Result{}, err
	}
	ours := sync.OnceValues(func() (twin.Recording, error) { return cfg.recording(ctx, s, stackQuorate, 1) })
	go func() { _, _ = ours() }() // the call below waits for it and takes its result
	var theirs []twin.Recording
	for {
		run, theirError := cfg.recording(ctx, s, stackPacemaker, len(theirs)+1)
		own, ownError := ours()
		if err := errors.Join(theirError, ownError); err != nil {
			return twin.Result{}, err
		}
		theirs = append(theirs, run)
		result := twin.Compare(s, theirs, own)
		if len(result.Unexplained()) == 0 || len(s.Differs) > 0 || len(theirs) == cfg.Tries {
			return result, nil
		}
	}
}

// recording returns a run of a scenario on a stack: from the folder of results, or else by playing it.
func (cfg *TwinConfig) recording(ctx context.Context, s *twin.Scenario, stack string, try int) (twin.Recording, error) {
	config, err := s.XML("")
	if err != nil {
		return nil, err
	}
	key := sha256.Sum256(fmt.Append(slices.Clip(config), s.Steps, twin.Agents(""), cfg.programs[stack]))
	file := filepath.Join(cfg.Results, fmt.Sprintf("%s.%s.%x.%d.json", s.Name, stack, key[:4], try))
	var recording twin.Recording
	if data, err := os.ReadFile(file); err == nil {
		err = json.Unmarshal(data, &recording)
		return recording, err
	}
	dir, err := os.MkdirTemp(cfg.Dir, fmt.Sprintf("twin-%.12s-%.1s-", s.Name, stack))
	if err != nil {
		return nil, err
	}
	if recording, err = play(ctx, cfg, s, stack, dir); err != nil && ctx.Err() == nil {
		return nil, fmt.Errorf("%s: %w (kept in %s)", stack, err, dir)
	}
	if !cfg.Keep {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	if err != nil {
		return nil, err
	}
	data, err := json.MarshalIndent(recording, "", " ")
	if err != nil {
		return nil, err
	}
	return recording, atomicfile.Write(file, 0o644, data)
}
