package cibcrm

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

func parsed(t testing.TB, text string) []*Statement {
	t.Helper()
	list, errs := Parse(text)
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	return list
}

// An index that is kept from statement to statement gives what one gives that is built anew for each.
func TestApplyAll_AsOneByOne(t *testing.T) {
	t.Parallel()
	forms := []string{
		"primitive p%[1]d ocf:heartbeat:Dummy params x=%[2]d", "primitive p%[1]d ocf:heartbeat:Dummy params $id-ref=p%[2]d",
		"group g%[3]d p%[1]d p%[2]d", "group g%[3]d p%[1]d", "clone c%[3]d g%[3]d", "clone c%[3]d p%[1]d",
		"location l%[3]d p%[1]d 5: n1", "order o%[3]d Mandatory: p%[1]d g%[3]d", "colocation s%[3]d inf: p%[1]d p%[2]d g%[3]d",
		"node n%[3]d attributes a=%[1]d", "tag t%[3]d p%[1]d",
	}
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 1))
		var want, got cib.Configuration
		slow, text := NewEditor(&want), ""
		for range 80 {
			line := fmt.Sprintf(forms[rng.IntN(len(forms))], rng.IntN(4), 4+rng.IntN(4), rng.IntN(3))
			line = strings.Replace(line, "primitive p0 ", fmt.Sprintf("primitive p%d ", 4+rng.IntN(4)), rng.IntN(2))
			slow.Reindex()
			if slow.Apply(parsed(t, line)[0], Update) == nil {
				text += line + "\n"
			}
		}
		fast := NewEditor(&got)
		err := fast.ApplyAll(parsed(t, text), Update)
		if err != nil || !reflect.DeepEqual(got, want) || !reflect.DeepEqual(fast.Notes, slow.Notes) {
			t.Fatalf("seed %d: ApplyAll() = %v, and differs from single statements for\n%s", seed, err, text)
		}
	}
}

// The time for each statement is to be the same at all sizes.
func BenchmarkApplyAll(b *testing.B) {
	for _, groups := range []int{500, 5000, 50_000} {
		var text strings.Builder
		for i := range groups {
			fmt.Fprintf(&text, "primitive a%[1]d Dummy\nprimitive b%[1]d Dummy\nlocation l%[1]d a%[1]d 5: n1\ngroup g%[1]d a%[1]d b%[1]d\n", i)
		}
		b.Run(fmt.Sprint("statements=", 4*groups), func(b *testing.B) {
			for b.Loop() {
				if err := NewEditor(&cib.Configuration{}).ApplyAll(parsed(b, text.String()), Update); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(4*groups*b.N), "ns/statement")
		})
	}
}
