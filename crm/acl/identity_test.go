package acl

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

func TestIdentity_Names(t *testing.T) {
	for want, id := range map[string]Identity{
		"uid:7":                          {UID: 7},
		"root (uid:0, logged in as joe)": {User: "root", Login: "joe"},
		"ann (certificate:4F)":           {UID: NoUID, User: "ann", Certificate: "4F"},
	} {
		if got := id.Name(); got != want {
			t.Errorf("Name() = %q, want %q", got, want)
		}
	}
	if got := fmt.Sprint(Identity{}.ClientNamed("n")); got != "[name:n]" {
		t.Errorf("ClientNamed() outside a service = %s", got)
	}
}

func TestDeniedError(t *testing.T) {
	for want, e := range map[string]DeniedError{
		"do that (fly)":                            {Verb: "fly"},
		"stop a resource (resource:stop)":          {Verb: ResourceStop, Object: Object{""}},
		"stop a resource (resource:stop web): why": {Verb: ResourceStop, Object: Object{"web", "site"}, Detail: "why"},
	} {
		want = "uid:0 may not " + want + ": ask the cluster's administrator, or run it as root"
		if got := e.Error(); got != want {
			t.Errorf("Error() = %q, want %q", got, want)
		}
	}
}

// Who counts as root, who reads by his group, and who sees all passwords.
func TestPolicy_Who(t *testing.T) {
	p := &Policy{Admins: []uint32{0, overflowID}, ReadGroups: []uint32{50}, Document: document(t, cluster)}
	for _, row := range []struct {
		name             string
		id               Identity
		all, reads, sees bool
	}{
		{"root", Identity{}, true, true, true},
		{"the owner of the daemon", Identity{UID: 7, Owner: true}, true, true, true},
		{"a certificate with the uid of root", Identity{Certificate: "4F"}, false, false, false},
		{"a certificate that claims to be the owner", Identity{UID: NoUID, Certificate: "4F", Owner: true}, false, false, false},
		{"the read group as primary group", Identity{UID: 7, GID: 50}, false, true, false},
		{"a group without a name", Identity{UID: 7, GroupNames: []string{""}}, false, false, false},
		{"an administrator", user("anna"), false, true, true},
		{"an administrator of some resources", user("walter"), false, true, false},
	} {
		_, all := p.Authorize(row.id, ClusterInit, nil, nil)
		_, reads := p.Authorize(row.id, ConfigRead, nil, nil)
		if (all == nil) != row.all || (reads == nil) != row.reads || p.Sees(row.id) != row.sees {
			t.Errorf("%s: everything: %v; reading: %v; sees passwords: %v", row.name, all, reads, p.Sees(row.id))
		}
	}
	if _, err := p.Authorize(Identity{UID: overflowID}, StatusRead, nil, nil); err == nil {
		t.Error("a daemon that runs as nobody gives rights to the users of containers")
	}
}

func TestPolicy_Patterns(t *testing.T) {
	doc := document(t, cluster+"role n allow config:write on:n*\nacl_target nina n\n")
	writes := (&Policy{Document: doc}).Writes(user("nina"))
	if !writes(cib.KindResource, "nfs") || writes(cib.KindNode, "alpha") {
		t.Error("the pattern n* must match the resource nfs, and not node:alpha")
	}
	if got := Holders(doc, ACLWrite, nil); !slices.Equal(got, []string{"sven"}) {
		t.Errorf("Holders() = %q, want sven alone", got)
	}
}

// A change is judged before it is validated, so that its ids may be repeated.
func TestWithin_RepeatedIDs(t *testing.T) {
	doc := edit(t, resources("{|"+element("group", "g", service("a", "")+service("g", ""))+element("group", "h", service("a", ""))+"}")).After
	if got := Within(doc, "a"); !slices.Equal(got, Object{"a", "g"}) {
		t.Errorf("Within() = %q, want the first group, once", got)
	}
}

func TestPolicy_Acts(t *testing.T) {
	p := &Policy{Admins: []uint32{0}, ReadGroup: "staff", Document: document(t, cluster+"role any allow resource:stop on:*\nacl_target star any\n")}
	if !p.Acts(Identity{}) || !p.Acts(user("otto")) || p.Acts(user("mona")) || !permitting(t, "write /cib").Acts(user("joe")) {
		t.Error("root, an operator and a user with permissions must be able to act, and a monitor must not")
	}
	if _, err := p.Authorize(user("star"), ResourceStop, nil, nil); err != nil {
		t.Errorf("the pattern * is not for all objects: %v", err)
	}
	if grants := p.Grants(Identity{UID: 7, GroupNames: []string{"users"}}); len(grants) > 0 {
		t.Errorf("a user outside the read group has %v", grants)
	}
}

// A shipped role for some objects gives no right on the whole cluster, but to see status and configuration.
func TestGrants_RoleForSomeObjects(t *testing.T) {
	p := &Policy{Document: document(t, cluster)}
	for verb, want := range map[Verb]bool{StatusRead: true, ConfigRead: true, AgentRead: false, ClusterMaintenance: false, ResourceStop: false} {
		if _, err := p.Authorize(user("walter"), verb, nil, nil); (err == nil) != want {
			t.Errorf("%s on the cluster: %v, want allowed %v", verb, err, want)
		}
	}
}

func TestVerb_Lookup(t *testing.T) {
	if !IsVerb(ResourceStop) || IsVerb("fly") || Help(ResourceStop) != "stop a resource" || Help("fly") != "" {
		t.Error("resource:stop must be a verb with its help, and fly none")
	}
}
