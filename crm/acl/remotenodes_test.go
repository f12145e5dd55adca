package acl

import "testing"

// A remote node gets its entry with its first attribute, which needs the same rights as on a member.
func TestAuthorize_FirstAttributeOfRemoteNode(t *testing.T) {
	const connection = `<resources><primitive id="r" class="ocf" provider="pacemaker" type="remote"/></resources>`
	for _, row := range []struct {
		name, entry, attribute, rights string
		literal                        bool
	}{
		{"standby", `id="r" uname="r" type="remote"`, "standby", "node:standby node:r", false},
		{"maintenance", `id="r" uname="r" type="remote"`, "maintenance", "node:maintenance node:r", false},
		{"another attribute", `id="r" uname="r" type="remote"`, "rack", "config:write node:r", false},
		{"below level 4", `id="r" uname="r" type="remote"`, "standby", "config:write node:r", true},
		{"as a member", `id="r" uname="r"`, "standby", "config:write node:r, node:standby node:r", false},
		{"of no such node", `id="x" uname="x" type="remote"`, "standby", "config:write node:x, node:standby node:x", false},
	} {
		t.Run(row.name, func(t *testing.T) {
			nodes := `<nodes>{|<node ` + row.entry + `>` + element("instance_attributes", "i", nv(row.attribute, "on")) + `</node>}</nodes>`
			needsJust(t, edit(t, nodes+connection), row.literal, row.rights)
		})
	}
}
