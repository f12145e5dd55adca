package shell

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/advisory"
	"github.com/quorate/quorate/crm/api"
)

// vulnerabilityView is what "security vulnerabilities" prints as JSON.
type vulnerabilityView struct {
	Database string      `json:"database"`
	Time     time.Time   `json:"time,omitzero"`
	Entries  int         `json:"entries"` // 0 = nothing was looked up
	Nodes    []buildView `json:"nodes"`
	Silent   []string    `json:"silent,omitempty"` // nodes that did not answer
}

type buildView struct {
	api.Build
	Found []advisory.Finding `json:"vulnerabilities"`
}

// vulnerabilityFolder is where the database is looked for, unless another one is named.
func (s *Shell) vulnerabilityFolder() string { return filepath.Join(s.folder("var"), "vulndb") }

// vulnerabilities looks up what the nodes run. Without a database it returns their versions with the error.
func (s *Shell) vulnerabilities(ctx context.Context, dir string) (*vulnerabilityView, error) {
	cl, err := s.live()
	if err != nil {
		return nil, err
	}
	st, err := s.liveState(ctx)
	if err != nil {
		return nil, err
	}
	builds, err := cl.Builds(ctx)
	if err != nil {
		return nil, explain(err)
	}
	db, err := advisory.Read(os.DirFS(dir))
	if err != nil {
		db, err = &advisory.Database{}, coded("no-vulndb", fmt.Errorf("%s is no database of vulnerabilities: %w", dir, err), "unpack https://vuln.go.dev/vulndb.zip there, or name a folder with --db")
	}
	v := &vulnerabilityView{Database: dir, Time: db.Time, Entries: db.Entries}
	real, _ := filepath.EvalSymlinks(dir)
	if _, version, is := strings.Cut(real, "vulndb@v0.0.0-"); is && v.Time.IsZero() { // the entries of the module have no times; its version is one
		stamp, _, _ := strings.Cut(version, "-")
		v.Time, _ = time.Parse("20060102150405", stamp)
	}
	for _, m := range st.Members {
		if m.Removed {
			continue
		}
		at := slices.IndexFunc(builds, func(b api.Build) bool { return b.Node == m.Name })
		if at < 0 {
			v.Silent = append(v.Silent, m.Name)
			continue
		}
		b := buildView{builds[at], []advisory.Finding{}}
		for _, module := range b.Modules {
			path, version, _ := strings.Cut(module, "@")
			b.Found = append(b.Found, db.Find(path, version)...)
		}
		v.Nodes = append(v.Nodes, b)
	}
	return v, err
}

// affected names the nodes that have a vulnerability.
func (v *vulnerabilityView) affected() (nodes []string) {
	for _, n := range v.Nodes {
		if len(n.Found) > 0 {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

func (s *Shell) cmdVulnerabilities(c *call) error {
	dir := s.vulnerabilityFolder()
	switch {
	case len(c.args) == 2 && c.args[0] == "--db":
		dir = c.args[1]
	case len(c.args) == 1 && strings.HasPrefix(c.args[0], "--db="):
		dir = strings.TrimPrefix(c.args[0], "--db=")
	case len(c.args) > 0:
		return c.usage("it takes only --db with a folder")
	}
	v, err := s.vulnerabilities(c.ctx, dir)
	if v == nil {
		return err
	}
	if c.json {
		err = cmp.Or(err, s.printJSON(v))
	} else {
		s.printVulnerabilities(v)
	}
	switch {
	case err != nil:
		return err
	case len(v.affected()) > 0:
		return failf("vulnerable", "known vulnerabilities on %s", admin.Some(v.affected()))
	case len(v.Silent) > 0:
		return failf("unhealthy", "not checked, as they are offline or run the first release: %s", admin.Some(v.Silent))
	}
	return nil
}

func (s *Shell) printVulnerabilities(v *vulnerabilityView) {
	rows, found := [][]string{{"NODE", "VERSION", "GO", "VULNERABILITIES"}}, map[string][]string{}
	for _, n := range v.Nodes {
		count := strconv.Itoa(len(n.Found))
		if v.Entries == 0 {
			count = "not checked"
		}
		rows = append(rows, []string{n.Node, n.Version, n.Go, count})
		for _, f := range n.Found {
			text := fmt.Sprintf("%s: %s\n  %s %s, fixed in %s", strings.Join(append([]string{f.ID}, f.Aliases...), " "), f.Summary, f.Module, f.Version, cmp.Or(f.Fixed, "no version yet"))
			found[text] = append(found[text], n.Node)
		}
	}
	for _, node := range v.Silent {
		rows = append(rows, []string{node, "-", "-", "no answer"})
	}
	s.table(rows)
	for _, text := range slices.Sorted(maps.Keys(found)) {
		s.printf("%s; on %s\n", text, admin.Some(found[text]))
	}
	if !v.Time.IsZero() {
		s.printf("The database has %d entries and is of %s, %s ago.\n", v.Entries, v.Time.Format(time.DateOnly), number(int(time.Since(v.Time).Hours()/24), "day"))
	} else if v.Entries > 0 {
		s.printf("The database has %d entries and does not say how old it is.\n", v.Entries)
	}
}
