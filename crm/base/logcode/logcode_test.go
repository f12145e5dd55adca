package logcode

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"
)

// TestLogCodes finds each warning and error in the daemon's source: by a logger, by a note of crm/node, or by the watchdog's keeper.
func TestLogCodes(t *testing.T) {
	found := 0
	for _, dir := range []string{"crm/daemon", "crm/node", "crm/server", "agents/runner", "fencing/watchdog"} {
		files, _ := filepath.Glob(filepath.Join("..", "..", "..", dir, "*.go"))
		for _, name := range files {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			set := token.NewFileSet()
			f, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for n := range ast.Preorder(f) {
				if text := message(n); text != "" {
					if found++; Of(text) == "" {
						t.Errorf("%v: %s has no code: add a part of it to the row of its cause in crm/base/logcode/logcode.go", set.Position(n.Pos()), text)
					}
				}
			}
		}
	}
	if found < 100 {
		t.Errorf("only %d messages were found", found)
	}
}

// message returns the literal text of a call that warns; "" = it is none, or passes on the text of another.
func message(n ast.Node) string {
	c, ok := n.(*ast.CallExpr)
	if !ok || len(c.Args) == 0 {
		return ""
	}
	arg := c.Args[0]
	switch method, level := filepath.Ext(types.ExprString(c.Fun)), types.ExprString(arg); {
	case method == ".note" && (level == "Warn" || level == "level"):
		arg = c.Args[1]
	case method != ".Warn" && method != ".Error" && types.ExprString(c.Fun) != "k.say":
		return ""
	}
	for n := range ast.Preorder(arg) {
		if text, ok := n.(*ast.BasicLit); ok {
			return text.Value
		}
	}
	return ""
}
