package plain

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// verb matches a verb of package fmt, without explicit indexes of arguments.
var verb = regexp.MustCompile(`%[-+# 0]*(\*|\d*)(\.(\*|\d*))?[a-zA-Z%]`)

// Sprintf formats an output for people. An argument that is part of a line passes through Line, so that it cannot begin
// another one. An argument that has a line of the format to itself is a block of lines, and passes through Text.
func Sprintf(format string, args ...any) string {
	guarded := slices.Clone(args)
	next := 0
	for line := range strings.SplitSeq(format, "\n") {
		block := strings.ReplaceAll(line, "%s", "") == ""
		for _, v := range verb.FindAllString(line, -1) {
			if v == "%%" {
				continue
			}
			next += strings.Count(v, "*")
			if !block && next < len(guarded) && strings.ContainsAny(v, "sv") {
				guarded[next] = inLine{guarded[next]}
			}
			next++
		}
	}
	return Text(fmt.Sprintf(format, guarded...))
}

// inLine is an argument that is printed through Line.
type inLine struct{ arg any }

// Format implements fmt.Formatter.
func (x inLine) Format(f fmt.State, verb rune) {
	_, _ = io.WriteString(f, Line(fmt.Sprintf(fmt.FormatString(f, verb), x.arg)))
}
