package shell

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin/agentstate"
	"github.com/quorate/quorate/crm/admin/plan"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// planner makes plans for what the shell works on.
func (s *Shell) planner() *plan.Planner {
	p := &plan.Planner{Agents: s.catalog()}
	if b, live := s.connect().(*editor.Live); live {
		p.Stored = b.Stored
	}
	return p
}

// planReturn works out what going back to a configuration that the cluster has had would do, or sealing its passwords.
// Its errors are shown, and are no reason to refuse it: it was accepted before.
func (s *Shell) planReturn(ctx context.Context, base *editor.Snapshot, doc *cib.Document, source string) (*plan.Plan, error) {
	p, err := s.planner().Make(ctx, base, doc, source, "")
	if err != nil {
		return nil, explain(err)
	}
	p.Errors = nil
	return p, nil
}

// keepAgentState is for whole configurations that are stored without a plan: it leaves what agents have recorded as it is.
func (s *Shell) keepAgentState(base *editor.Snapshot, doc *cib.Document) *cib.Document {
	if base.State == nil {
		return doc
	}
	doc, warnings := agentstate.Keep(base.Doc, doc)
	for _, text := range warnings {
		s.warn("%s", text)
	}
	return doc
}

// counted says how many objects a change has.
func counted(n int) string { return number(n, "object") + " changed" }

// number writes how many there are of something.
func number(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

func (s *Shell) printList(title, mark string, lines []string) {
	if len(lines) == 0 {
		return
	}
	s.printf("%s\n", title)
	for _, l := range lines {
		s.printf("%s%s\n", mark, l)
	}
}

// planFile works out what applying a file or a folder would do.
func (s *Shell) planFile(ctx context.Context, name string) (*plan.Plan, error) {
	file, err := s.readConfig(ctx, name)
	if err != nil {
		return nil, err
	}
	base, err := s.load(ctx)
	if err == nil {
		err = s.whole()
	}
	if err != nil {
		return nil, err
	}
	text := name
	if st, err := os.Stat(name); err == nil && st.IsDir() {
		text = "" // the object names its file well enough
	}
	p, err := s.planner().Define(ctx, base, file, name, filepath.Base(name), text)
	return p, explain(err)
}

// planNamed works out the plan of a file or folder, or renews one that "plan -o" saved.
func (s *Shell) planNamed(ctx context.Context, name string) (p *plan.Plan, saved bool, err error) {
	if !strings.HasSuffix(name, ".json") {
		p, err = s.planFile(ctx, name)
		return p, false, err
	}
	data, err := s.readInput(name)
	if err != nil {
		return nil, true, err
	}
	if p, err = plan.Saved(name, data); err != nil {
		return nil, true, explain(err)
	}
	base, err := s.load(ctx)
	if err != nil {
		return nil, true, err
	}
	p, err = s.planner().Renew(ctx, base, p, name)
	return p, true, explain(err)
}

// planOptions are what plan, apply and rollback take besides the names.
type planOptions struct {
	yes         bool
	id, message string
	out         string
	rest        []string
	before      func() error // done once the plan is agreed to, before it is applied; nil = nothing
}

func (s *Shell) planOptions(c *call, known ...string) (*planOptions, error) {
	o := &planOptions{yes: s.opts.yes, message: s.opts.message}
	for i := 0; i < len(c.args); i++ {
		name, value, has := strings.Cut(c.args[i], "=")
		if name == "-y" {
			name = "--yes"
		}
		if !strings.HasPrefix(name, "-") || name == "-" {
			o.rest = append(o.rest, c.args[i])
			continue
		}
		if name == "-w" || name == "--wait" {
			s.opts.wait = true
			continue
		}
		if !slices.Contains(known, name) {
			return nil, c.usage("%q is not known", c.args[i])
		}
		if name == "--yes" {
			o.yes = true
			continue
		}
		if !has {
			if i++; i >= len(c.args) {
				return nil, c.usage("%s needs a value", name)
			}
			value = c.args[i]
		}
		*map[string]*string{"--plan": &o.id, "-m": &o.message, "-o": &o.out}[name] = value
	}
	return o, nil
}

func (s *Shell) cmdPlan(c *call) error {
	o, err := s.planOptions(c, "-o")
	if err != nil {
		return err
	}
	if len(o.rest) != 1 {
		return c.usage("one file or folder is needed")
	}
	p, _, err := s.planNamed(c.ctx, o.rest[0])
	if err != nil {
		return err
	}
	if o.out != "" {
		data, err := json.MarshalIndent(p, "", "  ")
		if err != nil {
			return err
		}
		if o.out == "-" {
			s.printf("%s\n", data)
			return nil
		}
		if !strings.HasSuffix(o.out, ".json") {
			return c.usage("the name of a saved plan ends in .json, unlike %q", o.out)
		}
		if err := writeNew(o.out, string(data)+"\n"); err != nil {
			return err
		}
	}
	if c.json {
		return s.printJSON(p)
	}
	s.printf("%s", p)
	return nil
}

func (s *Shell) cmdApply(c *call) error {
	o, err := s.planOptions(c, "--yes", "--plan", "-m")
	if err != nil {
		return err
	}
	if len(o.rest) != 1 {
		return c.usage("one file, folder or saved plan is needed")
	}
	name := o.rest[0]
	p, saved, err := s.planNamed(c.ctx, name)
	if err != nil {
		return err
	}
	if saved {
		o.id = p.ID
	}
	return s.carryOut(c, p, o, "crm apply "+name)
}

// carryOut applies a plan that was confirmed, by its id, by --yes or by a person. again is what to type again.
func (s *Shell) carryOut(c *call, p *plan.Plan, o *planOptions, again string) error {
	if p.Count() == 0 {
		s.printf("%s", p)
		return nil
	}
	if err := p.Check(o.id, s.opts.force); err != nil {
		return explain(err)
	}
	switch {
	case o.id != "" || o.yes || s.opts.force:
		for _, r := range p.Risks { // nobody was shown the plan
			s.warn("%s", r)
		}
	case s.cfg.Terminal:
		s.printf("%s", p)
		if !s.confirm("Apply it?") {
			return nil
		}
	default:
		s.printf("%s", p)
		return hint(fmt.Errorf("%s asks before it changes anything, and nobody is there to answer", c.cmd.name), "%s --yes, or %s --plan %s, which refuses when the plan is another one by then", again, again, p.ID)
	}
	if o.message == "" {
		o.message = "crm " + c.cmd.name + " " + p.Source
	}
	if o.before != nil {
		if err := o.before(); err != nil {
			return err
		}
	}
	propose := func(e *command.Entry) error { return explain(s.cluster().Propose(c.ctx, e)) }
	if err := p.Apply(propose, func() error { return s.store(c.ctx, p.Base, p.Edits, o.message, s.opts.force) }); err != nil {
		return err
	}
	s.printf("Applied: %s.\n", counted(p.Count()))
	if s.opts.wait {
		return s.waitIdle(c.ctx, 0)
	}
	return nil
}
