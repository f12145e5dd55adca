package cib_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/rule"
)

// pinOfBank says that each agent but plain takes its parameter pin for a secret.
func pinOfBank(agent *cib.Resource, parameter string) bool {
	return agent.Type != "plain" && parameter == "pin"
}

// Each value that begins with HIDE must be masked, and each that begins with SHOW must stay.
func TestWithoutSecrets_EachPlace(t *testing.T) {
	t.Parallel()
	params := func(id, name, value string) string {
		return `<instance_attributes id="` + id + `"><nvpair id="` + id + `-1" name="` + name + `" value="` + value + `"/></instance_attributes>`
	}
	resource := func(id, agent, content string) string {
		return `<primitive id="` + id + `" class="lsb" type="` + agent + `">` + content + `</primitive>`
	}
	lent := func(value, borrower string) string {
		return "<resources>" + resource("a", "plain", params("p", "pin", value)) + borrower + "</resources>"
	}
	pair := func(attributes string) string {
		return `<instance_attributes id="q"><nvpair id-ref="p-1" ` + attributes + `/></instance_attributes>`
	}
	const dated = `<rule id="r" score="1"><date_expression id="d" operation="lt" end="2030-01-01"/>
		<rule id="in"><expression id="e" attribute="token" operation="eq" value="HIDE"/></rule></rule>`
	for name, sections := range map[string]string{
		"a community":            "<resources>" + resource("a", "plain", params("p", "community", "HIDE")+params("q", "port", "SHOW")) + "</resources>",
		"what the agent says":    "<resources>" + resource("a", "bank", params("p", "pin", "HIDE")+params("q", "port", "SHOW")) + "</resources>",
		"a reference":            "<resources>" + resource("a", "bank", params("p", "pin", "ref:env:SHOW")) + "</resources>",
		"a meta-attribute":       "<resources>" + resource("a", "bank", strings.ReplaceAll(params("p", "pin", "SHOW"), "instance_", "meta_")) + "</resources>",
		"a group":                `<resources><group id="g">` + params("p", "pin", "HIDE") + resource("a", "bank", "") + resource("b", "plain", "") + `</group></resources>`,
		"a group of others":      `<resources><group id="g">` + params("p", "pin", "SHOW") + resource("a", "plain", "") + `</group></resources>`,
		"a template":             `<resources><template id="t" class="lsb" type="bank"/><primitive id="a" template="t">` + params("p", "pin", "HIDE") + `</primitive></resources>`,
		"an agent of its own":    `<resources><template id="t" class="lsb" type="plain"/><primitive id="a" template="t" type="bank">` + params("p", "pin", "HIDE") + `</primitive></resources>`,
		"no template":            `<resources>` + resource("t", "bank", "") + `<primitive id="a" template="t">` + params("p", "pin", "SHOW") + `</primitive></resources>`,
		"a borrowed set":         lent("HIDE", resource("b", "bank", `<instance_attributes id-ref="p"/>`)),
		"that by another agent":  lent("SHOW", resource("b", "plain", `<instance_attributes id-ref="p"/>`)),
		"a pair as password":     lent("HIDE", resource("b", "plain", pair(`name="password"`))),
		"a pair as pin":          lent("HIDE", resource("b", "bank", pair(`name="pin"`))),
		"a pair as port":         lent("SHOW", resource("b", "bank", pair(`name="port"`))),
		"nothing borrowed":       lent("SHOW", resource("b", "bank", params("q", "port", "1"))),
		"an operation":           "<resources>" + resource("a", "bank", `<operations><op id="o" name="start" interval="0">`+params("p", "pin", "HIDE")+`</op></operations>`) + "</resources>",
		"a bundle":               `<resources><bundle id="b"><podman image="SHOW" options="-e PASSWORD=HIDE"/></bundle></resources>`,
		"a rule of defaults":     `<rsc_defaults><meta_attributes id="m">` + dated + `<nvpair id="n" name="password" value="HIDE"/></meta_attributes></rsc_defaults>`,
		"a rule of a constraint": `<constraints><rsc_location id="l" rsc="a">` + dated + `</rsc_location></constraints>`,
		"a node":                 `<nodes><node id="1" uname="n" description="password=HIDE">` + params("p", "token", "HIDE") + `</node></nodes>`,
		"an alert":               `<alerts><alert id="a" path="/x" description="password=HIDE">` + params("p", "pin", "SHOW") + `</alert></alerts>`,
	} {
		doc, _, err := cibxml.Read([]byte("<cib><configuration>" + sections + "</configuration></cib>"))
		if err != nil {
			t.Fatal(name, err)
		}
		shown := string(cibxml.Write(cib.WithoutSecrets(doc, pinOfBank), cibxml.Options{}))
		if strings.Contains(shown, "HIDE") || strings.Count(shown, cib.Hidden) != strings.Count(sections, "HIDE") ||
			strings.Count(shown, "SHOW") != strings.Count(sections, "SHOW") {
			t.Errorf("%s is shown as\n%s", name, shown)
		}
	}
}

func TestPrivate_Hides(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		private            cib.Private
		agent, name, value string
		want               bool
	}{
		{pinOfBank, "bank", "pin", "1", true},
		{pinOfBank, "bank", "port", "1", false},
		{pinOfBank, "", "pin", "1", false},
		{pinOfBank, "bank", "pin", "", false},
		{pinOfBank, "bank", "pin", cib.Hidden, false},
		{nil, "bank", "pin", "1", false},
		{nil, "bank", "password", "1", true},
		{nil, "bank", "api_token2", "1", true},
		{nil, "bank", "API-KEY-02", "1", true},
		{nil, "bank", "password_file2", "1", true}, // as SecretName says
		{nil, "bank", "token_timeout2", "1", false},
		{nil, "bank", "options", "user=joe,token2=x", true},
		{nil, "bank", "password", "ref:env:P", false},
		{nil, "bank", "options", "password=ref:env:P", false},
		{nil, "bank", "options", "password=/etc/key", false},
		{nil, "bank", "url", "http://host:80/", false},
	} {
		if got := row.private.Hides(&cib.Resource{Type: row.agent}, row.name, row.value); got != row.want {
			t.Errorf("Hides(%q, %q, %q) = %v, want %v", row.agent, row.name, row.value, got, row.want)
		}
	}
}

// database is a resource with parameters, given as names and values.
func database(parameters ...string) *cib.Object {
	var set cib.AttributeSet
	for i := 0; i < len(parameters); i += 2 {
		set.Pairs = append(set.Pairs, cib.NVPair{Name: parameters[i], Value: parameters[i+1]})
	}
	return &cib.Object{Resource: &cib.Resource{ID: "db", Type: "bank", Params: []cib.AttributeSet{set}}}
}

func TestWithoutSecretsBut(t *testing.T) {
	t.Parallel()
	doc := &cib.Document{Config: cib.Configuration{Resources: []*cib.Resource{database("password", "x").Resource}}}
	for _, writes := range []string{"db", "web"} {
		if shown := cib.WithoutSecretsBut(doc, nil, func(_, id string) bool { return id == writes }); (shown == doc) != (writes == "db") {
			t.Errorf("who writes %s sees %v", writes, shown.Config.Resources[0].Params)
		}
	}
	if cib.WithoutSecrets(nil, nil) != nil {
		t.Error("a document is made of none")
	}
	endless := make([]rule.Rule, 1)
	endless[0].Conditions = []rule.Condition{{Rule: &endless[0]}}
	doc.Config = cib.Configuration{Constraints: []cib.Constraint{{ID: "l", Rules: endless}}}
	if cib.WithoutSecrets(doc, nil) != doc {
		t.Error("a secret is found in a rule that holds nothing but itself")
	}
}

func TestSecrets_New(t *testing.T) {
	t.Parallel()
	is := database("password", "old", "pin", "new")
	secrets := cib.NewSecrets(&cib.Configuration{}, pinOfBank, cib.Change{}, cib.Change{Object: &cib.Object{Node: &cib.Node{}}}, cib.Change{Object: is})
	if list := secrets.New(is, database("password", "old", "pin", "old")); len(list) != 1 || list[0].Name != "pin" {
		t.Errorf("New() = %v, want the pin", list)
	}
}

// Only the mask in the place of a stored value is replaced, and any other text in the place of a secret is reported.
func TestSecrets_UnhideOtherValues(t *testing.T) {
	t.Parallel()
	stored := database("password", "x", "port", "1")
	stored.Resource.Description = "password=x"
	for _, row := range []struct {
		name, value string
		other       bool
	}{{"password", "x", true}, {"password", "guess", true}, {"port", "2", false}, {"token", cib.Hidden, false}} {
		o := database(row.name, row.value)
		if other := cib.NewSecrets(&cib.Configuration{}, nil).Unhide(o, stored); other != row.other || !o.Equal(database(row.name, row.value)) {
			t.Errorf("%s=%s: Unhide() = %v and leaves %v", row.name, row.value, other, o.Resource.Params)
		}
	}
}

// Released versions decide by this rule whether a node may be renamed.
func TestHidesUnnumbered(t *testing.T) {
	t.Parallel()
	if !cib.HidesUnnumbered("api_token", "x") || cib.HidesUnnumbered("api_token2", "x") || cib.HidesUnnumbered("options", "token2=x") {
		t.Error("HidesUnnumbered() must know api_token, and no name with a number after token")
	}
}
