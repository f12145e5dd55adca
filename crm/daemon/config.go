package daemon

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/BurntSushi/toml"

	"github.com/quorate/quorate/agents/fetch"
	"github.com/quorate/quorate/agents/lsb"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit/anomaly"
	"github.com/quorate/quorate/crm/cib"
)

// Paths are the folders of one node. One setting, the root, moves all of them, so that several nodes and
// tests live on one machine.
type Paths struct {
	Root string // "" = the system's own folders
	Etc  string // configuration, certificates and keys
	Var  string // raft log, snapshots, audit log, inputs of decisions
	Run  string // API socket
}

// PathsOf returns the folders under root: ROOT/etc, ROOT/var and ROOT/run, or the system's own when root is
// empty.
func PathsOf(root string) Paths {
	if root == "" {
		return Paths{Etc: "/etc/quorate", Var: "/var/lib/quorate", Run: "/run/quorate"}
	}
	return Paths{Root: root, Etc: filepath.Join(root, "etc"), Var: filepath.Join(root, "var"), Run: filepath.Join(root, "run")}
}

// Socket is the path of the API socket.
func (p Paths) Socket() string { return filepath.Join(p.Run, "api.sock") }

// agentState is where agents keep what is true until the next boot, in place of /run/resource-agents: nodes with folders
// of their own are machines of their own, which must not take each other's state files for theirs. "" = the agents'
// default.
func (p Paths) agentState() string {
	if p.Root == "" || inContainer() {
		return ""
	}
	return filepath.Join(p.Run, "agents")
}

// ConfigFile is the path of quorated.toml.
func (p Paths) ConfigFile() string { return filepath.Join(p.Etc, "quorated.toml") }

// Config is quorated.toml: what one node needs to know before it has the document. Everything else is in the
// document.
type Config struct {
	// User runs the node process; "" = "quorate" when the daemon is root, else the daemon's own user.
	User string `toml:"user"`
	// ReadGroup may look at the cluster; "" = "quorate-read" if there is such a group.
	ReadGroup string `toml:"read-group"`
	// AgentDirs are searched for OCF agents (PROVIDER/TYPE) before /usr/lib/ocf/resource.d.
	AgentDirs []string `toml:"agent-dirs"`
	// FenceDirs are searched for fence agents before the folder of tools and /usr/sbin.
	FenceDirs []string `toml:"fence-dirs"`
	// InitDir has the init scripts of class lsb; "" = /etc/init.d.
	InitDir string `toml:"init-dir"`
	// ToolDir has crm under the names of the tools that agents call; "" = libexec/quorate beside the folder of quorated. Where
	// the names are missing, the runner makes them (provideTools).
	ToolDir string `toml:"tool-dir"`
	// Environment has further variables for all agents and secret helpers, such as a proxy.
	Environment map[string]string `toml:"environment"`
	// Bind maps a link's name to the address or interface to listen on, where it differs from the node's address on it
	// (behind address translation).
	Bind map[string]string `toml:"bind"`
	// APIListen are the addresses with ports on which clients on other machines are served, over TLS with certificates; none = they are not.
	APIListen []string `toml:"api-listen"`
	listen    []netip.AddrPort
	// SecretHelpers are the programs of ref:exec:NAME, with their arguments, by name.
	SecretHelpers map[string][]string `toml:"secret-helpers"`
	// Vault, Consul and DNS are where references of these kinds are looked up.
	Vault  fetch.Source `toml:"vault"`
	Consul fetch.Source `toml:"consul"`
	DNS    fetch.Source `toml:"dns"`
	// Profiles confine agents; the first one that matches counts.
	Profiles []ProfileConfig `toml:"profile"`
	// RequireTested are the agents that must have passed "crm ra test".
	RequireTested TestedAgents `toml:"require-tested"`
	// SecretRefresh is how often helpers, Vault and Consul are asked whether a secret has changed; "" = 30s.
	SecretRefresh string `toml:"secret-refresh"`
	secretRefresh time.Duration
	// Anomalies changes thresholds.
	Anomalies AnomalyConfig `toml:"anomalies"`
	anomalies map[string]anomaly.Rule
	// Watchdog resets this machine when the cluster cannot count on it any more.
	Watchdog WatchdogConfig `toml:"watchdog"`
	// Audit bounds the audit log.
	Audit AuditConfig `toml:"audit"`
	// LogLevel is error, warn, info (default), debug or trace.
	LogLevel string `toml:"log-level"`
}

// keys of the configuration file, for the nearest valid name.
var configKeys = []string{"user", "read-group", "agent-dirs", "fence-dirs", "init-dir", "tool-dir", "environment", "bind", "api-listen", "secret-helpers", "vault", "consul", "dns", "profile", "require-tested", "secret-refresh", "anomalies", "watchdog", "device", "time", "reset", "disk", "slot", "sbd", "audit", "keep", "size", "log-level"}

// unreadable says what to do about a file that root can read, and the user of the node process cannot.
func unreadable(name string, err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w: the node process, which runs as uid %d, reads it, too; use chmod a+r (secrets are in files of their own)", err, os.Geteuid())
	}
	return err
}

// LoadConfig reads quorated.toml. A missing file gives the defaults. The file must belong to root or the
// daemon's own user and must not be writable by others; an unknown key, a wrong type or a relative path is an
// error that names file and line.
func LoadConfig(name string) (*Config, error) {
	c := &Config{}
	info, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return c, c.validate(name)
	}
	if err != nil {
		return nil, unreadable(name, err)
	}
	if err := checkOwned(name, info); err != nil {
		return nil, err
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, unreadable(name, err)
	}
	meta, err := toml.Decode(string(data), c)
	if err != nil {
		var pe toml.ParseError
		if errors.As(err, &pe) {
			return nil, fmt.Errorf("%s:%d:%d: %s", name, pe.Position.Line, pe.Position.Col, pe.Message)
		}
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if unknown := meta.Undecoded(); len(unknown) > 0 {
		key := unknown[0].String()
		return nil, fmt.Errorf("%s:%d: unknown setting %q%s", name, lineOf(string(data), unknown[0]), key, nearest(key, configKeys))
	}
	return c, c.validate(name)
}

func (c *Config) validate(name string) error {
	for key, list := range map[string][]string{"agent-dirs": c.AgentDirs, "fence-dirs": c.FenceDirs} {
		for _, dir := range list {
			if !filepath.IsAbs(dir) {
				return fmt.Errorf("%s: %s: %q must be an absolute path", name, key, dir)
			}
		}
	}
	if err := validateEnvironment(c.Environment); err != nil {
		return fmt.Errorf("%s: [environment]: %w", name, err)
	}
	if err := c.Watchdog.validate(name); err != nil {
		return err
	}
	if err := c.Audit.validate(name); err != nil {
		return err
	}
	for kind, source := range c.sources() {
		if err := source.Validate(kind); err != nil {
			return fmt.Errorf("%s: [%s]: %w", name, kind, err)
		}
	}
	for i := range c.Profiles {
		if err := c.Profiles[i].validate(); err != nil {
			return fmt.Errorf("%s: profile %d: %w", name, i+1, err)
		}
	}
	err := c.RequireTested.validate()
	if err == nil {
		c.anomalies, err = c.Anomalies.rules()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if c.secretRefresh, err = timeSetting(c.SecretRefresh, 0, staleEvery); err != nil {
		return fmt.Errorf("%s: secret-refresh: %w", name, err)
	}
	c.listen = nil
	for _, text := range c.APIListen {
		at, err := netip.ParseAddrPort(text)
		if err != nil || at.Port() == 0 {
			return fmt.Errorf("%s: api-listen: %q must be an address of this machine with a port, such as 192.0.2.10:%d or [2001:db8::10]:%d; 0.0.0.0 and [::] stand for all of its addresses", name, text, api.RemotePort, api.RemotePort)
		}
		c.listen = append(c.listen, at)
	}
	if c.ToolDir == "" {
		c.ToolDir = installedTools()
	}
	if c.InitDir == "" {
		c.InitDir = lsb.DefaultDirectory
	}
	if !filepath.IsAbs(c.InitDir) {
		return fmt.Errorf("%s: init-dir: %q must be an absolute path", name, c.InitDir)
	}
	if !filepath.IsAbs(c.ToolDir) {
		return fmt.Errorf("%s: tool-dir: %q must be an absolute path", name, c.ToolDir)
	}
	if c.LogLevel == "" {
		c.LogLevel = "info"
	}
	if !slices.Contains([]string{"error", "warn", "info", "debug", "trace"}, c.LogLevel) {
		return fmt.Errorf("%s: log-level: %q must be error, warn, info, debug or trace", name, c.LogLevel)
	}
	return nil
}

func (c *Config) sources() map[string]fetch.Source {
	return map[string]fetch.Source{"vault": c.Vault, "consul": c.Consul, "dns": c.DNS}
}

// checkOwned refuses a file that somebody else than root or the daemon's user could have written.
func checkOwned(name string, info fs.FileInfo) error {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return fmt.Errorf("%s: cannot tell its owner", name)
	}
	if st.Uid != 0 && int(st.Uid) != os.Geteuid() {
		return fmt.Errorf("%s belongs to uid %d: it must belong to root (or to uid %d, which runs the daemon); use chown", name, st.Uid, os.Geteuid())
	}
	if info.Mode().Perm()&0o022 != 0 {
		return fmt.Errorf("%s has mode %04o: others can write it; use chmod go-w", name, info.Mode().Perm())
	}
	return nil
}

// lineOf finds the line on which a key is set.
func lineOf(text string, key toml.Key) int {
	last := key[len(key)-1]
	for i, line := range strings.Split(text, "\n") {
		name, _, found := strings.Cut(line, "=")
		if found && strings.Trim(strings.TrimSpace(name), `"'`) == last {
			return i + 1
		}
	}
	return 1
}

// nearest names the valid key that is most like the given one, or all of them when none is near.
func nearest(key string, valid []string) string {
	if best := cib.Nearest(key, valid); best != "" {
		return fmt.Sprintf("; did you mean %q?", best)
	}
	return "; valid are " + strings.Join(valid, ", ")
}
