package shell

import (
	"fmt"
	"io"
	"strings"
)

// roff writes text so that nothing in it is a request or an escape of troff.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`).Replace(text)
	if strings.HasPrefix(text, ".") {
		text = `\&` + text
	}
	return strings.ReplaceAll(text, "\n.", "\n\\&.")
}

// Manual writes the manual page of crm, from the tables of its commands.
func Manual(w io.Writer, version string) error {
	var b strings.Builder
	fmt.Fprintf(&b, ".TH CRM 8 \"\" \"Quorate %s\"\n.SH NAME\ncrm \\- shell of the Quorate cluster resource manager\n", roff(version))
	synopsis, options, _ := strings.Cut(usage, "\n\n")
	options, about, _ := strings.Cut(options, "\n\n")
	fmt.Fprintf(&b, ".SH SYNOPSIS\n%s\n.SH OPTIONS\n.nf\n%s\n.fi\n.PP\n%s\n", roff(strings.TrimPrefix(synopsis, "usage: ")), roff(options), roff(strings.TrimSpace(about)))
	seen := map[string]bool{}
	var write func(l *level)
	write = func(l *level) {
		seen[l.name] = true
		if l.name == "" {
			b.WriteString(".SH COMMANDS\n")
		} else {
			fmt.Fprintf(&b, ".SH %s\n%s\n", roff(strings.ToUpper(l.name)), roff(l.help))
		}
		var below []*level
		for _, c := range l.commands {
			if c.level != nil {
				below = append(below, c.level())
			}
			if c.old {
				continue
			}
			fmt.Fprintf(&b, ".TP\n\\fB%s\\fR", roff(strings.Join(append([]string{c.name}, c.aliases...), ", ")))
			if usage := c.usage(); usage != "" {
				b.WriteString(" " + roff(usage))
			}
			b.WriteString("\n" + roff(c.help) + "\n")
			if c.example != "" {
				fmt.Fprintf(&b, ".br\nExample: %s\n", roff(c.example))
			}
		}
		for _, sub := range below {
			if !seen[sub.name] {
				write(sub)
			}
		}
	}
	write(root())
	b.WriteString(".SH SEE ALSO\nquorated(8), crm_mon(8), cibadmin(8)\n")
	_, err := io.WriteString(w, b.String())
	return err
}
