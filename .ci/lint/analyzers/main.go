// Command analyzers is errcheck, errorlint and exhaustive as one tool for "go vet -vettool". It is a module of its
// own, so that the product does not depend on them.
package main

import (
	"codeberg.org/polyfloyd/go-errorlint/errorlint"
	"github.com/kisielk/errcheck/errcheck"
	"github.com/nishanths/exhaustive"
	"golang.org/x/tools/go/analysis/unitchecker"
)

func main() { unitchecker.Main(errcheck.Analyzer, errorlint.NewAnalyzer(), exhaustive.Analyzer) }
