package acl

import (
	"cmp"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

var rewrite = flag.Bool("rewrite", false, "write the tables of docs/operating/roles.md anew")

// The tables of the manual are those of this package, and the tests that it names exist.
func TestManual(t *testing.T) {
	const path = "../../docs/operating/roles.md"
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	roles, verbs := "", ""
	for _, role := range cib.ShippedRoles {
		roles += fmt.Sprintf("| `%s` | %s |\n", role, RoleHelp[role])
	}
	for _, v := range Verbs {
		verbs += fmt.Sprintf("| `%s` | %s | %s | %s |\n", v.Verb, v.Help, cmp.Or(v.On, "the cluster"), cmp.Or(v.Roles, "root alone"))
	}
	text := string(data)
	for head, rows := range map[string]string{"| role | for |\n|---|---|\n": roles, "| verb | to | on | roles |\n|---|---|---|---|\n": verbs} {
		before, rest, found := strings.Cut(text, head)
		_, after, ended := strings.Cut(rest, "\n\n")
		if !found || !ended {
			t.Fatalf("%s has no table %q", path, head)
		}
		text = before + head + rows + "\n" + after
	}
	if text != string(data) {
		if !*rewrite {
			t.Errorf("%s is not what the tables say; run go test ./crm/acl -rewrite", path)
		} else if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	practices := ""
	for _, page := range []string{"security.md", "limits.md"} {
		data, err := os.ReadFile("../../docs/" + page)
		if err != nil {
			t.Fatal(err)
		}
		practices += string(data)
	}
	for _, name := range slices.Concat(ContainedMeta, ContainedOperation) {
		if !strings.Contains(text, "`"+name+"`") {
			t.Errorf("%s does not list the option %s", path, name)
		}
	}
	var tests strings.Builder
	if err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		tests.Write(source)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	testName := regexp.MustCompile("`(Test\\w+)`")
	for _, name := range testName.FindAllStringSubmatch(practices, -1) {
		if !strings.Contains(tests.String(), "func "+name[1]+"(t *testing.T)") {
			t.Errorf("security.md or limits.md names the test %s, which does not exist", name[1])
		}
	}
	_, limits, _ := strings.Cut(practices, "\n# Limits\n")
	for _, name := range testName.FindAllStringSubmatch(limits, -1) {
		_, body, _ := strings.Cut(tests.String(), "func "+name[1]+"(")
		if body, _, _ = strings.Cut(body, "\n}\n"); !strings.Contains(body, "memcap.Rerun(") {
			t.Errorf("limits.md names the test %s, which does not run under a memory cap", name[1])
		}
	}
}

func TestSudoers(t *testing.T) {
	visudo, err := exec.LookPath("visudo")
	if err != nil {
		t.Skip("skipped: visudo is not installed")
	}
	if out, err := exec.Command(visudo, "-c", "-f", "../../cmd/packaging/sudoers").CombinedOutput(); err != nil {
		t.Errorf("visudo: %v: %s", err, out)
	}
}
