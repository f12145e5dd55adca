package shell

import (
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/verify"
)

// withoutPasswords returns the lines of the history of typed commands that have no password: by the name in front of a value, or because an
// agent that was asked in this session marks that name private.
func (s *Shell) withoutPasswords(history string) string {
	private := func(name string) bool {
		for _, meta := range s.catalog().Known() {
			if verify.Private(meta, name) {
				return true
			}
		}
		return false
	}
	var out strings.Builder
	for line := range strings.Lines(history) {
		words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\n=\"'", r) })
		has := cib.HoldsPassword(line)
		for i := 1; i < len(words); i++ {
			name, value := words[i-1], words[i]
			if name != "secret" || strings.Contains(line, "secret=") { // else it is the command
				has = has || cib.Hides(name, value) || private(name) && !cib.IsReference(value)
			}
		}
		if !has {
			out.WriteString(line)
		}
	}
	return out.String()
}
