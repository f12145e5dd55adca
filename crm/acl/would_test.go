package acl

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// permitting is permissionDoc in which joe has the permissions, each "KIND XPATH".
func permitting(t *testing.T, list ...string) *Policy {
	t.Helper()
	doc := read(t, strings.Replace(permissionDoc, "PERMISSIONS", "", 1))
	for i, text := range list {
		kind, xpath, _ := strings.Cut(text, " ")
		doc.Config.Roles[0].Permissions = append(doc.Config.Roles[0].Permissions, cib.ACLPermission{ID: fmt.Sprint("p", i), Kind: kind, XPath: xpath})
	}
	return &Policy{Document: doc}
}

// Where no right allows a verb, permissions answer for the change that it stands for.
func TestPolicy_May(t *testing.T) {
	const everything, nothing = "write /cib", "read /cib"
	const permitted, refused = "permissions of joe", "no permission to write"
	for _, row := range []struct {
		permission   string
		verb         Verb
		object, want string
	}{
		{nothing, StatusRead, "", "for the elements"},
		{nothing, ConfigRead, "", "for the elements"},
		{everything, ResourceStart, "a", permitted},
		{nothing, ResourceStart, "a", refused}, // although it is started
		{"write //primitive[@id='b']", ResourceStop, "b", permitted},
		{"write //primitive[@id='b']", ResourceStop, "a", refused},
		{"write //nvpair[@value='Started' or @value='Stopped']", ResourceStop, "a", permitted},
		{everything, ResourceStop, "", "name one"},
		{everything, ResourceStop, "none", "name one"},
		{everything, ResourceMove, "a", permitted},
		{everything, ResourceMove, "", "name one"},
		{everything, ResourceMove, "node:n1", "name one"},
		{"write //nvpair[@value='on']", NodeStandby, "node:n1", permitted},
		{nothing, NodeMaintenance, "node:n1", refused}, // although it is in maintenance
		{everything, NodeStandby, "node:none", "name one"},
		{"write //nvpair[@name='maintenance-mode']", ClusterMaintenance, "", permitted},
		{nothing, ClusterMaintenance, "", refused},
		{everything, TokenIssue, "", "(token:issue): ask"},
	} {
		p := permitting(t, row.permission)
		c := &p.Document.Config
		cib.SetValue(c, &c.Nodes[0].Attributes, "n", "maintenance", "true")
		var object Object
		if row.object != "" {
			object = Object{row.object}
		}
		rule, err := p.May(user("joe"), row.verb, object)
		var denied *DeniedError
		if !strings.Contains(fmt.Sprint(rule, err), row.want) || errors.As(err, &denied) && denied.Verb != row.verb {
			t.Errorf("with %s: May(%s, %s) = %q, %v, want %q", row.permission, row.verb, row.object, rule, err, row.want)
		}
	}
	p := permitting(t, nothing)
	c := &p.Document.Config
	cib.SetValue(c, &c.Properties, "opts", "maintenance-mode", "true")
	if _, err := p.May(user("joe"), ClusterMaintenance, nil); err == nil {
		t.Error("a reader may end the maintenance of the cluster")
	}
	if _, err := p.May(user("ann"), ConfigRead, nil); err == nil {
		t.Error("a user without permissions may read")
	}
	c.Targets[0].Roles = append(c.Targets[0].Roles, "fencer")
	if rule, err := p.May(user("joe"), StatusRead, nil); err != nil || rule != "role fencer of user joe" || len(p.Permissions(user("joe"))) != 1 {
		t.Errorf("with a shipped role beside it: May() = %q, %v; Permissions() = %v", rule, err, p.Permissions(user("joe")))
	}
	cib.SetValue(c, &c.Properties, "opts", "enable-acl", "false")
	if list := p.Permissions(user("joe")); len(list) > 0 {
		t.Errorf("without enable-acl: Permissions() = %v", list)
	}
}
