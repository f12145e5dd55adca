package command

import (
	"errors"
	"fmt"
	"slices"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
)

// Kind says what an entry does. The numbers are written to disk: append only.
type Kind uint8

// Kinds of entries. What there is to say of each stands in Kinds.
const (
	KindBootstrap    Kind = 1 // first entry of a cluster
	KindMemberAdd    Kind = 2
	KindMemberRemove Kind = 3
	KindTokenAdd     Kind = 4
	KindTokenDrop    Kind = 5
	KindConfig       Kind = 6 // change of the configuration
	KindNodes        Kind = 7 // membership facts about nodes
	KindDispatch     Kind = 8 // actions of a transition
	KindResults      Kind = 9
	KindAttributes   Kind = 10 // transient node attributes
	KindForget       Kind = 11 // operation history and fail counts of a resource
	KindConfirmDown  Kind = 12 // an administrator vouches that a node is down
	KindTickets      Kind = 13
	KindFeature      Kind = 14
	KindAuditHead    Kind = 15
	KindMemberUpdate Kind = 16 // key, feature level of a member
	KindSecretSet    Kind = 30
	KindSecretDrop   Kind = 31
	KindSecretShare  Kind = 32 // a secret for members that do not have it yet
	KindFail         Kind = 33 // a resource is to count as failed
	KindStale        Kind = 34 // secrets that are kept elsewhere are others now
	KindMessage      Kind = 40 // messages from client to client, in order
	KindAccessAdd    Kind = 41 // a certificate of a client on another machine
	KindAccessDrop   Kind = 42
	KindKeyRotate    Kind = 50 // new keys and certificates are wanted
	KindAuthority    Kind = 51 // the cluster has a new certificate authority
	KindAdminEpoch   Kind = 70
	KindMemberRename Kind = 80

	KindConfirmStopped Kind = 81 // an administrator confirms that a resource does not run on a node
	KindRecovery       Kind = 82 // a node has made itself the only voter
	KindDivergence     Kind = 83 // a member has another history
	KindFencingCleanup Kind = 84 // an administrator has seen the fencings that are over

	KindTieBreaker Kind = 120 // sets or removes the tie-breaker
	KindAgreement  Kind = 130 // which of two voters goes first

	KindTakeover Kind = 190 // a step of a move from or to Pacemaker

	KindConnections Kind = 210 // what a member says of its connections to remote nodes
)

// Entry is one log entry. Exactly the body of its kind is set.
type Entry struct {
	Kind Kind `cbor:"1,keyasint"`
	// Request names the request that the entry came from, so that the node that took it can answer.
	Request uint64 `cbor:"2,keyasint,omitempty"`
	// Origin is the node that proposed the entry, Actor on whose behalf ("uid:0", "cluster").
	Origin string `cbor:"3,keyasint,omitempty"`
	Actor  string `cbor:"4,keyasint,omitempty"`
	Time   int64  `cbor:"5,keyasint"` // milliseconds since 1970, by the proposer's clock
	// Who is the client that the entry came from, as the kernel of the node named it that took the request; nil = the cluster itself.
	Who *acl.Identity `cbor:"6,keyasint,omitempty" level:"2"`
	// Guard refuses the entry unless the state is as its proposer saw it. Only nodes set it; nil = it is unconditional.
	Guard *WriteGuard `cbor:"110,keyasint,omitempty" level:"4"`

	Bootstrap    *Bootstrap        `cbor:"10,keyasint,omitempty"`
	MemberAdd    *MemberAdd        `cbor:"11,keyasint,omitempty"`
	MemberRemove *MemberRemove     `cbor:"12,keyasint,omitempty"`
	TokenAdd     *Token            `cbor:"13,keyasint,omitempty"`
	TokenDrop    *TokenDrop        `cbor:"14,keyasint,omitempty"`
	Config       *Config           `cbor:"15,keyasint,omitempty"`
	Nodes        *Nodes            `cbor:"16,keyasint,omitempty"`
	Dispatch     *Dispatch         `cbor:"17,keyasint,omitempty"`
	Results      []Result          `cbor:"18,keyasint,omitempty"`
	Attributes   []Attribute       `cbor:"19,keyasint,omitempty"`
	Forget       *Forget           `cbor:"20,keyasint,omitempty"`
	ConfirmDown  *ConfirmDown      `cbor:"21,keyasint,omitempty"`
	Tickets      []cib.TicketState `cbor:"22,keyasint,omitempty"`
	Feature      uint32            `cbor:"23,keyasint,omitempty"`
	AuditHead    *AuditHead        `cbor:"24,keyasint,omitempty"`
	MemberUpdate *MemberUpdate     `cbor:"25,keyasint,omitempty"`
	SecretSet    *Secret           `cbor:"40,keyasint,omitempty"`
	SecretDrop   *SecretDrop       `cbor:"41,keyasint,omitempty"`
	SecretShare  *SecretShare      `cbor:"42,keyasint,omitempty" level:"2"`
	Fail         *Fail             `cbor:"43,keyasint,omitempty" level:"2"`
	Stale        *Stale            `cbor:"44,keyasint,omitempty" level:"2"`
	Message      *Message          `cbor:"50,keyasint,omitempty" level:"2"`
	AccessAdd    *Access           `cbor:"51,keyasint,omitempty" level:"2"`
	AccessDrop   *AccessDrop       `cbor:"52,keyasint,omitempty" level:"2"`
	KeyRotate    *KeyRotate        `cbor:"60,keyasint,omitempty" level:"2"`
	Authority    *Authority        `cbor:"61,keyasint,omitempty" level:"2"`
	AdminEpoch   int64             `cbor:"80,keyasint,omitempty" level:"2"`
	Recovery     *Recovery         `cbor:"81,keyasint,omitempty" level:"4"`
	Divergence   *Divergence       `cbor:"82,keyasint,omitempty" level:"4"`
	MemberRename *MemberRename     `cbor:"90,keyasint,omitempty" level:"2"`
	TicketUpdate *TicketUpdate     `cbor:"111,keyasint,omitempty" level:"4"` // goes with Tickets
	// Release goes with Attributes. It has the entry refused unless that member may be taken down: see State.CheckRelease.
	Release string `cbor:"112,keyasint,omitempty" level:"5"`

	ConfirmStopped *ConfirmStopped `cbor:"70,keyasint,omitempty" level:"4"`
	FencingCleanup *FencingCleanup `cbor:"71,keyasint,omitempty" level:"4"`

	TieBreaker *TieBreakerChange `cbor:"120,keyasint,omitempty" level:"5"`
	Agreement  *AgreementChange  `cbor:"130,keyasint,omitempty" level:"5"`

	Takeover *TakeoverStep `cbor:"190,keyasint,omitempty" level:"4"`

	Connections []ConnectionReport `cbor:"210,keyasint,omitempty" level:"4"`
}

// Bootstrap makes the cluster: its identity, its CA and its first member.
type Bootstrap struct {
	ClusterID string        `cbor:"1,keyasint"`
	Name      string        `cbor:"2,keyasint"`
	CA        []byte        `cbor:"3,keyasint"`
	First     MemberAdd     `cbor:"4,keyasint"`
	Config    *cib.Document `cbor:"5,keyasint,omitempty"` // initial configuration; nil = empty
}

// MemberAdd adds a node. Apply gives it its node id and raft id.
type MemberAdd struct {
	Name    string         `cbor:"1,keyasint"`
	Key     []byte         `cbor:"2,keyasint"`
	Links   []cib.NodeLink `cbor:"3,keyasint"`
	Witness bool           `cbor:"4,keyasint,omitempty"`
	Token   string         `cbor:"5,keyasint,omitempty"` // token that it used; dropped by this entry
	Feature uint32         `cbor:"6,keyasint"`
	// Rejoin replaces a live member of the same name and key that lost its disk: it gets a new raft id.
	Rejoin bool `cbor:"7,keyasint,omitempty"`
	// Remote adds a remote node or guest, which is no member and has no links.
	Remote bool `cbor:"210,keyasint,omitempty" level:"4"`
}

// MemberRemove removes a node from the cluster for good.
type MemberRemove struct {
	Name string `cbor:"1,keyasint"`
}

// MemberUpdate changes facts about a member.
type MemberUpdate struct {
	Name    string `cbor:"1,keyasint"`
	Key     []byte `cbor:"2,keyasint,omitempty"`
	Feature uint32 `cbor:"3,keyasint,omitempty"`
	Seal    []byte `cbor:"20,keyasint,omitempty"` // see Member.Seal
	// Last are the newest records of its audit log from before it was fenced.
	Last []string `cbor:"21,keyasint,omitempty" level:"2"`
	// Renewal says which certificates the member has now.
	Renewal Renewal `cbor:"60,keyasint,omitzero" level:"5"`
}

// TokenDrop revokes a token.
type TokenDrop struct {
	ID string `cbor:"1,keyasint"`
}

// Config changes objects of the configuration.
type Config struct {
	Changes []cib.Change `cbor:"1,keyasint"`
	// Based maps the key of each object that the change touches or relies on to the revision that the author
	// saw. A newer one refuses the entry with a conflict that names the object.
	Based   map[string]uint64 `cbor:"2,keyasint,omitempty"`
	Message string            `cbor:"3,keyasint,omitempty"`
	// Force applies the change without looking at Based.
	Force bool `cbor:"4,keyasint,omitempty"`
	// Secrets are passwords and keys that were typed into parameters; the changed objects refer to them.
	Secrets []Secret `cbor:"5,keyasint,omitempty" level:"2"`
}

// Nodes are facts of the membership layer, proposed by the leader.
type Nodes struct {
	Facts []NodeFact `cbor:"1,keyasint"`
}

// NodeFact is what became of a node.
type NodeFact struct {
	Name        string    `cbor:"1,keyasint"`
	Change      NodeEvent `cbor:"2,keyasint"`
	Incarnation uint64    `cbor:"3,keyasint,omitempty"`
	Boot        string    `cbor:"4,keyasint,omitempty"`
}

// NodeEvent is what happened to a node. The numbers are written to disk: append only.
type NodeEvent uint8

// Events of nodes.
const (
	NodeJoined  NodeEvent = 1 // its process is there and takes part
	NodeLost    NodeEvent = 2 // it was called dead without having said goodbye
	NodeLeft    NodeEvent = 3 // it stopped in order
	NodeLeaving NodeEvent = 4 // it asked to stop: move everything away
)

// Dispatch hands out actions of one transition. It counts only in the term of the leader that decided.
type Dispatch struct {
	Term       uint64    `cbor:"1,keyasint"`
	Transition uint64    `cbor:"2,keyasint"`
	BaseIndex  uint64    `cbor:"3,keyasint"` // index of the state that was decided on
	Actions    []Pending `cbor:"4,keyasint"`
	// Internal are actions that no node carries out: applying the entry does them.
	Internal []InternalAction `cbor:"5,keyasint,omitempty"`
	// Notifications are to follow the actions. Withdrawn are notify operations of recorded ones that nobody needs any more.
	Notifications []Notification `cbor:"100,keyasint,omitempty" level:"4"`
	Withdrawn     []Pending      `cbor:"101,keyasint,omitempty" level:"4"`
	// Zone is the offset from UTC, in seconds, of the zone in which the leader evaluates rules.
	Zone int `cbor:"240,keyasint,omitempty" level:"5"`
}

// InternalAction is an action that changes the state only: clearing fail counts, deleting history.
type InternalAction struct {
	Task     string `cbor:"1,keyasint"` // clear_failcount, lrm_delete, delete, TaskAssumeStopped
	Resource string `cbor:"2,keyasint"`
	Node     string `cbor:"3,keyasint"`
	// The agent is named for TaskAssumeStopped.
	Class    string `cbor:"210,keyasint,omitempty" level:"4"`
	Provider string `cbor:"211,keyasint,omitempty" level:"4"`
	Type     string `cbor:"212,keyasint,omitempty" level:"4"`
}

// Attribute sets (or with Delete removes) a transient attribute of a node. A value "value++" or "value+=N" adds to
// the number that is there. While the attribute has a dampening, the change waits and comes to the document with
// those that follow it in that time, of any node.
type Attribute struct {
	Node   string `cbor:"1,keyasint,omitempty"`
	Name   string `cbor:"2,keyasint,omitempty"`
	Value  string `cbor:"3,keyasint,omitempty"`
	Delete bool   `cbor:"4,keyasint,omitempty"`

	// DelayMS is the dampening in milliseconds that a new attribute gets; with SetDelay an old one gets it too, and
	// what waits is written. With KeepValue nothing else is changed.
	DelayMS   int64 `cbor:"5,keyasint,omitempty"`
	SetDelay  bool  `cbor:"6,keyasint,omitempty"`
	KeepValue bool  `cbor:"7,keyasint,omitempty"`
	// Private makes a new attribute one that is never written to the document, so that no decision sees it.
	Private bool `cbor:"8,keyasint,omitempty"`
	// Write writes what waits under Name ("" = all) to the document, and nothing else.
	Write bool `cbor:"9,keyasint,omitempty"`
}

// Forget deletes the operation history (so that resources are probed again) and fail counts.
type Forget struct {
	Resource string `cbor:"1,keyasint,omitempty"` // history name; "" = all
	Node     string `cbor:"2,keyasint,omitempty"` // "" = all
	// OnlyFailed forgets only resources with failures or fail counts ("cleanup" against "refresh").
	OnlyFailed bool `cbor:"3,keyasint,omitempty"`
	// Operation and IntervalMS restrict the fail counts that are cleared; "" = all.
	Operation  string `cbor:"4,keyasint,omitempty"`
	IntervalMS int64  `cbor:"5,keyasint,omitempty"`
}

// Message carries messages of a client to the clients of a name, in the same order on all nodes. It changes nothing of the state.
type Message struct {
	Name   string   `cbor:"1,keyasint"`
	Node   string   `cbor:"2,keyasint,omitempty"` // "" = on all nodes
	User   string   `cbor:"3,keyasint,omitempty"` // who sends them, with its number
	Texts  []string `cbor:"4,keyasint"`
	Number uint64   `cbor:"5,keyasint"` // given by the node that took them, for the answers of the others
}

// Applied is an entry that was applied, with its index.
type Applied struct {
	Index uint64
	Entry *Entry
}

// Fail has an active resource count as failed on a node, as if a monitor had said so.
type Fail struct {
	Resource string `cbor:"1,keyasint"` // history name
	Node     string `cbor:"2,keyasint"`
}

// ConfirmDown records that an administrator has made sure that the node is down.
type ConfirmDown struct {
	Node string `cbor:"1,keyasint"`
}

const entryVersion = 1

var (
	encMode = mustEnc()
	decMode = mustDec()
)

func mustEnc() cbor.EncMode {
	m, err := cbor.CoreDetEncOptions().EncMode()
	if err != nil {
		panic(err)
	}
	return m
}

func mustDec() cbor.DecMode {
	m, err := cbor.DecOptions{
		DupMapKey:        cbor.DupMapKeyEnforcedAPF,
		MaxNestedLevels:  64,
		MaxArrayElements: 4 << 20,
		MaxMapPairs:      1 << 20,
		IndefLength:      cbor.IndefLengthForbidden,
	}.DecMode()
	if err != nil {
		panic(err)
	}
	return m
}

// Encode returns the wire form of an entry.
func (e *Entry) Encode() ([]byte, error) {
	data, err := encoded(e)
	if err != nil {
		return nil, fmt.Errorf("encode log entry of kind %d: %w", e.Kind, err)
	}
	return data, nil
}

// encoded is the format version followed by a value.
func encoded(v any) ([]byte, error) {
	data, err := encMode.Marshal(v)
	if err != nil {
		return nil, err
	}
	return append([]byte{entryVersion}, data...), nil
}

// Decode reads the wire form of an entry.
func Decode(data []byte) (*Entry, error) {
	if len(data) == 0 {
		return nil, errors.New("decode log entry: empty")
	}
	if data[0] != entryVersion {
		return nil, fmt.Errorf("decode log entry: format version %d, this build knows %d", data[0], entryVersion)
	}
	e, err := decode[Entry](data[1:], readEntryForm)
	if err != nil {
		return nil, fmt.Errorf("decode log entry: %w", err)
	}
	return e, nil
}

// Encode returns the state as a snapshot. Equal states give equal bytes.
func (s *State) Encode() ([]byte, error) {
	data, err := encoded(s)
	if err != nil {
		return nil, fmt.Errorf("encode cluster state: %w", err)
	}
	return data, nil
}

// DecodeState reads a snapshot.
func DecodeState(data []byte) (*State, error) {
	s, err := DecodeShown(data)
	if err == nil && s.Feature > FeatureLevel {
		return nil, fmt.Errorf("decode cluster state: the cluster is at feature level %d, and this build knows only %d: install the newer version again", s.Feature, FeatureLevel)
	}
	return s, err
}

// DecodeShown reads a state as a client gets it. That may be of a newer feature level: a client applies no entries, and passes over what it does not know.
func DecodeShown(data []byte) (*State, error) {
	if len(data) == 0 || data[0] != entryVersion {
		return nil, errors.New("decode cluster state: not a snapshot of format version 1")
	}
	s, err := decode[State](data[1:], readStateForm)
	if err != nil {
		return nil, fmt.Errorf("decode cluster state: %w", err)
	}
	if s.Document == nil {
		return nil, errors.New("decode cluster state: no document in it")
	}
	if slices.Contains(s.Claims, nil) {
		return nil, errors.New("decode cluster state: a claim is empty")
	}
	if slices.Contains(s.Remotes, nil) {
		return nil, errors.New("decode cluster state: a remote node is empty")
	}
	if slices.Contains(s.Changes, nil) {
		return nil, errors.New("decode cluster state: a change record is empty")
	}
	return s, nil
}
