// Package server answers the client protocol on the unix socket of a node. Every request goes through one
// door: the caller's identity comes from the kernel, the verb from the table of package api, the answer from
// package acl; only then is the request read.
package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/acl/accounts"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/transport/keyring"
)

// Bounds of the server. A local client that misbehaves must not starve the daemon.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 30 * time.Second
	maxWait           = 60 * time.Second // of a request that waits for a newer state
	proposeTimeout    = 15 * time.Second
	catchUpTime       = 3 * time.Second // after the start, for clients other than root
	shutdownTimeout   = 2 * time.Second
)

// ErrNoQuorum answers requests that need a leader when none is known in time.
var ErrNoQuorum = errors.New("no leader with quorum is known")

// ErrCorrecting answers a change of the fence devices by which a node without quorum has not fenced its peer yet.
var ErrCorrecting = errors.New("this node now fences by the changed configuration, and has not succeeded yet; " +
	"the change is stored when it has quorum again, unless another one replaces it or the daemon ends before")

// ErrUnknown answers a change that was on its way when the leader or the quorum was lost.
var ErrUnknown = errors.New("no leader with quorum has answered; the change may still take effect")

// StateError refuses a request that does not fit the node's present state.
type StateError struct{ Message, Hint string }

// Error implements error.
func (e *StateError) Error() string { return e.Message }

// NotFoundError says that there is no such thing here.
type NotFoundError struct{ Message, Hint string }

// Error implements error.
func (e *NotFoundError) Error() string { return e.Message }

// Cursor is how far a client has seen the events.
type Cursor struct {
	Index uint64 // of the last entry whose events it has; 0 = it begins with those to come
	// Follows says that it goes on from Place, a number that only the node knows which gave it.
	Follows bool
	Place   uint64
	// Oldest begins with the oldest event that is kept.
	Oldest bool
}

// Config of a Server.
type Config struct {
	Backend Backend
	Policy  *acl.Policy
	Logger  hclog.Logger
	// Denied is told of every refused request, for the audit log; nil = nobody is.
	Denied func(what *acl.DeniedError, endpoint string)
	// Entered is told of every request that is let in; nil = nobody is.
	Entered func(id acl.Identity)
	// Accounts knows users and groups; nil = those in the files of this machine.
	Accounts *accounts.Directory
	// Relay returns how members are asked while this machine is a remote node, and otherwise nil. It may be nil itself.
	Relay func() Relay
}

// Server answers requests on one listener.
type Server struct {
	cfg    Config
	mux    *http.ServeMux
	view   view
	places places
	masked maskedState

	began  time.Time
	caught atomic.Bool // see catchUp

	connections, streams usage
	sent                 rates // messages of clients
	described            described
}

type handler func(w http.ResponseWriter, r *http.Request, id acl.Identity) error

// New checks that every endpoint of the protocol has a handler.
func New(cfg Config) (*Server, error) {
	if cfg.Policy == nil {
		return nil, errors.New("api server: no access policy")
	}
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	s := &Server{cfg: cfg, mux: http.NewServeMux(), began: time.Now(), connections: usage{perUser: maxPerUser, all: maxConnections}, streams: usage{perUser: maxStreams, all: maxConnections}}
	handlers := map[string]handler{
		api.PathState: promptable(s.state), api.PathCIB: promptable(s.cib), api.PathLocal: s.local, api.PathPropose: promptable(s.propose),
		api.PathToken: s.token, api.PathStop: s.stop, api.PathRecover: s.recover, api.PathRun: s.run, api.PathAlert: s.alert, api.PathFigures: s.figures, api.PathAudits: s.audits, api.PathDump: s.dump, api.PathSecrets: s.secrets, api.PathBuilds: s.builds, api.PathDrill: s.drill, api.PathInit: s.init, api.PathJoin: s.join,
		api.PathMetadata: s.metadata, api.PathAgents: s.agents, api.PathDecision: s.decisions, api.PathInput: s.input, api.PathEvents: s.events, api.PathRevision: s.revision,
		api.PathAccess: s.access, api.PathMachines: s.machines,
	}
	for _, e := range api.Endpoints {
		h := handlers[e.Path]
		if h == nil {
			return nil, fmt.Errorf("api server: endpoint %s has no handler", e.Path)
		}
		s.mux.Handle(e.Method+" "+e.Path, s.authorize(e, h))
	}
	public := s.public()
	for i := range api.Routes {
		rt := &api.Routes[i]
		h := public[rt.Path]
		if h == nil {
			h = handlers[versionOne(rt.Path)]
		}
		if h == nil {
			return nil, fmt.Errorf("api server: route %s has no handler", rt.Path)
		}
		s.mux.Handle(rt.Method+" "+rt.Path, s.authorize(rt.Endpoint, strict(rt, h)))
	}
	s.mux.HandleFunc("/", s.unknown)
	return s, nil
}

// unknown answers requests for which there is no handler.
func (s *Server) unknown(w http.ResponseWriter, r *http.Request) {
	var methods []string
	for _, e := range append(slices.Clone(api.Endpoints), endpointsOf(api.Routes)...) {
		if e.Path == r.URL.Path {
			methods = append(methods, e.Method)
		}
	}
	if len(methods) == 0 {
		s.fail(w, http.StatusNotFound, api.Error{Code: api.CodeNotFound, Message: fmt.Sprintf("there is no %q", r.URL.Path), Hint: "docs/reference-api.md lists the paths"})
		return
	}
	w.Header().Set("Allow", strings.Join(methods, ", "))
	s.fail(w, http.StatusMethodNotAllowed, api.Error{Code: api.CodeBad, Message: fmt.Sprintf("%s takes %s, not %s", r.URL.Path, strings.Join(methods, " and "), r.Method)})
}

func endpointsOf(routes []api.Route) (out []api.Endpoint) {
	for i := range routes {
		out = append(out, routes[i].Endpoint)
	}
	return out
}

type identityKey struct{}

// stillKey has the question whether the caller may still do what he was let in for. Streams ask it again.
type stillKey struct{}

// asked returns that question.
func asked(r *http.Request) func() bool {
	if ask, ok := r.Context().Value(stillKey{}).(func() bool); ok {
		return ask
	}
	return func() bool { return true }
}

// Run serves on the unix socket l until ctx ends; it returns after all requests have ended or were cut off.
func (s *Server) Run(ctx context.Context, l net.Listener) error {
	return s.serve(ctx, &limitedListener{Listener: l, usage: &s.connections, admins: s.cfg.Policy.Admins})
}

// serve serves on a listener whose connections are each a *limitedConn.
func (s *Server) serve(ctx context.Context, l net.Listener) error {
	srv := &http.Server{
		Handler:           s.mux,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		MaxHeaderBytes:    16 << 10,
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			lc := c.(*limitedConn)
			if lc.err != nil {
				s.cfg.Logger.Warn("client without credentials", "error", lc.err)
				return ctx
			}
			id := lc.id
			if id.Certificate != "" {
				return context.WithValue(ctx, identityKey{}, sync.OnceValue(func() acl.Identity { return s.grouped(id) }))
			}
			id.Owner = id.UID != 0 && slices.Contains(s.cfg.Policy.Admins, id.UID)
			return context.WithValue(ctx, identityKey{}, sync.OnceValue(func() acl.Identity { return s.named(id, lc.process) }))
		},
		ErrorLog: s.cfg.Logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
	}
	done := make(chan error, 1)
	go func() {
		done <- srv.Serve(l)
	}()
	select {
	case err := <-done:
		return fmt.Errorf("api server: %w", err)
	case <-ctx.Done():
	}
	end, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	if err := srv.Shutdown(end); err != nil {
		srv.Close()
	}
	<-done
	return nil
}

// Caller returns who has made the request of a context that a method of Backend is given; nil = it is that of no request.
func Caller(ctx context.Context) *acl.Identity {
	identity, ok := ctx.Value(identityKey{}).(func() acl.Identity)
	if !ok {
		return nil
	}
	id := identity()
	return &id
}

// authorize is the one way in.
func (s *Server) authorize(e api.Endpoint, h handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		identity, ok := r.Context().Value(identityKey{}).(func() acl.Identity)
		if !ok {
			s.fail(w, http.StatusForbidden, api.Error{Code: api.CodeDenied, Message: "the kernel does not tell who you are"})
			return
		}
		id := identity()
		if s.relayed(w, r, id, e) {
			return
		}
		if !s.cfg.Policy.Admin(id) {
			s.catchUp(r.Context())
		}
		if s.revoked(r.Context(), id) { // his connection ends a moment later
			s.shutOut(id, errRevoked)
			s.fail(w, http.StatusForbidden, refusal(errRevoked))
			return
		}
		sees, err := s.enter(r, id, e)
		if err != nil {
			s.reply(w, r, err)
			return
		}
		if s.cfg.Entered != nil {
			s.cfg.Entered(id)
		}
		if sees != seesAll {
			r = r.WithContext(context.WithValue(r.Context(), visibilityKey{}, sees))
		}
		answered := s.rules(r.Context())
		r = r.WithContext(context.WithValue(r.Context(), stillKey{}, func() bool {
			// The answer is another one only when the rules are.
			rules := s.rules(r.Context())
			if rules == answered {
				return true
			}
			now, err := s.enter(r, id, e)
			answered = rules
			return err == nil && now == sees
		}))
		r.Body = http.MaxBytesReader(w, r.Body, api.MaxBody)
		if err := h(w, r, id); err != nil {
			s.reply(w, r, err)
		}
	})
}

// catchUp has clients other than root wait after a start of the daemon until it knows the cluster's state: roles may have been taken away while
// it was off. Without a leader it goes on after catchUpTime with what there is.
func (s *Server) catchUp(ctx context.Context) {
	for !s.caught.Load() {
		left := catchUpTime - time.Since(s.began)
		if left <= 0 {
			s.caught.Store(true)
			return
		}
		ask, cancel := context.WithTimeout(ctx, left)
		_, err := s.cfg.Backend.State(ask, true)
		if err == nil {
			s.caught.Store(true)
		} else {
			select {
			case <-ask.Done():
			case <-time.After(20 * time.Millisecond):
			}
		}
		cancel()
		if ctx.Err() != nil {
			return
		}
	}
}

// denied tells of a refusal, and returns err as it is.
func (s *Server) denied(err error, endpoint string) error {
	var denied *acl.DeniedError
	if errors.As(err, &denied) && s.cfg.Denied != nil {
		s.cfg.Denied(denied, endpoint)
	}
	return err
}

// reply turns an error into its answer.
func (s *Server) reply(w http.ResponseWriter, r *http.Request, err error) {
	status, e := s.answerTo(err)
	if strings.HasPrefix(r.URL.Path, "/v2/") {
		e.Hint = hintForPrograms(e)
	}
	s.fail(w, status, e)
}

// whyNoQuorum continues the text of ErrNoQuorum with what this node waits for, and what can be done. It is no hint, because Pacemaker's
// tools and pcs show the message alone.
func (s *Server) whyNoQuorum() string {
	l := s.cfg.Backend.Local()
	switch {
	case l.Waits == "":
		return ""
	case len(l.Fencings) == 0 || l.Fencings[0].OK:
		return ": " + l.Waits
	}
	progress := "is under way"
	if slices.ContainsFunc(l.Fencings, func(f api.OwnFencing) bool { return !f.Ended.IsZero() }) {
		progress = "has failed and is tried again"
	}
	return fmt.Sprintf(`: %s has to be fenced first, which %s. Until then only fence devices can be changed. `+
		`If the device cannot do it, make sure that %[1]s is off and run "crm cluster recover %[1]s"`, l.Fencings[0].Target, progress)
}

// answerTo returns the status and the body that an error is answered with.
func (s *Server) answerTo(err error) (int, api.Error) {
	if status, reply, ok := adminReply(err); ok {
		return status, reply
	}
	var denied *acl.DeniedError
	var conflict *command.ConflictError
	var state *StateError
	var bad *badRequest
	var gone *command.RevisionError
	var missing *NotFoundError
	var level *command.LevelError
	var busy *busyError
	switch {
	case errors.As(err, &busy):
		return http.StatusTooManyRequests, api.Error{Code: api.CodeBusy, Message: err.Error(), Hint: busy.hint}
	case errors.As(err, &level):
		return http.StatusConflict, api.Error{Code: api.CodeState, Message: err.Error()}
	case errors.As(err, &missing):
		return http.StatusNotFound, api.Error{Code: api.CodeNotFound, Message: missing.Message, Hint: missing.Hint}
	case errors.As(err, &gone):
		return http.StatusNotFound, api.Error{Code: api.CodeNotFound, Message: err.Error(), Hint: `"crm revisions" lists them`}
	case errors.As(err, &denied):
		return http.StatusForbidden, api.Error{Code: api.CodeDenied, Message: err.Error(), Hint: `"crm acl explain" lists what you may do`}
	case errors.As(err, &bad):
		return http.StatusBadRequest, api.Error{Code: api.CodeBad, Message: err.Error()}
	case errors.As(err, &conflict):
		return http.StatusConflict, api.Error{Code: api.CodeConflict, Message: err.Error()}
	case errors.As(err, &state):
		return http.StatusConflict, api.Error{Code: api.CodeState, Message: state.Message, Hint: state.Hint}
	case errors.Is(err, ErrNoQuorum):
		return http.StatusServiceUnavailable, api.Error{Code: api.CodeNoQuorum, Message: err.Error() + s.whyNoQuorum(),
			Hint: `look at "crm cluster status": are enough nodes up and connected?`}
	case errors.Is(err, ErrCorrecting):
		return http.StatusGatewayTimeout, api.Error{Code: api.CodeUnknown, Message: err.Error(), Hint: `"crm cluster status" shows how the fencing goes`}
	case errors.Is(err, ErrUnknown):
		return http.StatusGatewayTimeout, api.Error{Code: api.CodeUnknown, Message: err.Error(), Hint: `look at "crm cluster status", then at the configuration`}
	case errors.Is(err, context.DeadlineExceeded):
		return http.StatusGatewayTimeout, api.Error{Code: api.CodeUnknown,
			Message: "no answer in time; a change may still take effect", Hint: `look at "crm cluster status", then at the configuration`}
	case errors.Is(err, context.Canceled): // the client has gone, or the daemon ends; without an answer net/http would say 200
		return http.StatusGatewayTimeout, api.Error{Code: api.CodeUnknown,
			Message: "the daemon of this node ended before it had an answer; a change may still take effect", Hint: `look at "crm cluster status", then at the configuration`}
	default:
		var refused *RefusedError
		var cut *command.CutOffError
		var unsupported *verify.UnsupportedError
		if errors.As(err, &refused) || errors.As(err, &cut) || errors.As(err, &unsupported) {
			return http.StatusUnprocessableEntity, api.Error{Code: api.CodeRefused, Message: err.Error()}
		}
		s.cfg.Logger.Error("request failed", "error", err)
		return http.StatusInternalServerError, api.Error{Code: api.CodeInternal, Message: err.Error()}
	}
}

// RefusedError says that an entry was applied as a refusal.
type RefusedError struct{ Err error }

// Error implements error.
func (e *RefusedError) Error() string { return e.Err.Error() }

// Unwrap returns the reason.
func (e *RefusedError) Unwrap() error { return e.Err }

type badRequest struct{ err error }

func (e *badRequest) Error() string { return "bad request: " + e.err.Error() }

func (s *Server) fail(w http.ResponseWriter, status int, e api.Error) {
	if i := slices.IndexFunc(api.ErrorCodes, func(c api.ErrorCode) bool { return c.Code == e.Code }); i >= 0 && e.Hint == "" {
		e.Hint = api.ErrorCodes[i].Next
	}
	w.Header().Set("Content-Type", api.JSON)
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(e)
}

// write answers with v in the form that the client accepts: CBOR when it asks for it, else JSON.
func write(w http.ResponseWriter, r *http.Request, v any) error {
	if strings.Contains(r.Header.Get("Accept"), api.CBOR) {
		data, err := api.EncodeCBOR(v)
		if err != nil {
			return err
		}
		w.Header().Set("Content-Type", api.CBOR)
		_, err = w.Write(data)
		return err
	}
	w.Header().Set("Content-Type", api.JSON)
	return json.NewEncoder(w).Encode(v)
}

func read(r *http.Request, v any) error {
	data, err := io.ReadAll(r.Body)
	switch {
	case err != nil:
	case strings.HasPrefix(r.URL.Path, "/v2/"):
		err = readStrictly(data, v)
	case strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), api.CBOR): // RFC 9110, 8.3.1
		err = cbor.Unmarshal(data, v)
	default:
		err = json.Unmarshal(data, v)
	}
	if err != nil {
		return &badRequest{err}
	}
	return checkTexts(v, api.MaxBody)
}

func (s *Server) state(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	q := r.URL.Query()
	var st *command.State
	var err error
	if text := q.Get("after"); text != "" {
		after, perr := strconv.ParseUint(text, 10, 64)
		if perr != nil {
			return &badRequest{fmt.Errorf("after=%s is not an index", text)}
		}
		seconds, _ := strconv.Atoi(q.Get("wait"))
		ctx, cancel := context.WithTimeout(r.Context(), min(time.Duration(max(seconds, 0))*time.Second, maxWait))
		defer cancel()
		st, err = s.cfg.Backend.Wait(ctx, after)
		if errors.Is(err, context.DeadlineExceeded) {
			st, err = s.cfg.Backend.State(r.Context(), false)
		}
	} else {
		ctx, cancel := context.WithTimeout(r.Context(), proposeTimeout)
		defer cancel()
		st, err = s.stateFor(ctx, s.confirmationOf(r))
	}
	if err != nil {
		return err
	}
	if st, err = s.show(r, id, st); err != nil {
		return err
	}
	switch part := q.Get("part"); part {
	case "":
		st = st.Public()
	case "configuration":
		if resource, node := q.Get("resource"), q.Get("node"); resource != "" || node != "" {
			st = st.Excerpt(resource, node)
		} else {
			st = st.Configuration()
		}
	case "attribute":
		st = st.Attribute(q.Get("name"))
	case "overview":
		st = st.Overview()
	case "secrets": // for a backup; who may not see passwords gets the names
		if !s.policy(r.Context()).Sees(id) {
			st = st.Public()
		}
		st = &command.State{ClusterID: st.ClusterID, Feature: st.Feature, Index: st.Index, Document: &cib.Document{}, Secrets: st.Secrets}
	default:
		return &badRequest{fmt.Errorf("part=%s: the parts are configuration, attribute, overview and secrets", part)}
	}
	if strings.Contains(r.Header.Get("Accept"), api.CBOR) {
		data, err := st.Encode()
		if err != nil {
			return err
		}
		w.Header().Set("Content-Type", api.CBOR)
		w.Header().Set("Content-Length", strconv.Itoa(len(data))) // the client makes room for it at once
		_, err = w.Write(data)
		return err
	}
	return write(w, r, st)
}

// revision answers with the configuration after one change.
func (s *Server) revision(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	index, err := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64)
	if err != nil {
		return &badRequest{fmt.Errorf("index=%s is no revision", r.URL.Query().Get("index"))}
	}
	ctx, cancel := context.WithTimeout(r.Context(), proposeTimeout)
	defer cancel()
	st, err := s.cfg.Backend.State(ctx, true)
	if err != nil {
		return err
	}
	doc, err := st.At(index)
	if err != nil {
		return err
	}
	doc = s.maskDocument(r.Context(), doc)
	if !strings.Contains(r.Header.Get("Accept"), api.CBOR) {
		return write(w, r, doc)
	}
	data, err := command.EncodeDocument(doc)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", api.CBOR)
	_, err = w.Write(data)
	return err
}

func (s *Server) cib(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	ctx, cancel := context.WithTimeout(r.Context(), proposeTimeout)
	defer cancel()
	data, err := s.cfg.Backend.CIB(ctx, r.URL.Query().Get("stale") == "")
	if err == nil {
		data, err = s.showXML(r, id, data)
	}
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", api.XML)
	_, err = w.Write(data)
	return err
}

func (s *Server) local(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	l := s.cfg.Backend.Local()
	if p := s.policy(r.Context()); !p.Reads(id) {
		if _, err := p.Authorize(id, acl.ConfigRead, nil, nil); err != nil {
			l.StatusOnly, l.Fencings = true, withoutDetails(l.Fencings)
		}
	}
	if visibilityOf(r) == seesPart { // these name what he may not see
		l.Deferred, l.Decision, l.Warnings, l.Troubles, l.Fencings = nil, "", nil, nil, nil
	}
	return write(w, r, l)
}

// readEntry reads a proposed entry. JSON and CBOR can say null for a member of a group, which no other form of the configuration can.
func readEntry(r *http.Request) (*command.Entry, error) {
	e := new(command.Entry)
	if err := read(r, e); err != nil || e.Config == nil {
		return e, err
	}
	for _, c := range e.Config.Changes {
		if c.Object != nil && c.Object.Resource != nil && hollow(c.Object.Resource) {
			return nil, &badRequest{fmt.Errorf("a member of %q is null", c.ID)}
		}
	}
	return e, nil
}

func hollow(r *cib.Resource) bool { return r == nil || slices.ContainsFunc(r.Members, hollow) }

func (s *Server) propose(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	e, err := readEntry(r)
	if err != nil {
		return err
	}
	if len(e.Attributes) == 1 && e.Attributes[0].Node == "" && r.URL.Query().Get("node") == "own" {
		e.Attributes[0].Node = s.callerNode(r.Context())
	}
	if index, same := s.needless(r, id, e); same {
		return write(w, r, api.ProposeReply{Index: index})
	}
	index, err := s.submit(r.Context(), id, e)
	if err != nil {
		return err
	}
	return write(w, r, api.ProposeReply{Index: index})
}

// submit has an entry applied in the name of a client who may do that, and returns its index.
func (s *Server) submit(ctx context.Context, id acl.Identity, e *command.Entry) (uint64, error) {
	if _, ok := api.EntryVerbs[e.Kind]; !ok {
		return 0, &badRequest{fmt.Errorf("entries of kind %d are made by the cluster itself", e.Kind)}
	}
	e.Guard = nil
	if err := checkTexts(e, api.MaxValue); err != nil {
		return 0, err
	}
	e.Who = &id // whatever the client says of itself
	if e.Config != nil {
		e.Config.Message = withoutPasswords(e.Config.Message)
	}
	if err := s.unhide(ctx, id, e.Config); err != nil {
		return 0, err
	}
	st, err := s.cfg.Backend.State(ctx, false)
	if err != nil {
		return 0, err
	}
	p := s.policy(ctx)
	p.Private = s.private(ctx)
	if _, all := p.Authorize(id, acl.ConfigRead, nil, nil); all != nil && e.Config != nil && p.Reads(id) {
		err = restore(p, id, st, e.Config)
	}
	own := reportsForItself(st, remoteCaller(ctx), e)
	if err == nil && !own {
		err = st.Authorize(p, id, e)
	}
	if err == nil {
		var sealed bool
		if sealed, err = s.seal(ctx, st, e); sealed {
			err = st.Authorize(p, id, e) // secrets have rights of their own
		}
	}
	if err == nil {
		err = fitsUpgrade(st, e)
	}
	if err == nil {
		err = checkHeld(st, id, e)
	}
	if err == nil {
		err = checkStatusSize(st, e)
	}
	if err == nil && e.Config != nil {
		err = checkLinkCount(st, e.Config.Changes)
	}
	if err == nil && st.Feature >= command.Level2 {
		err = s.keepsHolder(st, e)
	}
	var denied *acl.DeniedError
	switch {
	case errors.As(err, &denied):
		return 0, s.denied(err, api.PathPropose)
	case err != nil:
		return 0, &RefusedError{err}
	case st.Feature < command.Level2 || own:
		e.Who = nil
	}
	// What a node says of its watchdog decides whether its services start elsewhere, and what it says of agents, what they wait for.
	for _, a := range e.Attributes {
		if a.Name == command.WatchdogAttribute || a.Name == command.UnfencingAttribute {
			return 0, &badRequest{fmt.Errorf("the attribute %s is set by the nodes themselves", a.Name)}
		}
	}
	e.Actor = id.String()
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	index, out, err := s.cfg.Backend.Propose(ctx, e)
	if err == nil && out.Err != nil {
		err = &RefusedError{out.Err}
	}
	return index, err
}

func (s *Server) token(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var req api.TokenRequest
	if err := read(r, &req); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), proposeTimeout)
	defer cancel()
	if most := int64(keyring.MaxTokenLife / time.Second); req.Lifetime < 0 || req.Lifetime > most {
		return &badRequest{fmt.Errorf("lifetime=%d: at least 0 and at most %d seconds", req.Lifetime, most)}
	}
	reply, err := s.cfg.Backend.Token(ctx, req, id.String())
	if err != nil {
		return err
	}
	return write(w, r, reply)
}

func (s *Server) stop(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	reply, err := s.cfg.Backend.Stop(r.Context(), id.String(), r.URL.Query().Get("all") == "1")
	if err != nil {
		return err
	}
	return write(w, r, reply)
}

func (s *Server) recover(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var req api.RecoverRequest
	if err := read(r, &req); err != nil {
		return err
	}
	reply, err := s.cfg.Backend.Recover(r.Context(), req, id.String())
	if err != nil {
		return err
	}
	return write(w, r, reply)
}

func (s *Server) run(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var req api.RunRequest
	if err := read(r, &req); err != nil {
		return err
	}
	if err := s.mayRun(r.Context(), id, &req); err != nil {
		return err
	}
	reply, err := s.cfg.Backend.Run(r.Context(), req, id.String())
	if err != nil {
		return err
	}
	return write(w, r, reply)
}

func (s *Server) dump(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var req api.DumpRequest
	if err := read(r, &req); err != nil {
		return err
	}
	if err := s.mayDump(r.Context(), id, &req); err != nil {
		return err
	}
	reply, err := s.cfg.Backend.Dump(r.Context(), req, id.Name())
	if err != nil {
		return err
	}
	return write(w, r, reply)
}

func (s *Server) drill(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	var req api.DrillRequest
	if err := read(r, &req); err != nil {
		return err
	}
	p := s.policy(r.Context())
	for _, name := range req.Nodes { // the others fence who is cut off
		if _, err := p.Authorize(id, acl.FenceRequest, acl.Object{"node:" + name}, nil); err != nil {
			return s.denied(err, api.PathDrill)
		}
	}
	reply, err := s.cfg.Backend.Drill(r.Context(), req, id.Name())
	if err != nil {
		return err
	}
	return write(w, r, reply)
}

func (s *Server) alert(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	var req api.AlertRequest
	if err := read(r, &req); err != nil {
		return err
	}
	reply, err := s.cfg.Backend.Alert(r.Context(), req)
	if err != nil {
		return err
	}
	return write(w, r, reply)
}

func (s *Server) audits(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	var q audit.Query
	if err := read(r, &q); err != nil {
		return err
	}
	list, err := s.cfg.Backend.Audits(r.Context(), q)
	if err != nil {
		return err
	}
	return write(w, r, list)
}

func (s *Server) figures(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	return write(w, r, s.cfg.Backend.Figures())
}

func (s *Server) init(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	var req api.InitRequest
	if err := read(r, &req); err != nil {
		return err
	}
	if err := s.cfg.Backend.Init(r.Context(), req); err != nil {
		return err
	}
	return write(w, r, struct{}{})
}

func (s *Server) join(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	var req api.JoinRequest
	if err := read(r, &req); err != nil {
		return err
	}
	if err := s.cfg.Backend.Join(r.Context(), req); err != nil {
		return err
	}
	return write(w, r, struct{}{})
}

func (s *Server) metadata(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	if _, err := agents.ParseRef(r.URL.Query().Get("agent")); err != nil {
		return &badRequest{err}
	}
	data, err := s.cfg.Backend.Metadata(r.Context(), r.URL.Query().Get("agent"))
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", api.XML)
	_, err = w.Write(data)
	return err
}

func (s *Server) agents(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	class := r.URL.Query().Get("class")
	if class != "" && !slices.Contains(agents.Classes, class) {
		return &badRequest{fmt.Errorf("class=%q is none of %s", class, strings.Join(agents.Classes, ", "))}
	}
	list, err := s.cfg.Backend.Agents(r.Context(), class)
	if err != nil {
		return err
	}
	return write(w, r, list)
}

func (s *Server) decisions(w http.ResponseWriter, r *http.Request, _ acl.Identity) error {
	most := 0
	if text := r.URL.Query().Get("most"); text != "" {
		var err error
		if most, err = strconv.Atoi(text); err != nil || most < 0 {
			return &badRequest{fmt.Errorf("most=%q is no number of at least 0", text)}
		}
	}
	ask := s.cfg.Backend.Decisions
	if r.URL.Query().Get("all") == "1" {
		ask = s.cfg.Backend.AllDecisions
	}
	list, err := ask(r.Context(), most)
	if err != nil {
		return err
	}
	if list == nil {
		list = []api.Decision{} // none, and not null
	}
	return write(w, r, list)
}

func (s *Server) input(w http.ResponseWriter, r *http.Request, id acl.Identity) error {
	in, err := s.cfg.Backend.Input(r.Context(), r.URL.Query().Get("id"))
	if err != nil {
		return err
	}
	shown := *in
	if shown.Document, err = s.showXML(r, id, in.Document); err != nil {
		return err
	}
	in = &shown
	return write(w, r, in)
}
