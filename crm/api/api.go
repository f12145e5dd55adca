// Package api is the client protocol: requests, replies and the table that says which verb each endpoint
// needs. The protocol is HTTP/1.1 with JSON or CBOR bodies over the unix socket of a node. Every client,
// the crm shell included, uses it and nothing else.
//
// A request that changes something carries a command.Entry; the node that takes it adds who asked (from the
// kernel), when, and a request number, and answers once the entry was applied on it.
package api

import (
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/store/command"
)

// Media types of bodies.
const (
	JSON = "application/json"
	CBOR = "application/cbor"
	XML  = "application/xml"
	// Lines is JSON, an object on each line.
	Lines = "application/jsonl"
	// EventStream is the form of server-sent events.
	EventStream = "text/event-stream"
)

// Endpoint is one row of the protocol.
type Endpoint struct {
	Method string
	Path   string
	// Verb is what the caller must be allowed to do. For /v1/propose it depends on the entry: see EntryVerbs. What the caller
	// himself may do is told to everybody.
	Verb acl.Verb
	Help string
}

// Paths of the endpoints.
const (
	PathState    = "/v1/state"
	PathCIB      = "/v1/cib"
	PathLocal    = "/v1/local"
	PathPropose  = "/v1/propose"
	PathToken    = "/v1/token"
	PathStop     = "/v1/stop"
	PathRecover  = "/v1/recover"
	PathInit     = "/v1/init"
	PathJoin     = "/v1/join"
	PathMetadata = "/v1/agents/metadata"
	PathAgents   = "/v1/agents"
	PathDecision = "/v1/decisions"
	PathInput    = "/v1/decisions/input"
	PathEvents   = "/v1/events"
	PathRevision = "/v1/revision"
	PathRun      = "/v1/run"
	PathAlert    = "/v1/alerts/test"
	PathAccess   = "/v1/access"
	PathFigures  = "/v1/figures"
	PathAudits   = "/v1/audit"
	PathDump     = "/v1/dump"
	PathBuilds   = "/v1/builds"
	PathMachines = "/v1/machines"
	PathSecrets  = "/v1/secrets/check"
	PathDrill    = "/v1/drill"
)

// Endpoints is the whole protocol. The server refuses to start when one of them has no handler.
var Endpoints = []Endpoint{
	{"GET", PathState, acl.ConfigRead, "the replicated state; ?stale=1 without asking the leader, ?after=INDEX&wait=SECONDS until it is newer; ?part=configuration without the status, with &resource= or &node= just that object; ?part=overview for a short display"},
	{"GET", PathCIB, acl.ConfigRead, "the document as Pacemaker's XML"},
	{"GET", PathLocal, acl.StatusRead, "what this node sees: links, raft, runner"},
	{"POST", PathPropose, "", "propose a log entry; the verb is the entry's"},
	{"POST", PathToken, acl.TokenIssue, "issue a join token"},
	{"POST", PathStop, acl.MemberStop, "leave in order and stop this node; with all=1 all members that are online, from feature level 4 on"},
	{"POST", PathRecover, acl.ClusterRecover, "continue as the only voter; the named nodes are off"},
	{"POST", PathInit, acl.ClusterInit, "make a new cluster with this node"},
	{"POST", PathJoin, acl.ClusterInit, "join a cluster with a token"},
	{"GET", PathMetadata, acl.AgentRead, "metadata of an agent, ?agent=class:provider:type"},
	{"GET", PathAgents, acl.AgentRead, "agents of a class, ?class="},
	{"POST", PathRun, acl.AgentRun, "run one operation of a resource by hand on a node, while the cluster leaves the resource alone"},
	{"POST", PathAlert, acl.AgentRun, "call the agents of an alert on this node with a test event"},
	{"GET", PathFigures, acl.StatusRead, "how long decisions, failovers and operations took on this node, and what waits there"},
	{"POST", PathAudits, acl.AuditRead, "the audit logs of all nodes that can be reached: records, or whether each is whole"},
	{"POST", PathDump, acl.AgentRun, "the data of an active resource, which a program in backup.d writes on its node, piece by piece and encrypted for the readers of backups"},
	{"GET", PathBuilds, acl.ConfigRead, "the version of each node, and the modules that its programs are made of"},
	{"GET", PathMachines, acl.ConfigRead, "what each node knows of its machine: open keys, its last backup and forwarding; ?files=1 with its settings, for root"},
	{"GET", PathSecrets, acl.SecretWrite, "which nodes can resolve the references to secrets that the configuration has; no values"},
	{"POST", PathDrill, acl.FenceRequest, "have nodes lose links for a time, as if cables were pulled out; without a time they are put back"},
	{"GET", PathRevision, acl.ConfigRead, "the configuration as it was after a change, ?index="},
	{"GET", PathDecision, acl.ConfigRead, "decisions of this node as leader, newest first; ?most=NUMBER of them, ?all=1 also those of the members that can be reached"},
	{"GET", PathEvents, acl.ConfigRead, "what happens, as server-sent events; ?after=INDEX (or Last-Event-ID) resumes, ?kind= ?node= ?resource= choose"},
	{"GET", PathAccess, "", "what the caller may do, or with ?user= another one; ?verb= &object= asks about one thing"},
	{"GET", PathInput, acl.ConfigRead, "a decision with the document that it was made from, ?id=TERM.TRANSITION"},
}

// EntryVerbs says which verb a proposed entry needs. A kind without a row cannot be proposed by clients.
var EntryVerbs = func() map[command.Kind]acl.Verb {
	out := map[command.Kind]acl.Verb{}
	for _, k := range command.Kinds {
		if k.Verb != "" {
			out[k.Kind] = k.Verb
		}
	}
	return out
}()

// RemotePort is where nodes serve clients on other machines, where nothing else is said.
const RemotePort = 5406

// MaxBody is the largest request body in bytes: a document of 5,000 resources fits several times.
const MaxBody = 64 << 20

// The longest texts in a request, in bytes.
const (
	MaxName   = 4 << 10  // of a node, resource, attribute, ticket or user
	MaxReason = 16 << 10 // why a change is made
	MaxValue  = 1 << 20  // any other text of a change, such as a parameter or a description
)

// Decision is a decision that a node made as leader.
type Decision struct {
	ID         string    `json:"id"` // TERM.TRANSITION; with an f behind it, the policy failed
	Node       string    `json:"node"`
	Term       uint64    `json:"term"`
	Transition uint64    `json:"transition"`
	Index      uint64    `json:"index"` // of the state that was decided on
	Time       time.Time `json:"time"`
	Quorate    bool      `json:"quorate"`
	Actions    int       `json:"actions"`
	Changes    []string  `json:"changes,omitempty"` // the transition summary, shortened where it is very long
	Error      string    `json:"error,omitempty"`
	Version    string    `json:"version"` // of the program that decided
	Kept       bool      `json:"kept"`    // its input can be fetched
}

// DecisionInput is what a decision was made from. Deciding on it again gives the same decision.
type DecisionInput struct {
	Decision Decision `json:"decision"`
	Document []byte   `json:"document"` // as Pacemaker's XML
}

// ProposeReply answers a proposal.
type ProposeReply struct {
	Index uint64 `json:"index"` // of the applied entry
}

// TokenRequest asks for a join token.
type TokenRequest struct {
	Node     string `json:"node,omitempty"`     // the name that the joiner must have; "" = any
	Lifetime int64  `json:"lifetime,omitempty"` // seconds; 0 = 15 minutes
	Remote   bool   `json:"remote,omitempty"`   // for a remote node or guest, which needs a name
}

// TokenReply carries a new join token. It is shown once; the cluster keeps only a hash.
type TokenReply struct {
	Token   string    `json:"token"`
	ID      string    `json:"id"`
	Expires time.Time `json:"expires"`
}

// InitRequest makes a cluster.
type InitRequest struct {
	Cluster string `json:"cluster"`          // its name
	Node    string `json:"node"`             // name of this node
	Links   []Link `json:"links"`            // addresses of this node
	Config  []byte `json:"config,omitempty"` // initial document as XML
	Witness bool   `json:"witness,omitempty"`
	// Secrets are there before the first service starts. They are for all nodes.
	Secrets []InitSecret `json:"secrets,omitempty"`
}

// InitSecret is a stored secret that a new cluster begins with.
type InitSecret struct {
	Name  string `json:"name"`
	Value []byte `json:"value"`
}

// RecoverRequest has a node go on without a majority.
type RecoverRequest struct {
	Dead []string `json:"dead"` // all voters that are away; the caller vouches that they are off
}

// RecoverReply answers a RecoverRequest.
type RecoverReply struct {
	// Remove: the named nodes must be removed from the cluster, since they could go on with what they have stored.
	Remove bool `json:"remove"`
}

// JoinRequest joins a cluster.
type JoinRequest struct {
	Token   string `json:"token"`
	Node    string `json:"node"`
	Links   []Link `json:"links"`
	Witness bool   `json:"witness,omitempty"`
	// Remote joins as a remote node or guest. That has no links, and waits for the members at Listen; "" = port 3121 of all addresses.
	Remote bool   `json:"remote,omitempty"`
	Listen string `json:"listen,omitempty"`
}

// MaxEdited is the largest edited configuration of a RunRequest in bytes: it travels to another member in one message.
const MaxEdited = 3 << 20

// RunRequest asks for one operation of a resource by hand.
type RunRequest struct {
	Resource  string `json:"resource" cbor:"1,keyasint"`       // a primitive, or one instance of it
	Operation string `json:"operation" cbor:"2,keyasint"`      // start, stop, monitor, ...
	Node      string `json:"node,omitempty" cbor:"3,keyasint"` // where; "" = this node
	// Edited is a configuration that is not committed, as XML: the resource is run as it says. nil = that of the cluster.
	Edited []byte `json:"edited,omitempty" cbor:"4,keyasint,omitempty"`
}

// RunReply is what came of a RunRequest. That the operation failed is no error of the request.
type RunReply struct {
	Node      string        `json:"node" cbor:"1,keyasint"`
	RC        int           `json:"rc" cbor:"2,keyasint"`                  // exit code of the agent
	Status    string        `json:"status" cbor:"3,keyasint"`              // complete, timed out, ...
	Code      string        `json:"code" cbor:"4,keyasint"`                // the exit code in words
	Reason    string        `json:"reason,omitempty" cbor:"5,keyasint"`    // why, one line
	Output    string        `json:"output,omitempty" cbor:"6,keyasint"`    // the end of what the agent wrote
	Truncated bool          `json:"truncated,omitempty" cbor:"7,keyasint"` // it wrote more
	Took      time.Duration `json:"took" cbor:"8,keyasint"`
	// Complete says that the agent ran and ended by itself, so that RC is its own.
	Complete bool `json:"complete" cbor:"9,keyasint"`
}

// DrillRequest has nodes lose links.
type DrillRequest struct {
	Nodes []string      `json:"nodes"`
	Links []string      `json:"links,omitempty"` // none = all
	Time  time.Duration `json:"time,omitempty"`  // after which they come back by themselves; 0 = now
	// Disk has one node find its disk full instead. That cannot be ended early.
	Disk bool `json:"disk,omitempty"`
}

// DrillReply says when that begins.
type DrillReply struct {
	Begins time.Time `json:"begins,omitzero"`
}

// DumpRequest asks for the data of an active resource, or for the next piece of them.
type DumpRequest struct {
	Node     string        `json:"node,omitempty"` // where it runs; "" = this node
	Resource string        `json:"resource"`       // a primitive, or one instance of it
	Program  string        `json:"program"`        // that writes the data, by its name in backup.d
	Most     int64         `json:"most"`           // bytes that it may write
	Time     time.Duration `json:"time"`           // that it may take
	ID       string        `json:"id,omitempty"`   // of the last reply; "" = it begins
}

// DumpReply has a piece of the data, which may be empty.
type DumpReply struct {
	ID    string `json:"id"`
	Data  []byte `json:"data,omitempty"` // encrypted with age
	Ended bool   `json:"ended,omitempty"`
	Bytes int64  `json:"bytes,omitempty"` // at the end: that the program wrote
}

// AlertRequest asks for a test of an alert.
type AlertRequest struct {
	ID string `json:"id"`
}

// AlertReply is what came of it: a run for each recipient.
type AlertReply struct {
	Node string     `json:"node"`
	Runs []AlertRun `json:"runs"`
}

// AlertRun is one run of an alert agent.
type AlertRun struct {
	Recipient string        `json:"recipient,omitempty"`
	RC        int           `json:"rc"`
	Status    string        `json:"status"`
	Reason    string        `json:"reason,omitempty"`
	Output    string        `json:"output,omitempty"`
	Took      time.Duration `json:"took"`
}

// AccessReply says what somebody may do.
type AccessReply struct {
	Who      string        `json:"who"` // with its number: joe (uid:1000)
	User     string        `json:"user,omitempty"`
	Groups   []string      `json:"groups,omitempty"`
	All      bool          `json:"all,omitempty"` // everything, as root may
	Rights   []AccessRight `json:"rights"`
	Elements bool          `json:"elements,omitempty"` // permissions for elements of the configuration count, too, which are not among the rights
	Note     string        `json:"note,omitempty"`     // why there are no rights in spite of roles
	Answer   *AccessAnswer `json:"answer,omitempty"`   // to ?verb=
}

// AccessRight is a right with the rule that gives it.
type AccessRight struct {
	Verb string `json:"verb"`         // or read, write, deny: a permission for elements of the configuration
	On   string `json:"on,omitempty"` // pattern of names; "" = everything; of a permission, which elements
	Rule string `json:"rule"`
}

// AccessAnswer says whether one thing is allowed, and by which rule or why not.
type AccessAnswer struct {
	Verb    string `json:"verb"`
	Object  string `json:"object,omitempty"`
	Allowed bool   `json:"allowed"`
	Rule    string `json:"rule"`
}

// Figures are what a node has counted since its process began, and what waits there now.
type Figures struct {
	Timings []Timing       `json:"timings"`
	Queues  map[string]int `json:"queues"` // how many wait, by queue
}

// Kinds of Timing. The list grows.
const (
	TimingDecision  = "decision"  // of the policy, as leader
	TimingOperation = "operation" // of agents; Agent and Operation say which
	TimingFailover  = "failover"  // of nodes that were lost; Phase says which part
)

// Timing is a histogram of how long something took.
type Timing struct {
	Kind      string `json:"kind"`
	Agent     string `json:"agent,omitempty"`
	Operation string `json:"operation,omitempty"`
	// Phase is detection (from the last sign of life until the cluster knows), fencing (from then until it is confirmed), start (from then
	// until a service is active elsewhere) or total (from the last sign of life until then), the last two for each service.
	Phase   string        `json:"phase,omitempty"`
	Count   uint64        `json:"count"`
	Sum     time.Duration `json:"sum"`
	Buckets []Bucket      `json:"buckets"`
}

// Bucket is how many took at most so long.
type Bucket struct {
	Most  time.Duration `json:"most"`
	Count uint64        `json:"count"`
}

// Link is an address on a named link.
type Link struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// Error is the body of every reply that is not 2xx.
type Error struct {
	Code    string `json:"code"` // stable, such as "conflict", "denied", "no-quorum"
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"` // what to do next
}

// Codes of errors.
const (
	CodeDenied   = "denied"
	CodeConflict = "conflict"
	CodeRefused  = "refused"   // the entry was applied as a refusal: invalid
	CodeNoQuorum = "no-quorum" // no leader, or not known in time
	CodeUnknown  = "unknown"   // the outcome is not known: it may still be applied
	CodeBad      = "bad-request"
	CodeNotFound = "not-found"
	CodeState    = "wrong-state" // such as: this node is in a cluster already
	CodeInternal = "internal"
	CodeBusy     = "busy" // the caller has too many connections
)

// Local is what one node sees of itself and the others.
type Local struct {
	Version   string    `json:"version"`
	Node      string    `json:"node"`
	ClusterID string    `json:"cluster_id,omitempty"`
	Cluster   string    `json:"cluster,omitempty"`
	Started   time.Time `json:"started"`
	RaftID    uint64    `json:"raft_id,omitempty"`
	Term      uint64    `json:"term,omitempty"`
	Leader    string    `json:"leader,omitempty"`
	Role      string    `json:"role,omitempty"`  // leader, voter, learner, remote
	Relay     string    `json:"relay,omitempty"` // on a remote node: the member that answers for it, and whose view the rest is
	Quorate   bool      `json:"quorate"`
	// QuorumSince is when Quorate became what it is; zero = not known.
	QuorumSince time.Time `json:"quorum_since,omitzero"`
	// Starting says that the node has started or joined seconds ago, and has not had quorum yet.
	Starting bool `json:"starting,omitempty"`
	// Waits says what the node waits for without quorum, and what can be done.
	Waits       string   `json:"waits,omitempty"`
	Applied     uint64   `json:"applied,omitempty"`
	Committed   uint64   `json:"committed,omitempty"`
	Idle        bool     `json:"idle"` // leader only: nothing to do and nothing under way
	Alone       bool     `json:"alone,omitempty"`
	Voters      []string `json:"voters,omitempty"`
	Learners    []string `json:"learners,omitempty"`
	Peers       []Peer   `json:"peers,omitempty"`
	Matrix      []Row    `json:"matrix,omitempty"` // who hears whom
	Decision    string   `json:"decision_failure,omitempty"`
	Warnings    []string `json:"warnings,omitempty"`
	PendingRuns int      `json:"pending_runs,omitempty"`
	Health      *Health  `json:"health,omitempty"`

	// Troubles are those of the Warnings that belong into every summary of the cluster, such as a slow disk or a split brain.
	Troubles []string `json:"troubles,omitempty"`

	// Deferred is what the cluster wants and does not begin yet, at most a hundred. The leader knows it at once, the others a moment later.
	Deferred []Deferral `json:"deferred,omitempty"`

	// StatusOnly says that the caller may not read the configuration: states come without parameters, operations and constraints.
	StatusOnly bool `json:"status_only,omitempty"`

	// Lost are the nodes that are not there, as far as this process of the daemon saw them go.
	Lost []Lost `json:"lost,omitempty"`

	// Fencings are those that this node has decided on without quorum and that the state does not have yet, newest first.
	// Of the attempts that failed only the last one is kept.
	Fencings []OwnFencing `json:"fencings,omitempty"`
}

// OwnFencing is a fencing that one of two voters has decided on by itself.
type OwnFencing struct {
	Target string    `json:"target"`
	Action string    `json:"action"` // reboot, off
	By     string    `json:"by"`
	Ended  time.Time `json:"ended,omitzero"` // zero while it is under way
	OK     bool      `json:"ok,omitempty"`
	Detail string    `json:"detail,omitempty"` // what went wrong on the way
}

// StopReply says how a node has left.
type StopReply struct {
	Node string `json:"node,omitempty"`
	// StartFirst are the nodes that have the last votes: the cluster does not come up again without them.
	StartFirst []string `json:"start_first,omitempty"`
	// Unfinished are the members that were to stop with it and are not known to have stopped their services.
	Unfinished []string `json:"unfinished,omitempty"`
}

// SplitBrain begins each of Local.Troubles that says that two parts of the cluster have continued apart.
const SplitBrain = "split brain: "

// Lost is a node that went. One that left in order had stopped its services before.
type Lost struct {
	Node     string    `json:"node"`
	Time     time.Time `json:"time"`  // when the cluster knew
	Index    uint64    `json:"index"` // of the state that says so
	Services []string  `json:"services,omitempty"`
	Promoted []string  `json:"promoted,omitempty"` // those of them that were promoted there
}

// Deferral is something that the cluster wants and does not begin yet.
type Deferral struct {
	Operation string `json:"operation,omitempty"` // such as start, stonith, do_shutdown; "" = the first decision
	Resource  string `json:"resource,omitempty"`
	Node      string `json:"node,omitempty"` // where, or who is to be fenced
	// Reason is for programs: operation, node, no-fencer, fencing-retry, limit, pause, members. The list grows.
	Reason string    `json:"reason"`
	Text   string    `json:"text"`           // the reason in words
	Ends   string    `json:"ends"`           // what ends it
	Until  time.Time `json:"until,omitzero"` // when it ends by itself
}

// Health is what a node in a cluster says of its keys and its disk. What is wrong with them is in Local.Warnings.
type Health struct {
	CertificateEnds  time.Time `json:"certificate_ends"`
	CertificateRenew time.Time `json:"certificate_renew"` // when it is renewed
	Authority        bool      `json:"authority"`         // the node has the CA key: it issues certificates and answers joiners
	DiskFree         uint64    `json:"disk_free"`         // bytes, where the state lies
	DiskSize         uint64    `json:"disk_size"`

	// Goroutines is how many the node process has. A number that only grows is a leak.
	Goroutines int `json:"goroutines,omitempty"`
}

// Peer is another member as this node sees it.
type Peer struct {
	Node      string `json:"node"`
	State     string `json:"state"` // reachable, suspect, cut, lost, left, leaving, unknown
	Cause     string `json:"cause,omitempty"`
	Connected bool   `json:"connected"`
	// ClockAhead is how far its clock is ahead of this node's; nil while it has not told.
	ClockAhead *time.Duration `json:"clock_ahead,omitempty"`
	Links      []PeerLink     `json:"links,omitempty"`
}

// PeerLink is a link to a peer.
type PeerLink struct {
	Link    string        `json:"link"`
	Address string        `json:"address"`
	State   string        `json:"state"` // up, degraded, dead, unknown
	Latency time.Duration `json:"latency"`
	Loss    float64       `json:"loss"` // 0 to 1
	InUse   bool          `json:"in_use,omitempty"`
	MTU     int           `json:"mtu,omitempty"` // of the way there, as the kernel knows it
	// NoTCP is the cause for which the link passes heartbeats and no TCP. Its state is degraded then.
	NoTCP string `json:"no_tcp,omitempty"`
}

// Row is one row of the connectivity matrix: whom a node hears.
type Row struct {
	Node  string   `json:"node"`
	Hears []string `json:"hears"` // node/link
	// NoTCP has the links of another node that pass heartbeats and no TCP, as that node reports them: the cause by node/link.
	NoTCP map[string]string `json:"no_tcp,omitempty"`
}
