package compat

import (
	"bytes"
	goflag "flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var rewriteSessions = goflag.Bool("rewrite-sessions", false, "write what the tools answer into testdata/sessions")

// thisRun is what differs from one run of a session to the next.
var thisRun = regexp.MustCompile(` cib-last-written="[^"]*"|\w{3} \w{3} [ \d]\d \d\d:\d\d:\d\d \d{4}|` +
	`(last-rc-change|last-granted|last-failure[^"]*" value)="[^"]*"|(end="|until: )\d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ`)

var lastWritten = regexp.MustCompile(` cib-last-written="[^"]*"`)

// TestSessions runs sequences of commands on files and shadows. Below each line with "$" stand its output, its error
// output ("! "), its exit code unless that is 0 ("? "), and the lines that it removed from files or added ("- ", "+ ").
// .ci/tools runs the same commands with Pacemaker's tools; docs/reference-tools.md lists where the answers differ.
func TestSessions(t *testing.T) {
	zone := time.Local
	time.Local = time.UTC
	t.Cleanup(func() { time.Local = zone })
	folder, err := filepath.Abs("testdata/sessions")
	if err != nil {
		t.Fatal(err)
	}
	sessions, _ := filepath.Glob(folder + "/*.txt")
	if len(sessions) == 0 {
		t.Fatal("there are no sessions")
	}
	for _, name := range sessions {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".txt"), func(t *testing.T) {
			t.Chdir(t.TempDir())
			for _, variable := range []string{"CIB_file", "CIB_shadow", "CIB_user", releaseVariable} {
				t.Setenv(variable, "")
			}
			t.Setenv("QUORATE_SOCKET", "none")
			t.Setenv("QUORATE_ROOT", ".")
			documents, _ := filepath.Glob(folder + "/*.xml")
			for _, document := range documents {
				writeText(t, filepath.Base(document), readText(t, document))
			}
			steps := strings.Split(readText(t, name), "\n$ ")
			result := []string{steps[0]}
			for _, step := range steps[1:] {
				line, _, _ := strings.Cut(step, "\n")
				got := strings.TrimSuffix(line+"\n"+runStep(t, line), "\n")
				if want := strings.TrimSuffix(step, "\n"); strings.TrimSuffix(got, "\n") != want && got != want && !*rewriteSessions {
					t.Fatalf("$ %s\nwant\n$ %s", got, step)
				}
				result = append(result, got)
			}
			if *rewriteSessions {
				writeText(t, name, strings.Join(result, "\n$ ")+"\n")
			}
		})
	}
}

func readText(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func writeText(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// runStep runs a line as a shell would: export, unset, or a tool with variables before it and < FILE or > FILE after it.
func runStep(t *testing.T, line string) string {
	t.Helper()
	args := words(line)
	if args[0] == "export" || args[0] == "unset" {
		name, value, _ := strings.Cut(args[1], "=")
		t.Setenv(name, value)
		return ""
	}
	for ; strings.Contains(args[0], "="); args = args[1:] {
		name, value, _ := strings.Cut(args[0], "=")
		defer withVariable(name, value)()
	}
	input, output := os.DevNull, ""
	if n := len(args) - 2; n > 0 && args[n] == "<" {
		input, args = args[n+1], args[:n]
	} else if n > 0 && args[n] == ">" {
		output, args = args[n+1], args[:n]
	}
	in, err := os.Open(input)
	if err != nil {
		t.Fatal(err)
	}
	stdin := os.Stdin
	os.Stdin = in
	defer func() {
		os.Stdin = stdin
		_ = in.Close()
	}()
	before := fileLines(t)
	var out, errs bytes.Buffer
	code := tools[args[0]](IO{In: in, Out: &out, Err: &errs}, args[1:])
	names, _ := filepath.Glob("*")
	for _, name := range names { // checksums and patches must not depend on the time
		text := readText(t, name)
		if pinned := lastWritten.ReplaceAllString(text, ` cib-last-written="Mon Mar  3 09:00:00 2025"`); pinned != text {
			writeText(t, name, pinned)
		}
	}
	after := fileLines(t)
	if output != "" {
		writeText(t, output, out.String())
		out.Reset()
	}
	for text := range strings.Lines(errs.String()) {
		fmt.Fprintln(&out, "!", strings.TrimSuffix(text, "\n"))
	}
	if code != 0 {
		fmt.Fprintln(&out, "?", code)
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if old, existed := before[name]; existed {
			writeMissing(&out, "-", old, after[name])
			writeMissing(&out, "+", after[name], old)
		}
	}
	return thisRun.ReplaceAllString(out.String(), "~")
}

// fileLines returns the lines of the documents and shadows in the working folder, without the operations of the history.
func fileLines(t *testing.T) map[string][]string {
	t.Helper()
	names, _ := filepath.Glob("*")
	files := make(map[string][]string)
	for _, name := range names {
		for line := range strings.Lines(readText(t, name)) {
			if !strings.HasPrefix(name, "origin.") && !strings.Contains(line, "<lrm_rsc_op") {
				files[name] = append(files[name], strings.TrimSpace(line))
			}
		}
	}
	return files
}

// writeMissing writes the lines that the others do not have, or not as often.
func writeMissing(out *bytes.Buffer, mark string, lines, others []string) {
	count := make(map[string]int)
	for _, line := range others {
		count[line]++
	}
	for _, line := range lines {
		if count[line]--; count[line] < 0 && !strings.HasPrefix(line, "</") && !(mark == "-" && strings.HasPrefix(line, "<cib ")) {
			fmt.Fprintln(out, mark, versionOnly.ReplaceAllString(line, "<cib$1"))
		}
	}
}

var versionOnly = regexp.MustCompile(`^<cib .*?( epoch=.*? admin_epoch="\d+").*`)
