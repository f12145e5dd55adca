package admin

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// Draft is a Cluster in memory, on which an order is tried to see what would come of it.
type Draft struct {
	// View is replaced by each change.
	View *View
}

var _ Cluster = (*Draft)(nil)

// Read implements Cluster.
func (d *Draft) Read(context.Context) (*View, error) { return d.View, nil }

// Change implements Cluster.
func (d *Draft) Change(_ context.Context, _ string, _ client.Scope, edit func(doc *cib.Document) error) error {
	doc := d.View.Document.Clone()
	if err := edit(doc); err != nil {
		return err
	}
	if err := editor.Check(d.View.Document, doc); err != nil {
		return err
	}
	d.View = d.View.With(doc)
	return nil
}

// With returns the view with the configuration of another document.
func (v *View) With(doc *cib.Document) *View {
	out := *v
	if v.State == nil {
		out.Document = doc
		return &out
	}
	out.State = v.State.WithConfiguration(&doc.Config, time.Now().UnixMilli())
	out.Document = command.PolicyDocument(out.State, v.Leader)
	return &out
}

// Propose implements Cluster.
func (d *Draft) Propose(_ context.Context, e *command.Entry) error {
	v := d.View
	if v.State == nil {
		return ErrNeedsCluster
	}
	e.Time = time.Now().UnixMilli()
	data, err := e.Encode()
	if err != nil {
		return err
	}
	next, out := command.Apply(v.State, v.State.Index+1, v.State.Term, data)
	if out.Err == nil {
		d.View = NewView(next, v.Local, v.Leader)
	}
	return out.Err
}

// WaitFor implements Cluster. Nothing is carried out in a draft.
func (d *Draft) WaitFor(context.Context, time.Duration, []string) error { return ErrNeedsCluster }

// Foreseen is the view on which changes of a snapshot are tried. It has quorum, since without that no change is made.
func Foreseen(snap *editor.Snapshot) *View {
	if snap.State == nil {
		return &View{Document: snap.Doc, Quorate: snap.Doc.Head.HaveQuorum == "" || cib.IsTrue(snap.Doc.Head.HaveQuorum)}
	}
	v := &View{State: snap.State, Quorate: true}
	// A decision needs some leader, and any member that is online will do.
	if at := slices.IndexFunc(snap.State.Members, func(m command.Member) bool { return m.Online && !m.Removed }); at >= 0 {
		v.Leader = snap.State.Members[at].Name
	}
	v.Document = command.PolicyDocument(snap.State, v.Leader)
	return v
}
