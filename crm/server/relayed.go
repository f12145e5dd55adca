package server

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// This file serves the tools on a remote node, which has no state. Its server passes their requests to the member that holds its
// connection, and the server there answers them in the name of the node.

// RelayedRequest is a request of a client on a remote node.
type RelayedRequest struct {
	Method      string `cbor:"1,keyasint"`
	URL         string `cbor:"2,keyasint"`
	Accept      string `cbor:"3,keyasint,omitempty"`
	ContentType string `cbor:"4,keyasint,omitempty"`
	Body        []byte `cbor:"5,keyasint,omitempty"`
}

// RelayedAnswer is the answer to it.
type RelayedAnswer struct {
	Status      int    `cbor:"1,keyasint"`
	ContentType string `cbor:"2,keyasint,omitempty"`
	Body        []byte `cbor:"3,keyasint,omitempty"`
}

// Relay has a member answer a request. It returns nil and no error where this machine is to answer it.
type Relay func(ctx context.Context, r *RelayedRequest) (*RelayedAnswer, error)

// maxRelayed bounds the body of such a request in bytes.
const maxRelayed = 1 << 20

// ownPaths are those that concern the machine itself.
var ownPaths = []string{api.PathMetadata, api.PathAgents, api.PathStop, api.PathJoin, api.PathInit, versionOne(api.PathAudit)}

// relayed passes a request on if this machine is a remote node, and reports whether it has answered it.
func (s *Server) relayed(w http.ResponseWriter, r *http.Request, id acl.Identity, e api.Endpoint) bool {
	if s.cfg.Relay == nil || slices.Contains(ownPaths, versionOne(e.Path)) {
		return false
	}
	relay := s.cfg.Relay()
	if relay == nil {
		return false
	}
	if !s.cfg.Policy.Admin(id) {
		s.reply(w, r, s.denied(&acl.DeniedError{Identity: id, Verb: e.Verb, Detail: "on a remote node only root may ask the cluster"}, e.Path))
		return true
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRelayed))
	if err != nil {
		s.reply(w, r, &badRequest{err})
		return true
	}
	answer, err := relay(r.Context(), &RelayedRequest{Method: r.Method, URL: r.URL.RequestURI(), Accept: r.Header.Get("Accept"),
		ContentType: r.Header.Get("Content-Type"), Body: body})
	switch {
	case err != nil:
		s.reply(w, r, err)
	case answer == nil:
		return false
	default:
		w.Header().Set("Content-Type", answer.ContentType)
		w.WriteHeader(answer.Status)
		_, _ = w.Write(answer.Body) // the client has gone
	}
	return true
}

// RemoteGroup is the group of all remote nodes in the access rules. One of them is the user RemoteUser(name).
const RemoteGroup = "remote-nodes"

// RemoteUser is the name of a remote node in the access rules.
func RemoteUser(node string) string { return "remote." + node }

type remoteNodeKey struct{}

// remoteCaller names the remote node that has made the request of a context; "" = none has.
func remoteCaller(ctx context.Context) string {
	node, _ := ctx.Value(remoteNodeKey{}).(string)
	return node
}

// callerNode is the node on which the client of a request runs.
func (s *Server) callerNode(ctx context.Context) string {
	if node := remoteCaller(ctx); node != "" {
		return node
	}
	return s.cfg.Backend.Node()
}

// Answer answers a request that a remote node has passed on. The node reads the cluster without passwords, and sets its own attributes.
// For any other change it needs a role.
func (s *Server) Answer(ctx context.Context, node string, req *RelayedRequest) *RelayedAnswer {
	id := acl.Identity{UID: acl.NoUID, GID: acl.NoUID, User: RemoteUser(node), GroupNames: []string{RemoteGroup}}
	ctx = context.WithValue(context.WithValue(ctx, remoteNodeKey{}, node), identityKey{}, func() acl.Identity { return id })
	w := &recorder{header: http.Header{}, status: http.StatusOK}
	r, err := http.NewRequestWithContext(ctx, req.Method, req.URL, bytes.NewReader(req.Body))
	if err != nil {
		s.fail(w, http.StatusBadRequest, api.Error{Code: api.CodeBad, Message: "bad request: " + err.Error()})
		return w.answer()
	}
	r.Header.Set("Accept", req.Accept)
	r.Header.Set("Content-Type", req.ContentType)
	switch r.Method + " " + r.URL.Path {
	case "GET " + api.PathState:
		err = promptable(s.state)(w, r, id)
	case "GET " + api.PathCIB:
		err = promptable(s.cib)(w, r, id)
	case "POST " + api.PathPropose:
		err = promptable(s.propose)(w, r, id)
	case "GET " + api.PathLocal:
		local := s.cfg.Backend.Local()
		local.Node, local.Relay, local.Role, local.RaftID = node, local.Node, "remote", 0
		err = write(w, r, local)
	default:
		err = &StateError{Message: fmt.Sprintf("%s is a remote node, where %s is not served", node, r.URL.Path), Hint: "give the command on a member"}
	}
	if err != nil {
		s.reply(w, r, err)
	}
	return w.answer()
}

// recorder keeps an answer.
type recorder struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *recorder) Header() http.Header    { return w.header }
func (w *recorder) WriteHeader(status int) { w.status = status }

func (w *recorder) answer() *RelayedAnswer {
	return &RelayedAnswer{Status: w.status, ContentType: w.header.Get("Content-Type"), Body: w.Bytes()}
}

// reportsForItself reports whether an entry of a remote node changes nothing but its own attributes. A container may also change those of
// its host, where agents keep them with container-attribute-target=host, and what is named after its primitive.
func reportsForItself(st *command.State, node string, e *command.Entry) bool {
	own := func(name string) bool {
		r := st.Remote(node)
		return r != nil && (name == node || name == r.Relay && st.IsContainer(node))
	}
	primitive := primitiveIn(st, node)
	plain := func(owner, name string) bool {
		if !own(owner) && !namedAfter(primitive, name) {
			return false
		}
		order := (&command.Attribute{Name: name}).Orders() && (name != "standby" || owner != node)
		return !order && !strings.HasPrefix(name, "#") && (owner == node || !strings.HasPrefix(name, "fail-count-"))
	}
	switch {
	case node == "":
		return false
	case e.Kind == command.KindAttributes:
		return !slices.ContainsFunc(e.Attributes, func(a command.Attribute) bool { return !plain(a.Node, a.Name) })
	case e.Kind != command.KindConfig || e.Config == nil || len(e.Config.Changes) != 1 || len(e.Config.Secrets) > 0:
		return false
	}
	c := &e.Config.Changes[0]
	if c.Kind == cib.KindProperties {
		return changesOwnProperties(st, primitive, c)
	}
	if c.Kind != cib.KindNode || !own(c.ID) && (primitive == nil || st.Node(c.ID) == nil) || c.Object == nil || c.Object.Node == nil {
		return false
	}
	before := st.Document.Config.Node(c.ID)
	if before == nil {
		before = &cib.Node{ID: c.ID, Name: c.ID, Type: "remote"}
	}
	rest := func(n *cib.Node) *cib.Object {
		o := cib.Object{Node: n}.Clone()
		free := func(p cib.NVPair) bool { return p.IDRef == "" && plain(c.ID, p.Name) }
		o.Node.Attributes, o.Node.Utilization, o.Node.Layout = withoutPairs(o.Node.Attributes, free), withoutPairs(o.Node.Utilization, free), ""
		return &o
	}
	return rest(before).Equal(rest(c.Object.Node))
}

// withoutPairs removes pairs from sets, and the sets of which nothing is left then.
func withoutPairs(sets []cib.AttributeSet, remove func(cib.NVPair) bool) (left []cib.AttributeSet) {
	for _, set := range sets {
		set.Pairs = slices.DeleteFunc(set.Pairs, remove)
		if len(set.Pairs) > 0 || len(set.Rules) > 0 || set.IDRef != "" {
			left = append(left, set)
		}
	}
	return left
}
