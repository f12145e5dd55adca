package agents

// Profile confines the runs of an agent, and with them what it starts.
type Profile struct {
	Name            string            `cbor:"1,keyasint"`
	User            *Account          `cbor:"2,keyasint,omitempty"` // nil = the runner's own
	NoNewPrivileges bool              `cbor:"3,keyasint,omitempty"`
	Limits          map[string]uint64 `cbor:"4,keyasint,omitempty"` // soft and hard, by the names of prlimit(1)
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
