package server

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// change proposes an edit of one object in the caller's name, and again where somebody else changed it at the same moment.
func (s *Server) change(w http.ResponseWriter, r *http.Request, id acl.Identity, message string, edit func(c *cib.Configuration) error) error {
	for try := 0; ; try++ {
		st, _, err := s.newest(r.Context())
		if err != nil {
			return err
		}
		after := st.Document.Clone()
		if err := edit(&after.Config); err != nil {
			return err
		}
		c := &command.Config{Changes: cib.Diff(st.Document, after), Based: map[string]uint64{}, Message: message}
		if len(c.Changes) == 0 {
			return write(w, r, api.ProposeReply{Index: st.Index}) // it is so already
		}
		for i := range c.Changes {
			c.Based[c.Changes[i].Key()] = st.Objects.Of(c.Changes[i].Key())
		}
		index, err := s.submit(r.Context(), id, &command.Entry{Kind: command.KindConfig, Config: c})
		if conflict := (*command.ConflictError)(nil); try < 3 && errors.As(err, &conflict) {
			continue
		}
		if err != nil {
			return err
		}
		return write(w, r, api.ProposeReply{Index: index})
	}
}

// mayOrder refuses who has no right to an order before he learns whether there is such an object. What permissions for elements allow is
// known only from the change.
func (s *Server) mayOrder(r *http.Request, id acl.Identity, verb acl.Verb, name string) error {
	p := s.policy(r.Context())
	object := acl.Object{name}
	if !strings.Contains(name, ":") {
		object = acl.Within(p.Document, name)
	}
	if _, err := p.Authorize(id, verb, object, nil); err != nil && !p.Reads(id) {
		return s.denied(err, r.URL.Path)
	}
	return nil
}

// order is the right that an order needs, with the attribute that it sets, if it does.
type order struct {
	verb        acl.Verb
	name, value string
}

var resourceOrders = map[string]order{
	"start": {acl.ResourceStart, "target-role", "Started"}, "stop": {acl.ResourceStop, "target-role", "Stopped"},
	"manage": {acl.ResourceManage, "is-managed", "true"}, "unmanage": {acl.ResourceManage, "is-managed", "false"},
	"move": {verb: acl.ResourceMove}, "ban": {verb: acl.ResourceMove}, "clear": {verb: acl.ResourceMove}, "cleanup": {verb: acl.HistoryForget},
}

var nodeOrders = map[string]order{
	"standby": {acl.NodeStandby, "standby", "on"}, "online": {acl.NodeStandby, "standby", "off"},
	"maintenance": {acl.NodeMaintenance, "maintenance", "true"}, "ready": {acl.NodeMaintenance, "maintenance", "off"},
}

func findResource(c *cib.Configuration, id string) (found *cib.Resource, err error) {
	cib.EachResource(c, func(x, _ *cib.Resource) {
		if x.ID == id && x.Kind != cib.Template {
			found = x
		}
	})
	if found == nil {
		err = &NotFoundError{Message: fmt.Sprintf("there is no resource %q", id), Hint: "GET " + api.PathResources + " lists them"}
	}
	return found, err
}

func findNode(c *cib.Configuration, name string) (*cib.Node, error) {
	i := slices.IndexFunc(c.Nodes, func(n cib.Node) bool { return n.Name == name && n.Name != "" })
	if i < 0 {
		return nil, &NotFoundError{Message: fmt.Sprintf("there is no node %q", name), Hint: "GET " + api.PathNodes + " lists them"}
	}
	return &c.Nodes[i], nil
}

// primitivesOf names the primitives that a resource is or has in it.
func primitivesOf(r *cib.Resource) (ids []string) {
	cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{r}}, func(x, _ *cib.Resource) {
		if x.Kind == cib.Primitive {
			ids = append(ids, x.ID)
		}
	})
	return ids
}

func (s *Server) orderResource(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var o api.ResourceOrder
	if err := read(r, &o); err != nil {
		return err
	}
	set, ok := resourceOrders[o.Order]
	if !ok {
		return &badRequest{fmt.Errorf("order=%q is none of start, stop, move, ban, clear, manage, unmanage, cleanup", o.Order)}
	}
	if (o.Order == "move" || o.Order == "ban") != (o.Node != "") {
		return &badRequest{errors.New("node: move and ban need one, and other orders take none")}
	}
	if err := s.mayOrder(r, id, set.verb, o.Resource); err != nil {
		return err
	}
	if o.Order == "cleanup" {
		return s.cleanUp(w, r, id, o.Resource)
	}
	message := strings.TrimSpace(o.Order + " " + o.Resource + " " + strings.TrimSpace(o.Node+" "+o.Reason))
	return s.change(w, r, id, message, func(c *cib.Configuration) error {
		found, err := findResource(c, o.Resource)
		if err == nil && o.Node != "" {
			_, err = findNode(c, o.Node)
		}
		if err != nil {
			return err
		}
		switch o.Order {
		case "move":
			cib.Move(c, found.ID, o.Node)
		case "ban":
			cib.Ban(c, found.ID, o.Node)
		case "clear":
			cib.ClearMoves(c, found.ID)
		default:
			// What is in a group or clone follows it.
			cib.EachResource(&cib.Configuration{Resources: found.Members}, func(m, _ *cib.Resource) { cib.DeleteValue(m.Meta, set.name) })
			cib.SetValue(c, &found.Meta, found.ID+"-meta_attributes", set.name, set.value)
		}
		return nil
	})
}

// cleanUp forgets the failures of a resource. The history knows primitives alone.
func (s *Server) cleanUp(w http.ResponseWriter, r *http.Request, id acl.Identity, resource string) error {
	st, _, err := s.newest(r.Context())
	if err != nil {
		return err
	}
	found, err := findResource(&st.Document.Config, resource)
	if err != nil {
		return err
	}
	index := st.Index
	for _, name := range primitivesOf(found) {
		if index, err = s.submit(r.Context(), id, &command.Entry{Kind: command.KindForget, Forget: &command.Forget{Resource: name, OnlyFailed: true}}); err != nil {
			return err
		}
	}
	return write(w, r, api.ProposeReply{Index: index})
}

func (s *Server) orderNode(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var o api.NodeOrder
	if err := read(r, &o); err != nil {
		return err
	}
	set, ok := nodeOrders[o.Order]
	if !ok {
		return &badRequest{fmt.Errorf("order=%q is none of standby, online, maintenance, ready", o.Order)}
	}
	if err := s.mayOrder(r, id, set.verb, "node:"+o.Node); err != nil {
		return err
	}
	if o.Order == "online" {
		st, _, err := s.newest(r.Context())
		if err != nil {
			return err
		}
		if list := st.Resume(o.Node); len(list) > 0 {
			if _, err := s.submit(r.Context(), id, &command.Entry{Kind: command.KindAttributes, Attributes: list}); err != nil {
				return err
			}
		}
	}
	return s.change(w, r, id, strings.TrimSpace(o.Order+" "+o.Node+" "+o.Reason), func(c *cib.Configuration) error {
		n, err := findNode(c, o.Node)
		if err != nil {
			return err
		}
		cib.SetValue(c, &n.Attributes, "nodes-"+n.ID, set.name, set.value)
		return nil
	})
}
