package runner

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/subprocess"
	"github.com/quorate/quorate/crm/base/atomicfile"
)

// maxCopied bounds the agents of which a copy is kept. Agents are scripts of some ten KiB; a program of this size is installed
// with care.
const maxCopied = 16 << 20

// StartedConfig says where a Started keeps its records.
type StartedConfig struct {
	// Dir has the records. Secrets are in them, so it belongs in memory: /run.
	Dir string
	// Files has copies of agents. Programs must be allowed to run from there, which many systems forbid in /run.
	Files string
	// Boot names this boot of the machine: what was started in another one has ended.
	Boot string
	// Earlier names the resources that may be active since this boot without a record: an earlier release kept none, or they
	// were lost. It is asked when that may be so. An error means that each may be.
	Earlier func() ([]string, error)
}

// Started remembers with what each resource on this machine was last started or reloaded, until it has stopped: everything that
// is done with an active resource is done with that, whatever the configuration says by then. The records outlive the runner and
// end with the boot. Its methods may be called by several goroutines.
type Started struct {
	cfg StartedConfig

	mu      sync.Mutex // guards what follows
	records map[string]*started
	doubt   bool // any resource without a record may be active, too
	// inactive names the resources that an agent has stopped or not found since the boot.
	inactive map[string]bool
}

// started is one record, and a file in Dir.
type started struct {
	// Start without an agent says that the resource may be active, and that it is not known how it was started.
	Start   agents.Start      `cbor:"1,keyasint"`
	Agent   agents.Ref        `cbor:"2,keyasint"`           // that really runs it: class service stands for another one
	Secrets map[string]string `cbor:"3,keyasint,omitempty"` // values, by parameter
	Host    agents.Host       `cbor:"4,keyasint"`
	File    string            `cbor:"5,keyasint,omitempty"` // copy of the agent, below Files
	SHA256  string            `cbor:"6,keyasint,omitempty"`
	// Stopped says that the resource has stopped. That is written down only where all without a record may be active.
	Stopped bool `cbor:"7,keyasint,omitempty"`
	// Profile stays until the stop: as another user the agent might not find its service, or not be allowed to end it.
	Profile *agents.Profile `cbor:"8,keyasint,omitempty"`
}

// known reports whether the record says how the resource was started.
func (d *started) known() bool { return d != nil && d.Agent.Class != "" }

// bootFile names the boot that the records are of. The name cannot be that of a resource.
const bootFile = ".boot"

// OpenStarted opens the records of this boot, and makes the folders.
func OpenStarted(cfg StartedConfig) (*Started, error) {
	s := &Started{cfg: cfg, records: map[string]*started{}, inactive: map[string]bool{}}
	for _, dir := range []string{cfg.Dir, cfg.Files} {
		if err := privateFolder(dir); err != nil {
			return nil, fmt.Errorf("records of what was started: %w", err)
		}
	}
	boot, err := os.ReadFile(filepath.Join(cfg.Dir, bootFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	of, state, _ := strings.Cut(string(boot), "\n")
	if err == nil && of == cfg.Boot {
		s.doubt = state == "doubt"
		err = errors.Join(s.load(), s.loadInactive())
	} else {
		err = s.begin()
	}
	if err != nil {
		return nil, fmt.Errorf("records of what was started: %w", err)
	}
	s.sweep()
	return s, nil
}

func privateFolder(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() || info.Mode().Perm()&0o077 != 0 {
		return fmt.Errorf("%s has mode %v: it must be a folder that nobody else can read; use chmod 700", dir, info.Mode())
	}
	return subprocess.CurrentOwner().Check(dir, info)
}

// load reads the records. One that cannot be read still says that the resource may be active.
func (s *Started) load() error {
	entries, err := os.ReadDir(s.cfg.Dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := e.Name()
		if agents.ValidateInstance(name) != nil {
			continue
		}
		data, err := os.ReadFile(filepath.Join(s.cfg.Dir, name))
		d := &started{}
		if err != nil || cbor.Unmarshal(data, d) != nil {
			d = &started{}
		}
		s.records[name] = d
	}
	return nil
}

// begin starts the records of a new boot, or those of a boot in which they are missing.
func (s *Started) begin() error {
	entries, err := os.ReadDir(s.cfg.Dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := os.RemoveAll(filepath.Join(s.cfg.Dir, e.Name())); err != nil {
			return err
		}
	}
	last, err := os.ReadFile(filepath.Join(s.cfg.Files, bootFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if (err != nil || string(last) == s.cfg.Boot) && s.cfg.Earlier != nil {
		names, err := s.cfg.Earlier()
		s.doubt = err != nil
		for _, name := range names {
			if agents.ValidateInstance(name) != nil {
				continue
			}
			if err := s.write(name, &started{}); err != nil {
				return err
			}
		}
	}
	if err := s.noteBoot(); err != nil {
		return err
	}
	state := "whole"
	if s.doubt {
		state = "doubt"
	}
	return atomicfile.Write(filepath.Join(s.cfg.Dir, bootFile), 0o600, []byte(s.cfg.Boot+"\n"+state))
}

// noteBoot writes down that a runner has run in this boot. On a full disk it removes the note of an earlier boot instead:
// without any note, a runner that finds no records asks what ran before it.
func (s *Started) noteBoot() error {
	name := filepath.Join(s.cfg.Files, bootFile)
	err := atomicfile.Write(name, 0o600, []byte(s.cfg.Boot))
	if errors.Is(err, syscall.ENOSPC) {
		return os.RemoveAll(name)
	}
	return err
}

// get returns the record of a resource; nil = it was not started in this boot. Do not change it.
func (s *Started) get(resource string) *started {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch d := s.records[resource]; {
	case d == nil && s.doubt:
		return &started{}
	case d != nil && d.Stopped:
		return nil
	default:
		return d
	}
}

// of returns the record of a resource that is active, or of an instance of it; nil = it is not, or it is not known how it was started.
func (s *Started) of(resource string) *started {
	if d := s.get(resource); d.known() {
		return d
	}
	for _, a := range s.recorded() {
		if strings.HasPrefix(a.Resource, resource+":") {
			return s.get(a.Resource)
		}
	}
	return nil
}

// recorded lists what may be active, by name, as far as it is known how it was started.
func (s *Started) recorded() (list []ActiveInfo) {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.records)) {
		if d := s.records[name]; d.known() && !d.Stopped && len(list) < maxListed {
			list = append(list, ActiveInfo{name, d.Start.Request.Agent})
		}
	}
	return list
}

// put remembers how a resource is started, with the program that its agent is ("" = it is none).
func (s *Started) put(resource string, d started, p subprocess.Program) error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.Path != "" {
		d.SHA256 = p.SHA256
		// The copy matters only if the agent's file is changed. A full disk must not keep a service down for that.
		switch file, err := s.copy(p); {
		case err == nil:
			d.File = file
		case errors.Is(err, syscall.ENOSPC):
			d.File = ""
		default:
			return fmt.Errorf("copy of the agent: %w", err)
		}
	}
	if reflect.DeepEqual(s.records[resource], &d) {
		return nil // after the start it is mostly what it was before
	}
	return s.write(resource, &d)
}

func (s *Started) write(resource string, d *started) error {
	data, err := cbor.Marshal(d)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(filepath.Join(s.cfg.Dir, resource), 0o600, data); err != nil {
		return err
	}
	s.records[resource] = d
	return nil
}

// copy keeps a copy of an agent under its hash and its name, which agents print. "" = it is too large.
func (s *Started) copy(p subprocess.Program) (string, error) {
	if _, err := hex.DecodeString(p.SHA256); err != nil || len(p.SHA256) < 32 {
		return "", fmt.Errorf("%s: %q is no hash", p.Path, p.SHA256)
	}
	file := filepath.Join(p.SHA256[:32], filepath.Base(p.Path))
	name := filepath.Join(s.cfg.Files, file)
	if _, err := os.Lstat(name); err == nil {
		return file, nil
	}
	f, err := os.Open(p.Path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxCopied+1))
	if err != nil {
		return "", err
	}
	if len(text) > maxCopied {
		return "", nil
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return "", err
	}
	return file, atomicfile.Write(name, 0o700, text)
}

// drop forgets a resource that has stopped.
func (s *Started) drop(resource string) error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteInactive(resource)
	if s.doubt {
		return s.write(resource, &started{Stopped: true})
	}
	if s.records[resource] == nil {
		return nil
	}
	if err := os.Remove(filepath.Join(s.cfg.Dir, resource)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	delete(s.records, resource)
	return nil
}

// sweep removes the copies that no record names.
func (s *Started) sweep() {
	entries, _ := os.ReadDir(s.cfg.Files) // what cannot be read now is removed another time
	for _, e := range entries {
		used := func(d *started) bool { return filepath.Dir(d.File) == e.Name() }
		if e.IsDir() && !slices.ContainsFunc(slices.Collect(maps.Values(s.records)), used) {
			_ = os.RemoveAll(filepath.Join(s.cfg.Files, e.Name()))
		}
	}
}

// kept is what a class needs to know to run an operation of a resource that was started so.
func (s *Started) kept(d *started) *agents.Kept {
	k := &agents.Kept{Host: d.Host, SHA256: d.SHA256}
	if d.File != "" {
		k.Copy = filepath.Join(s.cfg.Files, d.File)
	}
	return k
}
