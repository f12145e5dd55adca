package command

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// db runs on alpha, which has stopped, and web on beta. A change is refused if it could start db a second time and no claim prevents that.
func TestClaims_LeftServiceIsNotDefinedTwice(t *testing.T) {
	t.Parallel()
	primitive := func(id, agent, data string) *cib.Resource {
		return &cib.Resource{Kind: cib.Primitive, ID: id, Class: "ocf", Provider: "heartbeat", Type: agent,
			Params: []cib.AttributeSet{{ID: id + "-p", Pairs: []cib.NVPair{{ID: id + "-data", Name: "data", Value: data}}}}}
	}
	clone := func(r *cib.Resource, name, value string) *cib.Resource {
		return &cib.Resource{Kind: cib.Clone, ID: "copies", Members: []*cib.Resource{r},
			Meta: []cib.AttributeSet{{ID: "copies-m", Pairs: []cib.NVPair{{ID: "copies-1", Name: name, Value: value}}}}}
	}
	template := func(data string) *cib.Resource {
		r := primitive("base", "Dummy", data)
		r.Kind = cib.Template
		return r
	}
	type resources = []*cib.Resource
	db, web := primitive("db", "Dummy", "/db"), primitive("web", "Dummy", "/web")
	fromTemplate := &cib.Resource{Kind: cib.Primitive, ID: "web", Template: "base"}
	for name, c := range map[string]struct {
		steps   []resources
		refused string // the resource that the refusal of the last step names
	}{
		"renamed":                        {steps: []resources{{primitive("new", "Dummy", "/db"), web}}},
		"deleted and added":              {steps: []resources{{web}, {primitive("new", "Dummy", "/x"), web}}},
		"deleted and put back":           {steps: []resources{{web}, {db, web}}},
		"edited":                         {steps: []resources{{primitive("db", "Dummy", "/x"), web}}},
		"another agent under its name":   {steps: []resources{{primitive("db", "pgsql", "/db"), web}}},
		"into an anonymous clone":        {steps: []resources{{clone(db, "clone-max", "1"), web}}},
		"others are added and edited":    {steps: []resources{{db, primitive("web", "Dummy", "/x"), primitive("new", "pgsql", "/y")}}},
		"renamed beside a stopped one":   {steps: []resources{{db, web, primitive("idle", "Dummy", "/x")}, {primitive("new", "Dummy", "/db"), web, primitive("idle", "Dummy", "/x")}}},
		"replaced by another agent":      {[]resources{{primitive("new", "pgsql", "/db"), web}}, "new"},
		"deleted, then another agent":    {[]resources{{web}, {primitive("new", "pgsql", "/db"), web}}, "new"},
		"edited, then another agent":     {[]resources{{primitive("db", "Dummy", "/x"), web}, {primitive("db", "Dummy", "/x"), primitive("new", "pgsql", "/db"), web}}, "new"},
		"another agent was prepared":     {[]resources{{db, web, primitive("new", "pgsql", "/db")}, {web, primitive("new", "pgsql", "/db")}}, "new"},
		"into a unique clone":            {[]resources{{clone(db, "globally-unique", "true"), web}}, "db"},
		"several instances on a node":    {[]resources{{clone(db, "clone-node-max", "2"), web}}, "db"},
		"put back as a unique clone":     {[]resources{{web}, {clone(db, "globally-unique", "true"), web}}, "db"},
		"renamed into a unique clone":    {[]resources{{clone(primitive("new", "Dummy", "/x"), "globally-unique", "true"), web}}, "new"},
		"an existing one takes it over":  {[]resources{{web}, {primitive("web", "Dummy", "/db/")}}, "web"},
		"two resources swap parameters":  {[]resources{{primitive("db", "Dummy", "/web"), primitive("web", "Dummy", "/db")}}, "web"},
		"taken over by way of templates": {[]resources{{template("/web"), fromTemplate, db}, {template("/web"), fromTemplate}, {template("/db"), fromTemplate}}, "web"},
		"a copy is added":                {[]resources{{db, web, primitive("new", "Dummy", "/db")}}, "new"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newClaimLab(t, FeatureLevel)
			l.edit(func(s *State) { s.Document.Config.Resources = resources{db, web} })
			l.run("start", "alpha", 0)
			startWeb := l.action("start", "beta")
			startWeb.Resource, startWeb.Key = "web", "web_start_0"
			if err := l.give(startWeb); err != nil {
				t.Fatal(err)
			}
			l.end(startWeb, StatusDone, 0)
			l.node("alpha", NodeLeft, 1, "")
			var e *Entry
			for i, step := range c.steps {
				doc := l.s.Document.Clone()
				doc.Config.Resources = step
				e = &Entry{Kind: KindConfig, Config: &Config{Force: true, Changes: cib.Diff(l.s.Document, doc)}}
				if i < len(c.steps)-1 || c.refused == "" {
					l.must(e)
				}
			}
			if c.refused == "" {
				return
			}
			if err := l.apply(e).Err; err == nil || !strings.Contains(err.Error(), "after this change "+c.refused+" could start") {
				t.Fatalf("the answer is %v", err)
			}
			l.must(&Entry{Kind: KindConfirmStopped, ConfirmStopped: &ConfirmStopped{Resource: "db", Node: "alpha"}})
			l.must(e)
		})
	}
}
