package command

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/membership/tiebreak"
)

// PolicyDocument returns the document as a decision sees it: with the claims that the history lacks, the operations under way as
// pending history entries, and with leader as the deciding node ("" = none). The state is not changed.
func PolicyDocument(s *State, leader string) *cib.Document {
	ed := cib.NewEditor(s.Document)
	s.claims().showClaims(ed)
	for i := range s.Pending {
		p := &s.Pending[i]
		if p.Resource == "" || p.Task == "cancel" || p.Task == "notify" {
			continue
		}
		name := historyNode(p)
		id, err := s.stateID(name)
		if err != nil {
			continue
		}
		n := ed.Node(name, id)
		h := ed.History(n, p.Resource, cib.ResourceHistory{ID: p.Resource, Class: p.Class, Provider: p.Provider, Type: p.Type})
		key := transitionKey(p)
		// An entry of its own, so that what is known from before the operation stays known.
		ed.Record(n, h, cib.HistoryOp{
			ID:  p.Resource + "_pending_" + p.Task + "_" + strconv.FormatInt(p.IntervalMS, 10),
			Key: p.Resource + "_" + p.Task + "_" + strconv.FormatInt(p.IntervalMS, 10), Operation: p.Task,
			Interval: p.IntervalMS, CallID: -1, RC: 193, Status: -1, OnNode: name,
			TransitionKey: key, TransitionMagic: fmt.Sprintf("-1:193;%s", key),
			LastRCChange: p.Since, LastRun: -1, FeatureSet: featureSet, Origin: "quorated",
			OpDigest:      p.Digest(),
			MigrateSource: p.Attributes["CRM_meta_migrate_source"], MigrateTarget: p.Attributes["CRM_meta_migrate_target"],
		})
	}
	s.history().migrations(ed)
	s.awaited(ed)
	s.definitions().describeRemoved(ed)
	left := s.remotes().showRemotes(ed)
	d := *ed.Document()
	d.Config.Nodes = append(slices.Clip(d.Config.Nodes), left...)
	armed := func(m Member) bool { _, armed := Watchdog(s, m.Name); return armed }
	if _, relied := WatchdogTimeout(&d); relied && slices.ContainsFunc(s.Members, armed) {
		// The policy takes it for a fence device. Which nodes have a watchdog is known to who fences.
		sets := slices.Clone(d.Config.Properties)
		for i := range sets {
			sets[i].Pairs = slices.DeleteFunc(slices.Clone(sets[i].Pairs), func(p cib.NVPair) bool { return p.Name == "have-watchdog" })
		}
		d.Config.Properties = append(sets, cib.AttributeSet{ID: "watchdog", Pairs: []cib.NVPair{{ID: "have-watchdog", Name: "have-watchdog", Value: "true"}}})
	}
	provideUnfencing(&d, s.Now())
	if s.Held() {
		d.Config.Properties = inMaintenance(d.Config.Properties)
	}
	d.Head.HaveQuorum = "0"
	d.Head.DCUUID = ""
	if leader != "" {
		d.Head.HaveQuorum = "1"
		if m := s.Member(leader); m != nil {
			d.Head.DCUUID = NodeStateID(m.NodeID)
		}
	}
	return &d
}

// awaited has nodes that have not joined yet as down. They run nothing that the cluster knows of, and belong to it only when they come: without
// a state they would be fenced.
func (s *State) awaited(ed *cib.Editor) {
	for i := range s.Document.Config.Nodes {
		c := &s.Document.Config.Nodes[i]
		if !FullNode(c) || s.Member(c.Name) != nil {
			continue
		}
		if st := ed.State(ed.Node(c.Name, c.ID)); st.InCCM == "" {
			st.InCCM, st.CRMD, st.Join, st.Expected = "0", "0", "down", "down"
		}
	}
}

// FullNode reports whether a node of the configuration is one that joins, and no remote one.
func FullNode(c *cib.Node) bool { return c.Type == "" || c.Type == "member" || c.Type == "normal" }

// ClusterName is the name of the cluster: the property cluster-name, else the name that it was made with.
func (s *State) ClusterName() string {
	if s.Document != nil {
		if name := options.Fixed(s.Document, "cluster-name"); name != "" {
			return name
		}
	}
	return s.Name
}

// Public returns the state without what clients need not see: hashes of tokens, sealed secrets, and the content of
// older revisions, which At has; of that only whether it is kept.
func (s *State) Public() *State {
	p := *s
	p.Tokens = make([]Token, len(s.Tokens))
	for i, t := range s.Tokens {
		t.Hash = nil
		p.Tokens[i] = t
	}
	p.Changes = slices.Clone(s.Changes)
	kept := true
	for i := len(p.Changes) - 1; i >= 0; i-- {
		c := *p.Changes[i]
		c.Kept = kept
		kept = kept && len(c.Undo) > 0
		c.Undo = nil
		p.Changes[i] = &c
	}
	p.Secrets = make([]Secret, len(s.Secrets))
	for i, sec := range s.Secrets {
		sealed := make([]Sealed, len(sec.Sealed))
		for j := range sec.Sealed {
			sealed[j].Node = sec.Sealed[j].Node
		}
		sec.Sealed, sec.Check = sealed, nil
		p.Secrets[i] = sec
	}
	p.Notifications = nil // they have the parameters of resources
	p.Access = nil        // who may come from elsewhere is for who may see rights
	return &p
}

// Configuration is what a client needs to propose a change of the configuration: the configuration with the revisions
// of its objects. The rest, which is most of a state, is left out.
func (s *State) Configuration() *State {
	doc := *s.Document
	doc.Status = cib.Status{}
	return &State{ClusterID: s.ClusterID, Name: s.Name, Feature: s.Feature, Index: s.Index, Term: s.Term, Document: &doc,
		Revision: s.Revision, Objects: s.Objects, TieBreaker: s.TieBreaker}
}

// Attribute is what AttributeValues needs for one transient node attribute, and nothing else.
func (s *State) Attribute(name string) *State {
	out := &State{ClusterID: s.ClusterID, Name: s.Name, Feature: s.Feature, Index: s.Index, Term: s.Term, Document: &cib.Document{}}
	if a := s.attribute(name); a != nil {
		out.Attributes = []AttributeState{*a}
	}
	for i := range s.Document.Status.Nodes {
		st := &s.Document.Status.Nodes[i]
		node := cib.NodeState{ID: st.ID, Name: st.Name}
		for _, set := range st.Attributes {
			at := slices.IndexFunc(set.Pairs, func(p cib.NVPair) bool { return p.Name == name })
			if at >= 0 {
				set.Pairs = set.Pairs[at : at+1]
				node.Attributes = append(node.Attributes, set)
			}
		}
		out.Document.Status.Nodes = append(out.Document.Status.Nodes, node)
	}
	return out
}

// Excerpt is Configuration reduced to what a change of one resource or node needs: the top-level resource that is or has
// resource, with the templates that it refers to, and the node of the name or id node. "" and unknown ones give nothing.
// Where the options of that part cannot be read or changed without the rest, nothing is left out.
func (s *State) Excerpt(resource, node string) *State {
	full := &s.Document.Config
	wanted := map[string]bool{}
	for _, r := range full.Resources {
		cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{r}}, func(x, _ *cib.Resource) {
			wanted[r.ID] = wanted[r.ID] || resource != "" && x.ID == resource
		})
	}
	var part cib.Configuration
	for known := -1; len(part.Resources) > known; { // until no further template is wanted
		known = len(part.Resources)
		part.Resources = nil
		for _, r := range full.Resources {
			if wanted[r.ID] {
				part.Resources = append(part.Resources, r)
			}
		}
		cib.EachReference(&part, func(ref cib.Reference) { wanted[ref.To] = wanted[ref.To] || ref.Target == cib.ToTemplate })
	}
	for _, n := range full.Nodes {
		if node != "" && (strings.EqualFold(n.Name, node) || n.ID == node) {
			part.Nodes = append(part.Nodes, n)
		}
	}
	out := s.Configuration()
	if options.SelfContained(s.Document) {
		out.Document.Config, out.Objects = part, s.Objects.In(&part)
	}
	return out
}

// Status is Public for those who may see what runs where and not how it is configured: without parameters, constraints, access
// rules, alerts, messages of changes, and what agents wrote.
func (s *State) Status() *State {
	out := &State{ClusterID: s.ClusterID, Name: s.Name, Feature: s.Feature, Index: s.Index, Term: s.Term, Members: slices.Clone(s.Members),
		Revision: s.Revision, Transition: s.Transition, StatusRevision: s.StatusRevision, Links: s.Links, Document: StatusDocument(s.Document),
		Claims: s.Claims, Removed: s.Removed, Untried: s.Untried, Takeover: s.Takeover, Agreement: s.Agreement, Remotes: s.remotes().remotesWithoutKeys()}
	if t := s.TieBreaker; t != nil {
		out.TieBreaker = &tiebreak.Settings{Kind: t.Kind, Address: t.Address, Disks: t.Disks}
	}
	for i := range out.Members {
		out.Members[i].Key, out.Members[i].Seal = nil, nil
	}
	out.Pending = slices.Clone(s.Pending)
	for i := range out.Pending {
		out.Pending[i].Attributes = nil
	}
	out.Fencing = slices.Clone(s.Fencing)
	for i := range out.Fencing {
		out.Fencing[i].Detail, out.Fencing[i].Evidence = "", nil
	}
	return out
}

// StatusDocument is the document of Status. doc is not changed.
func StatusDocument(doc *cib.Document) *cib.Document {
	out := doc.Clone()
	c := &out.Config
	c.Constraints, c.Targets, c.Groups, c.Roles, c.Users, c.Alerts, c.FencingTopology, c.Extra = nil, nil, nil, nil, nil, nil, nil, nil
	c.OpDefaults = nil
	cib.EachResource(c, func(r, _ *cib.Resource) {
		r.Params, r.Utilization, r.Unknown, r.Extra, r.Comments, r.Layout = nil, nil, nil, nil, nil, ""
		r.Operations = cib.Operations{}
		if r.Bundle != nil {
			r.Bundle = &cib.BundleSpec{Engine: r.Bundle.Engine, Attributes: slices.DeleteFunc(slices.Clone(r.Bundle.Attributes), func(a cib.Attr) bool {
				return a.Name != "replicas" && a.Name != "replicas-per-host" && a.Name != "promoted-max" && a.Name != "masters" && a.Name != "image"
			})}
		}
	})
	for i := range out.Status.Nodes {
		for j := range out.Status.Nodes[i].History {
			for k := range out.Status.Nodes[i].History[j].Operations {
				out.Status.Nodes[i].History[j].Operations[k].Output = ""
			}
		}
	}
	return out
}
