package shell

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// reportMask hides, beyond passwords, the values whose names match the patterns of "crm report -p".
type reportMask struct {
	names  []*regexp.Regexp
	values []string // that were hidden in the document
}

// add takes regular expressions that are separated by blanks.
func (m *reportMask) add(patterns string) error {
	for _, pattern := range strings.Fields(patterns) {
		re, err := regexp.Compile(pattern)
		if err != nil {
			return err
		}
		m.names = append(m.names, re)
	}
	return nil
}

func (m *reportMask) matches(name string) bool {
	return slices.ContainsFunc(m.names, func(re *regexp.Regexp) bool { return re.MatchString(name) })
}

// document returns a copy of a document without these values, and remembers them for text.
func (m *reportMask) document(doc *cib.Document) *cib.Document {
	doc, m.values = cib.WithoutNamed(doc, m.matches)
	slices.SortFunc(m.values, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // one may be part of another
	return doc
}

// shortestMasked is the length from which a value is looked for without its name. Shorter ones would be found in every number.
const shortestMasked = 4

// namedValue finds NAME=VALUE and NAME : VALUE.
var namedValue = regexp.MustCompile(`([\w.#-]+)(?:=|[ \t]+: )`)

// text hides the values wherever they stand, and earlier values that stand behind such a name, with the rest of their line.
func (m *reportMask) text(data []byte) []byte {
	if len(m.names) == 0 {
		return data
	}
	text := string(data)
	for _, value := range m.values {
		if len(value) >= shortestMasked {
			text = strings.ReplaceAll(text, value, cib.Hidden)
		}
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		for _, at := range namedValue.FindAllStringSubmatchIndex(line, -1) {
			if m.matches(line[at[2]:at[3]]) {
				lines[i] = line[:at[1]] + cib.Hidden
				break
			}
		}
	}
	return []byte(strings.Join(lines, "\n"))
}
