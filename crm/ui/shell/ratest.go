package shell

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/contract"
	"github.com/quorate/quorate/crm/admin/installed"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/verify"
)

// testInstance is the name under which agents are tried; it stands in the names of their state files.
const testInstance = "ra-test"

func (s *Shell) cmdRaTest(c *call) error {
	if len(c.args) == 0 {
		return c.usage("name an agent")
	}
	name, err := s.fullAgent(c.ctx, c.args[0])
	if err != nil {
		return err
	}
	ref, err := agents.ParseRef(name)
	if err != nil {
		return err
	}
	if ref.Class != agents.ClassOCF {
		return failf("wrong-kind", "%s is no OCF agent: only these have a contract to test", name)
	}
	st, err := cibcrm.ParseWords(append([]string{"primitive", testInstance, name, "params"}, c.args[1:]...))
	if err != nil {
		return err
	}
	file := s.agentFile(ref)
	if file == "" {
		if s.catalog().Nearest(c.ctx, name) == name {
			return notFound("the node has %s, but this machine has it neither in %s nor in agent-dirs of %s", name, filepath.Join(s.ocfRoot(), "resource.d"), filepath.Join(s.folder("etc"), "quorated.toml"))
		}
		return s.noAgent(c.ctx, name)
	}
	sum, err := fileSum(file)
	if err != nil {
		return err
	}
	text, err := installed.Agents{Root: s.ocfRoot()}.FileMetadata(c.ctx, file)
	if err != nil {
		return err
	}
	meta, err := agents.ParseMetadata(text)
	if err != nil {
		return failf("breaks-contract", "metadata of %s: %w", name, err)
	}
	params := map[string]string{}
	for _, set := range st.Resource.Params {
		for _, p := range set.Pairs {
			params[p.Name] = p.Value
		}
	}
	daemons, err := adoptOrphans()
	if err != nil {
		return err
	}
	defer daemons.end()
	node, err := os.Hostname()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "crm-ra-test-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	scratch, err := scratchDocument(dir, node)
	if err != nil {
		return err
	}
	// Whoever interrupts the trial wants it to end, not the service to run on: it is stopped in any case.
	ctx, cancel := signal.NotifyContext(c.ctx, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer cancel()
	steps := contract.Test(contract.Subject{Metadata: meta, Params: params, Left: daemons.left, Ended: func() bool { return ctx.Err() != nil },
		Run: func(op agents.Operation, params, meta map[string]string, timeout time.Duration) contract.Answer {
			run := ctx
			if op == agents.OpStop {
				run = context.WithoutCancel(ctx)
			}
			return runAgent(run, daemons, scratch, file, agents.Host{OCFRoot: s.ocfRoot(), ToolDir: toolDir(), Node: node},
				agents.Request{Resource: testInstance, Agent: ref, Operation: op, Timeout: timeout, Params: params, Meta: meta})
		}})
	for parameter, value := range params {
		for i := 0; value != "" && verify.Private(meta, parameter) && i < len(steps); i++ {
			steps[i].Detail = strings.ReplaceAll(steps[i].Detail, value, "(secret)")
		}
	}
	if after, _ := fileSum(file); after != sum {
		steps = append(steps, contract.Step{Name: "the agent's file", Result: contract.Failed, Detail: "it was changed during the trial"})
	}
	r := contract.Report{Agent: name, SHA256: sum, Time: time.Now().UTC().Truncate(time.Second), Node: node, Steps: steps, Passed: !slices.ContainsFunc(steps, func(t contract.Step) bool { return t.Result == contract.Failed })}
	if c.json {
		if err := s.printJSON(r); err != nil {
			return err
		}
	} else {
		s.printf("%s", reportText(&r))
	}
	if err := s.storeReport(r); err != nil {
		s.warn("the result is not stored: %v", err)
	}
	if !r.Passed {
		return failf("breaks-contract", "%s does not keep the OCF contract", name)
	}
	return nil
}

func reportText(r *contract.Report) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", r.Agent)
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, t := range r.Steps {
		code, took := "", ""
		if t.RC != nil {
			code = fmt.Sprint(*t.RC)
		}
		if t.Took > 0 {
			took = t.Took.Round(time.Millisecond).String()
		}
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\t%s\n", t.Result, t.Name, code, took, t.Detail)
	}
	w.Flush()
	var out strings.Builder
	for line := range strings.Lines(b.String()) {
		out.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	return out.String()
}

// toolDir is where the tools lie that agents call: beside this program; "" = wherever PATH finds them.
func toolDir() string {
	self, err := os.Executable()
	if err != nil {
		return ""
	}
	if self, err = filepath.EvalSymlinks(self); err != nil {
		return ""
	}
	for _, dir := range []string{filepath.Dir(self), "/usr/libexec/quorate"} {
		if _, err := os.Stat(filepath.Join(dir, "crm_attribute")); err == nil {
			return dir
		}
	}
	return ""
}
