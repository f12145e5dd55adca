package agents

// Profile confines the runs of an agent, and with them what it starts.
type Profile struct {
	Name            string            `cbor:"1,keyasint"`
	User            *Account          `cbor:"2,keyasint,omitempty"` // nil = the runner's own
	NoNewPrivileges bool              `cbor:"3,keyasint,omitempty"`
	Limits          map[string]uint64 `cbor:"4,keyasint,omitempty"` // soft and hard, by the names of prlimit(1)
	Sandbox         *Sandbox          `cbor:"5,keyasint,omitempty"` // nil = none
}

// Sandbox is the part of a profile that needs seccomp and namespaces.
type Sandbox struct {
	DenyCalls  []string `cbor:"1,keyasint,omitempty" toml:"seccomp"` // groups of system calls
	Namespaces []string `cbor:"2,keyasint,omitempty" toml:"namespaces"`
	ReadOnly   []string `cbor:"3,keyasint,omitempty" toml:"read-only"`
	Hidden     []string `cbor:"4,keyasint,omitempty" toml:"hidden"`
	PrivateTmp bool     `cbor:"5,keyasint,omitempty" toml:"private-tmp"`
	// Dir keeps the namespaces and the /tmp that all runs have in common, until the next boot.
	Dir string `cbor:"6,keyasint,omitempty" toml:"-"`
}

// Mounts reports whether the sandbox has its own view of the files.
func (s *Sandbox) Mounts() bool {
	return s != nil && (s.PrivateTmp || len(s.ReadOnly)+len(s.Hidden) > 0)
}

// Account is the user of a profile.
type Account struct {
	UID    uint32   `cbor:"1,keyasint"`
	GID    uint32   `cbor:"2,keyasint"`
	Groups []string `cbor:"3,keyasint,omitempty"` // numbers
	Home   string   `cbor:"4,keyasint"`
	// StateDir stands in for Host.StateDir, which only root can write.
	StateDir string `cbor:"5,keyasint"`
}
