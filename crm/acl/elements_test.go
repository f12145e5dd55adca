package acl

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/xmltree"
)

func tree(t *testing.T, text string) *xmltree.Element {
	t.Helper()
	root, err := xmltree.ParseXML([]byte(text), true)
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// compact writes XML without the white space between elements.
func compact(text string) string {
	return strings.ReplaceAll(strings.Join(strings.Fields(text), " "), "> <", "><")
}

func byPath(kind, xpath string) cib.ACLPermission { return cib.ACLPermission{Kind: kind, XPath: xpath} }

// What is not readable is removed, but for the ids of the elements around what is.
func TestPermissions_Hide(t *testing.T) {
	const whole = `<cib e="1"><a id="a" v="1">text<b id="b" v="2"/></a><b id="c"/><d>text</d></cib>`
	for _, row := range []struct {
		name string
		list Permissions
		want string
	}{
		{"by id", Permissions{{Kind: "read", Reference: "b"}}, `<cib><a id="a"><b id="b" v="2"/></a></cib>`},
		{"by type", Permissions{{Kind: "read", ObjectType: "b"}}, `<cib><a id="a"><b id="b" v="2"/></a><b id="c"/></cib>`},
		{"by type and attribute", Permissions{{Kind: "read", ObjectType: "b", Attribute: "v"}}, `<cib><a id="a"><b id="b" v="2"/></a></cib>`},
		{"with text", Permissions{byPath("write", "//d")}, `<cib><d>text</d></cib>`},
		{"a path that cannot be read", Permissions{byPath("read", "//[")}, ""},
		{"a path that gives no elements", Permissions{byPath("read", "count(//a)")}, ""},
		{"a permission that names nothing", Permissions{{Kind: "read"}}, ""},
	} {
		root, got := tree(t, whole), ""
		if row.list.Hide(root) {
			got = compact(root.String())
		}
		if got != row.want {
			t.Errorf("%s: %s is left, want %s", row.name, got, row.want)
		}
	}
}

func TestPermissions_Denied(t *testing.T) {
	writes := func(xpath string) Permissions { return Permissions{byPath("write", xpath)} }
	for _, row := range []struct {
		name, change string
		list         Permissions
		want         string
	}{
		{"a text", `<a>{1|2}</a>`, nil, "/cib/a"},
		{"a comment", `<!--{1|2}-->`, nil, "/cib/"},
		{"the white space around elements", `<a>{|x}<b/></a>`, nil, ""},
		{"a new element with an id alone", `{|<a id="a"><b/></a>}`, nil, ""},
		{"one with a text", `{|<a id="a">1</a>}`, nil, "/cib/a"},
		{"one with another attribute", `{|<a v="1"/>}`, nil, "/cib/a"},
		{"one with both", `{|<a id="a" v="1"/>}`, nil, "/cib/a"},
		{"the second one in a new element", `{|<a><b/><c v="1"/></a>}`, nil, "/cib/a/c"},
		{"an element that becomes writable", `<a v="{1|2}"/>`, writes("//a[@v='2']"), "/cib/a"},
		{"an element that was writable", `<a v="{1|2}"/>`, writes("//a[@v='1']"), "/cib/a"},
		{"another element with its id", `<{a|b} id="x" v="1"/>`, nil, "/cib/b"},
		{"another order", `{<a id="1" v="1"/>|}<a id="2" v="2"/>{|<a id="1" v="1"/>}`, nil, ""},
	} {
		version := func(which string) *xmltree.Element {
			return tree(t, "<cib>"+alternatives.ReplaceAllString(row.change, which)+"</cib>")
		}
		if got := row.list.Denied(version("$1"), version("$2")); !strings.HasPrefix(got, row.want) || (got == "") != (row.want == "") {
			t.Errorf("%s: Denied() = %q, want %q", row.name, got, row.want)
		}
	}
}

func TestPermissions_Access(t *testing.T) {
	list := Permissions{byPath("read", "//a"), byPath("write", "//b|//c"), byPath("deny", "//c")}
	var got []string
	for e, access := range list.Access(tree(t, "<cib><a/><b/><c/><d/></cib>")) {
		got = append(got, e.Name+" "+access)
	}
	slices.Sort(got)
	if want := "[a readable b writable c denied cib denied]"; fmt.Sprint(got) != want {
		t.Errorf("Access() = %v, want %s", got, want)
	}
}

// A user has the permissions of his own roles and of those of his groups, and of no others.
func TestPermissionsOf(t *testing.T) {
	doc := permitting(t, "read /cib").Document
	c := &doc.Config
	c.Roles = append(c.Roles, cib.ACLRole{ID: "r2", Permissions: []cib.ACLPermission{byPath("write", "/cib"), byPath("deny", "//acls")}})
	c.Groups = []cib.ACLTarget{{ID: "g", Name: "staff", Roles: []string{"r2"}}}
	for _, row := range []struct {
		user, group string
		want        int
	}{{"joe", "users", 1}, {"joe", "staff", 3}, {"ann", "g", 0}} {
		if list, enforced := PermissionsOf(doc, row.user, []string{row.group}); len(list) != row.want || !enforced {
			t.Errorf("PermissionsOf(%s, %s) = %v, %v, want %d", row.user, row.group, list, enforced, row.want)
		}
	}
	if (&Policy{Document: doc}).Reads(Identity{UID: overflowID, User: "joe"}) || (&Policy{}).Reads(user("joe")) {
		t.Error("the user of a container has permissions, or a cluster without a document gives some")
	}
}

func TestFilter_NothingIsLeft(t *testing.T) {
	if shown, ok, err := permitting(t, "read //none").Filter(user("joe"), []byte(permissionDoc)); shown != nil || ok || err != nil {
		t.Errorf("Filter() = %q, %v, %v", shown, ok, err)
	}
}

// The failures of a resource are hidden with it. Other attributes of nodes stay.
func TestFilter_Failures(t *testing.T) {
	p := permitting(t, "read /cib", "deny //primitive[@id='a']")
	for name, want := range map[string]bool{
		"fail-count-a#monitor_10": false, "last-failure-a:1#start_0": false, "fail-count-b#monitor_10": true, "fail-count-gone": true, "a": true,
	} {
		data := strings.Replace(permissionDoc, "<status/>", `<status><nvpair id="s" name="`+name+`" value="MARK"/></status>`, 1)
		shown, _, err := p.Filter(user("joe"), []byte(data))
		if err != nil || strings.Contains(string(shown), "MARK") != want {
			t.Errorf("%s: Filter() = %s, %v, want shown %v", name, shown, err, want)
		}
	}
}

// What a user cannot see stays as it is when he sends back what he saw, and what he sees can be changed and removed.
func TestRestore(t *testing.T) {
	for _, row := range []struct {
		name        string
		permissions []string
		old, edited string // a text in what he sees, and what he makes of it
		gone, comes string // texts of the whole configuration; both empty = it stays as it is
	}{
		{"a hidden pair", []string{"read /cib", "deny //nvpair[@name='p']"}, "", "", "", ""},
		{"a hidden element around one that he sees", []string{"read //nvpair[@name='p']"}, "", "", "", ""},
		{"he removes what he sees", []string{"read /cib"}, `<node id="1" uname="n1"/>`, "", "n1", ""},
		{"he removes its attributes", []string{"read /cib"}, `<node id="1" uname="n1"/>`, `<node id="1"/>`, "n1", ""},
		{"he removes the element around it", []string{"read //nvpair[@name='p']"},
			`<instance_attributes id="a-i"><nvpair id="a-i-p" name="p" value="x"/></instance_attributes>`, "", `"a-i"`, ""},
		{"he fills in a hidden element", []string{"read //nvpair[@name='p']"}, `<primitive id="a">`, `<primitive id="a" type="Own">`, "", "Own"},
	} {
		p := permitting(t, row.permissions...)
		write := func(doc *cib.Document) string {
			return string(cibxml.WriteConfiguration(&doc.Config, cibxml.Options{}))
		}
		shown, _, err := p.Filter(user("joe"), cibxml.Write(p.Document, cibxml.Options{}))
		if err != nil || !strings.Contains(compact(string(shown)), row.old) {
			t.Fatalf("%s: he sees %s, %v", row.name, shown, err)
		}
		doc, err := p.Restore(user("joe"), p.Document, read(t, strings.Replace(compact(string(shown)), row.old, row.edited, 1)))
		if err != nil {
			t.Fatal(err)
		}
		got := write(doc)
		if (got == write(p.Document)) != (row.old == "") || row.gone != "" && strings.Contains(got, row.gone) || !strings.Contains(got, row.comes) {
			t.Errorf("%s: Restore() gives\n%s", row.name, got)
		}
	}
}

// Who may not read the configuration chooses among the elements that he sees, so that he cannot ask for hidden values.
func TestPermits(t *testing.T) {
	p := permitting(t, "read //primitive[@id='a']", "write //meta_attributes", "deny //instance_attributes")
	p.Admins = []uint32{0}
	root, joe := Identity{}, user("joe")
	for _, row := range []struct {
		asker  Identity
		write  bool
		path   string
		found  int
		denied bool
	}{
		{root, false, "//primitive", 2, true},
		{joe, false, "//primitive", 1, false},
		{joe, true, "//primitive", 1, true},
		{joe, true, "//nvpair", 2, false},
		{joe, false, "//primitive[.//nvpair[@value='x']]", 0, false},
		{user("ann"), false, "/cib", 0, false},
	} {
		found, denied, err := p.Permits(row.asker, joe, row.write, row.path)
		if err != nil || found != row.found || (denied != "") != row.denied {
			t.Errorf("Permits(%s, write %v, %s) = %d, %q, %v", row.asker.Name(), row.write, row.path, found, denied, err)
		}
	}
	for _, path := range []string{"//[", "count(//primitive)"} {
		for _, asker := range []Identity{root, joe} {
			if _, _, err := p.Permits(asker, joe, false, path); err == nil {
				t.Errorf("Permits(%s, %s) gives no error", asker.Name(), path)
			}
		}
	}
}

// Permissions cannot judge a configuration whose XML cannot be read, and so allow nothing of it.
func TestPermissions_UnreadableXML(t *testing.T) {
	p := permitting(t, "write /cib")
	joe, good, broken := user("joe"), p.Document, p.Document.Clone()
	broken.Config.Resources[1].Unknown = []cib.Unknown{{XML: "<"}}
	for name, d := range map[string]*Difference{"after": {Before: good, After: broken}, "before": {Before: broken, After: good}} {
		d.Changes = cib.Diff(d.Before, d.After)
		if _, err := p.Authorize(joe, ConfigWrite, nil, d); err == nil {
			t.Errorf("unreadable %s the change: it is allowed", name)
		}
		if _, err := p.Restore(joe, d.Before, d.After); err == nil {
			t.Errorf("unreadable %s the change: Restore() gives no error", name)
		}
	}
	if shown, ok, err := p.Filter(joe, []byte("<")); shown != nil || ok || err == nil {
		t.Errorf("Filter() = %q, %v, %v", shown, ok, err)
	}
	if _, ok, err := p.Filter(user("ann"), []byte("<")); ok || err != nil {
		t.Errorf("for a user without permissions it is read: %v, %v", ok, err)
	}
	if _, _, err := (&Policy{Document: broken}).Permits(joe, joe, false, "/cib"); err == nil {
		t.Error("Permits() gives no error")
	}
}
