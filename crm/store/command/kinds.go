package command

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
)

// Feature levels. A cluster runs at the lowest level of its members until all of them can run a higher one; then its
// leader raises it, after a settling time or when an administrator says so, and there is no way back.
//
// During an upgrade nodes of two builds apply one log and must come to the same state, byte for byte. So all that a
// build does to the state in another way than the build before it counts only from its level on: a kind of entries (by its
// row in Kinds), a field (by its tag `level:"2"`; fields of a newer level than the cluster's are cleared before an entry is
// applied, as a build does that does not know them), and a changed rule of Apply (`if n.Feature >= Level2`).
const (
	Level1 uint32 = 1 // the first release
	Level2 uint32 = 2
	Level3 uint32 = 3 // the second release
	Level4 uint32 = 4 // the third release
	Level5 uint32 = 5

	// FeatureLevel is the newest level that this build can run.
	FeatureLevel = Level5
)

// KindInfo is all that is to be said of a kind of entries in one place: a new kind is a constant, a body in Entry, and a
// row here.
type KindInfo struct {
	Kind  Kind
	Level uint32 // the cluster's feature level from which it counts
	Name  string // in audit records, logs and events
	// Verb is what a client must be allowed to do to propose it; "" = it is made by the cluster itself.
	Verb acl.Verb
	// Overtakes says that it tells something which actions rely on, such as a node that went or came: a decision that is
	// being worked out counts for nothing then. See decisions.go in crm/node/controller.
	Overtakes bool

	body  func(e *Entry) bool // whether the entry has what its kind needs; nil = it may be empty
	apply func(n *State, e *Entry, out *Outcome) error
	// needs says which rights a client needs to propose it; nil = Verb on the whole cluster. Of config see State.Authorize.
	needs func(s *State, e *Entry) []acl.Need
	// audit tells what the entry is about, for the audit record: names, never values.
	audit func(e *Entry, data map[string]any)
}

// Kinds has a row for each kind of entries, in order of their numbers.
var Kinds = []KindInfo{
	{Kind: KindBootstrap, Level: Level1, Name: "bootstrap", Overtakes: false,
		body:  func(e *Entry) bool { return e.Bootstrap != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.bootstrap(e.Bootstrap, out) },
		audit: func(e *Entry, data map[string]any) { data["name"] = e.Bootstrap.First.Name }},
	{Kind: KindMemberAdd, Level: Level1, Name: "member-add", Overtakes: true,
		body:  func(e *Entry) bool { return e.MemberAdd != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.members().memberAdd(e.MemberAdd, e.Time, out) },
		audit: func(e *Entry, data map[string]any) { data["name"] = e.MemberAdd.Name }},
	{Kind: KindMemberRemove, Level: Level1, Name: "member-remove", Verb: acl.MemberRemove, Overtakes: true,
		needs: func(_ *State, e *Entry) []acl.Need { return on(acl.MemberRemove, "node:"+e.MemberRemove.Name) },
		body:  func(e *Entry) bool { return e.MemberRemove != nil },
		apply: func(n *State, e *Entry, out *Outcome) error {
			return n.members().memberRemove(e.MemberRemove.Name, out)
		},
		audit: func(e *Entry, data map[string]any) { data["name"] = e.MemberRemove.Name }},
	{Kind: KindTokenAdd, Level: Level1, Name: "token-add",
		body:  func(e *Entry) bool { return e.TokenAdd != nil },
		apply: func(n *State, e *Entry, _ *Outcome) error { return n.members().tokenAdd(*e.TokenAdd, e.Time) },
		audit: func(e *Entry, data map[string]any) { data["token"], data["name"] = e.TokenAdd.ID, e.TokenAdd.Node }},
	{Kind: KindTokenDrop, Level: Level1, Name: "token-drop", Verb: acl.TokenRevoke,
		body:  func(e *Entry) bool { return e.TokenDrop != nil },
		apply: func(n *State, e *Entry, _ *Outcome) error { return n.members().tokenDrop(e.TokenDrop.ID) },
		audit: func(e *Entry, data map[string]any) { data["token"] = e.TokenDrop.ID }},
	{Kind: KindConfig, Level: Level1, Name: "config", Verb: acl.ConfigWrite,
		body:  func(e *Entry) bool { return e.Config != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.config(e, out) },
		audit: auditConfig},
	{Kind: KindNodes, Level: Level1, Name: "nodes", Overtakes: true,
		body: func(e *Entry) bool { return e.Nodes != nil },
		apply: func(n *State, e *Entry, out *Outcome) error {
			reports := n.members().firstReports(e.Nodes.Facts)
			if err := n.members().nodes(e.Nodes.Facts, e.Time, out); err != nil || len(reports) == 0 {
				return err
			}
			return n.attributes(reports, out)
		},
		audit: func(e *Entry, data map[string]any) {
			var names []string
			for _, f := range e.Nodes.Facts {
				names = append(names, f.Name)
			}
			data["names"] = names
		}},
	{Kind: KindDispatch, Level: Level1, Name: "dispatch",
		body:  func(e *Entry) bool { return e.Dispatch != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.orders().dispatch(e.Dispatch, e.Time, out) },
		audit: func(e *Entry, data map[string]any) {
			data["decision"] = fmt.Sprintf("%d.%d", e.Dispatch.Term, e.Dispatch.Transition)
		}},
	{Kind: KindResults, Level: Level1, Name: "results", // overtakes where a fencing is among them: see overtakes in crm/node/controller
		apply: func(n *State, e *Entry, out *Outcome) error { return n.orders().results(e.Results, e.Time, out) },
		audit: func(e *Entry, data map[string]any) { data["results"] = len(e.Results) }},
	{Kind: KindAttributes, Level: Level1, Name: "attributes", Verb: acl.NodeAttribute, needs: attributeNeeds,
		apply: func(n *State, e *Entry, out *Outcome) error {
			if e.Release != "" {
				if err := n.CheckRelease(e.Release); err != nil {
					return err
				}
			}
			n.fencings().askedFencing(e, out)
			return n.attributes(e.Attributes, out)
		},
		audit: func(e *Entry, data map[string]any) {
			var names []string
			for _, a := range audited(e.Attributes, func(a Attribute) bool { return acl.NodeOrders[a.Name] != "" }) {
				names = append(names, a.Node+"/"+a.Name)
			}
			data["names"] = names
		}},
	{Kind: KindForget, Level: Level1, Name: "forget", Verb: acl.HistoryForget,
		needs: func(s *State, e *Entry) []acl.Need {
			if e.Forget.Resource == "" {
				return []acl.Need{{Verb: acl.HistoryForget}}
			}
			return []acl.Need{{Verb: acl.HistoryForget, Object: acl.Within(s.Document, e.Forget.Resource)}}
		},
		body:  func(e *Entry) bool { return e.Forget != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.history().forget(e.Forget, out) },
		audit: func(e *Entry, data map[string]any) { data["resource"], data["name"] = e.Forget.Resource, e.Forget.Node }},
	{Kind: KindConfirmDown, Level: Level1, Name: "confirm-down", Verb: acl.FenceConfirm, Overtakes: true,
		needs: func(_ *State, e *Entry) []acl.Need { return on(acl.FenceConfirm, "node:"+e.ConfirmDown.Node) },
		body:  func(e *Entry) bool { return e.ConfirmDown != nil },
		apply: func(n *State, e *Entry, out *Outcome) error {
			return n.fencings().confirmDown(e.ConfirmDown.Node, e.Actor, e.Time, out)
		},
		audit: func(e *Entry, data map[string]any) { data["name"] = e.ConfirmDown.Node }},
	{Kind: KindTickets, Level: Level1, Name: "tickets", Verb: acl.TicketWrite, Overtakes: true,
		needs: func(_ *State, e *Entry) (out []acl.Need) {
			for _, t := range e.Tickets {
				out = append(out, on(acl.TicketWrite, "ticket:"+t.ID)...)
			}
			return out
		},
		apply: func(n *State, e *Entry, out *Outcome) error { return n.tickets(e, out) },
		audit: func(e *Entry, data map[string]any) {
			var names []string
			for _, t := range e.Tickets {
				names = append(names, t.ID)
			}
			data["names"] = names
		}},
	{Kind: KindFeature, Level: Level1, Name: "feature", Verb: acl.ClusterFeature,
		apply: func(n *State, e *Entry, out *Outcome) error { return n.raiseFeature(e.Feature, out) },
		audit: func(e *Entry, data map[string]any) { data["level"] = e.Feature }},
	{Kind: KindAuditHead, Level: Level1, Name: "audit-head",
		body:  func(e *Entry) bool { return e.AuditHead != nil && e.Origin != "" },
		apply: func(n *State, e *Entry, _ *Outcome) error { return n.auditHead(e) },
		audit: func(e *Entry, data map[string]any) { data["seq"] = e.AuditHead.Seq }},
	{Kind: KindMemberUpdate, Level: Level1, Name: "member-update",
		body:  func(e *Entry) bool { return e.MemberUpdate != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.members().memberUpdate(e.MemberUpdate, out) },
		audit: func(e *Entry, data map[string]any) { data["name"] = e.MemberUpdate.Name }},
	{Kind: KindSecretSet, Level: Level1, Name: "secret-set", Verb: acl.SecretWrite,
		needs: func(_ *State, e *Entry) []acl.Need { return on(acl.SecretWrite, "secret:"+e.SecretSet.Name) },
		body:  func(e *Entry) bool { return e.SecretSet != nil },
		apply: func(n *State, e *Entry, out *Outcome) error {
			return n.secrets().secretSet(*e.SecretSet, e.Actor, e.Time, out)
		},
		audit: func(e *Entry, data map[string]any) { data["secret"] = e.SecretSet.Name }},
	{Kind: KindSecretDrop, Level: Level1, Name: "secret-drop", Verb: acl.SecretWrite,
		needs: func(_ *State, e *Entry) []acl.Need { return on(acl.SecretWrite, "secret:"+e.SecretDrop.Name) },
		body:  func(e *Entry) bool { return e.SecretDrop != nil },
		apply: func(n *State, e *Entry, _ *Outcome) error { return n.secrets().secretDrop(e.SecretDrop.Name) },
		audit: func(e *Entry, data map[string]any) { data["secret"] = e.SecretDrop.Name }},
	{Kind: KindSecretShare, Level: Level2, Name: "secret-share",
		body:  func(e *Entry) bool { return e.SecretShare != nil },
		apply: func(n *State, e *Entry, _ *Outcome) error { return n.secrets().secretShare(e.SecretShare) },
		audit: func(e *Entry, data map[string]any) { data["secret"] = e.SecretShare.Name }},
	{Kind: KindFail, Level: Level2, Name: "fail", Verb: acl.ConfigWrite,
		needs: func(s *State, e *Entry) []acl.Need {
			return []acl.Need{{Verb: acl.ConfigWrite, Object: acl.Within(s.Document, e.Fail.Resource)}}
		},
		body: func(e *Entry) bool { return e.Fail != nil },
		apply: func(n *State, e *Entry, out *Outcome) error {
			return n.history().fail(e.Fail, "Simulated failure", e.Time, out)
		},
		audit: func(e *Entry, data map[string]any) { data["resource"], data["name"] = e.Fail.Resource, e.Fail.Node }},
	{Kind: KindStale, Level: Level2, Name: "secrets-changed",
		body:  func(e *Entry) bool { return e.Stale != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.secrets().stale(e.Stale, out) },
		audit: func(e *Entry, data map[string]any) {
			data["name"] = e.Stale.Node
			var names []string
			for _, r := range e.Stale.Resources {
				names = append(names, "resource "+r.Resource)
			}
			data["objects"] = names
		}},
	{Kind: KindMessage, Level: Level2, Name: "message", Verb: acl.ClientName,
		needs: func(_ *State, e *Entry) []acl.Need {
			var who acl.Identity
			if e.Who != nil {
				who = *e.Who
			}
			return []acl.Need{{Verb: acl.ClientName, Object: who.ClientNamed(e.Message.Name)}}
		},
		body:  func(e *Entry) bool { return e.Message != nil },
		apply: func(*State, *Entry, *Outcome) error { return nil }, // the nodes carry it to their clients
		audit: func(e *Entry, data map[string]any) {
			data["name"], data["messages"] = e.Message.Name, len(e.Message.Texts)
		}},
	{Kind: KindAccessAdd, Level: Level2, Name: "access-add", Verb: acl.ACLWrite,
		body:  func(e *Entry) bool { return e.AccessAdd != nil },
		apply: func(n *State, e *Entry, _ *Outcome) error { return n.accessAdd(*e.AccessAdd, e.Time) },
		audit: func(e *Entry, data map[string]any) {
			data["name"], data["certificate"] = e.AccessAdd.Name, e.AccessAdd.ID
		}},
	{Kind: KindAccessDrop, Level: Level2, Name: "access-drop", Verb: acl.ACLWrite,
		body:  func(e *Entry) bool { return e.AccessDrop != nil },
		apply: func(n *State, e *Entry, _ *Outcome) error { return n.accessDrop(e.AccessDrop.Of) },
		audit: func(e *Entry, data map[string]any) { data["name"] = e.AccessDrop.Of }},
	{Kind: KindKeyRotate, Level: Level2, Name: "key-rotate", Verb: acl.KeyRotate,
		body:  func(e *Entry) bool { return e.KeyRotate != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.keyRotate(e.KeyRotate, e.Time, out) },
		audit: func(e *Entry, data map[string]any) { data["authority"] = e.KeyRotate.Authority }},
	{Kind: KindAuthority, Level: Level2, Name: "authority",
		body:  func(e *Entry) bool { return e.Authority != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.authority(e.Authority, out) },
		audit: func(e *Entry, data map[string]any) { data["rotation"] = e.Authority.Rotation }},
	{Kind: KindAdminEpoch, Level: Level2, Name: "admin-epoch", Verb: acl.ConfigWrite,
		apply: func(n *State, e *Entry, _ *Outcome) error { return n.raiseAdminEpoch(e.AdminEpoch) },
		audit: func(e *Entry, data map[string]any) { data["epoch"] = e.AdminEpoch }},
	{Kind: KindMemberRename, Level: Level2, Name: "member-rename", Verb: acl.MemberRemove, Overtakes: true,
		needs: func(*State, *Entry) []acl.Need { return []acl.Need{{Verb: acl.MemberRemove}, {Verb: acl.ConfigWrite}} },
		body:  func(e *Entry) bool { return e.MemberRename != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.members().memberRename(e.MemberRename, out) },
		audit: func(e *Entry, data map[string]any) { data["name"], data["to"] = e.MemberRename.Name, e.MemberRename.To }},
	{Kind: KindConfirmStopped, Level: Level4, Name: "confirm-stopped", Verb: acl.FenceConfirm, Overtakes: true,
		needs: func(_ *State, e *Entry) []acl.Need { return on(acl.FenceConfirm, "node:"+e.ConfirmStopped.Node) },
		body:  func(e *Entry) bool { return e.ConfirmStopped != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.claims().confirmStopped(e.ConfirmStopped, out) },
		audit: func(e *Entry, data map[string]any) {
			data["resource"], data["name"] = e.ConfirmStopped.Resource, e.ConfirmStopped.Node
		}},
	{Kind: KindRecovery, Level: Level4, Name: "recovery",
		body: func(e *Entry) bool { return e.Recovery != nil },
		apply: func(n *State, e *Entry, _ *Outcome) error {
			n.recovery(*e.Recovery, e.Time)
			return nil
		},
		audit: func(e *Entry, data map[string]any) { data["without"] = e.Recovery.Without }},
	{Kind: KindDivergence, Level: Level4, Name: "divergence",
		body: func(e *Entry) bool { return e.Divergence != nil },
		apply: func(n *State, e *Entry, _ *Outcome) error {
			n.divergence(e.Divergence)
			return nil
		},
		audit: func(e *Entry, data map[string]any) {
			data["raft"], data["diverged"] = e.Divergence.RaftID, e.Divergence.Diverged
		}},
	{Kind: KindFencingCleanup, Level: Level4, Name: "fencing-cleanup", Verb: acl.HistoryForget,
		body: func(e *Entry) bool { return e.FencingCleanup != nil },
		apply: func(n *State, e *Entry, _ *Outcome) error {
			n.fencings().cleanUpFencings(e.FencingCleanup.Node)
			return nil
		},
		audit: func(e *Entry, data map[string]any) { data["name"] = e.FencingCleanup.Node }},
	{Kind: KindTieBreaker, Level: Level5, Name: "tie-breaker", Verb: acl.ClusterRecover,
		needs: func(_ *State, e *Entry) []acl.Need { return tieBreakerNeeds(e.TieBreaker.Settings) },
		body:  func(e *Entry) bool { return e.TieBreaker != nil },
		apply: func(n *State, e *Entry, _ *Outcome) error { return n.setTieBreaker(e.TieBreaker) },
		audit: func(e *Entry, data map[string]any) { data["name"] = e.TieBreaker.Settings.String() }},
	{Kind: KindAgreement, Level: Level5, Name: "agreement",
		body:  func(e *Entry) bool { return e.Agreement != nil },
		apply: func(n *State, e *Entry, _ *Outcome) error { return n.agree(e.Agreement) },
		audit: func(e *Entry, data map[string]any) { data["raft"] = e.Agreement.To.First }},
	{Kind: KindTakeover, Level: Level4, Name: "takeover", Verb: acl.MemberRemove, Overtakes: true,
		needs: func(*State, *Entry) []acl.Need { return []acl.Need{{Verb: acl.MemberRemove}, {Verb: acl.ConfigWrite}} },
		body:  func(e *Entry) bool { return e.Takeover != nil },
		apply: func(n *State, e *Entry, out *Outcome) error { return n.takeoverStep(e.Takeover, e.Time, out) },
		audit: func(e *Entry, data map[string]any) {
			data["phase"], data["probe"] = string(e.Takeover.Phase), e.Takeover.Probe
		}},
	{Kind: KindConnections, Level: Level4, Name: "connections", Overtakes: true,
		apply: func(n *State, e *Entry, out *Outcome) error {
			n.remotes().connectionReports(e, out)
			return nil
		},
		audit: func(e *Entry, data map[string]any) { data["reports"] = len(e.Connections) }},
}

var kindIndex = func() (index [256]uint8) {
	for i := range Kinds {
		index[Kinds[i].Kind] = uint8(i + 1)
	}
	return index
}()

// kindOf returns the row of a kind; nil = this build does not know it.
func kindOf(k Kind) *KindInfo {
	if i := kindIndex[k]; i > 0 {
		return &Kinds[i-1]
	}
	return nil
}

// Info returns the row of a kind; of an unknown one, a row that only names its number and may be proposed by nobody.
func (k Kind) Info() KindInfo {
	if row := kindOf(k); row != nil {
		return *row
	}
	return KindInfo{Kind: k, Name: k.String()}
}

// String returns the name of the kind.
func (k Kind) String() string {
	if row := kindOf(k); row != nil {
		return row.Name
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// maxAudited bounds the objects that the audit record of an entry names.
const maxAudited = 50

// Audit adds what the entry is about to the data of its audit record.
func (e *Entry) Audit(data map[string]any) {
	data["kind"], data["entry"] = int(e.Kind), e.Kind.String()
	if row := kindOf(e.Kind); row != nil && (row.body == nil || row.body(e)) {
		row.audit(e, data)
	}
}

// Audited chooses the changes that an audit record shows. Those of access rules come first, so that many others cannot hide them.
func Audited(changes []cib.Change) []cib.Change {
	return audited(changes, func(c cib.Change) bool { return isAccess(c.Kind) })
}

// audited returns at most maxAudited elements, the weighty ones first.
func audited[T any](list []T, weighty func(T) bool) (out []T) {
	for _, first := range [...]bool{true, false} {
		for _, x := range list {
			if weighty(x) == first && len(out) < maxAudited {
				out = append(out, x)
			}
		}
	}
	return out
}

func auditConfig(e *Entry, data map[string]any) {
	var keys []string
	for _, c := range Audited(e.Config.Changes) {
		keys = append(keys, c.Key())
	}
	data["objects"], data["changes"], data["message"] = keys, len(e.Config.Changes), e.Config.Message
	var secrets []string
	for i := range e.Config.Secrets[:min(len(e.Config.Secrets), maxAudited)] {
		secrets = append(secrets, e.Config.Secrets[i].Name)
	}
	if len(secrets) > 0 {
		data["secrets"] = secrets
	}
}

// LevelError refuses an entry that the cluster cannot take before all its nodes know it.
type LevelError struct {
	What         string
	Needs, Level uint32
}

// Error implements error.
func (e *LevelError) Error() string {
	return fmt.Sprintf("%s needs feature level %d, and the cluster is at %d: it is raised when all nodes run a version that knows it (crm cluster upgrade status)", e.What, e.Needs, e.Level)
}

// CheckLevel returns a *LevelError for an entry that has a kind or a field of a newer level than the cluster's. Apply would
// refuse the one and pass over the other, so who proposes asks first.
func (s *State) CheckLevel(e *Entry) error {
	if s.ClusterID == "" {
		return nil
	}
	if k := kindOf(e.Kind); k != nil && k.Level > s.Feature {
		return &LevelError{What: "an entry of kind " + k.Name, Needs: k.Level, Level: s.Feature}
	}
	if s.Feature >= FeatureLevel {
		return nil // no field is newer, and to list them is a tenth of what a command of the shell costs
	}
	if field, level := entryFields().newest(e); level > s.Feature {
		return &LevelError{What: field, Needs: level, Level: s.Feature}
	}
	if e.Config != nil && s.Feature < Level2 {
		return s.checkReferenceKinds(e.Config.Changes)
	}
	return nil
}

// level1References are the kinds of references to secrets that the first release resolves.
var level1References = []string{"file", "credential", "env", "exec", "store"}

// checkReferenceKinds refuses references that a node of the first release cannot resolve: its probe would fail, then its
// stop, and it would be fenced. Those that are configured already pass, so that their resources can still be edited.
func (s *State) checkReferenceKinds(changes []cib.Change) error {
	var changed cib.Configuration
	for i := range changes {
		switch o := changes[i].Object; {
		case o == nil:
		case o.Resource != nil && whole(o.Resource):
			changed.Resources = append(changed.Resources, o.Resource)
		case o.Alert != nil:
			changed.Alerts = append(changed.Alerts, *o.Alert)
		}
	}
	for _, ref := range cib.SecretReferences(&changed) {
		kind, _, ok := cib.ParseReference(ref)
		if ok && !slices.Contains(level1References, kind) && !slices.Contains(cib.SecretReferences(&s.Document.Config), ref) {
			return &LevelError{What: ref, Needs: Level2, Level: s.Feature}
		}
	}
	return nil
}

// whole reports whether no member below a resource is nil. A client may send one; Apply refuses it later.
func whole(r *cib.Resource) bool {
	return r != nil && !slices.ContainsFunc(r.Members, func(m *cib.Resource) bool { return !whole(m) })
}
