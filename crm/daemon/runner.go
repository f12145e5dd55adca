package daemon

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"os/signal"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/alert"
	"github.com/quorate/quorate/agents/bundle"
	"github.com/quorate/quorate/agents/lsb"
	"github.com/quorate/quorate/agents/ocf"
	"github.com/quorate/quorate/agents/runner"
	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/agents/service"
	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/agents/systemd"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/audit/integrity"
	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/daemon/tiebreaker"
	"github.com/quorate/quorate/fencing/device"
)

// Folders of the two processes below Paths.Var: each belongs to its own user.
func (p Paths) runnerDir() string { return filepath.Join(p.Var, "runner") }
func (p Paths) nodeDir() string   { return filepath.Join(p.Var, "node") }

// group names the control group of agents and services. Nodes below folders of one machine have one each: a node that ends itself ends all in it.
func (p Paths) group() string {
	if p.Root == "" {
		return "runs"
	}
	h := fnv.New64a()
	h.Write([]byte(p.Root))
	return fmt.Sprintf("runs-%x", h.Sum64())
}

// startedDir has what the runner knows of active resources, secrets included. It is gone after a boot.
func (p Paths) startedDir() string { return filepath.Join(p.Run, "started") }

// fencingsDir has the runs of fence devices that the node process has not taken note of yet.
func (p Paths) fencingsDir() string { return filepath.Join(p.Run, "fencings") }

// exitConfig ends a node process that starting again would not help.
const exitConfig = 78

// Options of a daemon.
type Options struct {
	Root string // "" = the system's own folders
}

// RunRunner is the daemon's privileged parent: it opens the API socket, starts the node process as an
// unprivileged user and runs agents for it. It returns when the node process has ended in order. What starting again
// would not help is a *ConfigError.
func RunRunner(ctx context.Context, o Options) (err error) {
	serving := false
	defer func() {
		if err != nil && (!serving || errors.Is(err, runner.ErrNodeRefused)) {
			err = &ConfigError{err}
		}
	}()
	// Before anything is opened: whatever this process inherited is not for agents.
	if err := errors.Join(subprocess.Seal(), noCoreDumps()); err != nil {
		return err
	}
	if inContainer() {
		lock, err := bundle.Enter()
		if err != nil {
			return err
		}
		defer func() { _ = lock.Close() }()
		o.Root = bundle.Root
	}
	p := PathsOf(o.Root)
	outliveLogReader()
	// The one before may have been killed with the daemon, and this start may fail.
	back := &backstop{paths: p, log: newLogger("runner", &Config{})}
	if err := back.ensure(); err != nil {
		back.log.Error("the watchdog stays armed", "error", err)
	}
	cfg, err := LoadConfig(p.ConfigFile())
	if err != nil {
		return err
	}
	if inContainer() {
		cfg.Environment = containerEnvironment(os.Environ(), cfg.Environment)
	}
	log := newLogger("runner", cfg)
	cred, err := nodeUser(cfg)
	if err != nil {
		return err
	}
	forPcs := p.Root == "" && systemPcsFiles.active()
	if forPcs {
		if err := systemPcsFiles.completeDestroy(p, log); err != nil {
			return err
		}
	}
	if err := makeFolders(p, cred); err != nil {
		return err
	}
	linkCorosyncConf(p)
	if err := checkDisk(p.Var, p.neededToStart(), freeSpace); err != nil {
		return err
	}
	// No run waits for the disk or fails with it: its record is queued, and its journal is in memory.
	records := &audit.Queue{Dropping: func(total uint64) {
		if err := p.setDropped(total); err != nil {
			log.Error("audit log", "dropped", total, "error", err)
		}
	}}
	launcher, err := subprocess.New(subprocess.Config{Journal: filepath.Join(p.Run, "runs"), FormerJournal: filepath.Join(p.runnerDir(), "runs"), CgroupName: p.group(), Asker: cred,
		Asked: func(ref agents.Ref, program subprocess.Program, user *subprocess.Credential, o *subprocess.Outcome) {
			uid := os.Geteuid()
			if user != nil {
				uid = int(user.UID)
			}
			var reason string
			switch {
			case o.TimedOut:
				reason = "no answer in time"
			case o.Cancelled:
				reason = "cancelled"
			case o.Signal != 0:
				reason = "ended by signal: " + o.Signal.String()
			}
			if _, err := records.Append("agent-metadata", map[string]any{"reason": reason, "agent": ref.String(), "file": program.Path, "sha256": program.SHA256, "uid": uid,
				"rc": o.Exit, "duration_us": o.Duration.Microseconds()}, false); err != nil {
				log.Error("no audit record of a run", "agent", ref.String(), "error", err)
			}
		}})
	if err != nil {
		return err
	}
	defer launcher.Close()
	auditLog, err := openAudit(p, &cfg.Audit)
	if errors.Is(err, audit.ErrLocked) {
		return fmt.Errorf("quorated runs already with the state in %s: use it, or stop it first with \"crm cluster stop\"", p.Var)
	}
	if err != nil {
		return err
	}
	defer auditLog.Close()
	records.Log = auditLog
	if err := p.setDropped(0); err != nil {
		return err
	}
	back.logTo(log.Named("watchdog"))
	keeper := cfg.Watchdog.keeper(p, back, launcher, log.Named("watchdog"))
	if cfg.ToolDir, err = provideTools(p, cfg.ToolDir, launcher); err != nil {
		log.Warn("agents will not find the cluster's tools: promotable clones cannot be promoted", "error", err)
	}
	var dog runner.Watchdog // a nil keeper is none
	if cfg.Watchdog.Sbd && cfg.Watchdog.Disk != "" {
		dog = newSbdWatchdog(keeper)
	} else if keeper != nil {
		dog = keeper
	}
	disks := tiebreaker.NewDisks()
	run, err := newRunner(p, cfg, launcher, records, dog, disks, log)
	if err != nil {
		return err
	}
	defer run.Close()
	if err := run.Recover(launcher); err != nil {
		return err
	}
	// Everybody may connect: who may do what is decided for each request by the kernel's word on who asks.
	socket, err := runner.ListenAPI(p.Socket(), 0o666)
	if err != nil {
		return err
	}
	// It is closed early when no node process is to come, or else the tools that agents call in their last stops would wait for one.
	closeSocket := sync.OnceFunc(func() { _ = socket.Close() })
	defer closeSocket()
	if err := keepLastRecords(p); err != nil {
		log.Warn("last records of the audit log", "error", err)
	}
	if _, err := records.Append("daemon-start", map[string]any{"version": version.Version, "pid": os.Getpid()}, true); err != nil {
		log.Error("audit log", "error", err)
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	group.Go(func() {
		if err := launcher.Run(ctx); err != nil {
			log.Error("launcher", "error", err)
		}
	})
	group.Go(func() {
		if err := auditLog.Run(ctx); err != nil {
			log.Error("audit log", "error", err)
		}
	})
	group.Go(func() { watchFiles(ctx, p, newWatch(p, cfg, launcher), auditLog, log.Named("files")) })
	if keeper != nil {
		group.Go(func() { keeper.Run(ctx) })
		if shared, is := dog.(*sbdWatchdog); is {
			go shared.watch(ctx, &cfg.Watchdog, p, launcher, disks, log.Named("disk")) // not waited for: a disk may hang
		} else if cfg.Watchdog.Disk != "" {
			w, err := cfg.Watchdog.watcher(p, keeper, launcher, log.Named("disk"))
			if err != nil {
				return err
			}
			disks.Watcher.Store(w)
			go w.Run(ctx) // not waited for: a disk may hang
		}
	}
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer signal.Stop(signals)
	self, err := os.Executable()
	if err != nil {
		return err
	}
	// The node process is this very program, also when a package upgrade has put another version into its file.
	sup := &runner.Supervisor{Launcher: launcher, Runner: run, Logger: log.Named("supervisor"), Process: runner.Process{
		Path: "/proc/self/exe", Name: self, Args: processArgs("node", o.Root), User: cred, API: socket.File, Final: []int{exitConfig, exitFenced, exitPanic, exitRemoved},
		Env: nodeEnvironment(o), Nice: nodeNice,
	}}
	if forPcs {
		defer obeyKill(p, log)()
	}
	serving = true
	if err := notify("READY=1"); err != nil {
		log.Warn("systemd is not notified of the start", "error", err)
	}
	for again := true; again; {
		stopRemoved(ctx, p, run, keeper, removedStopTimeout, log)
		err = sup.Run(ctx, signals)
		end := (*runner.FinalError)(nil)
		again = errors.As(err, &end) && end.Code == exitRemoved
		if again && end.Stopping {
			closeSocket()
			stopRemoved(ctx, p, run, keeper, fencedStop, log)
			again, err = false, nil
		}
	}
	if end := (*runner.FinalError)(nil); errors.As(err, &end) && (end.Code == exitFenced || end.Code == exitPanic) {
		closeSocket()
		err = &ConfigError{cfg.fenced(ctx, p, end.Code == exitPanic, run, launcher, keeper, log)}
	}
	if inContainer() {
		closeSocket()
		stopInContainer(ctx, run, log)
	}
	if err := notify("STOPPING=1"); err != nil {
		log.Warn("systemd is not notified of the stop", "error", err)
	}
	if _, aerr := auditLog.Append("daemon-stop", map[string]any{"pid": os.Getpid()}, true); aerr != nil {
		log.Error("audit log", "error", aerr)
	}
	return err
}

// processArgs are those of another process of this daemon.
func processArgs(verb, root string) []string {
	args := []string{verb}
	if root != "" {
		args = append(args, "--root", root)
	}
	return args
}

// nodeEnvironment is all that the node process sees of the environment.
func nodeEnvironment(o Options) []string {
	env := []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C.UTF-8"}
	if o.Root != "" {
		env = append(env, "QUORATE_ROOT="+o.Root)
	}
	for _, name := range []string{"GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GOTRACEBACK"} {
		if v, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+v)
		}
	}
	return append(env, fipsEnvironment()...)
}

// nodeUser is the user that the node process runs as; nil = as this process, which is so without root.
func nodeUser(cfg *Config) (*subprocess.Credential, error) {
	name := cfg.User
	if inContainer() {
		return nil, nil // an image has no such user, and this process has no network
	}
	if os.Geteuid() != 0 {
		if self, err := user.Current(); name != "" && (err != nil || self.Username != name) {
			return nil, fmt.Errorf("the node process cannot run as %s: quorated was not started by root", name)
		}
		return nil, nil
	}
	optional := name == ""
	if optional {
		name = "quorate"
	}
	u, err := user.Lookup(name)
	if err != nil {
		var unknown user.UnknownUserError
		if optional && errors.As(err, &unknown) {
			return nil, fmt.Errorf("there is no user %q for the node process: make it with systemd-sysusers (or useradd --system quorate), or name another one in quorated.toml (user = \"...\")", name)
		}
		return nil, err
	}
	uid, err := strconv.ParseUint(u.Uid, 10, 32)
	if err != nil {
		return nil, err
	}
	gid, err := strconv.ParseUint(u.Gid, 10, 32)
	if err != nil {
		return nil, err
	}
	if uid == 0 {
		return nil, nil // named by the administrator, who was told by the name that it is root
	}
	return &subprocess.Credential{UID: uint32(uid), GID: uint32(gid), Groups: []uint32{}}, nil
}

// makeFolders makes the folders of both processes and refuses what others could change.
func makeFolders(p Paths, cred *subprocess.Credential) error {
	type folder struct {
		path string
		mode fs.FileMode
		node bool
	}
	folders := []folder{{p.Etc, 0o755, false}, {p.Var, 0o755, false}, {p.Run, 0o755, false}, {p.runnerDir(), 0o700, false}, {p.nodeDir(), 0o700, true},
		{p.nodeRunDir(), 0o700, true}, {filepath.Dir(p.corosyncConf()), 0o755, true}}
	if dir := p.agentState(); dir != "" {
		folders = append(folders, folder{dir, 0o755, false})
	}
	for _, f := range folders {
		if err := os.MkdirAll(filepath.Dir(f.path), 0o755); err != nil {
			return err
		}
		err := os.Mkdir(f.path, f.mode)
		switch {
		case err == nil:
			if err := os.Chmod(f.path, f.mode); err != nil { // whatever the umask was
				return err
			}
			if f.node && cred != nil {
				if err := os.Chown(f.path, int(cred.UID), int(cred.GID)); err != nil {
					return err
				}
			}
		case !errors.Is(err, fs.ErrExist):
			return err
		}
		info, err := os.Lstat(f.path)
		if err != nil {
			return err
		}
		if !info.IsDir() {
			return fmt.Errorf("%s is not a folder", f.path)
		}
		if f.node && cred != nil {
			if st, ok := info.Sys().(*syscall.Stat_t); !ok || st.Uid != cred.UID {
				return fmt.Errorf("%s must belong to uid %d, which runs the node process; use chown", f.path, cred.UID)
			}
			if info.Mode().Perm()&0o022 != 0 {
				return fmt.Errorf("%s has mode %04o: others can write it; use chmod go-w", f.path, info.Mode().Perm())
			}
			continue
		}
		// Who owns a folder can put another one in the place of what is in it.
		if err := checkOwned(f.path, info); err != nil {
			return err
		}
	}
	return nil
}

func newRunner(p Paths, cfg *Config, launcher *subprocess.Launcher, log *audit.Queue, dog runner.Watchdog, disks *tiebreaker.Disks, hc hclog.Logger) (*runner.Runner, error) {
	owner := subprocess.Owner{UID: os.Geteuid()}
	hostname, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	user, err := nodeUser(cfg)
	if err != nil {
		return nil, err
	}
	host := agents.Host{OCFRoot: "/usr/lib/ocf", ToolDir: cfg.ToolDir, Root: p.Root, StateDir: p.agentState(), Node: hostname, Shell: agentShell(),
		Home: homeOf(nil), UnprivilegedHome: homeOf(user), Variables: cfg.Environment}
	pins := &subprocess.Pins{File: filepath.Join(p.Etc, "agents.sha256"), Owner: owner}
	dirs := func(list []string) ([]*subprocess.Directory, error) {
		var out []*subprocess.Directory
		for _, name := range list {
			d, err := subprocess.NewDirectory(name, owner, pins)
			if err != nil {
				return nil, err
			}
			out = append(out, d)
		}
		return out, nil
	}
	agentDirs, err := dirs(slices.Concat(cfg.AgentDirs, []string{"/usr/lib/ocf/resource.d"}, fallbackAgents(owner)))
	if err != nil {
		return nil, err
	}
	fenceDirs, err := dirs(append(slices.Clone(cfg.FenceDirs), cfg.ToolDir, device.DefaultDirectory)) // fence_disk is one of the tools
	if err != nil {
		return nil, err
	}
	ocfAgent, err := ocf.New(ocf.Config{Launcher: launcher, Directories: agentDirs, Host: host})
	if err != nil {
		return nil, err
	}
	plugins, err := dirs(agents.PluginRoots())
	if err != nil {
		return nil, err
	}
	fenceAgent, err := device.New(device.Config{Launcher: launcher, Directories: fenceDirs, Plugins: plugins, Host: host})
	if err != nil {
		return nil, err
	}
	initDir, err := subprocess.NewDirectory(cfg.InitDir, owner, pins)
	if err != nil {
		return nil, err
	}
	scripts, err := lsb.New(lsb.Config{Launcher: launcher, Directory: initDir, Host: host})
	if err != nil {
		return nil, err
	}
	alerts := alert.New(alert.Config{Launcher: launcher, Owner: owner, Pins: pins, Host: host.Unprivileged(), User: user})
	units := systemd.New(systemd.Config{Resetting: launcher.Ending})
	sealKey, err := openSealKey(p)
	if err != nil {
		return nil, err
	}
	profiles, err := openProfiles(p, cfg.Profiles, launcher)
	if err != nil {
		return nil, err
	}
	// This very program, also when its file was replaced by another release.
	fetcher := &runner.Fetcher{Path: "/proc/self/exe", Args: []string{"fetch"}, Env: fipsEnvironment(), User: user, Sources: cfg.sources()}
	secrets, err := runner.NewSecrets(runner.SecretsConfig{Directories: []string{filepath.Join(p.Etc, "secrets")}, Imported: cib.HiddenFolder,
		Credentials: os.Getenv("CREDENTIALS_DIRECTORY"), Environment: []string{"QUORATE_SECRET_*"},
		Exec: cfg.SecretHelpers, Host: agents.Host{Home: host.Home, Variables: host.Variables}, Launcher: launcher, Fetcher: fetcher, Key: sealKey})
	if err != nil {
		return nil, err
	}
	started, err := runner.OpenStarted(runner.StartedConfig{Dir: p.startedDir(), Files: filepath.Join(p.runnerDir(), "agents"), Boot: machineBoot(),
		Earlier: func() ([]string, error) { return activeByAudit(filepath.Join(p.runnerDir(), "audit"), bootTime()) }})
	if err != nil {
		return nil, err
	}
	dumps, err := subprocess.NewDirectory(filepath.Join(p.Etc, "backup.d"), owner, nil)
	if err != nil {
		return nil, err
	}
	programs, err := subprocess.NewDirectory("/usr/bin", owner, nil)
	if err != nil {
		return nil, err
	}
	return runner.New(runner.Config{Watchdog: dog, Disks: disks.Serve, Started: started, Fencings: p.fencingsDir(), Host: host, Classes: map[string]agents.Agent{agents.ClassOCF: withBundles(ocfAgent, p, cfg, user), agents.ClassFence: fenceAgent,
		agents.ClassLSB: scripts, agents.ClassAlert: alerts, agents.ClassSystemd: units, agents.ClassService: service.New(units, scripts)},
		MayStart: func(agent agents.Ref, program subprocess.Program) error {
			return cfg.RequireTested.check(p, agent, program)
		}, SecretRefresh: cfg.secretRefresh,
		Secrets: secrets, Profile: profiles, Audit: log, Logger: hc, Names: &runner.Names{Launcher: launcher, Programs: programs}, Dumps: &runner.DumpsConfig{Directory: dumps, Recipients: filepath.Join(p.Etc, "backup-recipients"), Launcher: launcher}})
}

// openAudit opens the audit log; its signing key is made at the first start.
func openAudit(p Paths, cfg *AuditConfig) (*audit.Log, error) {
	name := filepath.Join(p.runnerDir(), "audit.key")
	seed, err := runnerKey(name, func() ([]byte, error) {
		seed := make([]byte, ed25519.SeedSize)
		_, err := rand.Read(seed)
		return seed, err
	})
	if err != nil {
		return nil, err
	}
	if len(seed) != ed25519.SeedSize {
		return nil, fmt.Errorf("%s has %d bytes, must have %d: put it back from a backup, or remove it for a new one", name, len(seed), ed25519.SeedSize)
	}
	hostname, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	c := audit.Config{Dir: filepath.Join(p.runnerDir(), "audit"), Node: hostname, Key: ed25519.NewKeyFromSeed(seed), MaxSize: cfg.size, MaxAge: cfg.age}
	log, err := audit.Open(c)
	var bad *audit.BadRecord
	if !errors.As(err, &bad) {
		return log, err
	}
	// Services must not wait for somebody to look at the log. It names the damage for good, and so does the alarm about changed files.
	c.AcceptDamage = true
	if log, err = audit.Open(c); err != nil {
		return nil, err
	}
	return log, reportFiles(p, []integrity.Change{{Path: filepath.Join(c.Dir, bad.File), What: fmt.Sprintf("was changed at record %d", bad.Seq)}}, log)
}

// openSealKey opens the key of stored secrets, which is made at the first start.
func openSealKey(p Paths) (*sealed.Key, error) {
	name := filepath.Join(p.runnerDir(), "secrets.key")
	raw, err := runnerKey(name, func() ([]byte, error) {
		key, err := sealed.NewKey()
		if err != nil {
			return nil, err
		}
		return key.Bytes()
	})
	if err != nil {
		return nil, err
	}
	key, err := sealed.ParseKey(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: put it back from a backup, or remove it for a new one and set the stored secrets again", name, err)
	}
	return key, nil
}

// runnerKey reads a key file of the runner, or makes it.
func runnerKey(name string, draw func() ([]byte, error)) ([]byte, error) {
	info, err := os.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		key, err := draw()
		if err != nil {
			return nil, err
		}
		f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY|syscall.O_NOFOLLOW, 0o600)
		if err != nil {
			return nil, err
		}
		_, err = f.Write(key)
		return key, errors.Join(err, f.Sync(), f.Close())
	case err != nil:
		return nil, err
	}
	if err := checkOwned(name, info); err != nil {
		return nil, err
	}
	if info.Mode().Perm()&0o077 != 0 || !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s has mode %v: it must be a file that nobody else can read; use chmod 600, and think of who may have read the key", name, info.Mode())
	}
	return os.ReadFile(name)
}

func newLogger(name string, cfg *Config) hclog.Logger {
	return codedLogger{hclog.New(&hclog.LoggerOptions{Name: name, Level: hclog.LevelFromString(cfg.LogLevel), Output: newDedupWriter(Stderr),
		TimeFormat: "2006-01-02T15:04:05.000Z07:00"})}
}
