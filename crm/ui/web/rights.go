package web

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
)

// The daemon decides who may do what. What is here only says it before somebody has pressed a button.

// denied says why the caller may not do something, and who may; "" = he may, or it is found out only by trying.
func (s *Server) denied(ctx context.Context, doc *cib.Document, order *ops.Order, name string) string {
	verb, object := order.Verb, acl.Within(doc, name)
	if order.Target != ops.Resource {
		object = acl.Object{string(order.Target) + ":" + name}
	}
	a, err := s.client.Access(ctx, "", string(verb), object[0])
	if err != nil || a.Elements || a.Answer == nil || a.Answer.Allowed {
		return ""
	}
	who := append(acl.Holders(doc, verb, object), "root")
	return fmt.Sprintf("You may not %s: %s. Ask somebody who may: %s.", acl.Help(verb), standing(a), strings.Join(who, ", "))
}

// standing says what somebody is to the cluster.
func standing(a *api.AccessReply) string {
	var roles []string
	for _, r := range a.Rights {
		if role, _, _ := strings.Cut(strings.TrimPrefix(r.Rule, "role "), " "); !slices.Contains(roles, role) {
			roles = append(roles, role)
		}
	}
	if len(roles) == 0 {
		return a.Who + " has no role"
	}
	return fmt.Sprintf("%s has only the role %s", a.Who, strings.Join(roles, " and "))
}

// looks says that the caller may change nothing; "" = he may change something.
func looks(ctx context.Context, c *client.Client) string {
	a, err := c.Access(ctx, "", "", "")
	if err != nil || a.All || a.Elements || slices.ContainsFunc(a.Rights, func(r api.AccessRight) bool { return !strings.HasSuffix(r.Verb, ":read") }) {
		return ""
	}
	return "You may look, and change nothing: " + standing(a) + "."
}
