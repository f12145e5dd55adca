package admin

import (
	"context"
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
	next := *v.Document
	next.Config = doc.Config
	out.Document = &next
	if v.State != nil {
		st, stored := *v.State, *v.State.Document
		stored.Config = doc.Config
		st.Document = &stored
		out.State = &st
	}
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
