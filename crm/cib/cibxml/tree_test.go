package cibxml

import (
	"os"
	"testing"

	"github.com/quorate/quorate/crm/cib/xmltree"
)

func TestTree_AsTheLibrary(t *testing.T) {
	t.Parallel()
	everything, err := os.ReadFile("testdata/everything.xml")
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{string(everything), `<!--a--><a b="&lt;&#10;"><!--c--><d/></a>`, "<a>text</a>", "<a/><b/>", "<a>", ""} {
		got, err := Tree([]byte(text))
		want, wantErr := xmltree.ParseXML([]byte(text), true)
		if (err != nil) != (wantErr != nil) || err == nil && got.String() != want.String() {
			t.Errorf("Tree(%.40q) = %v, %v; want %v, %v", text, got, err, want, wantErr)
		}
	}
}
