package server

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// policy is who may do what at this moment: the settings of this node, and from feature level 2 on the roles of the cluster.
func (s *Server) policy(ctx context.Context) *acl.Policy {
	p := *s.cfg.Policy
	if st, err := s.cfg.Backend.State(ctx, false); err == nil && st != nil && st.Feature >= command.Level2 {
		p.Document = st.Document
	}
	return &p
}

// rules names the rules that count at this moment: they are others only when the configuration or the feature level is.
func (s *Server) rules(ctx context.Context) (at [2]uint64) {
	if st, err := s.cfg.Backend.State(ctx, false); err == nil && st != nil {
		at = [2]uint64{st.Revision, uint64(st.Feature)}
	}
	return at
}

// visibility is how much of the cluster's state a caller may see.
type visibility int

const (
	seesAll    visibility = iota
	seesStatus            // what runs where, without parameters and the rest of the configuration
	seesPart              // the elements that permissions let him read
)

type visibilityKey struct{}

func visibilityOf(r *http.Request) visibility {
	s, _ := r.Context().Value(visibilityKey{}).(visibility)
	return s
}

// reduced are the endpoints that answer with less to who may not read the configuration.
var reduced = map[string][]visibility{api.PathState: {seesStatus, seesPart}, api.PathCIB: {seesStatus, seesPart}, api.PathEvents: {seesStatus}, api.PathLocal: {seesPart}}

// enter answers whether id may use an endpoint, and how much it shows. What is done to an object is asked by its handler, when it
// knows the object; then who has no right to do anything is refused here.
func (s *Server) enter(r *http.Request, id acl.Identity, e api.Endpoint) (visibility, error) {
	p := s.policy(r.Context())
	path := versionOne(e.Path)
	switch {
	case path == api.PathAccess:
		return seesAll, nil // everybody may ask what he may do
	case e.Verb == "" || path == api.PathRun:
		if p.Acts(id) {
			return seesAll, nil
		}
		verb := e.Verb
		switch {
		case path == versionOne(api.PathMessages):
			verb = acl.ClientName
		case verb == "":
			if tried := s.attempt(r, p, id); tried != nil {
				return seesAll, s.denied(tried, e.Path)
			}
			verb = acl.ConfigWrite
		}
		return seesAll, s.denied(&acl.DeniedError{Identity: id, Verb: verb}, e.Path)
	}
	_, err := p.Authorize(id, e.Verb, nil, nil)
	if err == nil {
		return seesAll, nil
	}
	if _, no := p.Authorize(id, acl.StatusRead, nil, nil); no == nil && slices.Contains(reduced[path], seesStatus) {
		return seesStatus, nil
	}
	if p.Reads(id) && slices.Contains(reduced[path], seesPart) {
		return seesPart, nil
	}
	return seesAll, s.denied(err, e.Path)
}

// restore has the changes of somebody who sees a part of the configuration keep what he does not see.
func restore(p *acl.Policy, id acl.Identity, st *command.State, c *command.Config) error {
	after, err := cib.Apply(st.Document, c.Changes)
	if err != nil {
		return err
	}
	if after, err = p.Restore(id, st.Document, after); err != nil {
		return err
	}
	for i := range c.Changes {
		x := &c.Changes[i]
		if o, ok := cib.FindObject(&after.Config, x.Kind, x.ID); ok && x.Object != nil {
			x.Object = &o
		}
	}
	return nil
}

// mayRun answers for an operation by hand. A configuration that comes with it may name any agent.
func (s *Server) mayRun(ctx context.Context, id acl.Identity, req *api.RunRequest) error {
	p := s.policy(ctx)
	_, err := p.Authorize(id, acl.AgentRun, acl.Within(p.Document, req.Resource), nil)
	if err == nil && req.Edited != nil {
		_, err = p.Authorize(id, acl.AgentConfigure, nil, nil)
	}
	return s.denied(err, api.PathRun)
}

// mayDump answers for the data of a resource. A program that its configuration does not name may be that of other people's data.
func (s *Server) mayDump(ctx context.Context, id acl.Identity, req *api.DumpRequest) error {
	p := s.policy(ctx)
	_, err := p.Authorize(id, acl.AgentRun, acl.Within(p.Document, req.Resource), nil)
	if err == nil && (p.Document == nil || !acl.NamesBackupProgram(p.Document, req.Resource, req.Program)) {
		_, err = p.Authorize(id, acl.AgentConfigure, acl.BackupProgram(req.Program), nil)
	}
	return s.denied(err, api.PathDump)
}

// maxXPath bounds the work that a question makes.
const maxXPath = 1000

// access says what somebody may do: the caller, or with user= another one.
func (s *Server) access(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	p := s.policy(r.Context())
	q := r.URL.Query()
	who := id
	if name := q.Get("user"); name != "" && name != id.User {
		if _, err := p.Authorize(id, acl.ACLRead, nil, nil); err != nil {
			return s.denied(err, api.PathAccess)
		}
		var err error
		if who, err = s.identityOf(name); err != nil {
			return &NotFoundError{Message: err.Error(), Hint: "users and groups are those that this node knows"}
		}
	}
	out := api.AccessReply{Who: who.Name(), User: who.User, Groups: who.GroupNames, All: p.Admin(who), Rights: []api.AccessRight{}, Elements: p.Reads(who)}
	if who.Nobody() {
		out.Note = acl.NobodyHelp
	}
	for _, g := range p.Grants(who) {
		out.Rights = append(out.Rights, api.AccessRight{Verb: string(g.Verb), On: g.On, Rule: g.String()})
	}
	for _, x := range p.Permissions(who) {
		on := cmp.Or(x.XPath, x.ObjectType)
		if x.Reference != "" {
			on = "id " + x.Reference
		}
		if x.Attribute != "" {
			on += " with " + x.Attribute
		}
		out.Rights = append(out.Rights, api.AccessRight{Verb: x.Kind, On: on, Rule: x.Rule})
	}
	verb, object := q.Get("verb"), q.Get("object")
	switch verb {
	case "":
		return write(w, r, out)
	case "read", "write":
		// An XPath can ask for any value, so the answers are for who may see them all, or about what he sees.
		if _, err := p.Authorize(id, acl.ConfigRead, nil, nil); err != nil && !p.Reads(id) {
			return s.denied(err, api.PathAccess)
		}
		if len(object) > maxXPath {
			return &badRequest{fmt.Errorf("an XPath has at most %d characters", maxXPath)}
		}
		a := api.AccessAnswer{Verb: verb, Object: object}
		if a.Allowed = out.All; a.Allowed {
			a.Rule = "root may do everything"
		} else if p.Document != nil {
			if s.readsAll(r.Context(), id) { // whether an XPath finds something would tell a masked value
				p.Document = s.maskDocument(r.Context(), p.Document)
			}
			found, denied, err := p.Permits(id, who, verb == "write", object)
			switch {
			case err != nil:
				return &badRequest{err}
			case found == 0:
				return &NotFoundError{Message: fmt.Sprintf("no element of the configuration is %s", object)}
			}
			a.Allowed = denied == ""
			if a.Rule = "permissions of " + who.Name(); !a.Allowed {
				a.Rule = "no permission to " + verb + " " + denied
			}
		}
		out.Answer = &a
	default:
		if !acl.IsVerb(acl.Verb(verb)) {
			return &badRequest{fmt.Errorf("verb=%s is none of those that \"crm acl show\" lists, and not read or write", verb)}
		}
		var on acl.Object
		if object != "" {
			on = acl.Object{object}
			if !strings.Contains(object, ":") {
				on = acl.Within(p.Document, object)
			}
		}
		a := api.AccessAnswer{Verb: verb, Object: object}
		rule, err := p.May(who, acl.Verb(verb), on)
		if a.Allowed = err == nil; a.Allowed {
			a.Rule = rule
		} else {
			a.Rule = err.Error()
		}
		out.Answer = &a
	}
	return write(w, r, out)
}
