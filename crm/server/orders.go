package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
)

// mayOrder refuses who has no right to an order before he learns whether there is such an object. What permissions for elements allow is
// known only from the change.
func (s *Server) mayOrder(r *http.Request, id acl.Identity, verb acl.Verb, object acl.Object) error {
	p := s.policy(r.Context())
	if len(object) > 0 && !strings.Contains(object[0], ":") {
		object = acl.Within(p.Document, object[0])
	}
	if _, err := p.Authorize(id, verb, object, nil); err != nil && !p.Reads(id) {
		return s.denied(err, r.URL.Path)
	}
	return nil
}

// readOrder reads the body of one of the routes for orders.
func readOrder(r *http.Request) (*ops.Request, error) {
	q := &ops.Request{}
	var reason string
	switch r.URL.Path {
	case api.PathResourceDo:
		var o api.ResourceOrder
		if err := read(r, &o); err != nil {
			return nil, err
		}
		q.Target, q.Order, q.Names, q.Node, reason = ops.Resource, o.Order, []string{o.Resource}, o.Node, o.Reason
		q.Promoted = o.Promoted
		if (o.Order == "move" || o.Order == "ban") && o.Node == "" {
			return nil, &badRequest{errors.New("node: move and ban need one")}
		}
		if o.All {
			if o.Resource != "" || o.Order != "cleanup" && o.Order != "refresh" {
				return nil, &badRequest{errors.New("all: it is for cleanup and refresh, in place of a resource")}
			}
			q.Names = nil
		}
		if o.Lifetime < 0 || o.Lifetime > maxLifetime {
			return nil, &badRequest{fmt.Errorf("lifetime=%d: at least 0 and at most %d seconds", o.Lifetime, maxLifetime)}
		}
		if o.Lifetime > 0 {
			q.Until = time.Now().Add(time.Duration(o.Lifetime) * time.Second)
		}
	case api.PathNodeOrder:
		var o api.NodeOrder
		if err := read(r, &o); err != nil {
			return nil, err
		}
		q.Target, q.Order, q.Names, reason = ops.Node, o.Order, []string{o.Node}, o.Reason
	default:
		var o api.TicketOrder
		if err := read(r, &o); err != nil {
			return nil, err
		}
		q.Target, q.Order, q.Names, q.Attributes = ops.Ticket, o.Order, []string{o.Ticket}, []cib.Attr{{Name: o.Attribute, Value: o.Value}}
	}
	q.Message = strings.TrimSpace(q.Order + " " + strings.Join(q.Names, " ") + " " + strings.TrimSpace(q.Node+" "+reason))
	return q, nil
}

// maxLifetime bounds a move or a ban that ends, in seconds: ten years.
const maxLifetime = 10 * 366 * 24 * 3600

// orderObject is what an order is given to, as rights name it. It is nil for all resources.
func orderObject(q *ops.Request) acl.Object {
	if q.Target == ops.Resource {
		return q.Names
	}
	return acl.Object{string(q.Target) + ":" + q.Names[0]}
}

// order carries out an order in the caller's name.
func (s *Server) order(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	q, err := readOrder(r)
	if err != nil {
		return err
	}
	o, err := ops.Find(q.Target, q.Order)
	if err != nil {
		return err
	}
	if err := s.mayOrder(r, id, o.Verb, orderObject(q)); err != nil {
		return err
	}
	c := &callerCluster{s: s, id: id}
	mayKnow := s.readsAll(r.Context(), id) // warnings tell of the configuration
	var weakens []string
	if o.Weakens && mayKnow {
		weakens = weakening(r.Context(), c, q)
	}
	done, err := ops.Do(r.Context(), c, *q)
	if err != nil {
		return err
	}
	reply := api.OrderReply{Index: c.index}
	if mayKnow {
		reply.Warnings, reply.Effects = append(done.Warnings, weakens...), done.Effects
	}
	return write(w, r, reply)
}

// weakening says which protection an order would take away. The order itself reports errors.
func weakening(ctx context.Context, c admin.Cluster, q *ops.Request) []string {
	before, err := c.Read(ctx)
	if err != nil || !before.Quorate {
		return nil
	}
	draft := &admin.Draft{View: before}
	if _, err := ops.Do(ctx, draft, *q); err != nil {
		return nil
	}
	return health.Weakening(before, draft.View, time.Now())
}

func (s *Server) tickets(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	st, _, err := s.newest(r.Context())
	if err != nil {
		return err
	}
	doc := st.Document
	if !s.readsAll(r.Context(), id) {
		doc = &cib.Document{Status: doc.Status}
	}
	return write(w, r, ops.Tickets(doc))
}
