package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/api"
)

// Describe is an interruption for people.
func Describe(i *api.Interruption) string {
	text := fmt.Sprintf("%s on %s %s", i.Resource, i.Node, i.How)
	if i.Milliseconds < 0 {
		return text
	}
	return text + ", down for " + forecast.Describe(i.Usual, i.Worst, i.Unrecorded)
}

// Warnings are the risks that the change brings, without its errors.
func (p *Plan) Warnings() []string { return p.withoutErrors(p.Risks) }

func (p *Plan) withoutErrors(list []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(text string) bool { return slices.Contains(p.Errors, text) })
}

// String is the plan for people.
func (p *Plan) String() string {
	var b strings.Builder
	list := func(title, mark string, lines []string) {
		if len(lines) > 0 {
			b.WriteString(title + "\n" + mark + strings.Join(lines, "\n"+mark) + "\n")
		}
	}
	warnings := p.Warnings()
	if p.Count() == 0 {
		b.WriteString("Nothing to change.\n")
		list("\nWarnings:", "  ! ", warnings)
		return b.String()
	}
	if p.removal != "" {
		b.WriteString(p.removal + ".\n\n")
		warnings = warnings[1:]
	}
	list("Changes:", "  ", p.Changes)
	if len(p.Actions) == 0 {
		b.WriteString("\nNo resource is started, stopped or moved.\n")
	}
	list("\nActions:", "  * ", p.Actions)
	var down []string
	for i := range p.Interrupted {
		down = append(down, Describe(&p.Interrupted[i]))
	}
	list("\nInterrupted:", "  * ", down)
	list("\nErrors, for which it is refused:", "  ! ", p.Errors)
	list("\nWarnings:", "  ! ", warnings)
	list("\nWarnings, as before:", "  - ", p.withoutErrors(p.Standing))
	return b.String() + "\nPlan " + p.ID + "\n"
}
