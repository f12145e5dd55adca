// Package daemon is the wiring and life cycle of one node. quorated starts as the runner (RunRunner), small
// and privileged; it starts itself again as the node process (RunNode), which talks to the network and never
// executes anything. Package crm/node decides what happens; this package connects it to sockets, disk and the
// runner.
//
// A node process that is in no cluster yet serves the API only and waits to be told to make or join one. When
// it has left a cluster in order it ends, and the runner with it.
package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/acl/accounts"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/server"
)

// ConfigError is an error that starting again would not help: the process ends for good with it.
type ConfigError struct{ Err error }

// Error implements error.
func (e *ConfigError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *ConfigError) Unwrap() error { return e.Err }

// ExitCode is the exit status of the node process for what RunNode returned.
func ExitCode(err error) int {
	var config *ConfigError
	switch {
	case err == nil:
		return 0
	case errors.Is(err, node.ErrPanic):
		return exitPanic
	case errors.Is(err, node.ErrFenced):
		return exitFenced
	case errors.Is(err, errDismissed):
		return exitRemoved
	case errors.As(err, &config):
		return exitConfig
	}
	return 1
}

// process is a node process.
type process struct {
	paths   Paths
	cfg     *Config
	log     hclog.Logger
	started time.Time
	client  *runner.Client
	people  accounts.Directory
	refused repeats
	logins  ttlCache[[4]string, struct{}]

	mu     sync.Mutex // guards what follows
	part   part       // nil while the node is in no cluster
	runs   []runner.RunInfo
	active []runner.ActiveInfo
	hello  bool
	early  []agents.Result
	setup  sync.Mutex // only one init or join at a time
	begin  chan struct{}
	up     chan struct{} // has a value when part was set
}

// part is what a node process is in its cluster: an *instance for a member, or a *remoteNode.
type part interface {
	onHello(runs []runner.RunInfo, active []runner.ActiveInfo)
	onResult(agents.Result)
	leave()
}

// RunNode is the node process. It is started by the runner, with the connection to it and the API socket as
// inherited descriptors.
func RunNode(ctx context.Context, o Options) error {
	// Started as /proc/self/exe, it would be "exe" to ps and pgrep. It works under any name.
	_ = os.WriteFile("/proc/self/comm", []byte(filepath.Base(os.Args[0])), 0)
	p := &process{paths: PathsOf(o.Root), started: time.Now(), begin: make(chan struct{}, 1), up: make(chan struct{}, 1)}
	var err error
	if p.cfg, err = LoadConfig(p.paths.ConfigFile()); err != nil {
		return &ConfigError{err}
	}
	p.log = newLogger("node", p.cfg)
	outliveLogReader()
	conn, err := runner.Inherited()
	if err != nil {
		return &ConfigError{err}
	}
	listener, err := runner.InheritedListener()
	if err != nil {
		return &ConfigError{err}
	}
	return p.run(ctx, conn, listener)
}

func (p *process) run(ctx context.Context, conn net.Conn, listener net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	policy, err := p.policy()
	if err != nil {
		return &ConfigError{err}
	}
	srv, err := server.New(server.Config{Backend: backend{p}, Policy: policy, Logger: p.log.Named("api"), Denied: p.denied, Entered: p.entered, Accounts: &p.people,
		Relay: p.relay})
	if err != nil {
		return err
	}
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	failed := make(chan error, 3)
	p.people.Ask = func(ctx context.Context, database, key string) (string, error) {
		return p.client.Name(ctx, database, key)
	}
	p.client = runner.NewClient(conn, runner.ClientConfig{OnActive: p.onActive, OnHello: p.onHello, OnResult: p.onResult})
	p.refused.write = func(event string, data map[string]any) {
		if err := p.client.Note(event, data); err != nil {
			p.log.Error("audit log", "event", event, "error", err)
		}
	}
	group.Go(func() {
		if err := p.client.Run(ctx); err != nil {
			failed <- fmt.Errorf("runner: %w", err)
		}
	})
	// Clients of a member wait in the socket's queue until its log is open: before that, they would hear that it is in no cluster.
	serve := sync.OnceFunc(func() {
		group.Go(func() {
			if err := srv.Run(ctx, listener); err != nil {
				failed <- err
			}
		})
	})
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	defer signal.Stop(signals)

	in, err := p.paths.configured()
	if err != nil {
		return err
	}
	gone, err := p.paths.removal()
	if err != nil {
		return &ConfigError{err}
	}
	remote, err := p.paths.isRemote()
	if err != nil {
		return err
	}
	switch {
	case remote:
		p.begin <- struct{}{}
	case gone != nil:
		e := gone.problem()
		p.log.Warn(e.Message, "next", e.Hint)
	case in:
		p.begin <- struct{}{}
	default:
		p.log.Info("this node is in no cluster: make one with \"crm cluster init\" or join one with \"crm cluster join\"", "version", version.Version)
	}
	if !remote && (gone != nil || !in) {
		serve()
	}
	ended := make(chan error, 1)
	for {
		select {
		case <-p.begin:
			if remote, _ = p.paths.isRemote(); remote {
				if err := p.startRemote(ctx, &group, ended); err != nil {
					return &ConfigError{err}
				}
				serve()
				continue
			}
			inst, err := openInstance(p.paths, p.cfg, p.log, p.client, p.started)
			if errors.Is(err, errDismissed) {
				return err
			}
			if err != nil {
				return &ConfigError{err}
			}
			inst.relay.server = srv
			p.adopt(inst)
			serve()
			p.log.Info("started", "node", inst.name, "cluster", string(inst.id.Cluster), "version", version.Version)
			group.Go(func() { ended <- inst.Run(ctx) })
			group.Go(func() { inst.serveOthers(ctx, srv) })
		case err := <-ended:
			inst := p.current()
			if p.cfg.Watchdog.Device != "" && (errors.Is(err, errLeft) || errors.Is(err, errRemoved)) {
				inst.feedWatchdog(0) // it runs nothing that others could want to start
			}
			if errors.Is(err, errLeft) && inst != nil {
				inst.alerts.drain()
			}
			if errors.Is(err, errLeft) || errors.Is(err, context.Canceled) {
				return nil
			}
			if errors.Is(err, errRemoved) || errors.Is(err, errDismissed) {
				kept := p.paths.wasRemoved(removal{Cluster: inst.loop.state.ClusterName(), Node: inst.name, Noticed: time.Now()})
				if err = errors.Join(err, kept); errors.Is(err, errRemoved) || kept != nil {
					return &ConfigError{err}
				}
			}
			return err
		case err := <-failed:
			return err
		case <-signals:
			if !p.leave() {
				return nil
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// leave begins to leave in order; false when there is nothing to leave.
func (p *process) leave() bool {
	p.mu.Lock()
	part := p.part
	p.mu.Unlock()
	if part != nil {
		part.leave()
	}
	return part != nil
}

// current returns the instance; nil = the process is no member.
func (p *process) current() *instance {
	p.mu.Lock()
	defer p.mu.Unlock()
	inst, _ := p.part.(*instance)
	return inst
}

// relay is server.Config.Relay.
func (p *process) relay() server.Relay {
	if r := p.currentRemote(); r != nil {
		return r.tools.ask
	}
	return nil
}

// adopt makes a part the present one and hands it what the runner has told so far.
func (p *process) adopt(part part) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.part = part
	select {
	case p.up <- struct{}{}:
	default:
	}
	if p.hello {
		part.onHello(p.runs, p.active)
		for _, r := range p.early {
			part.onResult(r)
		}
		p.early = nil
	}
}

func (p *process) onActive(list []runner.ActiveInfo) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.active = list
}

func (p *process) onHello(list []runner.RunInfo) {
	if err := lockMemory(); err != nil { // the runner has raised the limit before it says hello
		p.log.Info("the memory of this process is not locked", "error", err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hello, p.runs = true, list
	if p.part != nil {
		p.part.onHello(list, p.active)
	}
}

func (p *process) onResult(r agents.Result) {
	p.mu.Lock()
	part := p.part
	if part == nil {
		p.early = append(p.early, r)
	}
	p.mu.Unlock()
	if part != nil {
		part.onResult(r)
	}
}

// policy is who may use the API: root, and without root the user who runs the daemon; a group may look.
func (p *process) policy() (*acl.Policy, error) {
	pol := &acl.Policy{Admins: []uint32{0}}
	if owner := os.Getuid(); p.paths.Root != "" {
		pol.Admins = append(pol.Admins, uint32(owner))
	}
	// Alert agents run as the user of this process, and agents that are asked what they can do; many look at the cluster. This process has
	// all of it on its disk.
	if gid := os.Getgid(); gid != 0 {
		pol.ReadGroups = append(pol.ReadGroups, uint32(gid))
	}
	name := p.cfg.ReadGroup
	if name == "" {
		name = "quorate-read"
	}
	g, err := user.LookupGroup(name)
	if err != nil {
		if p.cfg.ReadGroup != "" {
			// A directory may be down while the node starts, so it is asked when a client comes.
			pol.ReadGroup = name
			p.log.Warn("read-group is not in /etc/group: it counts only if the name service knows it", "group", name)
		}
		return pol, nil
	}
	gid, err := strconv.ParseUint(g.Gid, 10, 32)
	if err != nil {
		return nil, err
	}
	pol.ReadGroups = append(pol.ReadGroups, uint32(gid))
	return pol, nil
}

// auditTimeout bounds how long a record for the audit log may take.
const auditTimeout = 5 * time.Second

func (p *process) denied(what *acl.DeniedError, endpoint string) {
	id, verb, object := &what.Identity, string(what.Verb), ""
	if len(what.Object) > 0 {
		object = what.Object[0]
	}
	if d := p.current(); d != nil {
		d.anomalies.refused(what)
		d.copies.Wake()
	}
	if p.refused.note("denied", id.String(), verb+" "+object+" "+endpoint, map[string]any{"uid": int64(id.UID), "gid": int64(id.GID), "pid": int64(id.PID),
		"user": id.User, "login": id.Login, "certificate": id.Certificate, "address": id.Address, "verb": verb, "object": object, "endpoint": endpoint, "reason": short(what.Detail)}) {
		p.log.Warn("request denied", "who", id.Name(), "pid", id.PID, "verb", verb, "object", object)
	}
}

// entered records who uses the cluster. Each command is a connection of its own, so the same person has one record an hour.
func (p *process) entered(id acl.Identity) {
	host, _, _ := net.SplitHostPort(id.Address) // there is none on the socket
	if p.logins.put([4]string{id.String(), id.Login, id.Certificate, host}, struct{}{}, time.Now(), time.Hour) {
		p.refused.write("login", map[string]any{"actor": id.String(), "user": id.User, "login": id.Login, "certificate": id.Certificate, "address": id.Address})
	}
}

// found makes or joins a cluster, records that, starts the instance and returns when it can be asked.
func (p *process) found(ctx context.Context, event string, data map[string]any, make func() error) error {
	p.setup.Lock()
	defer p.setup.Unlock()
	if inst := p.current(); inst != nil {
		return alreadyMember(inst.name)
	}
	if r := p.currentRemote(); r != nil && (inContainer() || len(r.tools.connections()) > 0) {
		return &server.StateError{Message: "this machine is a remote node, and a member is connected to it", Hint: "stop its connection first: crm resource stop " + r.identity().Node}
	}
	in, err := p.paths.configured()
	if err != nil {
		return err
	}
	gone, err := p.paths.removal()
	if err != nil {
		return err
	}
	if in && gone == nil {
		return alreadyMember("a node that is just starting")
	}
	if err := p.paths.setAside(); err != nil {
		return err
	}
	if err := make(); err != nil {
		return err
	}
	if member, _ := p.paths.configured(); member { // it may have been a remote node
		p.stopRemote()
		if err := os.RemoveAll(p.paths.remoteDir()); err != nil {
			return err
		}
	}
	if err := p.client.Note(event, data); err != nil {
		p.log.Error("audit log", "event", event, "error", err)
	}
	select {
	case <-p.up: // of an earlier part
	default:
	}
	p.begin <- struct{}{}
	select {
	case <-p.up:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
