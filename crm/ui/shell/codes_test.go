package shell

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/ui/compat"
)

// TestErrorCodes finds each hint in the source. Goal: every one has a code, each code is there once and can be asked for, and
// docs/reference-errors.md is what the table says.
func TestErrorCodes(t *testing.T) {
	t.Parallel()
	used := map[string]bool{}
	checkAdminCodes(t)
	files, _ := filepath.Glob("*.go")
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		set := token.NewFileSet()
		f, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		checkErrors(t, set, f)
		ast.Inspect(f, func(n ast.Node) bool {
			c, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			if id, ok := c.Fun.(*ast.Ident); !ok || id.Name != "hint" || len(c.Args) < 2 {
				return true
			}
			text, _ := c.Args[1].(*ast.BasicLit)
			if text == nil {
				t.Errorf("%v: the hint is no literal: use coded", set.Position(c.Pos()))
				return true
			}
			format, _ := strconv.Unquote(text.Value)
			used[format] = true
			if codeOfHint()[format] == "" {
				t.Errorf("%v: the hint %q belongs to no code: add it to the row of its cause in codes.go", set.Position(c.Pos()), format)
			}
			return true
		})
	}
	var b strings.Builder
	b.WriteString("# Errors of crm\n\nMade from the table in `crm/ui/shell/codes.go`; `go test ./crm/ui/shell -run ErrorCodes -rewrite` renews it. " +
		"Each error names its code in the hint below it, and `crm help CODE` says what is here. Codes stay as they are.\n\n| code | what it means | what to do |\n|---|---|---|\n")
	seen := map[string]bool{}
	for _, c := range errorCodes {
		if seen[c.name] || topics[c.name] != "" || root().has(c.name) {
			t.Errorf("%s is there twice, or means something else", c.name)
		}
		seen[c.name] = true
		next := c.next
		for _, f := range c.formats {
			if !used[f] {
				t.Errorf("%s: no error has the hint %q", c.name, f)
			}
		}
		if next == "" {
			next = "as the hint says"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", c.name, c.cause, next)
	}
	o := newOffline(t)
	for _, part := range []struct {
		head  string
		codes []errorCode
	}{
		{"Warnings and errors of the daemon\n\nEach such line of its log ends with `code=CODE`. The table is in `crm/base/logcode`.", logCodes()}, {"Rules of crm lint", lintCodes()},
	} {
		fmt.Fprintf(&b, "\n## %s\n\n| code | what it means | what to do |\n|---|---|---|\n", part.head)
		for _, c := range part.codes {
			if out := o.must("help", c.name); !strings.Contains(out, strings.ReplaceAll(c.cause, "`", `"`)) {
				t.Errorf("help %s explains something else: %s", c.name, out)
			}
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", c.name, c.cause, c.next)
		}
	}
	b.WriteString("\n## Exit codes of the tools under Pacemaker's names\n\nTheir texts and exit codes are those that scripts know, so no code stands in the text: `crm help 105` explains the exit code.\n\n" +
		"| exit code | what it means | what to do |\n|---|---|---|\n")
	for _, h := range exitHelps {
		name, _, known := compat.ExitCode(h.code)
		if !known {
			t.Errorf("no tool ends with %d", h.code)
		}
		fmt.Fprintf(&b, "| %d `%s` | %s | %s |\n", h.code, name, h.cause, h.next)
	}
	path := filepath.Join("..", "..", "..", "docs", "reference-errors.md")
	if *rewrite {
		if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if text, err := os.ReadFile(path); err != nil || string(text) != b.String() {
		t.Errorf("%s is not what the table says (%v); run go test ./crm/ui/shell -run ErrorCodes -rewrite", path, err)
	}
	if out := o.must("help", "no-quorum"); !strings.Contains(out, "no majority") {
		t.Errorf("help no-quorum: %s", out)
	}
	if out := o.must("help", "105"); !strings.Contains(out, "CRM_EX_NOSUCH: No such object") || !strings.Contains(out, "is not there") {
		t.Errorf("help 105: %s", out)
	}
	if o.must("help", "CRM_EX_NOSUCH") != o.must("help", "105") {
		t.Error("the name of an exit code is explained otherwise than its number")
	}
	var said strings.Builder
	if (&Shell{err: &said}).fail(&errorList{}); said.Len() > 0 {
		t.Errorf("a bare exit code says %q", said.String())
	}
	for code, line := range map[string]string{"not-found": "resource stop nothing", "bad-usage": "resource stop", "bad-text": "configure order x", "bad-file": "lint /nowhere.toml"} {
		o.refusedOffline("crm help "+code, strings.Fields(line)...)
		o.must("help", code)
	}
	o.refusedOffline("(crm help no-command)", "frobnicate")
	o.refusedOffline("(crm help no-command)", "node", "set", "a", "b", "c")
}

// checkErrors refuses an error that is made without a code, and a code that nothing explains. An error that wraps another has that one's code.
func checkErrors(t *testing.T, set *token.FileSet, f *ast.File) {
	ast.Inspect(f, func(n ast.Node) bool {
		if made, ok := n.(*ast.CompositeLit); ok && made.Type != nil && types.ExprString(made.Type) == "codedError" {
			return false
		}
		c, ok := n.(*ast.CallExpr)
		if !ok || len(c.Args) == 0 {
			return true
		}
		first, literal := c.Args[0].(*ast.BasicLit)
		switch types.ExprString(c.Fun) {
		case "coded", "failf":
			if literal && findCode(strings.Trim(first.Value, `"`)) == nil {
				t.Errorf("%v: codes.go has no row %s", set.Position(c.Pos()), first.Value)
			}
			return false
		case "hint":
			return false
		case "errors.New", "fmt.Errorf":
			if literal && !strings.Contains(first.Value, "%w") {
				t.Errorf("%v: this error has no code: make it with failf and a code of codes.go", set.Position(c.Pos()))
			}
		}
		return true
	})
}

// checkAdminCodes refuses a code in the packages of admin that nothing explains.
func checkAdminCodes(t *testing.T) {
	top, _ := filepath.Glob("../../admin/*.go")
	below, _ := filepath.Glob("../../admin/*/*.go")
	for _, name := range append(top, below...) {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?:Failf\(|Error\{Code: )"([^"]*)"`).FindAllSubmatch(text, -1) {
			if findCode(string(m[1])) == nil {
				t.Errorf("%s: codes.go has no row %s", name, m[1])
			}
		}
	}
}
