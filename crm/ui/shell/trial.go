package shell

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
)

func decideTraced(snap *editor.Snapshot, doc *cib.Document, trace model.Trace) (*policy.Decision, error) {
	input := admin.Foreseen(snap).With(doc).Input(time.Now())
	input.Trace = trace
	return policy.Decide(input)
}

func (s *Shell) cmdSimulate(c *call) error {
	w, err := s.open(c.ctx)
	if err != nil {
		return err
	}
	actions, scores, graph := false, false, ""
	for i := 0; i < len(c.args); i++ {
		switch a := c.args[i]; a {
		case "graph":
			if i++; i == len(c.args) {
				return c.usage("graph needs a file: NAME.dot, .svg, .json or .xml")
			}
			graph = c.args[i]
		case "nograph", "utilization":
		case "scores":
			scores = true
		case "actions":
			actions = true
		default:
			if strings.Trim(a, "v") != "" {
				return c.usage("%q is none of nograph, scores, actions, graph FILE", a)
			}
		}
	}
	d, err := decideTraced(w.base, w.doc, model.Trace{Scores: scores})
	if err != nil {
		return err
	}
	if graph != "" {
		if err := writeGraph(c.ctx, d, graph); err != nil {
			return err
		}
	}
	for _, l := range d.Cluster.Scores {
		s.printf("%s\n", l.Text())
	}
	list := policy.SummaryText(d.Summary())
	if len(list) == 0 {
		s.printf("Nothing would be done.\n")
	}
	for _, l := range list {
		s.printf("  * %s\n", l)
	}
	if actions {
		n := 0
		d.Cluster.Expand()
		for _, a := range d.Cluster.Actions {
			if !a.Optional && a.Node != nil && a.Resource != nil {
				s.printf("    %s %s on %s\n", a.Task, a.Resource.ID, a.Node.Name)
				n++
			}
		}
		s.printf("%s\n", number(n, "action"))
	}
	return nil
}

func (s *Shell) cmdGraph(c *call) error {
	if err := c.want(0, 3); err != nil {
		return err
	}
	if len(c.args) > 0 && c.args[0] != "dot" && c.args[0] != "svg" {
		return c.usage("%q is neither dot nor svg", c.args[0])
	}
	w, err := s.open(c.ctx)
	if err != nil {
		return err
	}
	text := dotGraph(&w.doc.Config)
	switch {
	case len(c.args) == 3 || len(c.args) == 2 && c.args[0] == "svg":
		format := "svg"
		if len(c.args) == 3 {
			format = c.args[2]
		}
		if strings.Trim(format, "abcdefghijklmnopqrstuvwxyz0123456789") != "" {
			return c.usage("%q is no format", format)
		}
		return runDot(c.ctx, text, format, c.args[1])
	case len(c.args) == 2:
		return writeNew(c.args[1], text)
	}
	s.printf("%s", text)
	return nil
}

// dotGraph draws resources with their orders and colocations.
func dotGraph(c *cib.Configuration) string {
	var b strings.Builder
	b.WriteString("digraph configuration {\n  rankdir=TB; node [shape=box];\n")
	var draw func(r *cib.Resource, depth int)
	draw = func(r *cib.Resource, depth int) {
		const deepest = 8 // the model nests three levels
		indent := strings.Repeat("  ", depth+1)
		if len(r.Members) == 0 || depth > deepest {
			if r.Kind != cib.Template {
				fmt.Fprintf(&b, "%s%q [label=%q];\n", indent, r.ID, r.ID+"\n"+cibcrm.AgentName(r))
			}
			return
		}
		fmt.Fprintf(&b, "%ssubgraph %q { label=%q;\n", indent, "cluster_"+r.ID, r.Kind.String()+" "+r.ID)
		for _, m := range r.Members {
			draw(m, depth+1)
		}
		b.WriteString(indent + "}\n")
	}
	for _, r := range c.Resources {
		draw(r, 0)
	}
	leaf := func(id string) string {
		for {
			r, _, ok := cibcrm.Find(c, id)
			if !ok || len(r.Members) == 0 {
				return id
			}
			id = r.Members[0].ID
		}
	}
	edge := func(a, z, label, style string) {
		fmt.Fprintf(&b, "  %q -> %q [label=%q, style=%s];\n", leaf(a), leaf(z), label, style)
	}
	for i := range c.Constraints {
		k := &c.Constraints[i]
		var ids []string
		for _, set := range k.Sets {
			ids = append(ids, set.Refs...)
		}
		style := "solid"
		switch k.Kind {
		case cib.Order:
			if len(ids) == 0 {
				ids = []string{k.First, k.Then}
			}
		case cib.Colocation:
			style = "dashed"
			if len(ids) == 0 {
				ids = []string{k.Resource, k.With}
			}
		default:
			continue
		}
		for j := 1; j < len(ids); j++ {
			edge(ids[j-1], ids[j], k.ID, style)
		}
	}
	b.WriteString("}\n")
	return b.String()
}
