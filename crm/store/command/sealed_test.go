package command

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
)

// A secret that changed outdates what is remembered of the operations that had it: of those that reload it, too, and of those under way.
func TestApply_SecretChanged(t *testing.T) {
	t.Parallel()
	c := found(t, "alpha")
	refer := func(id, secret string) cib.Change {
		return cib.Change{Kind: cib.KindResource, ID: id, Object: &cib.Object{Resource: &cib.Resource{Kind: cib.Primitive, ID: id, Class: "ocf", Provider: "x", Type: "y",
			Params: []cib.AttributeSet{{ID: id + "-p", Pairs: []cib.NVPair{{ID: id + "-q", Name: "password", Value: "ref:store:" + secret}}}}}}}
	}
	sealed := func(name, check string) Secret {
		return Secret{Name: name, Check: []byte(check), Sealed: []Sealed{{"alpha", []byte{1}}}}
	}
	c.must(&Entry{Kind: KindConfig, Config: &Config{Force: true, Changes: []cib.Change{refer("r1", "a"), refer("r2", "b")}, Secrets: []Secret{sealed("a", "1"), sealed("b", "1")}}})
	c.refused(&Entry{Kind: KindConfig, Config: &Config{Force: true, Changes: []cib.Change{refer("r1", "a")}, Secrets: []Secret{sealed("b", "2")}}}, "does not refer to it")
	digests := func() (out string) {
		for _, h := range c.history("alpha") {
			for _, op := range h.Operations {
				out += h.ID + "=" + op.OpDigest + ";"
			}
		}
		return out
	}
	set := func(check string) {
		s := sealed("a", check)
		c.must(&Entry{Kind: KindSecretSet, SecretSet: &s})
	}
	c.dispatch(start(1, "alpha"))
	set("2") // while it starts
	c.must(&Entry{Kind: KindResults, Results: []Result{{ID: ActionID{1, 1, 1}, Node: "alpha", Incarnation: 1, CallID: 1, LastChange: 2001}}})
	if got := digests(); got != "r1="+outdated+";" {
		t.Errorf("changed while it was started: %s", got)
	}
	again := start(1, "alpha")
	again.ID.Action = 2
	c.dispatch(again)
	c.must(&Entry{Kind: KindResults, Results: []Result{{ID: ActionID{1, 1, 2}, Node: "alpha", Incarnation: 1, CallID: 2, LastChange: 2002}}})
	good := digests()
	set("2")
	if got := digests(); got != good || strings.Contains(got, outdated) {
		t.Errorf("the same value again: %s, want %s", got, good)
	}
	set("3")
	if got := digests(); !strings.Contains(got, "r1="+outdated) {
		t.Errorf("another value: %s", got)
	}
}

// Who may write a resource may have its password sealed, and touches no secret of others by that.
func TestAuthorize_SealedWithAChange(t *testing.T) {
	t.Parallel()
	resource := func(id, parameter, secret, role string) *cib.Object {
		r := &cib.Resource{Kind: cib.Primitive, ID: id, Class: "ocf", Provider: "heartbeat", Type: "Dummy"}
		if secret != "" {
			r.Params = []cib.AttributeSet{{ID: id + "-p", Pairs: []cib.NVPair{{ID: id + "-q", Name: parameter, Value: "ref:store:" + secret}}}}
		}
		if role != "" {
			r.Meta = []cib.AttributeSet{{ID: id + "-m", Pairs: []cib.NVPair{{ID: id + "-r", Name: "target-role", Value: role}}}}
		}
		return &cib.Object{Resource: r}
	}
	for _, row := range []struct {
		name, user string
		object     *cib.Object
		secret     string
		want       bool
	}{
		{"a password of its own", "willi", resource("web", "password", "web.password", ""), "web.password", true},
		{"a secret that another one has", "willi", resource("web", "password", "shared", ""), "shared", false},
		{"the same by an administrator", "anna", resource("web", "password", "shared", ""), "shared", true},
		{"a new value beside a stop", "otto", resource("own", "password", "own.password", "Stopped"), "own.password", false},
		{"a stop", "otto", resource("own", "password", "own.password", "Stopped"), "", true},
	} {
		s := secured(t)
		for _, e := range []*Entry{
			change(cib.KindACLRole, "writer", &cib.Object{Role: &cib.ACLRole{ID: "writer", Rights: []cib.ACLRight{{Verb: "config:write", On: "web"}, {Verb: "agent:configure"}}}}),
			change(cib.KindACLTarget, "willi", &cib.Object{Target: &cib.ACLTarget{ID: "willi", Roles: []string{"writer"}}}),
			change(cib.KindResource, "other", resource("other", "password", "shared", "")),
			change(cib.KindResource, "own", resource("own", "password", "own.password", "")),
		} {
			var out Outcome
			if s, out = applied(t, s, e); out.Err != nil {
				t.Fatal(out.Err)
			}
		}
		e := change(cib.KindResource, row.object.Resource.ID, row.object)
		if row.secret != "" {
			e.Config.Secrets = []Secret{{Name: row.secret, Sealed: []Sealed{{"n1", []byte{1}}}}}
		}
		e.Who = &acl.Identity{UID: 1000, GID: 1000, User: row.user}
		_, out := applied(t, s, e)
		var denied *acl.DeniedError
		if (out.Err == nil) != row.want || !row.want && !errors.As(out.Err, &denied) {
			t.Errorf("%s: %v, want allowed %v", row.name, out.Err, row.want)
		}
	}
}

// A secret that comes with a change needs the right to write each object that has it, or else the right to the secret.
func TestAuthorizeSecrets(t *testing.T) {
	t.Parallel()
	password := func(id string) []cib.AttributeSet {
		return []cib.AttributeSet{{ID: id + "-p", Pairs: []cib.NVPair{{ID: id + "-q", Name: "password", Value: storeReference + "s"}}}}
	}
	web := &cib.Resource{ID: "web", Params: password("web")}
	resource := func(r *cib.Resource) cib.Change {
		return cib.Change{Kind: cib.KindResource, ID: r.ID, Object: &cib.Object{Resource: r}}
	}
	alert := func(a cib.Alert) cib.Change {
		return cib.Change{Kind: cib.KindAlert, ID: a.ID, Object: &cib.Object{Alert: &a}}
	}
	site := resource(&cib.Resource{Kind: cib.Group, ID: "site", Members: []*cib.Resource{web, {ID: "ip"}}})
	operation := resource(&cib.Resource{ID: "web", Operations: cib.Operations{List: []cib.Operation{{ID: "o", Params: password("o")}}}})
	mail := alert(cib.Alert{ID: "mail", Params: password("mail")})
	recipient := alert(cib.Alert{ID: "mail", Recipients: []cib.AlertRecipient{{ID: "r", Params: password("r")}}})
	borrower := resource(&cib.Resource{ID: "db", Params: []cib.AttributeSet{{IDRef: "web-p"}}})
	tag := cib.Change{Kind: cib.KindTag, ID: "t", Object: &cib.Object{Tag: &cib.Tag{ID: "t"}}}
	numbered := cib.Change{Kind: cib.KindResource, ID: "x#y", Object: &cib.Object{Resource: &cib.Resource{ID: "x"}}}
	type changes = []cib.Change
	for _, row := range []struct {
		name           string
		given, changed changes
		literal        bool
		right          string // "VERB PATTERN" of the one that is needed
	}{
		{"a resource", changes{resource(web)}, changes{resource(web)}, false, "config:write web"},
		{"a member of a group", changes{site}, changes{site}, false, "config:write site"},
		{"an operation", changes{operation}, changes{operation}, false, "config:write web"},
		{"an alert", changes{mail}, changes{mail}, false, "config:write alert:mail"},
		{"a recipient", changes{recipient}, changes{recipient}, false, "config:write alert:mail"},
		{"beside other changes", changes{resource(web), borrower}, changes{resource(web), tag, alert(cib.Alert{ID: "log"}), {Kind: cib.KindResource, ID: "db"}},
			false, "config:write web"},
		{"a new reference, which is judged with its change", nil, changes{resource(web)}, true, ""},
		{"one that an alert has, too", changes{resource(web), mail}, changes{resource(web)}, true, "secret:write secret:s"},
		{"one that another borrows", changes{resource(web), borrower}, changes{resource(web)}, false, "secret:write secret:s"},
		{"that before an object which does not", changes{resource(web), borrower, resource(&cib.Resource{ID: "x"})}, changes{resource(web)}, false, "secret:write secret:s"},
		{"a change under whose name no object is found", changes{resource(web)}, changes{resource(web), numbered}, false, "config:write web"},
		{"that below level 4", changes{resource(web), borrower}, changes{resource(web)}, true, "config:write web"},
	} {
		before, err := cib.Apply(&cib.Document{}, row.given)
		if err != nil {
			t.Fatal(err)
		}
		after, err := cib.Apply(before, row.changed)
		if err != nil {
			t.Fatal(err)
		}
		s := &State{Document: before, Secrets: []Secret{{Name: "s"}}}
		with := func(right string) error {
			verb, on, _ := strings.Cut(right, " ")
			rules := cib.Configuration{Roles: []cib.ACLRole{{ID: "r", Rights: []cib.ACLRight{{Verb: verb, On: on}}}}, Targets: []cib.ACLTarget{{ID: "joe", Roles: []string{"r"}}}}
			p := &acl.Policy{Document: &cib.Document{Config: rules}, Literal: row.literal}
			return s.secrets().authorizeSecrets(p, acl.Identity{UID: 1000, User: "joe"}, &Config{Changes: row.changed, Secrets: s.Secrets}, after)
		}
		if err := with(row.right); err != nil {
			t.Errorf("%s: with %q: %v", row.name, row.right, err)
		}
		if row.right != "" && with("") == nil {
			t.Errorf("%s: allowed without %q", row.name, row.right)
		}
	}
}

// The right to one secret, or to one of the resources that have it, is none to the others of the same change.
func TestAuthorize_SeveralSecrets(t *testing.T) {
	t.Parallel()
	having := func(id string, secrets ...string) cib.Change {
		r := &cib.Resource{ID: id, Params: []cib.AttributeSet{{ID: id + "-p"}}}
		for _, name := range secrets {
			r.Params[0].Pairs = append(r.Params[0].Pairs, cib.NVPair{ID: id + name, Name: name, Value: storeReference + name})
		}
		return cib.Change{Kind: cib.KindResource, ID: id, Object: &cib.Object{Resource: r}}
	}
	both := []cib.Change{having("web", "a", "b"), having("db", "a", "b")}
	for refusal, changes := range map[string][]cib.Change{"(secret:write secret:b)": both[:1], "(config:write db)": both} {
		doc, err := cib.Apply(&cib.Document{}, both)
		if err != nil {
			t.Fatal(err)
		}
		doc.Config.Roles = []cib.ACLRole{{ID: "r", Rights: []cib.ACLRight{{Verb: "config:write", On: "web"}, {Verb: "secret:write", On: "secret:a"}}}}
		doc.Config.Targets = []cib.ACLTarget{{ID: "joe", Roles: []string{"r"}}}
		s := &State{Document: doc, Feature: Level4}
		e := &Entry{Kind: KindConfig, Config: &Config{Changes: changes, Secrets: []Secret{{Name: "a"}, {Name: "b"}}}}
		if err := s.Authorize(s.rules(), acl.Identity{UID: 1000, User: "joe"}, e); err == nil || !strings.Contains(err.Error(), refusal) {
			t.Errorf("Authorize() = %v, want %s", err, refusal)
		}
	}
}
