package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorate/quorate/crm/lab/twin"
)

// The two stacks of the twin lab.
const (
	stackPacemaker = "pacemaker"
	stackQuorate   = "quorate"
)

// twinDefinition is what a cluster of Quorate has before a scenario. It rides out the pauses of a busy computer about as
// long as corosync does.
const twinDefinition = "[cluster]\nname = \"lab\"\n[timing]\ndead-after = \"3s\"\n"

// player plays one scenario on one stack.
type player struct {
	*cluster
	stack string
	// down are the machines whose cluster software was stopped, or that were cut off or frozen.
	down map[*machine]bool
	// waiting has the names of the machines that the fence device has switched on, and that wait for the step "boot".
	waiting sync.Map
	// offSince is when the fence device has switched a machine off, until it switches one on; nil at other times.
	offSince atomic.Pointer[time.Time]
	// waited is the time that the player has slept. Limits go by it and not by the clock, so they grow on a busy computer.
	waited time.Duration
	read   int // how much of the agents' log belongs to earlier steps
}

// newPlayer makes the machines of a scenario in an empty folder, without power.
func newPlayer(ctx context.Context, bin string, s *twin.Scenario, stack, dir, definition string) (*player, error) {
	c, err := newCluster(ctx, clusterConfig{nodes: s.Nodes + s.Remotes, remotes: s.Remotes, bin: bin, dir: dir,
		profile: profiles["default"], level: "info", def: definition})
	if err != nil {
		return nil, err
	}
	return &player{cluster: c, stack: stack, down: map[*machine]bool{}}, nil
}

// begin forms the cluster, with our tools answering as a release of Pacemaker, and waits until it is at rest.
func (p *player) begin(ctx context.Context, s *twin.Scenario, release string) error {
	err := p.prepare(s, release)
	if err != nil {
		return err
	}
	if p.stack == stackPacemaker {
		err = newPeer(p.cluster, "default", 0, "", false).boot()
	} else {
		err = p.form(ctx)
	}
	if err == nil {
		err = p.awaitRest(ctx, &twin.Outcome{})
	}
	if err != nil {
		return fmt.Errorf("form the cluster: %w", err)
	}
	return nil
}

// play makes a cluster of a stack in an empty folder and records a scenario on it.
func play(ctx context.Context, cfg *TwinConfig, s *twin.Scenario, stack, dir string) (twin.Recording, error) {
	p, err := newPlayer(ctx, cfg.Bin, s, stack, dir, twinDefinition)
	if err != nil {
		return nil, err
	}
	defer p.Close()
	if err := p.begin(ctx, s, cfg.release); err != nil {
		return nil, err
	}
	var recording twin.Recording
	for _, step := range s.Steps {
		outcome, err := p.record(ctx, step)
		if err != nil {
			return nil, fmt.Errorf("step %q: %w", step.Line, err)
		}
		recording = append(recording, outcome)
		if outcome.Restless != "" {
			break
		}
	}
	return recording, nil
}

// prepare writes the agents and the configuration, and keeps fenced machines from starting by themselves: whether
// they came back before or after the recovery would be a race.
func (p *player) prepare(s *twin.Scenario, release string) error {
	config, err := s.XML(p.dir)
	if err != nil {
		return err
	}
	files := map[string]string{twin.ConfigurationFile: string(config), "calls/log": "", "faults/.none": ""}
	for name, script := range twin.Agents(p.dir) {
		files["agents/"+name] = script
	}
	for _, m := range p.nodes {
		files["services/"+m.name+"/.none"] = ""
		files[m.name+"/etc/pacemaker-version"] = release
		files[m.name+"/peer/lib-pacemaker/cib/cib.xml"] = twin.FirstCIB
	}
	for name, text := range files {
		if err := writeWithFolder(filepath.Join(p.dir, name), text); err != nil {
			return err
		}
	}
	isOn := p.power.IsOn
	p.power.IsOn = func(node string) (bool, error) {
		on, err := isOn(node)
		_, waits := p.waiting.Load(node)
		return on || waits, err
	}
	p.power.On = func(node string) error {
		p.waiting.Store(node, true)
		p.offSince.Store(nil)
		return nil
	}
	p.power.Off = func(node string) error {
		now := time.Now()
		p.offSince.Store(&now)
		return p.switchOff(p.node(node))
	}
	return nil
}

// writeWithFolder writes a file; one that is a script can be run.
func writeWithFolder(file, text string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	if !strings.HasPrefix(text, "#!") {
		return os.WriteFile(file, []byte(text), 0o600)
	}
	// A process that another goroutine forks meanwhile would hold the script open for writing, and it could not be run.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(file, []byte(text), 0o755)
}

// switchOff takes the power from a machine, which ends its services.
func (p *player) switchOff(m *machine) error {
	if err := p.off(m); err != nil {
		return err
	}
	p.waiting.Delete(m.name)
	folder := filepath.Join(p.dir, "services", m.name)
	return errors.Join(os.RemoveAll(folder), os.Mkdir(folder, 0o755))
}

// record carries out a step and returns what came of it.
func (p *player) record(ctx context.Context, step twin.Step) (twin.Outcome, error) {
	outcome := twin.Outcome{Step: step.Line}
	output, err := p.carryOut(ctx, step)
	if err == nil {
		outcome.Output = twin.Neutral(output, p.dir)
		err = p.awaitRest(ctx, &outcome)
	}
	if errors.Is(err, errRestless) {
		outcome.Restless = err.Error()
	} else if err != nil {
		return outcome, err
	}
	log, err := p.agentLog(p.read)
	if err != nil {
		return outcome, err
	}
	p.read += len(log)
	outcome.Services = p.services()
	outcome.Calls, err = twin.ReadCalls(log, os.DirFS(filepath.Join(p.dir, "calls")), p.dir)
	return outcome, err
}

func (p *player) carryOut(ctx context.Context, step twin.Step) (output string, err error) {
	switch step.Verb {
	case "$":
		return p.shell(step.Script())
	case "crash":
		return "", p.crash(step.Args[0])
	case "fail":
		name := strings.Join(slices.Concat(step.Args[:2], step.Args[3:]), ".")
		return "", os.WriteFile(filepath.Join(p.dir, "faults", name), []byte(step.Args[2]+"\n"), 0o600)
	case "poweroff":
		return "", p.switchOff(p.node(step.Args[0]))
	case "cut":
		p.down[p.node(step.Args[0])] = true
		return "", p.isolate(p.node(step.Args[0]))
	case "freeze":
		return "", p.freeze(p.node(step.Args[0]))
	case "shutdown":
		return "", p.shutDown(ctx, p.node(step.Args[0]))
	case "boot":
		return "", p.boot(step.Args)
	case "fencing":
		p.power.SetMode(PowerSlow)
		return "", nil
	}
	return "", fmt.Errorf("the lab does not know %q", step.Verb)
}

// freeze stops the daemons of a machine where they are. Its kernel still takes what is sent to them.
func (p *player) freeze(m *machine) error {
	p.down[m] = true
	for _, pid := range m.stackProcesses() {
		if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
			return fmt.Errorf("freeze %s: %w", m.name, err)
		}
	}
	return nil
}

// up lists the machines that are to be online now.
func (p *player) up() []*machine {
	return slices.DeleteFunc(slices.Clone(p.nodes), func(m *machine) bool { return !m.on() || p.down[m] })
}

// shell runs a script on the first machine that is up.
func (p *player) shell(script string) (string, error) {
	up := p.up()
	if len(up) == 0 {
		return "", errors.New("no machine is up")
	}
	return p.shellOn(up[0], script)
}

// shellOn runs a script with the tools of the stack.
func (p *player) shellOn(m *machine, script string) (string, error) {
	h, err := m.powered()
	if err != nil {
		return "", err
	}
	path := "/usr/sbin:/usr/bin:/sbin:/bin"
	if p.stack == stackQuorate {
		path = p.bin + ":" + path
	}
	return h.exec(restLimit, "env", "-C", p.dir, "PATH="+path, "STACK="+p.stack, "LC_ALL=C", "sh", "-c", script)
}

// services lists what is active by the files of the agents, as "SERVICE ROLE NODE".
func (p *player) services() []string {
	var list []string
	for _, m := range p.nodes {
		files, _ := filepath.Glob(filepath.Join(p.dir, "services", m.name, "[^.]*")) // the pattern is well formed
		for _, file := range files {
			if role, _ := os.ReadFile(file); len(role) > 0 {
				list = append(list, fmt.Sprint(filepath.Base(file), " ", strings.TrimSpace(string(role)), " ", m.name))
			}
		}
	}
	slices.Sort(list)
	return list
}

// crash ends the first instance of a service. A promoted one sorts first.
func (p *player) crash(service string) error {
	for _, line := range p.services() {
		if words := strings.Fields(line); words[0] == service {
			return os.Truncate(filepath.Join(p.dir, "services", words[2], service), 0)
		}
	}
	return nil
}

// shutDown stops the cluster software of a machine as a service manager would, and waits for its end.
func (p *player) shutDown(ctx context.Context, m *machine) error {
	if !slices.Contains(p.up(), m) {
		return nil
	}
	h, err := m.powered()
	if err != nil {
		return err
	}
	find := func() (pid int) {
		for _, process := range h.processes() {
			if slices.Equal(process.args, p.command(m)) && (pid == 0 || process.pid < pid) {
				pid = process.pid
			}
		}
		return pid
	}
	pid := find()
	if pid == 0 {
		return fmt.Errorf("no cluster software runs on %s", m.name)
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		return err
	}
	p.down[m] = true
	for began := p.waited; syscall.Kill(pid, 0) == nil; {
		if p.waited-began > restLimit {
			return fmt.Errorf("%w: %s does not stop", errRestless, m.name)
		}
		if err := p.pause(ctx); err != nil {
			return err
		}
	}
	return nil
}

// boot starts the cluster software of the named machines, or of all, where it does not run.
func (p *player) boot(names []string) error {
	if err := p.heal(); err != nil {
		return err
	}
	for _, m := range p.nodes {
		if len(names) > 0 && !slices.Contains(names, m.name) {
			continue
		}
		h, err := m.powered()
		switch {
		case err != nil:
			err = p.on(m)
		case p.down[m]:
			err = h.tell("start")
		}
		if err != nil {
			return err
		}
		delete(p.down, m)
	}
	return nil
}

// peerRelease is the setting with which our tools answer as the Pacemaker that is installed.
func peerRelease() string {
	if out, _ := exec.Command("pacemakerd", "--version").Output(); strings.HasPrefix(string(out), "Pacemaker 2.") {
		return "2.1"
	}
	return "3.0"
}
