package daemon

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/contract"
	"github.com/quorate/quorate/agents/subprocess"
)

// TestedAgents are patterns of the agents that start nothing on this node before they have passed "crm ra test".
type TestedAgents []string

func (t TestedAgents) validate() error {
	for _, pattern := range t {
		if _, err := path.Match(pattern, ""); err != nil || pattern != "*" && !strings.HasPrefix(pattern, "ocf:") {
			return fmt.Errorf("require-tested: %q must be a pattern of OCF agents, such as \"ocf:acme:*\"", pattern)
		}
	}
	return nil
}

// check says why an agent may start nothing; nil = it may.
func (t TestedAgents) check(p Paths, agent agents.Ref, program subprocess.Program) error {
	if agent.Class != agents.ClassOCF || !slices.ContainsFunc(t, func(pattern string) bool { ok, _ := path.Match(pattern, agent.String()); return ok }) {
		return nil
	}
	name := contract.File(p.Var, program.SHA256, true)
	info, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("require-tested: this version of the agent (%.12s) has not passed \"crm ra test %s\" on this node", program.SHA256, agent)
	}
	if err != nil {
		return err
	}
	owner := subprocess.CurrentOwner()
	data, err := os.ReadFile(name)
	if err := errors.Join(err, owner.Check(name, info), owner.CheckAbove(filepath.Dir(name))); err != nil {
		return fmt.Errorf("require-tested: %w", err)
	}
	var r contract.Report
	if json.Unmarshal(data, &r) != nil || !r.Passed || r.SHA256 != program.SHA256 {
		return fmt.Errorf("require-tested: %s is no report of a passed test of this agent", name)
	}
	return nil
}
