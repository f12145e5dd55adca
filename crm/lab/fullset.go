package lab

import (
	"fmt"
	"strings"
)

// needs says for resources of fullSet after which other one they start, on the same machine.
var needs = map[string]string{"s2": "s1", "s3": "s2", "s4": "s3", "t2": "t1"}

// fullSet is the definition of a cluster with ten exclusive resources, a group of four, two that constraints join, a clone and a promotable one.
// The names of the ten sort first: cases do their harm to the first resource of a machine.
func fullSet(nodes int, timing string) string {
	var b strings.Builder
	b.WriteString(oracles(nodes, 10, timing))
	for _, name := range []string{"s1", "s2", "s3", "s4", "t1", "t2", "u", "v"} {
		fmt.Fprintf(&b, "\n[primitives.%s]\nagent = \"ocf:quorate:Oracle\"\nparams = { base = \"BASE\" }\nop.monitor = { interval = \"10s\", timeout = \"10s\" }\n", name)
	}
	b.WriteString(`
[groups.s]
members = ["s1", "s2", "s3", "s4"]

[clones.u-clone]
member = "u"

[clones.v-clone]
member = "v"
meta = { promotable = true }

[[colocations]]
resource = "t2"
with = "t1"
score = "INFINITY"

[[orders]]
first = "t1"
then = "t2"
`)
	for i := range nodes {
		fmt.Fprintf(&b, "\n[[locations]]\nresource = \"v-clone\"\nrole = \"Promoted\"\nnode = \"n%d\"\nscore = 10\n", i+1)
	}
	return b.String()
}

// checkConstraints is I11: a resource becomes active only where the one that it needs is, and is stopped before that one.
func checkConstraints(e *Evidence) (out []Violation) {
	records := byTime(e.Records)
	for i, r := range records {
		for _, then := range keys(needs) {
			switch first := needs[then]; {
			case r.Kind == KindUp && r.Resource == then && heldBy(records[:i])[first] != r.Node:
				violation(&out, "I11", "%s becomes active where %s is not, at %s", then, first, r)
			case r.Kind == KindDown && r.Resource == first && heldBy(records[:i])[then] != "":
				violation(&out, "I11", "%s is stopped before %s, at %s", first, then, r)
			}
		}
	}
	return out
}
