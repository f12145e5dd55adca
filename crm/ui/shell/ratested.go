package shell

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/BurntSushi/toml"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/contract"
	"github.com/quorate/quorate/crm/admin/installed"
	"github.com/quorate/quorate/crm/base/atomicfile"
)

// agentFile finds an OCF agent where the daemon of this machine would; "" = there is none.
func (s *Shell) agentFile(ref agents.Ref) string {
	var settings struct {
		Dirs []string `toml:"agent-dirs"`
	}
	if _, err := toml.DecodeFile(filepath.Join(s.folder("etc"), "quorated.toml"), &settings); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.warn("agent-dirs of quorated.toml are not searched: %v", err)
	}
	dirs := append(settings.Dirs, filepath.Join(s.ocfRoot(), "resource.d"))
	if s.ocfRoot() != installed.OCFRoot { // who names a root means the agent there
		dirs = append([]string{dirs[len(dirs)-1]}, settings.Dirs...)
	}
	if own := installed.Here(s.ocfRoot()).Fallback; own != "" {
		dirs = append(dirs, own)
	}
	for _, dir := range dirs {
		file := filepath.Join(dir, ref.Provider, ref.Type)
		if _, err := os.Stat(file); err == nil {
			return file
		}
	}
	return ""
}

// storeReport keeps the result of a trial, if this machine is a node. What agents said is left out: it may repeat a password.
func (s *Shell) storeReport(r contract.Report) error {
	if _, err := os.Stat(s.folder("var")); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if !r.Valid() {
		return failf("bad-text", "the report of a test of %q is damaged", r.Agent)
	}
	r.Steps = slices.Clone(r.Steps)
	for i := range r.Steps {
		r.Steps[i].Detail = ""
	}
	name := contract.File(s.folder("var"), r.SHA256, r.Passed)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return atomicfile.WriteDurably(name, 0o644, data, []byte("\n"))
}

// storedReports reads the results of the trials on this node, oldest first.
func (s *Shell) storedReports() (list []contract.Report, err error) {
	dir := filepath.Join(s.folder("var"), contract.Folder)
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".json") {
			continue
		}
		var r contract.Report
		data, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return nil, err
		}
		if json.Unmarshal(data, &r) != nil || !r.Valid() {
			s.warn("%s is no report of \"crm ra test\"", filepath.Join(dir, e.Name()))
			continue
		}
		list = append(list, r)
	}
	slices.SortStableFunc(list, func(a, b contract.Report) int { return a.Time.Compare(b.Time) })
	return list, nil
}

// testedView is a row of "ra tested".
type testedView struct {
	contract.Report
	Installed bool `json:"installed"` // the agent's file is still the one that was tried
}

func (s *Shell) cmdRaTested(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	reports, err := s.storedReports()
	if err != nil {
		return err
	}
	list, rows := []testedView{}, [][]string{{"AGENT", "RESULT", "TIME", "ON", "SHA-256", "FILE"}}
	for _, r := range reports {
		ref, _ := agents.ParseRef(r.Agent)  // it is valid
		sum, _ := fileSum(s.agentFile(ref)) // none, if it is gone
		result, file := "failed", "changed or gone"
		if r.Passed {
			result = "passed"
		}
		if sum == r.SHA256 {
			file = "as tested"
		}
		list = append(list, testedView{r, sum == r.SHA256})
		rows = append(rows, []string{r.Agent, result, r.Time.Local().Format(time.DateTime), r.Node, r.SHA256[:12], file})
	}
	if c.json {
		return s.printJSON(list)
	}
	s.table(rows)
	return nil
}
