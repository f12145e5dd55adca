package cmd

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// rawReaders are the functions of crm/cib that read sets as they are written, without rules, references and inheritance.
var rawReaders = []string{"cib.Value", "cib.OptionValue", "cib.NameOf", "cib.Property", "cib.EffectiveProperty"}

// transientSets matches the transient attributes of a node, which are one set without rules.
var transientSets = regexp.MustCompile(`^(st|.*Status\b.*|.*\.State)\.Attributes$`)

// asWritten says which files and folders may call rawReaders on the configuration, and why.
var asWritten = map[string]string{
	"crm/cib/options/":               "it is the reader",
	"crm/lab/":                       "judges must not rely on what they judge",
	"crm/store/command/options.go":   "entries below Level5 are applied as earlier releases applied them",
	"crm/store/command/readdress.go": "it compares every value that may count at some time",
	"crm/acl/difference.go":          "it classifies what a change writes; effects.go judges what comes of it",
	"crm/acl/would.go":               "it makes a change of the text for difference.go",
	"crm/admin/migrate/":             "it translates what is written for Pacemaker, and back",
	"crm/node/attribute/write.go":    "it compares what a node has written with what is stored",
	"crm/policy/unpack/status.go":    "it reads transient attributes",
	"crm/status/cib.go":              "it restores the text that was stored",
	"crm/ui/shell/script.go":         "it moves pairs into a new template",
	"crm/verify/agent.go":            "it compares the one set of two resources",
	"crm/verify/unsupported.go":      "remote-node makes a guest whatever rule stands beside it",
}

// Package options alone says which value of an option counts.
func TestOptions_HaveOneReader(t *testing.T) {
	used := map[string]bool{}
	err := filepath.WalkDir("../crm", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		path = strings.TrimPrefix(filepath.ToSlash(path), "../")
		ast.Inspect(file, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok || !slices.Contains(rawReaders, types.ExprString(call.Fun)) || transientSets.MatchString(types.ExprString(call.Args[0])) {
				return true
			}
			for allowed := range asWritten {
				if in(path, allowed) {
					used[allowed] = true
					return true
				}
			}
			t.Errorf("%s calls %s: ask crm/cib/options, or command.State.Property where there is no clock", path, types.ExprString(call))
			return true
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for allowed := range asWritten {
		if !used[allowed] {
			t.Errorf("%s needs its exception no longer", allowed)
		}
	}
}
