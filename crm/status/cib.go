package status

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/quorate/quorate/crm/base/version"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// PacemakerVersion is the release whose words and XML the views have. Schema and feature set are those of the CIB that a
// live cluster shows; they are older, so that the tools of Pacemaker 2.1 read it, too.
const (
	PacemakerVersion    = "3.0.2"
	PacemakerSchema     = "pacemaker-3.9"
	PacemakerFeatureSet = "3.16.1"
)

// CIB returns the document of a live cluster as tools and modules for Pacemaker expect it: with a version that grows with
// each change and is the same on every node, the properties that the cluster sets by itself, and nodes that are online or
// offline. leader is the deciding node, "" = none. The state is not changed.
func CIB(s *command.State, leader string) *cib.Document {
	doc := command.PolicyDocument(s, leader)
	Describe(doc, s)
	h := &doc.Head
	h.Epoch, h.NumUpdates = Epoch(s), int64(max(s.StatusRevision, s.Revision)-s.Revision)
	h.ValidateWith, h.FeatureSet = cmp.Or(h.ValidateWith, PacemakerSchema), PacemakerFeatureSet

	AddOwnProperties(&doc.Config, s)
	doc.Status.Nodes = slices.Clone(doc.Status.Nodes)
	for i := range doc.Status.Nodes {
		n := &doc.Status.Nodes[i]
		n.InCCM, n.CRMD = sinceWord(n.InCCM, "true", "false"), sinceWord(n.CRMD, "online", "offline")
	}
	return doc
}

// Epoch is the version of the configuration in a CIB. A cluster that was just made has revision 0; Pacemaker's first epoch is 1.
func Epoch(s *command.State) int64 { return int64(s.Revision) + 1 }

// AddOwnProperties gives a configuration a copy of its properties with those that the cluster sets by itself.
func AddOwnProperties(c *cib.Configuration, s *command.State) {
	c.Properties = cib.CloneSets(c.Properties)
	if len(c.Properties) == 0 {
		c.Properties = []cib.AttributeSet{{ID: cib.BootstrapSet}}
	}
	for _, p := range OwnProperties(s) {
		cib.SetOption(c, &c.Properties, cib.CanonicalProperty, cib.BootstrapSet, p.Name, p.Value)
	}
}

// RemoveOwnProperties takes back what AddOwnProperties added, from a configuration that is to be stored in place of was.
func RemoveOwnProperties(c, was *cib.Configuration, s *command.State) {
	own := OwnProperties(s)
	onlyShown := func(p cib.NVPair) bool {
		_, stored := cib.Value(was.Properties, p.Name)
		return IsOwnProperty(p.Name) || !stored && slices.Contains(own, cib.Attr{Name: p.Name, Value: p.Value})
	}
	c.Properties = cib.CloneSets(c.Properties)
	for i := range c.Properties {
		c.Properties[i].Pairs = slices.DeleteFunc(c.Properties[i].Pairs, onlyShown)
	}
	c.Properties = slices.DeleteFunc(c.Properties, func(set cib.AttributeSet) bool {
		stored := slices.ContainsFunc(was.Properties, func(x cib.AttributeSet) bool { return x.ID == set.ID })
		return set.ID == cib.BootstrapSet && !stored && len(set.Pairs)+len(set.Rules) == 0
	})
}

// OwnProperties are the cluster properties that the cluster sets by itself.
func OwnProperties(s *command.State) []cib.Attr {
	return []cib.Attr{
		{Name: "have-watchdog", Value: s.Property("have-watchdog")},
		{Name: "dc-version", Value: PacemakerVersion + "-" + version.Version},
		{Name: "cluster-infrastructure", Value: "quorate"},
		{Name: "cluster-name", Value: s.ClusterName()},
	}
}

// IsOwnProperty reports whether the cluster sets a property by itself, whatever the configuration says.
func IsOwnProperty(name string) bool {
	return name == "dc-version" || name == "cluster-infrastructure"
}

// sinceWord writes a state of a node, which may be the second since when it holds, as a word. Tools and fence handlers of
// PacemakerFeatureSet take any number for "no".
func sinceWord(state, yes, no string) string {
	if since, err := strconv.ParseInt(state, 10, 64); err == nil && since > 0 {
		return yes
	} else if err == nil {
		return no
	}
	return state
}
