package shell

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/quorate/quorate/crm/cib/cibcrm"
)

// splitWords splits a line as the configure language does. The xml statement is split roughly: its command
// takes the line as it is.
func splitWords(text string) ([]string, error) {
	if first, rest, _ := strings.Cut(text, " "); strings.EqualFold(first, "xml") && strings.HasPrefix(strings.TrimSpace(rest), "<") {
		return []string{first, strings.TrimSpace(rest)}, nil
	}
	return cibcrm.Words(text)
}

// afterFirstWord returns a line without its first word and the blank after it, which may be a tab or a no-break space.
func afterFirstWord(text string) string {
	at := strings.IndexFunc(text, unicode.IsSpace)
	if at < 0 {
		return ""
	}
	_, size := utf8.DecodeRuneInString(text[at:])
	return text[at+size:]
}
