package cib

import "testing"

func TestWithoutSecrets(t *testing.T) {
	t.Parallel()
	doc := &Document{Config: Configuration{Resources: []*Resource{{Kind: Primitive, ID: "db", Params: []AttributeSet{{Pairs: []NVPair{
		{Name: "port", Value: "5432"}, {Name: "password", Value: "ref:file:/etc/key"}}}}}}}}
	if WithoutSecrets(doc, nil) != doc {
		t.Error("a document without secrets is copied")
	}
	pairs := doc.Config.Resources[0].Params[0].Pairs
	pairs[1].Value = "hunter2"
	if out := WithoutSecrets(doc, nil).Config.Resources[0].Params[0].Pairs; out[0].Value != "5432" || out[1].Value != Hidden {
		t.Errorf("shown: %v", out)
	}
	if pairs[1].Value != "hunter2" {
		t.Error("the document itself is changed")
	}
}

// What an operator saw masked gets its value back in any object, also if the agent can be asked by now and says that it is no secret.
func TestSecrets_Unhide(t *testing.T) {
	t.Parallel()
	sets := func(name string) []AttributeSet { return []AttributeSet{{Pairs: []NVPair{{Name: name, Value: "v"}}}} }
	all := func(*Resource, string) bool { return true }
	for _, stored := range []Object{{Node: &Node{Name: "n1", Attributes: sets("ipmi_password")}}, {Set: &sets("password")[0]},
		{Resource: &Resource{ID: "db", Type: "db", Params: sets("port"), Meta: sets("password")}}} {
		seen := stored.Clone()
		if NewSecrets(&Configuration{}, all).Hide(&seen); seen.Equal(&stored) {
			t.Errorf("%s is not masked", stored.ID())
		}
		if other := NewSecrets(&Configuration{}, nil).Unhide(&seen, &stored); other || !seen.Equal(&stored) {
			t.Errorf("Unhide() of %s = %v, %+v", stored.ID(), other, seen)
		}
	}
}

func TestHoldsPassword(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{"username=u,password=x": true, "https://u:x@host/": true, "--api-token=x -v": true, "host=a password=x": true,
		"credentials=/etc/cifs,rw": false, "https://u@host:80/a:b@c": false, "password_file=x": false, "rw,noatime": false} {
		if got := HoldsPassword(text); got != want {
			t.Errorf("HoldsPassword(%q) = %v, want %v", text, got, want)
		}
	}
	doc := &Document{Config: Configuration{Alerts: []Alert{{ID: "a", Recipients: []AlertRecipient{{Value: "https://u:x@host/"}}}}}}
	if got := WithoutSecrets(doc, nil).Config.Alerts[0].Recipients[0].Value; got != Hidden {
		t.Errorf("the recipient is shown as %q", got)
	}
}
