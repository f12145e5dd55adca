package compat

import (
	"bytes"
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// toolCall is an option that a script gives a tool.
type toolCall struct{ tool, option string }

var (
	// An assignment in the shell, Perl or Python, such as CRM_MASTER="${HA_SBIN_DIR}/crm_master -l reboot".
	toolVariable = regexp.MustCompile(`(?m)^\s*(?:my |our |local |export |: \$\{)?\$?(\w+)\s*:?=\s*["']?(?:[$\w{}/.]*/)?([\w-]+)(?:["';}]|$| -)`)
	scriptWord   = regexp.MustCompile(`(?:"[^"\s]*"|'[^'\s]*'|[^\s|;&<>()` + "`" + `])+|[|;&<>()` + "`" + `]`)
	optionWord   = regexp.MustCompile(`^--?[A-Za-z1$][\w-]*`)
)

// toolCalls finds the options that a script gives the tools, also by way of variables. known has those of its libraries.
func toolCalls(script string, known map[string]string) (calls []toolCall, variables map[string]string) {
	variables = maps.Clone(known)
	for _, m := range toolVariable.FindAllStringSubmatch(script, -1) {
		if tools[m[2]] != nil {
			variables[m[1]] = m[2]
		}
	}
	for line := range strings.Lines(strings.ReplaceAll(script, "\\\n", " ")) {
		tool := ""
		for _, word := range scriptWord.FindAllString(line, -1) {
			_, value, _ := strings.Cut(word, "=")
			name := filepath.Base(strings.Trim(cmp.Or(value, word), `"'{}`))
			switch option := optionWord.FindString(word); {
			case word[0] == '#':
				tool = "#"
			case tool == "#":
			case option != "" && tool != "":
				calls = append(calls, toolCall{tool, option})
			case strings.ContainsAny(word[:1], "|;&<>()`"):
				tool = ""
			case tools[name] != nil:
				tool = name
			case name[:min(1, len(name))] == "$" && variables[strings.Trim(name, "${}")] != "":
				tool = variables[strings.Trim(name, "${}")]
			}
		}
	}
	return calls, variables
}

// unknownOption returns the complaint of a tool that does not know an option; "" = it does.
func unknownOption(call toolCall) string {
	var errs bytes.Buffer
	// With --help nothing is carried out. The last word is the option's value, if it takes one.
	tools[call.tool](IO{In: strings.NewReader(""), Out: &bytes.Buffer{}, Err: &errs}, []string{"--help", call.option, "0"})
	if text := errs.String(); strings.Contains(text, "unknown option") || strings.Contains(text, "ambiguous") {
		return strings.TrimSpace(text)
	}
	return ""
}

func TestToolCalls_AreFound(t *testing.T) {
	t.Parallel()
	calls, _ := toolCalls(`my $SCORE = "$DIR/crm_master --lifetime forever";
# crm_node --commented
x=$(${NODE} -l | grep -c member); qx{ $SCORE \
  --no-such };`, map[string]string{"NODE": "crm_node"})
	want := []toolCall{{"crm_master", "--lifetime"}, {"crm_node", "-l"}, {"crm_master", "--no-such"}}
	if !slices.Equal(calls, want) {
		t.Fatalf("toolCalls() = %v, want %v", calls, want)
	}
	if unknownOption(want[0]) != "" || unknownOption(want[2]) == "" {
		t.Error("unknownOption() does not tell known options from others")
	}
}

// TestToolCalls_OfInstalledAgents checks each option that an installed agent or handler gives a tool. AGENT_ROOTS may
// name other roots than /, separated by colons, into which their packages were unpacked.
func TestToolCalls_OfInstalledAgents(t *testing.T) {
	t.Parallel()
	callers := make(map[toolCall]string)
	for _, root := range filepath.SplitList(cmp.Or(os.Getenv("AGENT_ROOTS"), "/")) {
		library := map[string]string{}
		folders, _ := filepath.Glob(filepath.Join(root, "usr/sbin/fence_*"))
		for _, folder := range []string{"lib/ocf/lib", "lib/ocf/resource.d", "lib/drbd", "share/fence", "share/booth", "share/cluster"} {
			folders = append(folders, filepath.Join(root, "usr", folder))
		}
		for _, folder := range folders {
			_ = filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error { // what is not there has no calls
				if err != nil || !entry.Type().IsRegular() {
					return nil
				}
				script, _ := os.ReadFile(path)
				if bytes.IndexByte(script, 0) >= 0 {
					return nil
				}
				calls, variables := toolCalls(string(script), library)
				if strings.HasPrefix(entry.Name(), "ocf-") {
					library = variables
				}
				for _, call := range calls {
					callers[call] = path
				}
				return nil
			})
		}
	}
	if len(callers) == 0 {
		t.Skip("no agent that calls a tool is installed")
	}
	t.Logf("%d different options are given", len(callers))
	for call, path := range callers {
		if complaint := unknownOption(call); complaint != "" {
			t.Errorf("%s: %s", path, complaint)
		}
	}
}
