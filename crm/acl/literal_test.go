package acl

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// Below feature level 4 these needs alone decide, and must be those of the released versions.
func TestDifference_Needs(t *testing.T) {
	const ip, db = "params ip=10.0.0.1", "meta priority=1"
	for _, row := range []struct{ old, new, want string }{
		{db, db + " is-managed=false", "resource:manage db"},
		{db, db + " maintenance=true", "resource:manage db"},
		{db, "meta priority=2 target-role=Stopped", "config:write db, agent:configure ocf:heartbeat:pgsql"},
		{db, db + " target-role=Stopped @db-meta_attributes-priority:is-managed", "config:write db, agent:configure ocf:heartbeat:pgsql"},
		{db, db + " target-role=Stopped meta $id-ref=db-meta_attributes", "config:write db, agent:configure ocf:heartbeat:pgsql"},
		{`"ref:store:db"`, `"ref:file:/x" own="ref:store:own" other="ref:store:other"`, "config:write db, agent:configure ocf:heartbeat:pgsql, secret:refer file:/x, secret:refer store:other"},
		{"property f", "alert a /bin/x attributes token=ref:env:T\nproperty f", "config:write alert:a, agent:configure alert:/bin/x, secret:refer env:T"},
		{"node beta", `node beta attributes standby=""`, "node:standby node:beta"},
		{"node beta", "node beta attributes standby=on rack=b", "config:write node:beta, node:standby node:beta"},
		{"node beta", "node beta attributes terminate=true", "config:write node:beta, fence:request node:beta"},
		{"node beta\n", "", "config:write node:beta"},
		{"property fencing-enabled=false", "property fencing-enabled=true maintenance-mode=true", "config:write properties:cib-bootstrap-options"},
		{"property f", "location l /db/ 1: beta\nproperty f", "config:write constraint"},
		{"property f", "location l web-ip 1: beta\nproperty f", "config:write web-ip web"},
		{ip, ip + " meta target-role=Started", "resource:start web-ip web"},
	} {
		d := &Difference{Before: document(t, cluster), After: document(t, strings.Replace(cluster, row.old, row.new, 1)), Sealed: map[string]bool{"own": true}}
		var got []string
		for _, c := range cib.Diff(d.Before, d.After) {
			for _, n := range d.needs(&c, new(Policy).written) {
				got = append(got, string(n.Verb)+" "+strings.Join(n.Object, " "))
			}
		}
		if strings.Join(got, ", ") != row.want {
			t.Errorf("%s: needs %q, want %q", row.new, strings.Join(got, ", "), row.want)
		}
	}
}

func TestAuthorize_Edges(t *testing.T) {
	doc := document(t, cluster+"role all allow *\nrole nodes allow config:write on:node:*\nacl_target star all\nacl_target nina nodes\n")
	doc.Config.Targets = append(doc.Config.Targets, cib.ACLTarget{ID: "id", Name: "real", Roles: []string{"fencer"}}, cib.ACLTarget{Roles: []string{"fencer"}},
		cib.ACLTarget{ID: Nobody, Roles: []string{"fencer"}})
	doc.Config.Groups[0].Roles = []string{"fencer"}
	p := &Policy{Admins: []uint32{overflowID}, Document: doc}
	may := func(id Identity, verb Verb) bool { _, err := p.Authorize(id, verb, nil, nil); return err == nil }
	container := Identity{UID: overflowID, User: "anna"}
	writes := p.Writes(user("nina"))
	for name, wrong := range map[string]bool{
		"a pattern of verbs makes a cluster":       may(user("star"), ClusterInit) || !may(user("star"), ACLWrite),
		"the id of a target counts for its name":   may(user("id"), FenceRequest) || !may(user("real"), FenceRequest),
		"a user without a name has a role":         may(user(""), FenceRequest),
		"a user of a container has rights":         p.Acts(container) || len(p.Grants(container)) > 0,
		"a right on nodes shows other objects":     !writes(cib.KindNode, "alpha") || writes(cib.KindResource, "alpha") || p.Writes(user("otto")) != nil,
		"the holders are others":                   !slices.Equal(Holders(doc, FenceRequest, nil), []string{"fred", "anna", "star", "real", "group ops"}),
		"a part of a pattern may be missing":       match("a*b*", "a-c"),
		"the name of a client lacks its service":   fmt.Sprint(Identity{Unit: "u"}.ClientNamed("n")) != "[name:n name:n@u]",
		"a cluster without a document gives roles": len((&Policy{}).Grants(user("anna"))) > 0 || len(Within(nil, "a:0")) != 1,
	} {
		if wrong {
			t.Error(name)
		}
	}
}

// A permission to write everything gives nobody a role.
func TestAuthorize_PermissionsGiveNoRights(t *testing.T) {
	before := filled(t, "property", nv("enable-acl", "true"))
	before.Config.Roles[0].Permissions = []cib.ACLPermission{{ID: "p", Kind: "write", XPath: "/cib"}}
	after := before.Clone()
	after.Config.Targets[0].Roles = []string{"admin"}
	if _, err := (&Policy{Document: before}).Authorize(user("web"), ConfigWrite, nil, &Difference{Before: before, After: after, Changes: cib.Diff(before, after)}); err == nil {
		t.Error("he has made himself administrator")
	}
}

// To compare two configurations that are past a limit could take all memory.
func TestAuthorize_PastTheLimits(t *testing.T) {
	before := filled(t)
	after := filled(t, "constraint", `<rsc_location id="x" rsc="web-1"><rule id="r" score="1"><rule id-ref="r"/><rule id-ref="r"/></rule></rsc_location>`)
	if got := whoMay(t, before, after, cib.Diff(before, after), false); got != "" {
		t.Errorf("allowed to %q", got)
	}
}
