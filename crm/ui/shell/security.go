package shell

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/drill"
	"github.com/quorate/quorate/crm/admin/security"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/base/plain"
)

func securityLevel() *level {
	return &level{name: "security", help: "How safe the cluster is, and rules for programs that watch its files.", commands: []*row{
		{name: "score", json: true, help: "judge the running cluster by ten practices: what is wrong, why it matters, and the command that fixes it; the exit code says whether all of them are met", run: (*Shell).cmdScore},
		{name: "vulnerabilities", json: true, args: "[--db FOLDER]", example: "crm security vulnerabilities --db /srv/vulndb", run: (*Shell).cmdVulnerabilities,
			help: "list the version of each node and its known vulnerabilities, by a copy of the Go vulnerability database (default /var/lib/quorate/vulndb); exit code 1 if there are any, or a node was not checked"},
		{name: "rules", args: "--format auditd|tripwire|wazuh|wazuh-agent", example: "crm security rules --format auditd > /etc/audit/rules.d/quorate.rules",
			help: "print rules that notice changes of the installed programs, agents, keys and configuration", run: (*Shell).cmdRules},
	}}
}

func (s *Shell) cmdScore(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	cl, err := s.live()
	if err != nil {
		return err
	}
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	f := &security.Facts{State: st, Now: time.Now().UTC(), Metadata: s.metadataOf(c.ctx)}
	if f.Machines, err = cl.Machines(c.ctx, false); err != nil {
		f.NoMachines = "the nodes were not asked: " + explain(err).Error()
	}
	if f.Gone, err = s.lostServices(c); err != nil {
		f.Unsure = err.Error()
	}
	if logs, err := s.askAll(c.ctx, &auditQuery{Query: audit.Query{Verify: true, Since: security.RecordsSince(f.Now)}}); err != nil {
		f.NoLogs = err.Error()
	} else {
		f.Logs = logs.Answers
	}
	if v, err := s.vulnerabilities(c.ctx, s.vulnerabilityFolder()); err != nil {
		f.NoVulnerabilities = "vulnerabilities were not looked up (crm security vulnerabilities): " + err.Error()
	} else if f.Vulnerable = v.affected(); len(v.Silent) > 0 {
		f.NoVulnerabilities = strings.Join(v.Silent, ", ") + " did not name its programs"
	}
	list := security.Score(f)
	good := 0
	for _, x := range list {
		if x.OK {
			good++
		}
	}
	if c.json {
		err = s.printJSON(list)
	} else {
		for _, x := range list {
			if x.OK {
				s.printf("ok     %s\n", x.Practice)
				continue
			}
			verdict, lines := "WRONG", x.Wrong
			if len(x.Wrong) == 0 {
				verdict = "UNSURE"
			}
			for _, text := range x.Unchecked {
				lines = append(lines, "not checked: "+text)
			}
			s.printf("%-6s %s\n", verdict, x.Practice)
			s.printWrong(lines, x.Why, x.Mend)
		}
		s.printf("%d of %d practices are followed.\n", good, len(list))
	}
	if err == nil && good < len(list) {
		err = coded(codeWeak, fmt.Errorf("%d practices are not followed", len(list)-good), "")
	}
	return err
}

// printWrong prints the body of a finding.
func (s *Shell) printWrong(wrong []string, why, mend string) {
	for _, w := range wrong {
		s.printf("         %s\n", plain.Line(w))
	}
	s.printf("       Why it matters: %s\n       Fix it: %s\n", why, mend)
}

// lostServices names the services that do not come back when some node is lost.
func (s *Shell) lostServices(c *call) (gone []string, err error) {
	in, err := s.present(c.ctx)
	if err != nil {
		return nil, err
	}
	gone, err = drill.GoneWithOneNode(in)
	return gone, explain(err)
}

func (s *Shell) cmdRules(c *call) error {
	names := strings.Join(slices.Sorted(maps.Keys(security.Rules)), ", ")
	format, found := "", false
	if len(c.args) == 2 && c.args[0] == "--format" {
		format, found = c.args[1], true
	} else if len(c.args) == 1 {
		format, found = strings.CutPrefix(c.args[0], "--format=")
	}
	write := security.Rules[format]
	if !found || write == nil {
		return c.usage("--format names one of %s", names)
	}
	p, err := s.places()
	if err != nil {
		return err
	}
	s.printf("%s", write(p))
	return nil
}

// places finds what is installed: the list that the installation has written names the programs.
func (s *Shell) places() (*security.Places, error) {
	p := &security.Places{Etc: s.folder("etc"), Var: s.folder("var"), Daemon: "/usr/sbin/quorated"}
	self, err := os.Executable()
	if err == nil {
		self, err = filepath.EvalSymlinks(self)
	}
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(filepath.Join(filepath.Dir(self), manifestPath))
	switch {
	case errors.Is(err, os.ErrNotExist):
		s.warn("this crm was not installed: the rules are for the usual places")
		p.Programs = []string{"/usr/sbin/quorated", "/usr/libexec/quorate/crm"}
	case err != nil:
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		_, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if dir := filepath.Base(filepath.Dir(name)); dir == "sbin" || dir == "bin" || dir == "quorate" && strings.Contains(name, "/libexec/") || strings.HasSuffix(name, ".service") {
			p.Programs = append(p.Programs, name)
		}
		if filepath.Base(name) == "quorated" {
			p.Daemon = name
		}
	}
	p.Agents = []string{"/usr/lib/ocf/resource.d"}
	fence, _ := filepath.Glob("/usr/sbin/fence_*")
	p.Agents = append(p.Agents, fence...)
	return p, nil
}
