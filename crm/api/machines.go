package api

import "time"

// Machine is what a node knows of its own machine, and the replicated state does not.
type Machine struct {
	Node string `json:"node"`
	// Weak says what is wrong with the node's certificates, and with the modes of its keys and settings.
	Weak []string `json:"weak,omitempty"`
	// Backup is when the newest backup was made that passed its trial there; zero = none.
	Backup time.Time `json:"backup,omitzero"`
	// Drill is when a live drill was last started from it; zero = never.
	Drill time.Time `json:"drill,omitzero"`
	// Forwarded is when its audit log was last sent elsewhere; zero = never.
	Forwarded time.Time `json:"forwarded,omitzero"`
	// Files has its settings by their names below /etc/quorate. Root alone gets them, and only by asking.
	Files map[string][]byte `json:"files,omitempty"`
	// Unread names those that it has and could not read.
	Unread []string `json:"unread,omitempty"`
}

// Files below the folder of a node's state in which programs beside the daemon note what they have done.
const (
	BackupFile    = "backup-verified" // has the time in seconds since 1970
	ForwardedFile = "forward-sent"    // is touched
)
