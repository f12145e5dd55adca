// Package device runs fence agents: programs named fence_NAME which are given everything, passwords too, as
// NAME=VALUE lines on standard input, and never on the command line. It is the agent class "stonith" of the
// runner. The external plugins of cluster-glue belong to that class, too (plugin.go).
//
// It decides nothing about fencing: whom, when, in which order and how often is for package fencing. It
// checks the program file as agents/subprocess does for all agents, writes the input, and returns what the agent
// said. An Agent may be used by several goroutines at once.
//
// # Operations
//
// on, off, reboot, status, list, monitor and validate-all are passed as they are; meta-data is called metadata
// there, and is remembered until the agent's file changes. For the resource that configures a device, start means monitor (the device answers), and stop means
// nothing and succeeds. A parameter pcmk_OPERATION_action gives another name for an operation, as in
// Pacemaker; other parameters beginning with pcmk_ are for the cluster and are not passed on.
//
// # Results
//
// The exit code is passed on as it is with status done: 0 is success; 2 of the operation status means that the
// plug is off (StatusOff), which is no failure. Only code 0 of on, off and reboot confirms anything; a timeout
// is unknown. The output of list and status is kept up to MaxOutput, that of meta-data is the whole text.
package device

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/subprocess"
)

const (
	// DefaultDirectory is where distributions install fence agents.
	DefaultDirectory = "/usr/sbin"
	// MaxOutput bounds the kept output of list and status: some thousand plugs of a virtualisation host.
	MaxOutput = subprocess.MaxTail / 2
	// StatusOff is the exit code of the operation status for a plug that is off.
	StatusOff agents.ExitCode = 2

	prefix = "fence_"

	// A monitor that fails is tried again after a pause: twice in all, as in Pacemaker, where nobody says otherwise.
	defaultMonitorTries, maxMonitorTries = 2, 20
	retryPause                           = 500 * time.Millisecond
)

// Config says where fence agents are.
type Config struct {
	Launcher *subprocess.Launcher
	// Directories hold fence_NAME; the first in which an agent is found wins.
	Directories []*subprocess.Directory
	// Plugins hold external/NAME, and are searched for those after Directories.
	Plugins []*subprocess.Directory
	Host    agents.Host
	User    *subprocess.Credential // nil = as this process
	Grace   time.Duration          // SIGTERM to SIGKILL; 0 = the launcher's default
}

// Agent is the class of fence agents.
type Agent struct {
	cfg      Config
	metadata subprocess.MetadataCache
}

var _ agents.Agent = (*Agent)(nil)

// New makes the class.
func New(cfg Config) (*Agent, error) {
	if cfg.Launcher == nil {
		return nil, errors.New("fence agents: a launcher is needed")
	}
	if len(cfg.Directories) == 0 {
		return nil, errors.New("fence agents: no directory of agents is given")
	}
	return &Agent{cfg: cfg}, nil
}

// Installed reports why a fence agent cannot be run on this machine; nil = it can.
func (a *Agent) Installed(ref agents.Ref) error {
	_, err := a.find(ref)
	return err
}

func (a *Agent) find(ref agents.Ref) (subprocess.Program, error) {
	if ref.Class != agents.ClassFence {
		return subprocess.Program{}, fmt.Errorf("agent %s: %w: not of class stonith", ref, subprocess.ErrRefused)
	}
	if err := ref.Validate(); err != nil {
		return subprocess.Program{}, fmt.Errorf("%w: %w", subprocess.ErrRefused, err)
	}
	if name, is := ref.Plugin(); is {
		return a.findPlugin(ref, name)
	}
	if !strings.HasPrefix(ref.Type, prefix) {
		// The directory holds every other program of the system, too.
		return subprocess.Program{}, fmt.Errorf("agent %s: %w: the name of a fence agent begins with %s", ref, subprocess.ErrRefused, prefix)
	}
	return findIn(a.cfg.Directories, ref, ref.Type)
}

func findIn(dirs []*subprocess.Directory, ref agents.Ref, path ...string) (subprocess.Program, error) {
	var searched []string
	for _, d := range dirs {
		p, err := d.Find(path...)
		if !errors.Is(err, subprocess.ErrNotFound) {
			return p, err
		}
		searched = append(searched, d.Path())
	}
	return subprocess.Program{}, fmt.Errorf("agent %s: %w: looked in %s", ref, subprocess.ErrNotFound, strings.Join(searched, ", "))
}

// action translates an operation to what the agent calls it.
func action(op agents.Operation, params map[string]string) string {
	if own := params["pcmk_"+string(op)+"_action"]; own != "" {
		return own
	}
	if op == agents.OpStart {
		return action(agents.OpMonitor, params)
	}
	return string(op)
}

// agentParameters are the parameters that are for the agent, with the values of the secrets.
func agentParameters(params map[string]string, secrets map[string]agents.Secret) map[string]string {
	all := make(map[string]string, len(params)+len(secrets))
	for name, value := range params {
		if !strings.HasPrefix(name, "pcmk_") {
			all[name] = value
		}
	}
	for name, secret := range secrets {
		all[name] = secret.Reveal()
	}
	// The action is decided here alone. "option" is its name of old, which agents still know.
	delete(all, "action")
	delete(all, "option")
	return all
}

// input writes the text for the agent's standard input. Values of several lines would be read as further
// parameters, so they are refused.
func input(action string, params map[string]string, secrets map[string]agents.Secret) ([]byte, error) {
	if err := agents.ValidateName("fence action", action); err != nil {
		return nil, err
	}
	all := agentParameters(params, secrets)
	var text strings.Builder
	fmt.Fprintf(&text, "action=%s\n", action)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if err := agents.ValidateName("parameter", name); err != nil {
			return nil, err
		}
		if i := strings.IndexAny(all[name], "\n\r\x00"); i >= 0 {
			return nil, fmt.Errorf("parameter %s: byte %d is a line break or NUL: a fence agent takes values of one line", name, i+1)
		}
		fmt.Fprintf(&text, "%s=%s\n", name, all[name])
	}
	return []byte(text.String()), nil
}

// Run implements agents.Agent.
func (a *Agent) Run(ctx context.Context, req agents.Request, secrets map[string]agents.Secret) (agents.Result, agents.Execution) {
	if err := req.Validate(); err != nil {
		return agents.Refused(req, agents.StatusInvalid, agents.RCInvalidParameter, err.Error()), agents.Execution{}
	}
	program, err := a.find(req.Agent)
	if err != nil && req.Operation != agents.OpStop {
		return subprocess.FindResult(req, err), agents.Execution{}
	}
	output := agents.MaxOutput
	switch req.Operation {
	case agents.OpStop:
		return agents.Result{ID: req.ID, Status: agents.StatusDone, RC: agents.RCOK}, agents.Execution{}
	case agents.OpList, agents.OpStatus:
		output = MaxOutput
	case agents.OpMetadata:
		return a.metadataResult(ctx, req), agents.Execution{}
	case agents.OpOn, agents.OpOff, agents.OpReboot, agents.OpMonitor, agents.OpStart, agents.OpValidateAll:
	default:
		return agents.Refused(req, agents.StatusNotSupported, agents.RCUnimplemented, fmt.Sprintf("fence agents have no operation %q", req.Operation)), agents.Execution{}
	}
	spec, err := a.spec(ctx, &req, program, secrets)
	if err != nil {
		return agents.Refused(req, agents.StatusInvalid, agents.RCInvalidParameter, err.Error()), agents.Execution{}
	}
	var hosts *hostList
	if _, isPlugin := req.Agent.Plugin(); isPlugin && req.Operation == agents.OpList {
		hosts = &hostList{}
		spec.Output = hosts
	}
	began := time.Now()
	res, exe := a.cfg.Launcher.RunAgent(ctx, req, program, spec, secrets, output)
	for tries := monitorTries(&req); tries > 1 && res.Status == agents.StatusDone && res.RC != agents.RCOK; tries-- {
		// Many devices serve one connection at a time: a busy one is not a broken one.
		again := req
		if again.Timeout = req.Timeout - time.Since(began) - retryPause; again.Timeout <= 0 || !pause(ctx, retryPause) {
			break
		}
		res, exe = a.cfg.Launcher.RunAgent(ctx, again, program, spec, secrets, output)
	}
	if res.Reason == "" && res.Status == agents.StatusDone && res.RC != agents.RCOK && !(req.Operation == agents.OpStatus && res.RC == StatusOff) {
		res.Reason = reason(res.Output)
	}
	if hosts != nil && res.Status == agents.StatusDone && res.RC == agents.RCOK {
		res.Output = hosts.lines(secrets)
	}
	return res, exe
}

// spec says how the agent is called for a request.
func (a *Agent) spec(ctx context.Context, req *agents.Request, program subprocess.Program, secrets map[string]agents.Secret) (subprocess.Spec, error) {
	if _, isPlugin := req.Agent.Plugin(); isPlugin {
		return a.pluginSpec(ctx, req, program, secrets)
	}
	text, err := input(action(req.Operation, req.Params), req.Params, secrets)
	return subprocess.Spec{Env: environment(a.cfg.Host), Stdin: text, User: a.cfg.User, Grace: a.cfg.Grace}, err
}

// logPrefix is what the library of the fence agents puts before its messages.
var logPrefix = regexp.MustCompile(`^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d+ [A-Z]+: `)

// reason returns why an agent failed. Fence agents have no marked reason: the last line that they print says it, but for the advice to
// ask for the usage, which many give after it.
func reason(output string) string {
	text := ""
	for _, line := range strings.Split(output, "\n") {
		line = strings.TrimSpace(logPrefix.ReplaceAllString(line, ""))
		if line != "" && (text == "" || !strings.HasPrefix(line, "Please use '-h' for usage")) {
			text = line
		}
	}
	return agents.CleanLine(text, agents.MaxReason)
}

// monitorTries is how often a device is asked whether it answers, within the timeout (pcmk_monitor_retries). Package fencing
// counts for all else.
func monitorTries(req *agents.Request) int {
	if req.Operation != agents.OpMonitor && req.Operation != agents.OpStart {
		return 1
	}
	if n, err := strconv.Atoi(strings.TrimSpace(req.Params["pcmk_monitor_retries"])); err == nil && n > 0 {
		return min(n, maxMonitorTries)
	}
	return defaultMonitorTries
}

// pause waits, and reports whether ctx still holds.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// fencerService is the name by which the library of the fence agents knows that its caller keeps the time. Under any other
// it gives up after its own timeouts of 3 to 30 s, which a shared disk or a slow BMC does not meet.
const fencerService = "pacemaker-fenced"

func environment(host agents.Host) []string {
	env := agents.BaseEnvironment(host)
	env["PCMK_service"] = fencerService
	return agents.FlattenEnvironment(env)
}

// Metadata implements agents.Agent. It is remembered until the file changes.
func (a *Agent) Metadata(ctx context.Context, ref agents.Ref) ([]byte, error) {
	program, err := a.find(ref)
	if err != nil {
		return nil, err
	}
	if _, isPlugin := ref.Plugin(); isPlugin {
		return a.pluginMetadata(ctx, ref, program)
	}
	// On standard input as all else: some agents know no options, all know this.
	return a.metadata.Get(ctx, a.cfg.Launcher, ref, program, subprocess.Spec{
		Env: environment(a.cfg.Host.Unprivileged()), Stdin: []byte("action=metadata\n"), User: a.cfg.User, Grace: a.cfg.Grace,
	})
}

// metadataResult answers the operation meta-data with the text as output, whole or not at all.
func (a *Agent) metadataResult(ctx context.Context, req agents.Request) agents.Result {
	ctx, cancel := context.WithTimeout(ctx, req.Timeout)
	defer cancel()
	text, err := a.Metadata(ctx, req.Agent)
	if err != nil {
		return agents.Refused(req, agents.StatusError, agents.RCGeneric, err.Error())
	}
	return agents.Result{ID: req.ID, Status: agents.StatusDone, RC: agents.RCOK, Output: string(text)}
}

// List implements agents.Agent.
func (a *Agent) List(ctx context.Context) ([]agents.Ref, error) {
	var list []agents.Ref
	add := func(e fs.DirEntry, kind string) {
		ref := agents.Ref{Class: agents.ClassFence, Type: kind}
		if info, err := e.Info(); err == nil && ref.Validate() == nil && !info.IsDir() && (!info.Mode().IsRegular() || info.Mode().Perm()&0o111 != 0) {
			list = append(list, ref)
		}
	}
	for _, d := range slices.Concat(a.cfg.Directories, a.cfg.Plugins) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		entries, err := d.Entries()
		if err != nil {
			return nil, err
		}
		plugins, _ := d.Entries(agents.PluginFolder) // most have no such folder
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), prefix) {
				add(e, e.Name())
			}
		}
		for _, e := range plugins {
			if e.Name() != sbdPlugin {
				add(e, agents.PluginFolder+"/"+e.Name())
			}
		}
	}
	slices.SortFunc(list, func(x, y agents.Ref) int { return strings.Compare(x.Type, y.Type) })
	return slices.Compact(list), nil
}
