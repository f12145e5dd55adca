package command

import (
	"testing"

	"github.com/quorate/quorate/crm/cib"
)

// Definitions differ by agent and parameters, however their texts would run together, and by nothing else.
func TestSameDefinition(t *testing.T) {
	t.Parallel()
	pair := func(name, value string) []cib.AttributeSet {
		return []cib.AttributeSet{{Pairs: []cib.NVPair{{Name: name, Value: value}}}}
	}
	different := []*cib.Resource{
		{}, {Class: "a"}, {Provider: "a"}, {Type: "a"}, {Template: "a"},
		{Params: pair("", "")}, {Params: make([]cib.AttributeSet, 4)}, {Params: []cib.AttributeSet{{IDRef: "a"}}},
		{Params: pair("a\x00", "b")}, {Params: pair("a", "\x00b")}, {Params: []cib.AttributeSet{{Pairs: []cib.NVPair{{IDRef: "a"}}}}},
	}
	for i, a := range different {
		for j, b := range different {
			renamed := b.Clone()
			renamed.ID, renamed.Meta = "other", pair("target-role", "Stopped")
			if got := sameDefinition(a, renamed); got != (i == j) {
				t.Errorf("sameDefinition(%+v, %+v) = %v", a, renamed, got)
			}
		}
	}
}
