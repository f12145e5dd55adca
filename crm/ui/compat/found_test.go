package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// varying is what differs from one run to the next, or from one program to the next.
var varying = regexp.MustCompile(` request="[^"]*"|last-failure-[^=]*=[0-9A-Z]+`)

// TestSimulate_Found decides on the documents beside the checkout on which a decision once differed from Pacemaker's.
func TestSimulate_Found(t *testing.T) {
	const folder = "../../../../shared/found/policy"
	rules, _ := filepath.Glob(folder + "/*/rule.md")
	if len(rules) == 0 {
		t.Skip("no " + folder + " beside the checkout")
	}
	run := regexp.MustCompile("(?m)^Run: `crm_simulate (.*)`$")
	for _, name := range rules {
		dir := filepath.Dir(name)
		t.Run(filepath.Base(dir), func(t *testing.T) {
			rule, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			want, err := os.ReadFile(filepath.Join(dir, "expected.txt"))
			if err != nil {
				t.Fatal(err)
			}
			args := strings.Fields(string(run.FindSubmatch(rule)[1]))
			for i, a := range args {
				if strings.HasPrefix(a, "cib.xml") {
					args[i] = filepath.Join(dir, a)
				}
			}
			got, errs, _ := simulated("", args...)
			g, w := varying.ReplaceAllString(got+errs, ""), varying.ReplaceAllString(string(want), "")
			if g != w {
				t.Errorf("%s\ngives\n%s\nwant\n%s", rule, g, w)
			}
		})
	}
}
