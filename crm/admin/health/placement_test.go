package health

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy/generate"
)

func steady(t testing.TB, nodes, resources int) *admin.View {
	t.Helper()
	var text bytes.Buffer
	if err := generate.Load(&text, generate.Size{Nodes: nodes, Resources: resources, Mix: "primitives", State: "steady"}); err != nil {
		t.Fatal(err)
	}
	doc, _, err := cibxml.Read(text.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	return &admin.View{Document: doc, Quorate: true}
}

// In a cluster that is too large to lose each node by itself, the one service with a single place is found all the same.
func TestPlace_Large(t *testing.T) {
	t.Parallel()
	v := steady(t, 24, 240)
	if Size(v.Document) <= SmallCluster {
		t.Fatal("the cluster is small")
	}
	c := &v.Document.Config
	home := c.Nodes[5].Name
	for _, n := range c.Nodes {
		if n.Name != home {
			cib.Ban(c, "r13", n.Name)
		}
	}
	p := Place(v, time.Now())
	if p.Err != nil || len(p.Unchecked) > 0 || len(p.Stranded) != 1 || !slices.Contains(p.Stranded[home], "r13") {
		t.Errorf("stranded %v, unchecked %v, %v; want r13 on %s", p.Stranded, p.Unchecked, p.Err, home)
	}
}

// What the verdict costs beyond reading the state.
func BenchmarkPlace(b *testing.B) {
	for name, v := range map[string]*admin.View{"nodes=3/resources=100": steady(b, 3, 100), "nodes=60/resources=2000": steady(b, 60, 2000)} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if p := Place(v, time.Now()); p.Err != nil || len(p.Unchecked) > 0 {
					b.Fatal(p.Err, p.Unchecked)
				}
			}
		})
	}
}
