package command

import (
	"encoding/binary"

	"github.com/quorate/quorate/crm/cib"
)

// redefined keeps what the cluster must remember of the resources that a change of the configuration adds, changes or removes.
func (n definitionPart) redefined(before *cib.Configuration, timeMS int64, out *Outcome) {
	if n.Feature < Level4 {
		return
	}
	was, now := differing(before.Resources, n.Document.Config.Resources)
	n.markUntried(was, now)
	n.keepRemoved(before, was, now, timeMS)
	if len(now) > 0 {
		n.claims().handOverRenamed(before, was, now, out)
		n.claims().claimSuccessors(was, now, out)
	}
}

// WithConfiguration returns the state as it would be after a change to that configuration, for plans.
func (s *State) WithConfiguration(c *cib.Configuration, timeMS int64) *State {
	n, doc := *s, *s.Document
	doc.Config, n.Document = *c, &doc
	n.keepTime(&Entry{Time: timeMS})
	n.definitions().redefined(&s.Document.Config, timeMS, &Outcome{})
	return &n
}

// differing returns, by id, the primitives and templates of two lists of resources, without most of those that are the same in both.
func differing(before, after []*cib.Resource) (was, now map[string]*cib.Resource) {
	for len(before) > 0 && len(after) > 0 && before[0] == after[0] {
		before, after = before[1:], after[1:]
	}
	for len(before) > 0 && len(after) > 0 && before[len(before)-1] == after[len(after)-1] {
		before, after = before[:len(before)-1], after[:len(after)-1]
	}
	byID := func(list []*cib.Resource) map[string]*cib.Resource {
		found := map[string]*cib.Resource{}
		for _, r := range leaves(list...) {
			found[r.ID] = r
		}
		return found
	}
	return byID(before), byID(after)
}

// leaves lists the primitives and templates in resources, in order.
func leaves(list ...*cib.Resource) (found []*cib.Resource) {
	for _, r := range list {
		if r.Kind == cib.Primitive || r.Kind == cib.Template {
			found = append(found, r)
		}
		found = append(found, leaves(r.Members...)...)
	}
	return found
}

// sameDefinition reports whether two primitives or templates have the same agent and parameters.
func sameDefinition(a, b *cib.Resource) bool { return a == b || definitionKey(a) == definitionKey(b) }

// definitionKey is equal for just those primitives and templates that have the same agent and parameters.
func definitionKey(r *cib.Resource) string {
	var key []byte
	add := func(parts ...string) {
		key = append(key, byte(len(parts)))
		for _, part := range parts {
			key = binary.AppendUvarint(key, uint64(len(part)))
			key = append(key, part...)
		}
	}
	add(r.Class, r.Provider, r.Type, r.Template)
	for _, set := range r.Params {
		add(set.IDRef)
		for _, p := range set.Pairs {
			add(p.Name, p.Value, p.IDRef)
		}
	}
	return string(key)
}
