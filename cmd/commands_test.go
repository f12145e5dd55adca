package cmd

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/ui/compat"
)

const stepsFile = "crm/daemon/testdata/commands/steps.txt"

func textOf(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// offered returns each command of the shell, the tools and the API, with a pattern that finds its use in a step.
func offered(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	// The reference is made from the shell's tables. It has the words of other shells in a second table of each level.
	levels := strings.Split(textOf(t, "docs/reference-commands.md"), "\n## ")[1:]
	isLevel := func(name string) bool {
		return slices.ContainsFunc(levels, func(text string) bool { return strings.HasPrefix(text, name+"\n") })
	}
	for _, text := range levels {
		level, _, _ := strings.Cut(text, "\n")
		text, _, _ = strings.Cut(text, "Words of other shells")
		for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)`(.*)").FindAllStringSubmatch(text, -1) {
			switch name := row[1]; {
			case strings.Contains(row[2], "| level: ") || level == "configure" && isLevel(name):
			case level == "crm":
				all[name] = `\bcrm( -\S+)* ` + name + `\b`
			default:
				all[level+" "+name] = fmt.Sprintf(`\bcrm( -\S+)* %s %s( |$)|\\n%[2]s\\n.*\| crm %[1]s$`, level, name) // or in a session
			}
		}
	}
	for _, name := range compat.Names() {
		all[name] = `(^| )` + name + " "
	}
	paths := map[ops.Target]string{ops.Resource: api.PathResourceDo, ops.Node: api.PathNodeOrder, ops.Ticket: api.PathTicketOrder}
	for _, o := range ops.Orders {
		all["POST "+paths[o.Target]+" "+o.Name] = fmt.Sprintf(`^POST %s .*"order": %q`, paths[o.Target], o.Name)
	}
	for _, r := range api.Routes {
		if r.Method != "GET" {
			all[r.Method+" "+r.Path] = "^" + r.Method + " " + r.Path + " "
		}
	}
	return all
}

// Each command is a step with a check in the test on a live cluster, or that file says why it is not.
func TestCommands_EachHasAStep(t *testing.T) {
	all := offered(t)
	var steps, excused []string
	lines := strings.Split(textOf(t, stepsFile), "\n")
	for i, line := range lines {
		switch kind, rest, _ := strings.Cut(line, ": "); {
		case line == "" || strings.ContainsAny(line[:1], "#+ "):
		case kind == "reads":
			excused = append(excused, strings.Split(rest, ", ")...)
		case kind == "elsewhere":
			names, file, _ := strings.Cut(rest, ": ")
			if _, err := os.Stat("../" + file); err != nil || file == "" {
				t.Errorf("%s:%d: no test is at %q", stepsFile, i+1, file)
			}
			excused = append(excused, strings.Split(names, ", ")...)
		case !strings.HasPrefix(lines[i+1], "  ") || !strings.Contains(lines[i+1], "~ "):
			t.Errorf("%s:%d: the step has no check", stepsFile, i+1)
		default:
			steps = append(steps, line)
		}
	}
	for name, use := range all {
		level, _, _ := strings.Cut(name, " ")
		if !slices.Contains(excused, name) && !slices.Contains(excused, level+" *") && !slices.ContainsFunc(steps, regexp.MustCompile(use).MatchString) {
			t.Errorf("%s has no step in %s: add one with its check, or name it under \"reads\" or \"elsewhere\"", name, stepsFile)
		}
	}
	for _, name := range excused {
		if all[name] == "" && !strings.HasSuffix(name, " *") {
			t.Errorf("%s names %s, which is no command", stepsFile, name)
		}
	}
}
