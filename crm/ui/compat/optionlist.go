package compat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/status"
)

// optionList is a table of options, with the name under which its metadata are known.
type optionList struct {
	agent, title string
	options      func() []cib.Option
}

var optionLists = map[string]optionList{
	"cluster":   {"cluster-options", "Cluster options", cib.Properties},
	"fencing":   {"fence-attributes", "Parameters of all fence devices", cib.FencingOptions},
	"primitive": {"primitive-meta", "Meta-attributes of resources", cib.MetaOptions},
}

// listOptions describes the options of one of the kinds that the tool serves.
func (o *output) listOptions(kind string, all bool, served ...string) error {
	if !slices.Contains(served, kind) {
		return coded(exitUsage, "Invalid --list-options value '%s'. Allowed values: %s", kind, strings.Join(served, ", "))
	}
	list := optionLists[kind]
	if o.xml != nil {
		list.write(o.xml, list.agent, o.f.release().version, true)
		return nil
	}
	o.printf("%s\n", list.title)
	for _, option := range list.options() {
		if option.NoEffect != "" && !all {
			continue
		}
		values, fallback := option.Type.String(), "no default"
		if option.Type == cib.TypeChoice {
			values = strings.Join(option.Choices, ", ")
		}
		if option.Default != "" {
			fallback = fmt.Sprintf("default: %q", option.Default)
		}
		o.printf("\n  * %s: %s\n    * Possible values: %s (%s)\n", option.Name, optionHelp(&option), values, fallback)
		if all && len(option.Old) > 0 {
			o.printf("    * Older names: %s\n", strings.Join(option.Old, ", "))
		}
	}
	return nil
}

func optionHelp(option *cib.Option) string {
	if option.NoEffect != "" {
		return option.Help + " It has no effect here: " + option.NoEffect + "."
	}
	return option.Help
}

// write writes the options as the metadata of an OCF agent, each under all its names. typed says that the types and
// flags of Pacemaker 3 are wanted, which the OCF standard does not have.
func (l optionList) write(w *status.XMLWriter, agent, version string, typed bool) {
	describe := func(long, short string) {
		for _, part := range [][2]string{{"longdesc", long}, {"shortdesc", short}} {
			w.Raw(fmt.Sprintf("%s<%s lang=\"en\">%s</%[2]s>\n", strings.Repeat("  ", w.Depth()), part[0], htmlEscaper.Replace(part[1])))
		}
	}
	w.Open("resource-agent", "name", agent, "version", version)
	w.Text("version", "1.1")
	describe(l.title, l.title)
	w.Open("parameters")
	for _, option := range l.options() {
		for _, name := range append([]string{option.Name}, option.Old...) {
			a := []string{"name", name}
			if typed {
				a = append(a, "advanced", "0", "generated", map[bool]string{false: "0", true: "1"}[option.Internal])
			}
			w.Open("parameter", a...)
			short, _, _ := strings.Cut(option.Help, ". ")
			describe(optionHelp(&option), strings.TrimSuffix(short, "."))
			content := []string{"type", contentType(&option, typed)}
			if option.Default != "" {
				content = append(content, "default", option.Default)
			}
			w.Open("content", content...)
			for _, choice := range slices.Concat(option.Choices, option.OldText) {
				w.Empty("option", "value", choice)
			}
			w.Close("content")
			w.Close("parameter")
		}
	}
	w.Close("parameters")
	w.Close("resource-agent")
}

func contentType(option *cib.Option, typed bool) string {
	name := map[cib.OptionType]string{cib.TypeBoolean: "boolean", cib.TypeInteger: "integer", cib.TypeScore: "integer",
		cib.TypeDuration: "time", cib.TypeChoice: "select", cib.TypePercent: "percentage"}[option.Type]
	switch {
	case option.Type == cib.TypeTimeout && !option.Negative:
		name = "time"
	case typed && (option.Type == cib.TypeScore || option.Type == cib.TypeInteger):
		name = "score"
	}
	if typed && name == "time" {
		name = "duration"
	}
	return cmp.Or(name, "string")
}

// daemonMetadata returns a tool that answers for one of Pacemaker's daemons: pcs and crmsh ask these for the metadata of
// the options. One daemon has all options of a kind, since nothing here depends on which of them reads one.
func daemonMetadata(name, kind string) tool {
	return func(stdio IO, args []string) int {
		f := &frame{name, "describe options: \"" + name + " metadata\"; the daemon itself is quorated", stdio}
		rest, code, done := f.parse(args, nil)
		if done {
			return code
		}
		if !slices.Equal(rest, []string{"metadata"}) {
			return f.fail(exitUsage, "this only answers \"metadata\": the daemon is quorated, see \"crm cluster start\"")
		}
		list, has := optionLists[kind]
		if !has {
			list = optionList{title: "No options: pacemaker-schedulerd describes all", options: func() []cib.Option { return nil }}
		}
		w := status.NewXML(0)
		list.write(w, name, f.release().version, false)
		fmt.Fprint(stdio.Out, xmlDeclaration, w.String())
		return exitOK
	}
}
