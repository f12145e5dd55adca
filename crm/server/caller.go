package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// callerCluster is the cluster as the packages of admin work on it, in the name of one caller. What is changed is checked
// against the caller's rights. What is read is not reduced to them, so the handler decides what may be shown.
type callerCluster struct {
	s  *Server
	id acl.Identity
	// index is that of the last entry that was applied, or of the state in which nothing had to be changed.
	index uint64
}

var _ admin.Cluster = (*callerCluster)(nil)

// Read implements admin.Cluster.
func (c *callerCluster) Read(ctx context.Context) (*admin.View, error) {
	st, leader, err := c.s.newest(ctx)
	if err != nil {
		return nil, err
	}
	c.index = st.Index
	l := c.s.cfg.Backend.Local()
	return admin.NewView(st, &l, leader), nil
}

// maxConflicts bounds how often a change is made again because somebody else changed the same object at the same moment.
const maxConflicts = 3

// Change implements admin.Cluster.
func (c *callerCluster) Change(ctx context.Context, message string, _ client.Scope, edit func(doc *cib.Document) error) error {
	for try := 0; ; try++ {
		st, _, err := c.s.newest(ctx)
		if err != nil {
			return err
		}
		after := st.Document.Clone()
		if err := edit(after); err != nil {
			return err
		}
		change := &command.Config{Changes: cib.Diff(st.Document, after), Based: map[string]uint64{}, Message: message}
		if len(change.Changes) == 0 {
			c.index = st.Index
			return nil
		}
		for i := range change.Changes {
			key := change.Changes[i].Key()
			change.Based[key] = st.Objects.Of(key)
		}
		err = c.Propose(ctx, &command.Entry{Kind: command.KindConfig, Config: change})
		if _, conflict := errors.AsType[*command.ConflictError](err); !conflict || try == maxConflicts {
			return err
		}
	}
}

// Propose implements admin.Cluster.
func (c *callerCluster) Propose(ctx context.Context, e *command.Entry) (err error) {
	c.index, err = c.s.submit(ctx, c.id, e)
	return err
}

// WaitFor implements admin.Cluster.
func (c *callerCluster) WaitFor(ctx context.Context, limit time.Duration, resources []string) error {
	err := editor.WaitFor(ctx, c, limit, resources)
	if _, busy := errors.AsType[*editor.BusyError](err); busy {
		// The reason names other resources, which the caller may have no right to see.
		return admin.Failf("timed-out", "the cluster was still busy after %v", limit).Next("GET %s shows what is under way", api.PathOperations)
	}
	return err
}

// Local implements editor.Observer.
func (c *callerCluster) Local(context.Context) (*api.Local, error) {
	l := c.s.cfg.Backend.Local()
	return &l, nil
}

// State implements editor.Observer.
func (c *callerCluster) State(ctx context.Context, stale bool) (*command.State, error) {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	st, err := c.s.cfg.Backend.State(ctx, !stale)
	return c.s.mask(ctx, st), err
}

// adminReply turns a refusal of the packages of admin into an answer. ok is false for other errors.
func adminReply(err error) (status int, reply api.Error, ok bool) {
	if missing, ok := errors.AsType[*admin.NotFoundError](err); ok {
		// Its own message names what there is, which the caller may have no right to see.
		reply = api.Error{Code: api.CodeNotFound, Message: fmt.Sprintf("there is no %s %q", missing.Kind, missing.Name)}
		if path := map[string]string{"resource": api.PathResources, "node": api.PathNodes, "ticket": api.PathTickets}[missing.Kind]; path != "" {
			reply.Hint = "GET " + path + " lists them"
		}
		return http.StatusNotFound, reply, true
	}
	refusal, ok := errors.AsType[*admin.Error](err)
	if !ok {
		return 0, reply, false
	}
	reply = api.Error{Message: err.Error(), Hint: cmp.Or(refusal.APIHint, refusal.Hint)}
	switch refusal.Code {
	case "bad-usage", "bad-value", "bad-text", "nothing-given":
		status, reply.Code, reply.Message = http.StatusBadRequest, api.CodeBad, "bad request: "+reply.Message
	case api.CodeNotFound:
		status, reply.Code = http.StatusNotFound, api.CodeNotFound
	case "wrong-kind", "invalid":
		status, reply.Code = http.StatusUnprocessableEntity, api.CodeRefused
	case "plan-changed":
		status, reply.Code = http.StatusConflict, api.CodeConflict
	default:
		status, reply.Code = http.StatusConflict, api.CodeState
	}
	return status, reply, true
}
