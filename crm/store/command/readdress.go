package command

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/crm/cib"
)

// Readdressed returns a connected remote node or guest that runs resources and has another address or port in a configuration, or "".
// The cluster connects anew then, and fences the node if it does not answer there.
func (s *State) Readdressed(next *cib.Configuration) string {
	if len(s.Remotes) == 0 {
		return ""
	}
	before, after := addresses(&s.Document.Config), addresses(next)
	for _, name := range slices.Sorted(maps.Keys(after)) {
		was, known := before[name]
		if r := s.Remote(name); known && r != nil && r.Node.Online && !slices.Equal(was, after[name]) && len(s.ClaimedOn(name)) > 0 {
			return name
		}
	}
	return ""
}

// addresses has what is written of the address and port of each remote node and guest.
func addresses(c *cib.Configuration) map[string][]string {
	found := map[string][]string{}
	note := func(node string, sets []cib.AttributeSet, names ...string) {
		for _, name := range names {
			value, _ := cib.Value(sets, name)
			found[node] = append(found[node], value)
		}
	}
	cib.EachResource(c, func(r, _ *cib.Resource) {
		if guest, ok := cib.Value(r.Meta, "remote-node"); ok {
			note(guest, r.Meta, "remote-addr", "remote-port")
		} else if cib.IsConnectionAgent(r.Class, r.Provider, r.Type) {
			note(r.ID, r.Params, "server", "addr", "port")
		}
	})
	return found
}

// CheckReaddressing returns a *NetworkError for such a change. Only who proposes asks, and Config.Force goes on.
func (s *State) CheckReaddressing(e *Entry) error {
	provides := func(c cib.Change) bool {
		return c.Object != nil && c.Object.Resource != nil && len((&cib.Configuration{Resources: []*cib.Resource{c.Object.Resource}}).RemoteNodes()) > 0
	}
	if e.Config == nil || e.Config.Force || !slices.ContainsFunc(e.Config.Changes, provides) {
		return nil
	}
	doc, err := cib.Apply(s.Document, e.Config.Changes)
	if err != nil {
		return nil // Apply says so
	}
	if name := s.Readdressed(&doc.Config); name != "" {
		return refuseNetwork(`%s runs resources, and would be fenced if it did not answer at its new address; "crm node standby %[1]s" first, or use --force`, name)
	}
	return nil
}
