package plan

import (
	"context"
	"slices"

	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/cibtoml"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/status"
)

// AsWritten is Wanted for a file with people's text: an object that says what the present one says in that form is no
// change. Forms differ in what they carry: ids that nobody chose, empty sets, the order of properties.
func (p *Planner) AsWritten(ctx context.Context, now *editor.Snapshot, file *cib.Document, name string) *cib.Document {
	if HasExtension(name, ".crm") || HasExtension(name, ".xml") || !HasExtension(name, ".toml") && file.Head.ValidateWith != "" {
		file = KeepCluster(now, file)
	}
	want := Wanted(now, file)
	if now.State != nil && HasExtension(name, ".xml") {
		status.RemoveOwnProperties(&want.Config, &now.Doc.Config, now.State)
	}
	if HasExtension(name, ".crm") {
		want = inPresentOrder(now.Doc, want)
	}
	changes := cib.Diff(now.Doc, want)
	var present []cib.Change
	for _, c := range changes {
		if o, had := cib.FindObject(&now.Doc.Config, c.Kind, c.ID); had && c.Object != nil {
			present = append(present, cib.Change{Kind: c.Kind, ID: c.ID, Object: &o})
		}
	}
	part, err := cib.Apply(&cib.Document{Head: now.Doc.Head}, present)
	if err != nil || len(present) == 0 {
		return want
	}
	again := p.reread(ctx, part, name)
	if again == nil {
		return want
	}
	again = Wanted(now, again)
	changes = slices.DeleteFunc(changes, func(c cib.Change) bool {
		if c.Object == nil || c.Place != cib.PlaceKeep || !slices.ContainsFunc(present, func(x cib.Change) bool { return x.Key() == c.Key() }) {
			return false
		}
		o, ok := cib.FindObject(&again.Config, c.Kind, c.ID)
		return ok && o.Equal(c.Object)
	})
	out, err := cib.Apply(cib.WithoutPositions(now.Doc), changes) // places are those of the file
	if err != nil {
		return want
	}
	return out
}

// inPresentOrder leaves the objects where they are, and puts new ones last. Statements cannot say the order, since
// "crm configure show" sorts them; and it matters, since it breaks ties between resources. Sets of properties and defaults
// get the order of the file, which decides which value counts.
func inPresentOrder(now, want *cib.Document) *cib.Document {
	changes := cib.Diff(now, want)
	for i := range changes {
		if c := &changes[i]; c.Object == nil || c.Object.Set == nil {
			c.Place, c.After = cib.PlaceKeep, ""
		}
	}
	out, err := cib.Apply(cib.WithoutPositions(now), changes)
	if err != nil {
		return want
	}
	return out
}

// reread writes a document in the form of a file and reads it again; nil where that cannot be done.
func (p *Planner) reread(ctx context.Context, doc *cib.Document, name string) *cib.Document {
	if HasExtension(name, ".crm") {
		again, _ := p.statements(ctx, cibcrm.Print(&doc.Config, cibcrm.PrintOptions{})) // nil with an error
		return again
	}
	if HasExtension(name, ".xml") {
		again, _, err := cibxml.Read(cibxml.Write(doc, cibxml.Options{NoStatus: true, Plain: true}))
		if err != nil {
			return nil
		}
		return again
	}
	data, err := cibtoml.Write(doc, cibtoml.Options{})
	if err != nil {
		return nil
	}
	again, err := cibtoml.Read(data, cibtoml.Options{AllowPlain: true})
	if err != nil {
		return nil
	}
	return again
}

// KeepCluster takes the settings of links, timings and ports from the present configuration: only TOML can say them.
func KeepCluster(now *editor.Snapshot, file *cib.Document) *cib.Document {
	out := *file
	out.Config.Cluster = now.Doc.Config.Cluster
	return &out
}

// Wanted returns the document that a file asks for: its configuration, with what only the cluster knows, the
// members with their ids and links, taken from the present one where the file says nothing of it.
func Wanted(now *editor.Snapshot, file *cib.Document) *cib.Document {
	out := cib.WithoutPositions(now.Doc)
	config := file.Config.Clone()
	if len(config.Cluster.Links) == 0 {
		config.Cluster.Links = out.Config.Cluster.Links
	}
	for i := range out.Config.Nodes {
		old := &out.Config.Nodes[i]
		at := slices.IndexFunc(config.Nodes, func(n cib.Node) bool { return n.Name == old.Name })
		if at < 0 {
			member := now.State != nil && now.State.Member(old.Name) != nil
			if member || len(file.Config.Nodes) == 0 || old.Type == "remote" && config.RemoteNode(old.Name) != nil {
				config.Nodes = append(config.Nodes, old.Clone())
			}
			continue
		}
		n := &config.Nodes[at]
		n.ID = old.ID
		if len(n.Links) == 0 {
			n.Links = old.Links
		}
		if n.Voter == "" {
			n.Voter = old.Voter
		}
		n.Witness = n.Witness || old.Witness
		if len(n.Attributes) == 0 {
			n.Attributes = cib.CloneSets(old.Attributes)
		}
	}
	// The order of nodes says nothing: it stays as it is.
	place := func(n cib.Node) int {
		at := slices.IndexFunc(out.Config.Nodes, func(o cib.Node) bool { return o.Name == n.Name })
		if at < 0 {
			return len(out.Config.Nodes)
		}
		return at
	}
	slices.SortStableFunc(config.Nodes, func(a, b cib.Node) int { return place(a) - place(b) })
	out.Config = config
	return out
}
