package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/user"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/sandbox"
	"github.com/quorate/quorate/agents/subprocess"
)

// ProfileConfig is a [[profile]] of quorated.toml. Profiles are settings of the node, so that nobody who configures the cluster can lift one.
type ProfileConfig struct {
	Name string `toml:"name"`
	// Agents and Resources are patterns; where both are given, both must match.
	Agents          []string         `toml:"agents"`
	Resources       []string         `toml:"resources"`
	User            string           `toml:"user"`
	NoNewPrivileges bool             `toml:"no-new-privileges"`
	Limits          map[string]int64 `toml:"limits"`
	agents.Sandbox
}

// limitNames are those of prlimit(1) and limits.conf(5).
var limitNames = []string{"as", "core", "cpu", "data", "fsize", "memlock", "nofile", "nproc", "stack"}

func (c *ProfileConfig) validate() error {
	if err := agents.ValidateName("name", c.Name); err != nil {
		return err
	}
	if len(c.Agents)+len(c.Resources) == 0 {
		return errors.New(`agents or resources must say what it is for, such as agents = ["ocf:heartbeat:nginx"]`)
	}
	for _, pattern := range slices.Concat(c.Agents, c.Resources) {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("%q: %w", pattern, err)
		}
	}
	for _, pattern := range c.Agents {
		if class, _, _ := strings.Cut(pattern, ":"); class != "*" && !agents.Confinable(class) {
			return fmt.Errorf("agents: %q must begin with ocf:, lsb: or stonith:; a unit of systemd is confined in its own file", pattern)
		}
	}
	for name, value := range c.Limits {
		if !slices.Contains(limitNames, name) {
			return fmt.Errorf("unknown limit %q%s", name, nearest(name, limitNames))
		}
		if value < 0 {
			return fmt.Errorf("limit %s must not be negative", name)
		}
	}
	return sandbox.Validate(&c.Sandbox)
}

// open makes the profile and tries it, so that one which cannot work fails now and not with the stop of a service.
func (c *ProfileConfig) open(p Paths, launcher *subprocess.Launcher) (_ *agents.Profile, err error) {
	out := &agents.Profile{Name: c.Name, NoNewPrivileges: c.NoNewPrivileges, Limits: map[string]uint64{}}
	for name, value := range c.Limits {
		out.Limits[name] = uint64(value)
	}
	if box := c.Sandbox; box.Mounts() || len(box.DenyCalls)+len(box.Namespaces) > 0 {
		box.Dir = filepath.Join(p.Run, "sandbox-"+c.Name)
		out.Sandbox = &box
	}
	if c.User != "" {
		if out.User, err = profileAccount(p, c.User); err != nil {
			return nil, err
		}
	}
	trial := subprocess.Spec{Path: "/bin/sh", Args: []string{"-c", ":"}, Timeout: subprocess.MetadataTimeout, Tail: agents.MaxReason, Label: "trial of profile " + c.Name}
	// A service that runs already may have used up its processes; that must not keep the daemon from starting.
	tried := *out
	tried.Limits = maps.Clone(out.Limits)
	delete(tried.Limits, "nproc")
	trial.Confine(&tried, false)
	o, err := launcher.Exec(context.Background(), trial)
	if err == nil && o.Exit != 0 {
		err = fmt.Errorf("not even a shell runs under it: %s", cmp.Or(agents.ExitReason(o.Stderr.Tail), agents.CleanLine(string(o.Stderr.Tail), agents.MaxReason), o.Signal.String()))
	}
	return out, err
}

// profileAccount looks a user up, and makes the folder in which agents keep their state as that user.
func profileAccount(p Paths, name string) (*agents.Account, error) {
	u, err := user.Lookup(name)
	if err != nil {
		return nil, fmt.Errorf("%w: it must be in /etc/passwd", err)
	}
	uid, badUser := strconv.ParseUint(u.Uid, 10, 32)
	gid, badGroup := strconv.ParseUint(u.Gid, 10, 32)
	groups, err := u.GroupIds()
	if err := errors.Join(badUser, badGroup, err); err != nil {
		return nil, err
	}
	a := &agents.Account{UID: uint32(uid), GID: uint32(gid), Groups: groups, Home: u.HomeDir, StateDir: filepath.Join(p.Run, "agents-"+u.Uid)}
	return a, errors.Join(os.MkdirAll(a.StateDir, 0o700), os.Lchown(a.StateDir, int(uid), int(gid)))
}

// openProfiles returns the function that finds the profile of a run: the first one that matches, or nil.
func openProfiles(p Paths, list []ProfileConfig, launcher *subprocess.Launcher) (func(agents.Ref, string) *agents.Profile, error) {
	profiles := make([]*agents.Profile, len(list))
	for i := range list {
		var err error
		if profiles[i], err = list[i].open(p, launcher); err != nil {
			return nil, fmt.Errorf("%s: profile %s: %w", p.ConfigFile(), list[i].Name, err)
		}
	}
	return func(agent agents.Ref, instance string) *agents.Profile {
		for i := range list {
			if agents.ProfileMatches(list[i].Agents, list[i].Resources, agent, instance) {
				return profiles[i]
			}
		}
		return nil
	}, nil
}

// noCoreDumps keeps secrets out of core files: the daemon has them in its memory, agents and services in their environment. Only the
// soft limit is set, which all of them inherit, so that a profile or a service may raise it.
func noCoreDumps() error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_CORE, &limit); err != nil {
		return err
	}
	limit.Cur = 0
	return syscall.Setrlimit(syscall.RLIMIT_CORE, &limit)
}
