package contract

import (
	"encoding/hex"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/agents"
)

// Report is the result of a trial, as it is printed and stored.
type Report struct {
	Agent  string    `json:"agent"`
	Passed bool      `json:"passed"`
	Steps  []Step    `json:"steps"`
	SHA256 string    `json:"sha256"` // of the agent's file
	Time   time.Time `json:"time"`
	Node   string    `json:"node"`
}

// Valid reports whether a report that was read names an agent and a digest.
func (r *Report) Valid() bool {
	_, badName := agents.ParseRef(r.Agent)
	sum, badSum := hex.DecodeString(r.SHA256)
	return badName == nil && badSum == nil && len(sum) == 32
}

// Folder has the stored reports, below the state folder of a node.
const Folder = "agent-tests"

// File is where the newest report with that outcome is stored, below the state folder. The two are kept apart: a trial with a
// mistyped parameter must not keep a service from starting.
func File(state, sha256 string, passed bool) string {
	if passed {
		return filepath.Join(state, Folder, sha256+".passed.json")
	}
	return filepath.Join(state, Folder, sha256+".failed.json")
}
