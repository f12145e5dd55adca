package shell

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/status"
)

// cmdTop shows nodes and what runs on them, live.
func (s *Shell) cmdTop(c *call) error {
	if err := c.want(0, 0); err != nil {
		return err
	}
	return s.watch(c, &statusRequest{output: "text", watch: true, top: true})
}

// printNotices writes notices, each after a mark. width is that of the terminal; 0 = lines may be long.
func (s *Shell) printNotices(list []api.Notice, mark string, width int) {
	indent := strings.Repeat(" ", len(mark)+2)
	for _, n := range list {
		s.printf("%s\n", wrap(mark+health.Word(n.Severity)+": "+n.What, width, len(indent)))
		if n.Does != "" {
			s.printf("%s\n", wrap(indent+"The cluster: "+n.Does, width, len(indent)))
		}
		if n.Do != "" {
			s.printf("%s\n", wrap(indent+"You: "+n.Do, width, len(indent)))
		}
	}
}

// printTop writes first what is to be known, as the page does, then each node with its services. What needs a look comes first in each
// list. width is that of the terminal; 0 = lines may be long.
func (s *Shell) printTop(o *health.Outlook, v *api.Verdict, leader string, width int) {
	c := o.Cluster
	online := 0
	for _, n := range c.Nodes {
		if n.Online && !n.Unclean {
			online++
		}
	}
	running, total := health.RunningServices(c)
	head := fmt.Sprintf("%s: %d of %d nodes online, %d of %d resources running. ", health.Word(v.Health), online, len(c.Nodes), running, total)
	if o.Quorate {
		head += leader + " is the leader."
	} else {
		head += "WITHOUT quorum: nothing new is started."
	}
	if !c.Options.FencingEnabled {
		head += " Fencing is OFF."
	}
	s.printf("%s\n", wrap(head, width, 0))
	s.printf("%s\n", wrap(nodesByState(c), width, 2))
	s.printNotices(v.Notices, "", width)
	s.printf("\n")

	on, down := map[string][]string{}, map[string]bool{}
	for _, name := range v.Down {
		down[name] = true
	}
	health.EachPrimitive(c.Resources, func(r *model.Resource) {
		name := r.ID
		switch {
		case r.Blocked:
			name += " BLOCKED"
		case r.Failed:
			name += " FAILED"
		case r.PendingTask != "":
			name += " (" + r.PendingTask + " …)"
		case len(r.Active) == 0 && (down[r.ID] || down[r.ConfigID]):
			name += " DOWN" // and not stopped on purpose
		case r.Role == model.RolePromoted:
			name += " Promoted"
		case !r.Managed:
			name += " unmanaged"
		}
		if len(r.Active) == 0 {
			on[""] = append(on[""], name)
		}
		for _, n := range r.Active {
			on[n.Name] = append(on[n.Name], name)
		}
	})
	bad := func(name string) int {
		if strings.Contains(name, " ") {
			return 0
		}
		return 1
	}
	const titles = 24
	line := func(title string, list []string) {
		slices.SortStableFunc(list, func(a, b string) int { return bad(a) - bad(b) })
		names := strings.ReplaceAll(strings.Join(list, "\n"), " ", "\u00a0") // a name stays with what is said of it
		names = strings.ReplaceAll(names, "\n", "  ")
		text, indent := fmt.Sprintf("%-*s %3d  %s", titles, title, len(list), names), titles+6
		if width > 0 && width < 2*titles+12 { // the names have a line of their own
			text, indent = fmt.Sprintf("%s: %d", title, len(list)), 2
			if names != "" {
				text += "\n  " + names
			}
		}
		var rows []string
		for _, row := range strings.Split(text, "\n") {
			rows = append(rows, wrap(row, width, indent))
		}
		s.printf("%s\n", strings.ReplaceAll(strings.Join(rows, "\n"), "\u00a0", " "))
	}
	for _, n := range c.Nodes {
		line(n.Name+" "+status.NodeState(n), on[n.Name])
	}
	if len(on[""]) > 0 {
		line("Stopped", on[""])
	}
}

// nodesByState names every node in one sentence, so that all are on the first screen however long the notices are.
func nodesByState(c *model.Cluster) string {
	var states []string
	names := map[string][]string{}
	for _, n := range c.Nodes {
		state := status.NodeState(n)
		if names[state] == nil {
			states = append(states, state)
		}
		names[state] = append(names[state], n.Name)
	}
	// The states of few nodes are those that need a look.
	slices.SortStableFunc(states, func(a, b string) int { return len(names[a]) - len(names[b]) })
	for i, state := range states {
		states[i] = strings.Join(names[state], ", ") + " " + state
	}
	return "Nodes: " + strings.Join(states, "; ") + "."
}

// wrap breaks a line between words so that it fits, and indents what follows. What is longer than a line stays whole. width 0 = as it is.
func wrap(text string, width, indent int) string {
	text = strings.TrimRight(text, " ")
	if width <= 0 {
		return text
	}
	var out strings.Builder
	column := 0
	for rest := text; rest != ""; {
		gap := len(rest) - len(strings.TrimLeft(rest, " "))
		word, after, _ := strings.Cut(rest[gap:], " ")
		length := len([]rune(word))
		if column > indent && column+gap+length > width {
			out.WriteString("\n" + strings.Repeat(" ", indent))
			column, gap = indent, 0
		}
		out.WriteString(strings.Repeat(" ", gap) + word)
		column += gap + length
		if rest = after; rest != "" {
			rest = " " + rest
		}
	}
	return out.String()
}
