package web

import (
	"regexp"
	"slices"
	"testing"
)

// No script of the page imports itself by way of others, whether at once or on demand.
func TestPage_NoImportCircle(t *testing.T) {
	imports := regexp.MustCompile(`'\./(\w+\.js)'`)
	seen := map[string]bool{}
	var follow func(path []string, name string)
	follow = func(path []string, name string) {
		if slices.Contains(path, name) {
			t.Errorf("%v imports %s again", path, name)
		}
		if seen[name] {
			return
		}
		seen[name] = true
		text, err := page.ReadFile("page/" + name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range imports.FindAllSubmatch(text, -1) {
			follow(append(slices.Clip(path), name), string(m[1]))
		}
	}
	follow(nil, "page.js")
	if !seen["confirm.js"] || !seen["service.js"] {
		t.Errorf("the scripts that are loaded on demand were not followed: %v", seen)
	}
}
