package compat

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// varying is what differs from one run to the next.
var varying = regexp.MustCompile(` request="[^"]*"|last-failure-[^=]*=[0-9A-Z]+`)

// Each document shows a rule of the policy that is easy to get wrong. The golden files are what crm_simulate prints.
// They were compared with what Pacemaker prints, so -rewrite is only for a change that this does as well.
func TestSimulate_Regressions(t *testing.T) {
	t.Parallel()
	const folder = "testdata/regressions/"
	for _, c := range []struct{ file, options, rule string }{
		{"after-bundle-elsewhere.xml", "-S", "what is ordered after a bundle restarts when that starts, wherever the two run"},
		{"bundle-blocked-reason.xml", "-S", "a primitive in a bundle is blocked by its connection's start"},
		{"bundle-node-by-name.xml", "-S", "a constraint that names a node of a bundle opens it to the resource"},
		{"bundle-node-by-rule.xml", "-S", "so does a rule that holds on that node"},
		{"clone-migration-history.xml", "-S", "an instance with a finished migrate_to and nothing after it is still active on the source"},
		{"colocation-cycle.xml", "-S", "of two resources that are colocated with each other, the right one is assigned first"},
		{"disabled-clone.xml", "-S", "a clone is shown as disabled by its own target-role"},
		{"exclusive-group-member.xml", "-S", "exclusive discovery for one member of a group closes no other node"},
		{"exclusive-node-gone.xml", "-S", "exclusive discovery on a node that is not in the cluster closes no other node"},
		{"failed-promotable-more-instances.xml", "-S", "a spare instance takes the place of a promotable one that failed"},
		{"group-too-big-to-fit.xml", "-S", "a group that fits on no node prefers the first of the roomiest"},
		{"guest-monitor.xml", "-S", "a surplus member of a cloned group on a guest node gets its monitor"},
		{"health-number.xml", "-S", "a number as health attribute is red or yellow by the options"},
		{"inject-start-failure.xml", "-S -i svc_start_0@q2=1", "an injected failure has the digest of the parameters, so its fail count stays"},
		{"input-bz2.xml.bz2", "-S", "the input may be compressed by bzip2"},
		{"not-installed-in-cloned-group.xml", "-S", `"Not installed" is not shown for a cloned group`},
		{"remote-monitor.xml", "-S", "a numbered instance in the history of a remote node counts for an anonymous clone"},
		{"scores-cloned-group.xml", "-S -s", "no scores are printed for an instance of a cloned group that has none"},
		{"scores-promotion-colocated.xml", "-S -s", "a colocation by itself and again in a set adds nothing to the promotion score"},
		{"scores-surplus-primary.xml", "-s", "an instance that is one too many is no stopped primary of an optional colocation"},
		{"xml-attributes.xml", "-S --output-as=xml", "resources and clones have the attributes maintenance and removed"},
	} {
		name, _, _ := strings.Cut(c.file, ".")
		t.Run(name, func(t *testing.T) {
			out, errs, _ := simulated("", append([]string{"-x", folder + c.file}, strings.Fields(c.options)...)...)
			got := varying.ReplaceAllString(out+errs, "")
			if *rewrite {
				if err := os.WriteFile(folder+name+".txt", []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(folder + name + ".txt")
			if err != nil {
				t.Fatal(err)
			}
			if got != varying.ReplaceAllString(string(want), "") {
				t.Errorf("%s: got\n%s\nwant\n%s", c.rule, got, want)
			}
		})
	}
}
