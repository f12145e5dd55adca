package shell

import (
	"strings"
	"testing"
)

// What the commands say of roles and users is what the daemon would do.
func TestACL(t *testing.T) {
	c := newCluster(t)
	for _, line := range []string{"configure acl_target root operator", "configure role web-ops allow operator on:web-*", "configure acl_group ops web-ops"} {
		if code, out, err := c.crm(strings.Fields(line)...); code != 0 {
			t.Fatalf("%s: %s%s", line, out, err)
		}
	}
	for _, row := range []struct {
		line string
		code int
		want string
	}{
		{"acl show", 0, "operator  root"},
		{"acl show", 0, "web-ops   group ops"},
		{"acl show web-ops", 0, "operator  web-*  as the role operator"},
		{"acl show operator", 0, "resource:stop"},
		{"acl show nothing", 1, "there is no role"},
		{"acl explain", 0, "may do everything"},
		{"acl test root resource:stop web", 0, "yes, resource:stop web"},
		{"acl test root fly", 1, "none of those"},
		{"acl test root", 1, "usage"},
		{"acl explain no-such-user-here", 1, "no-such-user-here"},
	} {
		code, out, err := c.crm(strings.Fields(row.line)...)
		if code != row.code || !strings.Contains(out+err, row.want) {
			t.Errorf("crm %s: exit code %d, want %d with %q in\n%s%s", row.line, code, row.code, row.want, out, err)
		}
	}
}
