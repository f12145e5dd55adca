package command

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// Readdressed returns a connected remote node or guest that runs resources and may have another address or port in a document, or "".
// The cluster connects anew then, and fences the node if it does not answer there.
func (s *State) Readdressed(next *cib.Document) string {
	if len(s.Remotes) == 0 {
		return ""
	}
	before, after := addresses(s.Document), addresses(next)
	for _, name := range slices.Sorted(maps.Keys(after)) {
		was, known := before[name]
		same := slices.EqualFunc(was, after[name], func(a, b cib.Object) bool { return a.Equal(&b) })
		if r := s.Remote(name); known && !same && r != nil && r.Node.Online && len(s.ClaimedOn(name)) > 0 {
			return name
		}
	}
	return ""
}

// addresses has all that decides the address and port of each remote node and guest.
func addresses(doc *cib.Document) map[string][]cib.Object {
	found := map[string][]cib.Object{}
	cib.EachResource(&cib.Resolve(doc).Config, func(r, _ *cib.Resource) {
		if guest, ok := cib.Value(r.Meta, "remote-node"); ok {
			found[guest] = candidates(r.Meta, "remote-addr", "remote-port")
		} else if cib.IsConnectionAgent(r.Class, r.Provider, r.Type) {
			found[r.ID] = candidates(r.Params, "server", "addr", "port")
		}
	})
	return found
}

// candidates returns each value of the names as a set of its own, with the score and the rules under which it counts.
func candidates(sets []cib.AttributeSet, names ...string) (list []cib.Object) {
	for _, name := range names {
		for i := range sets {
			if value, ok := cib.Value(sets[i:i+1], name); ok {
				list = append(list, cib.Object{Set: &cib.AttributeSet{Score: sets[i].Score, Rules: sets[i].Rules, Pairs: []cib.NVPair{{Name: name, Value: value}}}})
			}
		}
	}
	return list
}

// CheckReaddressing returns a *NetworkError for such a change. Only who proposes asks, and Config.Force goes on.
func (s *State) CheckReaddressing(e *Entry) error {
	ofResource := func(c cib.Change) bool { return c.Kind == cib.KindResource }
	if e.Config == nil || e.Config.Force || len(s.Remotes) == 0 || !slices.ContainsFunc(e.Config.Changes, ofResource) {
		return nil
	}
	doc, err := cib.Apply(s.Document, e.Config.Changes)
	if err != nil {
		return nil // Apply says so
	}
	if name := s.Readdressed(doc); name != "" {
		return refuseNetwork(`%s runs resources, and would be fenced if it did not answer at its new address; "crm node standby %[1]s" first, or use --force`, name)
	}
	return nil
}
