package cibxml

import (
	"encoding/xml"
	"strings"
	"testing"
)

// XML 1.0, 2.2, has no place for some characters, not even as references.
func TestWrite_CharactersThatXMLLacks(t *testing.T) {
	for _, text := range []string{"\x01", "\xff", "\ufffe", "\uffff"} {
		var w writer
		w.comments([]string{text})
		w.leaf("e", "a", "ä"+text+"ö")
		var e struct {
			A string `xml:"a,attr"`
		}
		if err := xml.Unmarshal(w.Bytes(), &e); err != nil || e.A != "ä\ufffdö" || strings.Contains(w.String(), text) {
			t.Errorf("%q is written as %q: %v", text, w.String(), err)
		}
	}
}
