package shell

import (
	"github.com/quorate/quorate/crm/cib"
)

func optionsLevel() *level {
	const none = "there is no such preference"
	l := &level{name: "options", help: "How crm behaves. Settings last for this session; EDITOR, NO_COLOR and the switches of crm set them from outside.", commands: []*row{
		{name: "show", args: "[NAME]", example: "options show wait", help: "show the settings", run: (*Shell).cmdOptionsShow},
		{name: "set", args: "NAME VALUE", example: "options set wait yes", help: "change a setting", session: true, run: (*Shell).cmdOptionsSet},
		{name: "wait", args: "yes|no", example: "options wait yes", help: "whether commands wait until the cluster has settled", session: true, run: (*Shell).cmdOptionsOne},
		{name: "force", args: "yes|no", example: "options force no", help: "whether commands continue where a check refuses", session: true, run: (*Shell).cmdOptionsOne},
		{name: "editor", args: "PROGRAM", example: "options editor nano", help: "the editor of \"configure edit\" and \"template edit\"", session: true, run: (*Shell).cmdOptionsOne},
		{name: "output", args: "plain|color", example: "options output plain", help: "whether terminals show the configuration in colours", session: true, run: (*Shell).cmdOptionsOne},
	}}
	for name, instead := range map[string]string{
		"pager": "crm ... | less", "user": "use sudo", "skill-level": "the access rules of the cluster say who may do what",
		"sort-elements": "the configuration is always shown in the order of crm", "check-mode": "commit always checks; \"commit force\" commits all the same",
		"check-frequency": "commit always checks", "colorscheme": "\"options output plain\" shows no colours", "add-quotes": "values are quoted where they need it",
		"manage-children": "what is set on a group or clone is taken off its members", "save": "set EDITOR and the switches of crm in your shell's start-up file", "reset": "leave crm and start it again",
	} {
		l.commands = append(l.commands, elsewhere(name, none, instead))
	}
	return l
}

// settings are the present values by name.
func (s *Shell) settings() map[string]string {
	return map[string]string{"wait": yesNo(s.opts.wait), "force": yesNo(s.opts.force), "editor": s.editorProgram(), "output": map[bool]string{true: "color", false: "plain"}[s.colours()]}
}

func (s *Shell) cmdOptionsShow(c *call) error {
	if err := c.want(0, 1); err != nil {
		return err
	}
	now := s.settings()
	if len(c.args) == 1 {
		if _, known := now[c.args[0]]; !known {
			return c.usage("%q is no setting: editor, force, output, wait", c.args[0])
		}
	}
	for _, name := range []string{"editor", "force", "output", "wait"} {
		if len(c.args) == 0 || c.args[0] == name {
			s.printf("%s \"%s\"\n", name, now[name])
		}
	}
	return nil
}

func (s *Shell) setOption(c *call, name, value string) error {
	switch name {
	case "editor":
		s.opts.editor = value
		return nil
	case "output":
		if value != "plain" && value != "color" {
			return c.usage("%q is neither plain nor color", value)
		}
		s.opts.display = value
		return nil
	case "wait", "force":
	default:
		return c.usage("%q is no setting: editor, force, output, wait", name)
	}
	v, err := cib.ParseBool(value)
	if err != nil {
		return c.usage("%q is neither yes nor no", value)
	}
	*map[string]*bool{"wait": &s.opts.wait, "force": &s.opts.force}[name] = v
	return nil
}

func (s *Shell) cmdOptionsSet(c *call) error {
	if err := c.want(2, 2); err != nil {
		return err
	}
	return s.setOption(c, c.args[0], c.args[1])
}

func (s *Shell) cmdOptionsOne(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	return s.setOption(c, c.cmd.name, c.args[0])
}
