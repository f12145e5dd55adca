// Package systemd runs units of systemd as resources, over D-Bus. It starts no program.
//
// start and stop wait for the end of the job that systemd makes of them; monitor reads the unit's state. A start has succeeded
// when the unit is active and still is a moment later: a job is done as soon as a process is there, also one that ends at once. A unit
// that the cluster starts gets a drop-in in the folder of the run time (lost at the next boot), by which systemd does
// not restart it by itself, and stops it only after quorated, which stops it in the order of the cluster. A stop has succeeded when
// the processes of the unit, and of those that stop with it, are gone. While systemd does not answer, an operation is tried again until its time is over.
//
// A unit without suffix is a service. Units take no parameters. States: active and reloading are running;
// activating and deactivating are waited for; inactive and failed are not running; a unit that is not there is not
// installed, unless it still runs: its file may have been removed since it was started. Times out means unknown, and the job is cancelled.
//
// An Agent may be used by several goroutines at once; each operation has a connection of its own.
package systemd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/subprocess"
)

// DefaultDropIns is where drop-ins of the run time lie.
const DefaultDropIns = "/run/systemd/system"

// booted is there where systemd runs the machine (sd_booted(3)).
const booted = "/run/systemd/system"

// pollTime is how often the state of a unit that is between two states is read again.
const pollTime = 200 * time.Millisecond

// settleTime is how long a started unit has to stay active. A program that is missing, or refuses its configuration, is gone by then.
const settleTime = time.Second

// queryTime bounds questions that are no operations of a resource.
const queryTime = 10 * time.Second

// unitState is what systemd says of a unit.
type unitState struct {
	Load        string // loaded, not-found, masked, bad-setting, error
	Active      string // active, reloading, inactive, failed, activating, deactivating
	Sub         string
	Description string
	HasJob      bool     // a job of it waits or runs
	Parts       []string // units that are stopped with it
	Before      []string // units that start after it, and stop before it
	After       []string // the other way round
}

// processes are those of a service.
type processes struct {
	Main   uint32   // 0 = there is none
	All    []uint32 // in its control group
	Spared bool     // a stop is not meant to end the children of Main (KillMode, systemd.kill(5))
}

// idle reports whether nothing of the unit runs.
func (s unitState) idle() bool {
	return s.Active == "" || s.Active == "inactive" || s.Active == "failed"
}

// manager is a connection to systemd.
type manager interface {
	// State loads a unit and returns its state.
	State(ctx context.Context, unit string) (unitState, error)
	// Processes returns the processes of a service; other units have none.
	Processes(ctx context.Context, unit string) (processes, error)
	// Job starts ("start"), stops or reloads a unit and returns the result of the job: done, failed, canceled,
	// timeout, dependency or skipped. The job is cancelled when ctx ends. mode is one of systemd ("replace").
	Job(ctx context.Context, verb, unit, mode string) (string, error)
	// Ending reports whether systemd is stopping this process' own unit, or the machine.
	Ending(ctx context.Context) bool
	// Reload makes systemd read unit files again.
	Reload(ctx context.Context) error
	// Units lists the files of services that are installed.
	Units(ctx context.Context) ([]string, error)
	Close() error
}

// errNoUnit says that systemd knows no such unit.
var errNoUnit = errors.New("no such unit")

// errAway says that systemd gave no answer. That passes: each upgrade of it, or of the C library, has it execute itself anew.
var errAway = errors.New("systemd does not answer")

// errJob says that a job has ended, and not well.
var errJob = errors.New("ended with")

// Config says where systemd is.
type Config struct {
	// Address of the bus; "" = the system bus.
	Address string
	// DropIns is the folder of drop-ins; "" = DefaultDropIns.
	DropIns string
	// Resetting reports that the machine is about to be reset: nothing is started then. nil = it never is.
	Resetting func() bool

	dial func(ctx context.Context) (manager, error) // nil = D-Bus
}

// Agent is the systemd class.
type Agent struct{ cfg Config }

var _ agents.Agent = (*Agent)(nil)

// New makes the class. It does not connect.
func New(cfg Config) *Agent {
	if cfg.DropIns == "" {
		cfg.DropIns = DefaultDropIns
	}
	if cfg.dial == nil {
		address := cfg.Address
		cfg.dial = func(ctx context.Context) (manager, error) {
			if address == "" {
				if _, err := os.Stat(booted); errors.Is(err, os.ErrNotExist) {
					return nil, fmt.Errorf("%w: systemd is not the init system of this machine", errNoUnit)
				}
			}
			return dialBus(ctx, address)
		}
	}
	return &Agent{cfg}
}

// suffixes of units; what has none of them is a service.
var suffixes = []string{".service", ".socket", ".mount", ".timer", ".path", ".target", ".automount", ".swap", ".slice", ".scope", ".device"}

func unitName(name string) string {
	if slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(name, s) }) {
		return name
	}
	return name + ".service"
}

func isService(unit string) bool { return strings.HasSuffix(unit, ".service") }

// Has reports whether systemd is here and knows the unit.
func (a *Agent) Has(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	m, err := a.cfg.dial(ctx)
	if err != nil {
		return false
	}
	defer m.Close()
	st, err := m.State(ctx, unitName(name))
	return err == nil && st.Load != "not-found"
}

// Run implements agents.Agent.
func (a *Agent) Run(ctx context.Context, req agents.Request, _ map[string]agents.Secret) (agents.Result, agents.Execution) {
	exe := agents.Execution{File: unitName(req.Agent.Type), Args: []string{string(req.Operation)}}
	if err := req.Validate(); err != nil {
		return agents.Refused(req, agents.StatusInvalid, agents.RCInvalidParameter, err.Error()), exe
	}
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, req.Timeout)
	defer cancel()
	res := a.operate(limited, req)
	switch {
	case ctx.Err() != nil && res.Status != agents.StatusDone:
		res.Status, res.RC = agents.StatusCancelled, agents.RCUnknown
	case limited.Err() != nil && res.Status != agents.StatusDone:
		res.Status, res.RC, res.Reason = agents.StatusTimeout, agents.RCGeneric, agents.CleanLine(fmt.Sprintf("timed out after %v: %s", req.Timeout, res.Reason), agents.MaxReason)
	}
	res.ID, res.Started, res.Finished = req.ID, began.UTC().Round(0), time.Now().UTC().Round(0)
	res.ExecTime = time.Since(began)
	return res, exe
}

func done(rc agents.ExitCode, reason string) agents.Result {
	return agents.Result{Status: agents.StatusDone, RC: rc, Reason: agents.CleanLine(reason, agents.MaxReason)}
}

// pause waits for pollTime, and reports whether ctx still holds.
func pause(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(pollTime):
		return true
	}
}

// operate carries out an operation, from its beginning again whenever systemd was away: each may be repeated.
func (a *Agent) operate(ctx context.Context, req agents.Request) agents.Result {
	for {
		res, err := a.attempt(ctx, req)
		switch {
		case err == nil:
			return res
		case errors.Is(err, errJob):
			return done(agents.RCGeneric, err.Error())
		case !errors.Is(err, errAway) || !pause(ctx):
			return agents.Refused(req, agents.StatusError, agents.RCGeneric, err.Error())
		}
	}
}

// attempt carries out an operation over one connection. The result counts where there is no error.
func (a *Agent) attempt(ctx context.Context, req agents.Request) (agents.Result, error) {
	unit := unitName(req.Agent.Type)
	m, err := a.cfg.dial(ctx)
	if errors.Is(err, errNoUnit) {
		return notInstalled(req, unit, err), nil
	}
	if err != nil {
		return agents.Result{}, fmt.Errorf("%w: %w", errAway, err)
	}
	defer m.Close()
	st, err := m.State(ctx, unit)
	if errors.Is(err, errNoUnit) || err == nil && st.Load == "not-found" && st.idle() {
		return notInstalled(req, unit, errNoUnit), nil
	}
	if err != nil {
		return agents.Result{}, err
	}
	switch req.Operation {
	case agents.OpMonitor:
		res, err := monitor(ctx, m, unit, st)
		if err == nil && res.RC == agents.RCOK {
			if err := a.adopt(ctx, m, unit, st, req); err != nil {
				res = done(agents.RCOK, err.Error()) // it runs all the same
			}
		}
		return res, err
	case agents.OpStart:
		return a.start(ctx, m, unit, st)
	case agents.OpStop:
		// systemd takes no job for an idle unit whose file it cannot use.
		if st.Load == "loaded" || !st.idle() {
			err = stop(ctx, m, unit, st)
		}
		if err == nil {
			a.giveBack(unit)
		}
		return done(agents.RCOK, ""), err
	case agents.OpReload:
		return done(agents.RCOK, ""), job(ctx, m, "reload", unit, "replace")
	}
	return agents.Refused(req, agents.StatusNotSupported, agents.RCUnimplemented, fmt.Sprintf("units have no operation %s", req.Operation)), nil
}

// notInstalled is the result where the unit cannot be running: a stop succeeds.
func notInstalled(req agents.Request, unit string, err error) agents.Result {
	reason := fmt.Sprintf("unit %s is not installed: %v", unit, err)
	if req.Operation == agents.OpStop {
		return done(agents.RCOK, reason)
	}
	return agents.Refused(req, agents.StatusNotInstalled, agents.RCNotInstalled, reason)
}

// monitor waits for a state that is none in between.
func monitor(ctx context.Context, m manager, unit string, st unitState) (agents.Result, error) {
	for {
		switch st.Active {
		case "active", "reloading", "refreshing":
			return done(agents.RCOK, ""), nil
		case "inactive":
			return done(agents.RCNotRunning, ""), nil
		case "failed":
			if left, err := leftOver(ctx, m, unit, 0); err != nil || left != "" {
				return done(agents.RCGeneric, left), err
			}
			return done(agents.RCNotRunning, fmt.Sprintf("unit %s has failed (systemctl status %s)", unit, unit)), nil
		case "activating", "deactivating", "maintenance":
		default:
			return done(agents.RCGeneric, fmt.Sprintf("unit %s is in the unknown state %q", unit, agents.CleanLine(st.Active, 100))), nil
		}
		if !pause(ctx) {
			return agents.Result{}, fmt.Errorf("unit %s is %s", unit, st.Active)
		}
		var err error
		if st, err = m.State(ctx, unit); err != nil {
			return agents.Result{}, err
		}
	}
}

func (a *Agent) start(ctx context.Context, m manager, unit string, st unitState) (agents.Result, error) {
	if a.cfg.Resetting != nil && a.cfg.Resetting() {
		return done(agents.RCGeneric, subprocess.ErrEnding.Error()), nil
	}
	if st.Load != "loaded" {
		// The file is one of this machine: "not configured" would keep the resource from all others, too.
		return done(agents.RCNotInstalled, fmt.Sprintf("unit %s cannot be started: it is %s (systemctl status %s)", unit, st.Load, unit)), nil
	}
	if err := a.takeOver(ctx, m, unit, st); errors.Is(err, errAway) {
		return agents.Result{}, err
	} else if err != nil {
		return done(agents.RCInsufficientPrivileges, err.Error()), nil
	}
	if err := job(ctx, m, "start", unit, "replace"); err != nil {
		return agents.Result{}, err
	}
	return settled(ctx, m, unit)
}

// settled waits until a started unit has been active for settleTime.
func settled(ctx context.Context, m manager, unit string) (agents.Result, error) {
	for end := time.Now().Add(settleTime); ; {
		st, err := m.State(ctx, unit)
		switch {
		case err != nil:
			return agents.Result{}, err
		case st.idle():
			return done(agents.RCGeneric, fmt.Sprintf("unit %s was started and is %s: its program ended, or a condition of the unit is not met (systemctl status %s)", unit, st.Active, unit)), nil
		case st.Active == "active" && !time.Now().Before(end):
			return done(agents.RCOK, ""), nil
		case !pause(ctx):
			return agents.Result{}, fmt.Errorf("unit %s is %s", unit, st.Active)
		}
	}
}

// job runs a job of systemd to its end.
func job(ctx context.Context, m manager, verb, unit, mode string) error {
	result, err := m.Job(ctx, verb, unit, mode)
	switch {
	case err != nil:
		return fmt.Errorf("%s %s: %w", verb, unit, err)
	case result == "done", result == "skipped":
		return nil
	}
	return fmt.Errorf("the %s job of unit %s %w %q (systemctl status %s)", verb, unit, errJob, agents.CleanLine(result, 100), unit)
}

// Metadata implements agents.Agent: the description of the unit, in the form of OCF.
func (a *Agent) Metadata(ctx context.Context, ref agents.Ref) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	m, err := a.cfg.dial(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errAway, err)
	}
	defer m.Close()
	unit := unitName(ref.Type)
	st, err := m.State(ctx, unit)
	if err != nil {
		return nil, err
	}
	if st.Load == "not-found" {
		return nil, fmt.Errorf("unit %s: %w", unit, errNoUnit)
	}
	return agents.DescribeService(ref.Type, "systemd unit "+unit, agents.CleanLine(st.Description, agents.MaxReason), ""), nil
}

// List implements agents.Agent: the services, without their suffix.
func (a *Agent) List(ctx context.Context) ([]agents.Ref, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()
	m, err := a.cfg.dial(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errAway, err)
	}
	defer m.Close()
	units, err := m.Units(ctx)
	if err != nil {
		return nil, err
	}
	var list []agents.Ref
	for _, u := range units {
		name, service := strings.CutSuffix(filepath.Base(u), ".service")
		ref := agents.Ref{Class: agents.ClassSystemd, Type: name}
		if service && ref.Validate() == nil {
			list = append(list, ref)
		}
	}
	slices.SortFunc(list, func(x, y agents.Ref) int { return strings.Compare(x.Type, y.Type) })
	return slices.Compact(list), nil
}
