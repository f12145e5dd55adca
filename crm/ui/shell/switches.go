package shell

import (
	"slices"
	"strings"
)

// takeSwitches takes --yes, --force and --wait of crm itself from behind the command, where people type them as often as in front of it.
// The function that it returns ends them: in a script they are meant for this command alone.
func (s *Shell) takeSwitches(c *call) (restore func()) {
	before := s.opts
	var args []string
	for i, a := range c.args {
		switch {
		case slices.Contains(c.args[max(0, i-2):i], "set"): // set NAME VALUE: any text is a value
			args = append(args, a)
		case a == "--yes" || a == "-y":
			s.opts.yes = true
		case a == "--force" || a == "-F":
			s.opts.force = true
		case a == "--wait":
			s.opts.wait = true
		default:
			args = append(args, a)
		}
	}
	c.args = args
	return func() { s.opts.yes, s.opts.force, s.opts.wait = before.yes, before.force, before.wait }
}

// run carries out a command of the level, with the options that many commands have in common.
func (s *Shell) run(l *level, c *call) error {
	if (l.switches || c.cmd.switches) && !c.cmd.raw {
		defer s.takeSwitches(c)()
	}
	switch {
	case s.opts.output == "" || c.cmd.moves:
	case strings.Contains(c.cmd.usage(), "--output"):
		c.args = append(slices.Clone(c.args), "--output", s.opts.output)
	case s.opts.output != "text":
		return c.usage("it has no output as %s, and was not run", s.opts.output)
	}
	if c.cmd.json {
		if err := c.takeOutput(); err != nil {
			return err
		}
	}
	return c.cmd.run(s, c)
}
