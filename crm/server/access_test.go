package server

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
)

const accessDoc = `<cib><configuration><crm_config/><nodes/><resources>
<primitive id="web" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="web-p"><nvpair id="web-p-1" name="password" value="hunter2"/><nvpair id="web-p-2" name="state" value="/run/web"/></instance_attributes></primitive>
</resources><constraints/><acls>
<acl_target id="u-monitor"><role id="monitor"/></acl_target><acl_target id="u-operator"><role id="operator"/></acl_target><acl_target id="u-fencer"><role id="fencer"/></acl_target>
<acl_target id="u-admin"><role id="admin"/></acl_target><acl_target id="u-security"><role id="security"/></acl_target><acl_target id="u-auditor"><role id="auditor"/></acl_target><acl_target id="u-reader"><role id="reader"/></acl_target>
</acls></configuration></cib>`

// fixture is a server in front of a real state. Requests come with the identity that the kernel would give.
type fixture struct {
	t       *testing.T
	s       *Server
	backend *fakeBackend
	state   *command.State
	denied  []string
	until   int // the client goes with the so manieth part of an answer; 0 = it stays
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	doc, _, err := cibxml.Read([]byte(accessDoc))
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{t: t, state: command.New()}
	if _, out := f.apply(&command.Entry{Kind: command.KindBootstrap, Bootstrap: &command.Bootstrap{ClusterID: "x", Name: "test", CA: []byte("ca"), Config: doc,
		First: command.MemberAdd{Name: "n1", Key: []byte("key"), Links: []cib.NodeLink{{Link: "lan", Address: "10.0.0.1"}}, Feature: command.FeatureLevel}}}); out.Err != nil {
		t.Fatal(out.Err)
	}
	if _, out := f.apply(&command.Entry{Kind: command.KindAccessAdd, AccessAdd: &command.Access{ID: "4f", Name: "ann", Key: []byte("key"), Expires: 1 << 33}}); out.Err != nil {
		t.Fatal(out.Err)
	}
	f.state.TieBreaker = &tiebreak.Settings{Kind: tiebreak.Disk, Disks: []string{"/dev/a"}}
	f.backend = newFakeBackend(f)
	f.s, err = New(Config{Policy: &acl.Policy{Admins: []uint32{0}}, Denied: func(what *acl.DeniedError, endpoint string) {
		f.denied = append(f.denied, what.Identity.User+" "+string(what.Verb)+" "+endpoint)
	}, Backend: f.backend})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *fixture) apply(e *command.Entry) (uint64, command.Outcome) {
	e.Time = 1
	data, err := e.Encode()
	if err != nil {
		f.t.Fatal(err)
	}
	next, out := command.Apply(f.state, f.state.Index+1, 1, data)
	f.state = next
	return next.Index, out
}

func (f *fixture) ask(id acl.Identity, method, path string, body any) *httptest.ResponseRecorder {
	f.t.Helper()
	data, err := json.Marshal(body)
	if err != nil {
		f.t.Fatal(err)
	}
	r := httptest.NewRequest(method, path, bytes.NewReader(data))
	r = r.WithContext(context.WithValue(r.Context(), identityKey{}, func() acl.Identity { return id }))
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	w := httptest.NewRecorder()
	f.s.mux.ServeHTTP(&patient{ResponseRecorder: w, left: f.until, goes: cancel}, r.WithContext(ctx))
	return w
}

// patient has the deadlines that a connection has, and a client that goes after some parts of the answer.
type patient struct {
	*httptest.ResponseRecorder
	left int
	goes func()
}

func (*patient) SetReadDeadline(time.Time) error  { return nil }
func (*patient) SetWriteDeadline(time.Time) error { return nil }
func (p *patient) FlushError() error {
	p.Flush()
	if p.left--; p.left == 0 {
		p.goes()
	}
	return nil
}

// callers are one of each role, root, and one who has none.
func callers() map[string]acl.Identity {
	out := map[string]acl.Identity{"root": {}, "nobody": {UID: 1999, GID: 1999, User: "u-nobody", GroupNames: []string{"users"}}}
	for i, role := range cib.ShippedRoles {
		out[role] = acl.Identity{UID: uint32(1000 + i), GID: 1000, User: "u-" + role}
	}
	return out
}

// Who may use which endpoint stands here a second time, so that a change of either is seen. Root may use all of them.
func TestAccess_EachEndpoint(t *testing.T) {
	allowed := map[string]string{
		api.PathState: "monitor reader operator fencer admin security auditor", api.PathCIB: "monitor reader operator fencer admin security auditor", api.PathEvents: "monitor reader operator fencer admin security auditor",
		api.PathLocal: "monitor reader operator fencer admin security auditor", api.PathFigures: "monitor reader operator fencer admin security auditor", api.PathToken: "security", api.PathAudits: "security auditor", api.PathStop: "admin", api.PathRecover: "admin",
		api.PathInit: "", api.PathJoin: "", api.PathMetadata: "reader admin auditor", api.PathAgents: "reader admin auditor", api.PathRun: "admin", api.PathAlert: "admin", api.PathDump: "admin", api.PathSecrets: "admin", api.PathBuilds: "reader operator admin security auditor", api.PathDrill: "fencer admin",
		api.PathRevision: "reader operator admin security auditor", api.PathDecision: "reader operator admin security auditor", api.PathInput: "reader operator admin security auditor",
		api.PathAccess:   "monitor reader operator fencer admin security auditor nobody",
		api.PathMachines: "reader operator admin security auditor",
		api.PathPropose:  "", // see TestAccess_EachEntry
	}
	f := newFixture(t)
	for _, e := range api.Endpoints {
		roles, ok := allowed[e.Path]
		if !ok {
			t.Errorf("%s: say here who may use it", e.Path)
		}
		if e.Path == api.PathPropose {
			continue
		}
		for role, id := range callers() {
			f.denied = nil
			w := f.ask(id, e.Method, e.Path, struct{}{})
			want := role == "root" || slices.Contains(strings.Fields(roles), role)
			if (w.Code != http.StatusForbidden) != want {
				t.Errorf("%s as %s: %d %s, want allowed %v", e.Path, role, w.Code, strings.TrimSpace(w.Body.String()), want)
			}
			if !want && len(f.denied) != 1 {
				t.Errorf("%s as %s: records of the refusal: %v", e.Path, role, f.denied)
			}
		}
	}
	allowed2 := map[string]string{
		api.PathCluster: "monitor reader operator fencer admin security auditor", api.PathNodes: "monitor reader operator fencer admin security auditor", api.PathLinks: "monitor reader operator fencer admin security auditor",
		api.PathResources: "monitor reader operator fencer admin security auditor", api.PathFailures: "monitor reader operator fencer admin security auditor", api.PathOperations: "monitor reader operator fencer admin security auditor",
		api.PathClients: "monitor reader operator fencer admin security auditor", api.PathMessages: "", // see TestMessages
		api.PathDecisions: "reader operator admin security auditor", api.PathDefinition: "reader operator admin security auditor", api.PathEvents2: "monitor reader operator fencer admin security auditor",
		api.PathAccess2: "monitor reader operator fencer admin security auditor nobody", api.PathAgents2: "reader admin auditor", api.PathMetadata2: "reader admin auditor",
		api.PathCertificates: "GET: admin security auditor; POST: security", api.PathRevoke: "security", api.PathAudit: "security auditor", api.PathTrace: "admin",
		api.PathToken2: "security", api.PathRun2: "admin", api.PathAlert2: "admin", api.PathResourceDo: "operator admin", api.PathNodeOrder: "operator admin",
		api.PathTicketOrder: "admin", api.PathResults: "monitor reader operator fencer admin security auditor",
		api.PathTickets: "monitor reader operator fencer admin security auditor",
		api.PathVerdict: "monitor reader operator fencer admin security auditor", api.PathIncidents: "monitor reader operator fencer admin security auditor",
		api.PathExplain: "reader operator admin security auditor", api.PathPlan: "reader operator admin security auditor",
		api.PathTieBreaker: "GET: monitor reader operator fencer admin security auditor; POST: admin", api.PathTieBreakerTest: "admin",
		api.PathApply: "", // the definition below removes the resources and the roles, which no one role may
	}
	bodies := map[string]any{api.PathResourceDo: api.ResourceOrder{Resource: "web", Order: "stop"}, api.PathNodeOrder: api.NodeOrder{Node: "n1", Order: "standby"},
		api.PathTicketOrder:  api.TicketOrder{Ticket: "t", Order: "grant"},
		api.PathTieBreaker:   api.TieBreakerSettings{Kind: "disk", Disks: []string{"/dev/b"}},
		api.PathPlan:         api.Definition{Text: "property maintenance-mode=true", Form: "crm"},
		api.PathApply:        api.ApplyRequest{Text: "property maintenance-mode=true", Form: "crm", Force: true},
		api.PathCertificates: api.CertificateRequest{Name: "joe"}, api.PathRevoke: api.RevokeRequest{Of: "ann"}}
	queries := map[string]string{api.PathExplain: "?resource=web", api.PathMetadata2: "?agent=ocf:heartbeat:Dummy"}
	for _, rt := range api.Routes {
		roles, ok := allowed2[rt.Path]
		if _, of, found := strings.Cut(roles, rt.Method+": "); found { // it depends on the method
			roles, _, _ = strings.Cut(of, ";")
		}
		if !ok {
			t.Errorf("%s: say here who may use it", rt.Path)
		}
		if rt.Path == api.PathMessages {
			continue
		}
		for role, id := range callers() {
			f := newFixture(t)
			body := bodies[rt.Path]
			if body == nil {
				body = struct{}{}
			}
			w := f.ask(id, rt.Method, rt.Path+queries[rt.Path], body)
			want := role == "root" || slices.Contains(strings.Fields(roles), role)
			if (w.Code != http.StatusForbidden) != want || want && w.Code != http.StatusOK {
				t.Errorf("%s as %s: %d %s, want allowed %v", rt.Path, role, w.Code, strings.TrimSpace(w.Body.String()), want)
			}
			if !want && len(f.denied) != 1 {
				t.Errorf("%s as %s: records of the refusal: %v", rt.Path, role, f.denied)
			}
		}
	}
	if w := httptest.NewRecorder(); true {
		f.s.mux.ServeHTTP(w, httptest.NewRequest("GET", api.PathState, nil))
		if w.Code != http.StatusForbidden {
			t.Errorf("without credentials: %d", w.Code)
		}
	}
}

// Each kind of entry is proposed as each role; the daemon refuses it before it reaches the log.
func TestAccess_EachEntry(t *testing.T) {
	priority := &cib.Object{Constraint: &cib.Constraint{Kind: cib.Location, ID: "l", Resource: "web", Node: "n1", Score: "1"}}
	allowed := map[command.Kind]struct {
		roles string // beside root
		entry command.Entry
	}{
		command.KindMemberRemove:   {"admin", command.Entry{MemberRemove: &command.MemberRemove{Name: "n1"}}},
		command.KindTokenDrop:      {"security", command.Entry{TokenDrop: &command.TokenDrop{ID: "x"}}},
		command.KindConfig:         {"admin", command.Entry{Config: &command.Config{Changes: []cib.Change{{Kind: cib.KindConstraint, ID: "l", Object: priority}}, Force: true}}},
		command.KindAttributes:     {"admin", command.Entry{Attributes: []command.Attribute{{Node: "n1", Name: "a", Value: "1"}}}},
		command.KindForget:         {"operator admin", command.Entry{Forget: &command.Forget{Resource: "web"}}},
		command.KindFail:           {"admin", command.Entry{Fail: &command.Fail{Resource: "web", Node: "n1"}}},
		command.KindMessage:        {"", command.Entry{Message: &command.Message{Name: "n", Texts: []string{"a"}}}},
		command.KindAccessAdd:      {"security", command.Entry{AccessAdd: &command.Access{ID: "1", Name: "joe", Key: []byte("k"), Expires: 1 << 33}}},
		command.KindAccessDrop:     {"security", command.Entry{AccessDrop: &command.AccessDrop{Of: "ann"}}},
		command.KindConfirmDown:    {"fencer admin", command.Entry{ConfirmDown: &command.ConfirmDown{Node: "n1"}}},
		command.KindConfirmStopped: {"fencer admin", command.Entry{ConfirmStopped: &command.ConfirmStopped{Resource: "web", Node: "n1"}}},
		command.KindFencingCleanup: {"operator admin", command.Entry{FencingCleanup: &command.FencingCleanup{}}},
		command.KindTickets:        {"admin", command.Entry{Tickets: []cib.TicketState{{ID: "t"}}}},
		command.KindMemberRename:   {"admin", command.Entry{MemberRename: &command.MemberRename{Name: "n1", To: "n9"}}},
		command.KindTieBreaker:     {"admin", command.Entry{TieBreaker: &command.TieBreakerChange{}}},
		command.KindTakeover:       {"admin", command.Entry{Takeover: &command.TakeoverStep{Phase: command.PhaseRehearsing}}},
		command.KindAdminEpoch:     {"admin", command.Entry{AdminEpoch: 1}},
		command.KindFeature:        {"admin", command.Entry{Feature: 9}},
		command.KindSecretSet:      {"admin", command.Entry{SecretSet: &command.Secret{Name: "s"}}},
		command.KindSecretDrop:     {"admin", command.Entry{SecretDrop: &command.SecretDrop{Name: "s"}}},
		command.KindKeyRotate:      {"security", command.Entry{KeyRotate: &command.KeyRotate{}}},
	}
	for _, k := range command.Kinds {
		row, ok := allowed[k.Kind]
		if k.Verb != "" && !ok {
			t.Errorf("%s: say in the table of this test which roles may propose it, with an entry that is right", k.Name)
			continue
		}
		e := &row.entry
		for role, id := range callers() {
			f := newFixture(t)
			before := f.state.Index
			e.Kind = k.Kind
			e.Who = &acl.Identity{UID: 0, User: "root"} // what a client says of itself
			w := f.ask(id, "POST", api.PathPropose, e)
			want := k.Verb != "" && (role == "root" || slices.Contains(strings.Fields(row.roles), role))
			if reached := f.state.Index > before; reached != want {
				t.Errorf("%s as %s: reached the log %v, want %v: %d %s", k.Name, role, reached, want, w.Code, strings.TrimSpace(w.Body.String()))
			}
		}
	}
}

// An administrator grants what the refusal names.
func TestAccess_RefusalOfWhoHasNoRole(t *testing.T) {
	w := newFixture(t).ask(acl.Identity{UID: 4711}, "POST", api.PathPropose, command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{{Node: "n1", Name: "a"}}})
	if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "node:attribute") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// Who may not read the configuration sees the status without what agents are told.
func TestAccess_StatusWithoutParameters(t *testing.T) {
	f := newFixture(t)
	for _, path := range []string{api.PathState, api.PathState + "?part=configuration", api.PathState + "?part=overview", api.PathState + "?part=configuration&resource=web", api.PathCIB} {
		for role, id := range callers() {
			w := f.ask(id, "GET", path, nil)
			sees := strings.Contains(w.Body.String(), "/run/web")
			if secret := strings.Contains(w.Body.String(), "hunter2"); secret && role != "root" && role != "admin" {
				t.Errorf("%s as %s shows a password", path, role)
			}
			want := role == "root" || role == "reader" || role == "operator" || role == "admin" || role == "security" || role == "auditor"
			if sees != want && !(path == api.PathState+"?part=overview" && !sees) {
				t.Errorf("%s as %s sees the parameters: %v, want %v", path, role, sees, want)
			}
			if role != "nobody" && (w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "web")) {
				t.Errorf("%s as %s: %d, without the resource", path, role, w.Code)
			}
		}
	}
}

// Who gets less of the configuration than there is can know it.
func TestAccess_StatusOnly(t *testing.T) {
	f := newFixture(t)
	for role, id := range callers() {
		if role == "nobody" {
			continue
		}
		w := f.ask(id, "GET", api.PathLocal, nil)
		if got, want := strings.Contains(w.Body.String(), `"status_only":true`), role == "monitor" || role == "fencer"; got != want {
			t.Errorf("%s: status_only is %v, want %v", role, got, want)
		}
	}
}

// What a fence agent has written is kept from the same callers before a fencing is recorded as afterwards.
func TestAccess_OwnFencings(t *testing.T) {
	f := newFixture(t)
	local := api.Local{Node: "n1", Fencings: []api.OwnFencing{{Target: "far", Detail: "the agent's words"}}}
	f.backend.onLocal = func() api.Local { return local }
	for role, want := range map[string]bool{"root": true, "reader": true, "monitor": false} {
		text := f.ask(callers()[role], "GET", api.PathLocal, nil).Body.String()
		if !strings.Contains(text, `"far"`) || strings.Contains(text, "the agent's words") != want {
			t.Errorf("%s sees %s", role, text)
		}
	}
	f.permit(cib.ACLPermission{ID: "p1", Kind: "read", XPath: "//resources"})
	if w := f.ask(limited, "GET", api.PathLocal, nil); w.Code != http.StatusOK || strings.Contains(w.Body.String(), `"far"`) {
		t.Errorf("who sees a part: %d %s", w.Code, w.Body)
	}
}

func TestAccess_Asked(t *testing.T) {
	f := newFixture(t)
	who := callers()
	for _, row := range []struct {
		role, query string
		code        int
		want        string
	}{
		{"operator", "?verb=resource:stop&object=web", 200, `"allowed":true,"rule":"role operator of user u-operator"`},
		{"operator", "?verb=config:write&object=web", 200, `"allowed":false`},
		{"nobody", "", 200, `"rights":[]`},
		{"root", "", 200, `"all":true`},
		{"operator", "?verb=fly", 400, "none of those"},
		{"operator", "?user=root", 403, "see what others may do"},
		{"admin", "?user=no-such-user-here", 404, "no-such-user-here"},
		{"admin", "?user=root&verb=acl:write", 200, `"allowed":true`},
		{"admin", "?verb=read&object=//[", 400, "XPath"},
		{"monitor", "?verb=read&object=//nvpair[starts-with(@value,'h')]", 403, "see the configuration"},
		{"nobody", "?verb=write&object=//nvpair[starts-with(@value,'x')]", 403, "see the configuration"},
	} {
		w := f.ask(who[row.role], "GET", api.PathAccess+row.query, nil)
		if w.Code != row.code || !strings.Contains(w.Body.String(), row.want) {
			t.Errorf("%s as %s: %d %s, want %d with %q", row.query, row.role, w.Code, w.Body.String(), row.code, row.want)
		}
	}
}

// Who may write one option and not read a parameter changes the one, and the other stays.
func TestAccess_ChangeOfWhatIsSeenInPart(t *testing.T) {
	f := newFixture(t)
	doc := f.state.Document.Clone()
	doc.Config.Roles = []cib.ACLRole{{ID: "starter", Permissions: []cib.ACLPermission{{ID: "p1", Kind: "read", XPath: "/cib"},
		{ID: "p2", Kind: "deny", XPath: "//nvpair[@name='password']"}, {ID: "p3", Kind: "write", XPath: "//nvpair[@name='target-role']"}}}}
	doc.Config.Targets = append(doc.Config.Targets, cib.ACLTarget{ID: "pat", Roles: []string{"starter"}})
	doc.Config.Properties = []cib.AttributeSet{{ID: "o", Pairs: []cib.NVPair{{ID: "o-1", Name: "enable-acl", Value: "true"}}}}
	doc.Config.Nodes[0].Attributes = []cib.AttributeSet{{ID: "na", Pairs: []cib.NVPair{{ID: "na-1", Name: "rack", Value: "a"}}}}
	if _, out := f.apply(&command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: cib.Diff(f.state.Document, doc), Force: true}}); out.Err != nil {
		t.Fatal(out.Err)
	}
	pat := acl.Identity{UID: 1500, GID: 1500, User: "pat"}
	fetch := func() *command.State {
		st := new(command.State)
		if w := f.ask(pat, "GET", api.PathState+"?part=configuration", nil); w.Code != 200 || json.Unmarshal(w.Body.Bytes(), st) != nil || strings.Contains(w.Body.String(), "hunter2") {
			t.Fatalf("%d %s", w.Code, w.Body.String())
		}
		return st
	}
	change := func(edit func(c *cib.Configuration)) (int, string) {
		st := fetch()
		after := st.Document.Clone()
		edit(&after.Config)
		e := &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: cib.Diff(st.Document, after), Based: map[string]uint64{}}}
		for i := range e.Config.Changes {
			e.Config.Based[e.Config.Changes[i].Key()] = st.Objects.Of(e.Config.Changes[i].Key())
		}
		w := f.ask(pat, "POST", api.PathPropose, e)
		return w.Code, w.Body.String()
	}
	if code, text := change(func(c *cib.Configuration) {
		c.Resources[0].Meta = []cib.AttributeSet{{ID: "web-m", Pairs: []cib.NVPair{{ID: "web-m-1", Name: "target-role", Value: "Stopped"}}}}
	}); code != http.StatusOK {
		t.Errorf("stop: %d %s", code, text)
	}
	web := f.state.Document.Config.Resources[0]
	if v, _ := cib.Value(web.Params, "password"); v != "hunter2" {
		t.Errorf("the hidden parameter is %q after the change", v)
	}
	if v, _ := cib.Value(web.Meta, "target-role"); v != "Stopped" {
		t.Errorf("target-role is %q", v)
	}
	for name, edit := range map[string]func(c *cib.Configuration){
		"another option":          func(c *cib.Configuration) { c.Resources[0].Meta[0].Pairs[0].Name = "priority" },
		"the address of a node":   func(c *cib.Configuration) { c.Nodes[0].Links[0].Address = "10.0.0.66" },
		"a parameter":             func(c *cib.Configuration) { cib.SetValue(c, &c.Resources[0].Params, "web-p", "password", "mine") },
		"the resource as such":    func(c *cib.Configuration) { c.Resources = nil },
		"rights for himself":      func(c *cib.Configuration) { c.Roles[0].Permissions[2].XPath = "/cib" },
		"the timing of the nodes": func(c *cib.Configuration) { c.Cluster.Timing.Profile = "fast" },
	} {
		if code, text := change(edit); code != http.StatusForbidden {
			t.Errorf("%s: %d %s, want a refusal", name, code, text)
		}
	}
}
