package cmd

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// manual returns the text of the README and of each page, by its path from the top of the tree.
func manual(t *testing.T) map[string]string {
	t.Helper()
	pages := map[string]string{"README.md": readFile(t, "README.md")}
	err := fs.WalkDir(os.DirFS(".."), "docs", func(path string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".md") {
			pages[path] = readFile(t, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var (
	fencedCode  = regexp.MustCompile("(?ms)^```.*?^```$")
	otherCode   = regexp.MustCompile("(?m)^    .*$|`[^`\n]*`")
	linkTarget  = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)
)

// prose returns a page without its commands, outputs and other code.
func prose(text string) string {
	return otherCode.ReplaceAllString(fencedCode.ReplaceAllString(text, ""), "")
}

// anchors returns the names by which links reach the headings of a page.
func anchors(text string) []string {
	var names []string
	for _, m := range heading.FindAllStringSubmatch(fencedCode.ReplaceAllString(text, ""), -1) {
		name := notInAnchor.ReplaceAllString(strings.ToLower(m[1]), "")
		names = append(names, strings.ReplaceAll(name, " ", "-"))
	}
	return names
}

// link is a link into the tree.
type link struct{ path, anchor string }

func links(page, text string) []link {
	var found []link
	for _, m := range linkTarget.FindAllStringSubmatch(prose(text), -1) {
		if strings.Contains(m[1], "://") {
			continue
		}
		file, anchor, _ := strings.Cut(m[1], "#")
		path := page
		if file != "" {
			path = filepath.Join(filepath.Dir(page), file)
		}
		found = append(found, link{path, anchor})
	}
	return found
}

// TestDocs_Links checks that each link leads to a file and a heading that exist, and that another page links to each page.
func TestDocs_Links(t *testing.T) {
	pages := manual(t)
	linked := map[string]bool{"README.md": true}
	for page, text := range pages {
		for _, l := range links(page, text) {
			linked[l.path] = linked[l.path] || l.path != page
			if _, err := os.Stat(filepath.Join("..", l.path)); err != nil || !filepath.IsLocal(l.path) {
				t.Errorf("%s links to %s, which is not in the tree", page, l.path)
			} else if l.anchor != "" && !slices.Contains(anchors(pages[l.path]), l.anchor) {
				t.Errorf("%s links to %s#%s, but there is no such heading", page, l.path, l.anchor)
			}
		}
	}
	for page := range pages {
		if !linked[page] {
			t.Errorf("no page links to %s", page)
		}
	}
}

// TestDocs_GuidesShowTheExamples checks that a reader gets the configurations that the service and machine tests run:
// a guide has the whole text of each example that it links to, and each configuration has a guide.
func TestDocs_GuidesShowTheExamples(t *testing.T) {
	shown := map[string]bool{}
	for page, text := range manual(t) {
		if !strings.HasPrefix(page, "docs/guides/") {
			continue
		}
		for _, l := range links(page, text) {
			if !strings.HasPrefix(l.path, "examples/") || filepath.Ext(l.path) == "" {
				continue
			}
			shown[l.path] = true
			if !strings.Contains(text, "<<'END'\n"+readFile(t, l.path)+"END\n") {
				t.Errorf("%s does not show what %s holds", page, l.path)
			}
		}
	}
	files, err := fs.Glob(os.DirFS(".."), "examples/*/*.crm")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no examples: %v", err)
	}
	for _, file := range files {
		if !shown[file] {
			t.Errorf("no guide shows %s", file)
		}
	}
}

// TestDocs_Wording keeps the manual about the present product, in the field's usual terms.
func TestDocs_Wording(t *testing.T) {
	date := regexp.MustCompile(`\b20\d\d-\d\d-\d\d\b`)
	private := regexp.MustCompile(`(?i)\b(food|vouch(es|ed)?|mend(s|ed)?|good to know|all is well|stands? still)\b`)
	hexWord := regexp.MustCompile(`\b[0-9a-f]{7}\b`)
	commits := map[string]int{}
	for page, text := range manual(t) {
		if strings.Contains(text, "../shared") {
			t.Errorf("%s refers to ../shared, which is not part of the project", page)
		}
		showsDateFormats := strings.HasPrefix(page, "docs/policy/") || strings.HasPrefix(page, "docs/reference-")
		if found := date.FindString(prose(text)); found != "" && !showsDateFormats {
			t.Errorf("%s has the date %s: history belongs into commit messages", page, found)
		}
		if found := private.FindString(prose(text)); found != "" {
			t.Errorf("%s says %q: use keepalive, confirm, fix, Info, Healthy or hangs", page, found)
		}
		for _, word := range hexWord.FindAllString(text, -1) {
			if word == "ed25519" || !strings.ContainsAny(word, "abcdef") || !strings.ContainsAny(word, "0123456789") {
				continue
			}
			commits[word]++
			if page != "docs/compatibility.md" || commits[word] > 1 {
				t.Errorf("%s names the commit %s: use the version that docs/compatibility.md gives it", page, word)
			}
		}
	}
}
