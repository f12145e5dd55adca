package service

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
)

const configuration = `node a
primitive disk ocf:x:Disk
clone disk-clone disk meta promotable=true
primitive fs ocf:x:Fs
primitive db ocf:x:Db params port=5432 password=hunter2 op monitor interval=10s timeout=20s
group data fs db
primitive web ocf:x:Web params ip=10.0.0.9
primitive other ocf:x:Other
colocation on-disk inf: data disk-clone:Promoted
order after-disk Mandatory: disk-clone:promote data:start
order in-turn Mandatory: ( data ) web
location by-pattern /^data$/ 10: a
location unrelated other 10: a
`

func document(t *testing.T) *cib.Document {
	t.Helper()
	list, errs := cibcrm.Parse(configuration)
	doc := &cib.Document{}
	if err := cibcrm.NewEditor(&doc.Config).ApplyAll(list, cibcrm.Create); err != nil || len(errs) > 0 {
		t.Fatal(err, errs)
	}
	return doc
}

func TestDescribe(t *testing.T) {
	t.Parallel()
	d, err := Describe(admin.FileView(document(t)), "db", func(_ *cib.Resource, name string) bool { return cib.SecretName(name) }, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	var constraints []string
	for _, k := range d.Constraints {
		constraints = append(constraints, k.ID)
	}
	slices.Sort(constraints)
	for _, row := range []struct {
		got  any
		want string
	}{
		{d.Parameters, "[{port 5432} {password " + cib.Hidden + "}]"},
		{d.Operations, "[{monitor every 10s, timeout 20s}]"},
		{constraints, "[after-disk by-pattern in-turn on-disk]"},
		{d.Graph.Vertices, "[{disk-clone false 0} {fs false 1} {db true 2} {web false 3}]"},
		{d.Graph.Edges, "[{fs disk-clone [starts after runs with]} {web db [starts after]} {db fs [starts after runs with]}]"},
	} {
		if got := fmt.Sprint(row.got); got != row.want {
			t.Errorf("got %s, want %s", got, row.want)
		}
	}
}

// A ban that has ended stays in the configuration, and pins nothing.
func TestPins(t *testing.T) {
	t.Parallel()
	doc := document(t)
	cib.PlaceResource(&doc.Config, cib.Placement{Resource: "web", Node: "a"})
	cib.PlaceResource(&doc.Config, cib.Placement{Resource: "other", Node: "a", Ban: true, End: "2030-01-01 00:00:00Z"})
	for year, want := range map[int]int{2029: 2, 2031: 1} {
		if got := Pins(doc, time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)); len(got) != want || got[0] != (Pin{Resource: "web", Node: "a"}) {
			t.Errorf("Pins() in %d = %v, want %d", year, got, want)
		}
	}
}
