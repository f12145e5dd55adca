package cibxml

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// tagText writes a start tag in a form that can be compared. All white space in values counts as a blank, since
// encoding/xml does not normalize values as XML 1.0 (3.3.3) asks.
func tagText(name string, attributes []string) string {
	blanks := strings.NewReplacer("\t", " ", "\n", " ", "\r", " ")
	return fmt.Sprintf("%s %q", name, blanks.Replace(strings.Join(attributes, "\x00")))
}

// scannedTags lists the tags of a text as the scanner reads them; an end tag is "/".
func scannedTags(data []byte) (tags []string, err error) {
	s := newScanner(data)
	s.prolog()
	for {
		depth := s.depth()
		if s.next() {
			var attributes []string
			for _, a := range s.attrs {
				value, _, _ := decode(a.value)
				attributes = append(attributes, string(a.name), string(value))
			}
			tags = append(tags, tagText(string(s.name), attributes))
			continue
		}
		if s.err != nil || depth == 0 {
			return tags, s.err
		}
		tags = append(tags, "/")
	}
}

// libraryTags is scannedTags by encoding/xml.
func libraryTags(data []byte) (tags []string, err error) {
	whole := func(n xml.Name) string {
		if n.Space == "" {
			return n.Local
		}
		return n.Space + ":" + n.Local
	}
	if err := xml.Unmarshal(data, new(struct{})); err != nil { // RawToken does not match end tags with start tags
		return nil, err
	}
	for d := xml.NewDecoder(bytes.NewReader(data)); ; {
		token, err := d.RawToken()
		if errors.Is(err, io.EOF) {
			return tags, nil
		}
		if err != nil {
			return nil, err
		}
		switch token := token.(type) {
		case xml.StartElement:
			var attributes []string
			for _, a := range token.Attr {
				attributes = append(attributes, whole(a.Name), a.Value)
			}
			tags = append(tags, tagText(whole(token.Name), attributes))
		case xml.EndElement:
			tags = append(tags, "/")
		}
	}
}

// lenient matches the errors of the library that the scanner does not share. It takes any character beyond ASCII and
// any colon in a name, knows more names of encodings, and does not look into text between tags, which no document uses.
var lenient = regexp.MustCompile(`invalid XML name|expected (element|attribute) name|encoding|version|` +
	`invalid character entity|unescaped \]\]>|illegal character code U\+FFF[EF]`)

// scanAlike reports whether the scanner takes a text, and fails if the library then reads something else.
func scanAlike(t *testing.T, data []byte) bool {
	t.Helper()
	got, err := scannedTags(data)
	if err != nil {
		return false
	}
	want, err := libraryTags(data)
	if err != nil && lenient.MatchString(err.Error()) {
		return true
	}
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("%.300q is read as %.300q; the library reads %.300q, %v", data, got, want, err)
	}
	return true
}

const everyConstruct = "\xef\xbb\xbf" + `<?xml version="1.0" encoding="UTF-8"?>
<!-- before --><?style sheet?>
<cib a="1" b = '"two"' ä="&lt;&gt;&amp;&quot;&apos;&#65;&#x20AC;>" x:y="">` + "\r\n" + `
  <empty/><blank  /><lines v="one` + "\r\n\t" + `two"></lines >
  text <![CDATA[<no tag="here"/>]]><!-- <nor/> -->
  <a><a><a.b-c_d/></a></a>
</cib>
`

func TestScanner_ReadsAsTheLibrary(t *testing.T) {
	t.Parallel()
	texts := [][]byte{[]byte(everyConstruct)}
	files, _ := filepath.Glob("testdata/*.xml")
	for _, name := range files {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, data)
	}
	for _, data := range texts {
		got, err := scannedTags(data)
		want, wantErr := libraryTags(data)
		if err != nil || wantErr != nil || len(got) == 0 || !slices.Equal(got, want) {
			t.Errorf("%.80q is read as %.300q, %v; the library reads %.300q, %v", data, got, err, want, wantErr)
		}
	}
}

// What is left of a damaged text means the same to both, or the scanner refuses it.
func TestScanner_DamagedAsTheLibrary(t *testing.T) {
	t.Parallel()
	const bytesOfNote = "<>/&;#\"'=!?-[] \x00\xffa1"
	rng := rand.New(rand.NewPCG(1, 2))
	taken := 0
	for range 20_000 {
		data := []byte(everyConstruct)
		for range 1 + rng.IntN(2) {
			at := rng.IntN(len(data))
			data = slices.Replace(data, at, at+rng.IntN(2), []byte{bytesOfNote[rng.IntN(len(bytesOfNote))]}[:rng.IntN(2)]...)
		}
		if scanAlike(t, data) {
			taken++
		}
	}
	if taken < 1000 || taken > 19_000 {
		t.Errorf("%d of 20000 texts were taken: the test compares too little", taken)
	}
}

func FuzzScanner(f *testing.F) {
	f.Add([]byte(everyConstruct))
	f.Fuzz(func(t *testing.T, data []byte) { scanAlike(t, data) })
}
