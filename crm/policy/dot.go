package policy

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
)

// DotOptions select what the dot form of a decision shows.
type DotOptions struct {
	All     bool // optional actions and unused relations too
	Numbers bool // action numbers in the names
}

// Dot returns the decision's actions and their orderings as a graph in Graphviz's language, in the form
// of Pacemaker's tools (docs/policy/orderings.md 10).
func (d *Decision) Dot(o DotOptions) []byte {
	var out bytes.Buffer
	_ = d.WriteDot(&out, o) // a buffer takes everything
	return out.Bytes()
}

// WriteDot writes what Dot returns. Rows of probes are written out only there.
func (d *Decision) WriteDot(out io.Writer, o DotOptions) error {
	b := bufio.NewWriterSize(out, 1<<16)
	b.WriteString(" digraph \"g\" {\n")
	c := d.Cluster
	c.Arrange()
	shown := make([]bool, c.ActionCount()+1) // of a row by the number of the first probe
	for a := range newestFirst(c) {
		style, color, font := "dashed", "red", "black"
		if a.Pseudo {
			font = "orange"
		}
		switch {
		case a.InGraph:
			style, color = "bold", "green"
		case a.Resource != nil && !a.Resource.Managed:
			font = "purple"
			if !o.All {
				continue
			}
		case a.Optional:
			color = "blue"
			if !o.All {
				continue
			}
		}
		shown[a.Number] = true
		fmt.Fprintf(b, "%q [ style=%s color=%q fontcolor=%q]\n", dotName(a, o), style, color, font)
	}
	for i := len(c.Actions) - 1; i >= 0; i-- {
		a := c.Actions[i]
		for _, in := range inputs(a) {
			rel := in.rel
			style := "dashed"
			if rel.Used {
				style = "bold"
			} else if !o.All && (!shown[rel.First.Number] || !shown[a.Number] || rel.Effects == model.IfSameNodeOrTarget) {
				continue
			}
			fmt.Fprintf(b, "%q -> %q [ style = %s]\n", dotName(in.first(), o), dotName(a, o), style)
		}
	}
	b.WriteString("}\n")
	return b.Flush()
}

// newestFirst yields all actions, those of rows one by one. What it yields is valid until the next.
func newestFirst(c *model.Cluster) iter.Seq[*model.Action] {
	rows := c.Rows()
	of := make([]int32, c.ActionCount()+1) // by number of an action: its row, counted from 1
	left := make([]int, len(rows))         // probes of a row that are still to come
	for i, w := range rows {
		left[i] = w.Len()
		for k := range w.Len() {
			of[w.Number(k)] = int32(i) + 1
		}
	}
	return func(yield func(*model.Action) bool) {
		last := len(c.Actions) - 1
		for number := c.ActionCount(); number > 0; number-- {
			if i := int(of[number]) - 1; i >= 0 {
				left[i]--
				one := probeOf(rows[i], left[i])
				if !yield(&one) {
					return
				}
			}
			for ; last >= 0 && c.Actions[last].Number == number; last-- {
				if !yield(c.Actions[last]) {
					return
				}
			}
		}
	}
}

// probeOf is the probe in place i of a row as an action.
func probeOf(w *model.Row, i int) model.Action {
	one := *w.Action
	one.Node, one.Number = w.Node(i), w.Number(i)
	return one
}

// input is a relation to an action, or to one probe of a row.
type input struct {
	rel  *model.Relation
	spot int
}

func (in input) first() *model.Action {
	if w := in.rel.First.Row; w != nil {
		one := probeOf(w, in.spot)
		return &one
	}
	return in.rel.First
}

func (in input) number() int {
	if w := in.rel.First.Row; w != nil {
		return w.Number(in.spot)
	}
	return in.rel.First.Number
}

// inputs are the relations to what comes before a, by the numbers of the actions where probes in rows are among these.
func inputs(a *model.Action) []input {
	list, rows := make([]input, 0, len(a.Before)), false
	for _, rel := range a.Before {
		w := rel.First.Row
		switch {
		case rel.Void:
		case w == nil:
			list = append(list, input{rel: rel})
		default:
			rows = true
			for i := range w.Len() {
				if !rel.Apart || w.Node(i) == a.Node {
					list = append(list, input{rel, i})
				}
			}
		}
	}
	if rows {
		slices.SortStableFunc(list, func(x, y input) int { return x.number() - y.number() })
	}
	return list
}

func dotName(a *model.Action, o DotOptions) string {
	name := dotBase(a)
	if a.Task == cib.OpCancel {
		name = "Cancel " + name
	}
	if o.Numbers {
		name += fmt.Sprintf(" (%d)", a.Number)
	}
	return name
}

func dotBase(a *model.Action) string {
	node := ""
	if a.Node != nil {
		node = a.Node.Name
	}
	switch {
	case a.Task == cib.OpFence:
		op := a.Meta["stonith_action"]
		return fmt.Sprintf("stonith '%s' %s", op, node)
	case a.Resource != nil && a.Resource.HistoryID != "":
		task := a.Task
		if a.Task == cib.OpCancel {
			task = a.Cancelled()
		}
		key := fmt.Sprintf("%s_%s_%d", a.Resource.HistoryID, task, a.Interval)
		if kind := a.Meta["notify_key_type"]; kind != "" && (a.Task == cib.OpNotify || a.Task == cib.OpNotified) {
			key = fmt.Sprintf("%s_%s_notify_%s_0", a.Resource.HistoryID, kind, a.Meta["notify_key_operation"])
		}
		if node != "" {
			return key + " " + node
		}
		if !a.Pseudo {
			return key + " <none>"
		}
		return key
	case a.Resource != nil && node != "":
		return a.Key + " " + node
	case a.Resource == nil && node != "":
		return a.Task + " " + node
	case !a.Pseudo && node == "":
		return a.Key + " <none>"
	}
	return a.Key
}
