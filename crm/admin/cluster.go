// Package admin is what the packages below it have in common. They hold what operators ask and do, as values and
// without printing; the shell, the compatibility tools, the API's server and the web page parse and print.
//
// A Cluster is what they work on, and an Error is how they refuse. Values belong to one goroutine.
package admin

import (
	"context"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
)

// Cluster is a cluster as one user may read and change it. A client has a Connection; the API's server has one of its
// own for each caller.
type Cluster interface {
	// Read returns the newest state, or without a leader what the node knows.
	Read(ctx context.Context) (*View, error)
	// Change lets edit change a copy of the configuration and commits the difference. It calls edit again when somebody
	// else changed the same objects meanwhile. A scope that is set says that edit needs that object only.
	Change(ctx context.Context, message string, scope client.Scope, edit func(doc *cib.Document) error) error
	// Propose returns when the entry is applied.
	Propose(ctx context.Context, e *command.Entry) error
	// WaitFor returns when the cluster has nothing more to do with the resources, or after limit with an error.
	WaitFor(ctx context.Context, limit time.Duration, resources []string) error
}

// View is a cluster at one moment. It is not changed once it is handed out.
type View struct {
	// Document is what the policy would decide on, with the operations that are under way.
	Document *cib.Document
	// State is the replicated state, and Local what the node that answered knows of itself. Both are nil for a file.
	State *command.State
	Local *api.Local
	// Leader is empty without quorum, and for a file.
	Leader  string
	Quorate bool
}

// NewView makes the view of a running cluster. An empty leader says that no leader has confirmed the state.
func NewView(st *command.State, l *api.Local, leader string) *View {
	doc := command.PolicyDocument(st, leader)
	if leader == "" {
		status.WithoutLeader(doc, l)
	}
	return &View{Document: doc, State: st, Local: l, Leader: leader, Quorate: leader != ""}
}

// FileView makes the view of a document without a cluster.
func FileView(doc *cib.Document) *View {
	return &View{Document: doc, Quorate: cib.IsTrue(doc.Head.HaveQuorum)}
}

// Input is what a decision would be made from at a time.
func (v *View) Input(now time.Time) policy.Input {
	return policy.Input{Document: v.Document, Now: now, Quorate: v.Quorate}
}

// Model is the view as the policy reads it now.
func (v *View) Model() (*model.Cluster, error) { return policy.State(v.Input(time.Now())) }

// Options returns the options of a place that count now. Parameters are those on the node where the resource runs.
func (v *View) Options(p options.Place) *options.Table {
	reader := options.At(v.Document, time.Now())
	if p.Kind != options.Parameters {
		return reader.Read(p)
	}
	var attributes map[string]string
	if m, err := v.Model(); err == nil { // without a model no node is known
		if nodes := ActiveNodes(m, p.ID); len(nodes) == 1 {
			attributes = m.NodeByName(nodes[0]).Attributes
		}
	}
	return reader.Parameters(p.ID, attributes).WithNames(p.Names)
}
