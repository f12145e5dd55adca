package api

import (
	"time"

	"github.com/quorate/quorate/crm/acl"
)

// Route is one row of the described protocol, version 2: the part for programs that are not the shell. It shows nothing of how
// the cluster stores its state. docs/reference-api.md and docs/openapi.json are made from this table. Unknown fields and
// parameters are refused by name, so that a misspelt one is noticed.
type Route struct {
	Endpoint
	Query []Parameter
	In    any // value of the type of the body; nil = there is none
	Out   any // of the answer; nil = see Media
	Media string
}

// Parameter is a parameter behind the question mark.
type Parameter struct{ Name, Help string }

// Paths of version 2. The others are those of version 1 with another number.
const (
	PathCluster     = "/v2/cluster"
	PathNodes       = "/v2/nodes"
	PathLinks       = "/v2/links"
	PathResources   = "/v2/resources"
	PathTickets     = "/v2/tickets"
	PathFailures    = "/v2/failures"
	PathOperations  = "/v2/operations"
	PathDecisions   = "/v2/decisions"
	PathClients     = "/v2/clients"
	PathMessages    = "/v2/messages"
	PathDefinition  = "/v2/configuration"
	PathNodeOrder   = "/v2/nodes/order"
	PathResourceDo  = "/v2/resources/order"
	PathTicketOrder = "/v2/tickets/order"
	PathVerdict     = "/v2/health"
	PathExplain     = "/v2/explain"
	PathPlan        = "/v2/configuration/plan"
	PathApply       = "/v2/configuration/apply"
	PathResults     = "/v2/operations/results"
	PathEvents2     = "/v2/events"
	PathAccess2     = "/v2/access"
	PathAgents2     = "/v2/agents"
	PathMetadata2   = "/v2/agents/metadata"
	PathToken2      = "/v2/token"
	PathRun2        = "/v2/run"
	PathAlert2      = "/v2/alerts/test"
	// Certificates of clients on other machines.
	PathCertificates = "/v2/certificates"
	PathRevoke       = "/v2/certificates/revoke"
	PathAudit        = "/v2/audit"
	PathTrace        = "/v2/trace"

	PathTieBreaker     = "/v2/tie-breaker"
	PathTieBreakerTest = "/v2/tie-breaker/test"
)

// Routes is version 2 of the protocol.
var Routes = []Route{
	{Endpoint: Endpoint{"GET", PathCluster, acl.StatusRead, "The cluster as a whole."}, Out: Cluster{}},
	{Endpoint: Endpoint{"GET", PathVerdict, acl.StatusRead, "Whether everything runs that should, and the cluster would survive the loss of each node: the verdict of `crm status`, with what to do."},
		Query: []Parameter{{"stale", "1 = by what this node has, without asking the leader"}}, Out: Verdict{}},
	{Endpoint: Endpoint{"GET", PathNodes, acl.StatusRead, "All nodes with their states; the same on each node."}, Out: []Node{}},
	{Endpoint: Endpoint{"GET", PathLinks, acl.StatusRead, "All links from node to node: which of them carry heartbeats."}, Out: []LinkState{}},
	{Endpoint: Endpoint{"GET", PathResources, acl.StatusRead, "Resources with where they are active; groups and clones have theirs in them."}, Out: []Resource{}},
	{Endpoint: Endpoint{"GET", PathTickets, acl.StatusRead, "The tickets that have a state, and for who may read the configuration also those that only a constraint names."}, Out: []Ticket{}},
	{Endpoint: Endpoint{"GET", PathFailures, acl.StatusRead, "Operations that failed and were not cleaned up."}, Out: []Failure{}},
	{Endpoint: Endpoint{"GET", PathOperations, acl.StatusRead, "Operations that are under way."}, Out: []Operation{}},
	{Endpoint: Endpoint{"GET", PathResults, acl.StatusRead, "The results of operations among the newest 2,000 or more events, which the node keeps."}, Out: Results{}},
	{Endpoint: Endpoint{"GET", PathIncidents, acl.StatusRead, "The newest 50 failures of nodes and resources, each with its detection, fencing, operations and outages; the newest first."}, Out: []Incident{}},
	{Endpoint: Endpoint{"POST", PathResourceDo, "", "Start, stop, restart, move or clean up a resource, or have the cluster manage it or leave it alone. It answers when the order is recorded; events tell what comes of it. A restart answers when the resource runs again."},
		In: ResourceOrder{}, Out: OrderReply{}},
	{Endpoint: Endpoint{"POST", PathNodeOrder, "", "Put a node in or out of standby or maintenance, have it fenced, or confirm that it is off."}, In: NodeOrder{}, Out: OrderReply{}},
	{Endpoint: Endpoint{"POST", PathTicketOrder, "", "Grant, revoke or change a ticket."}, In: TicketOrder{}, Out: OrderReply{}},
	{Endpoint: Endpoint{"GET", PathTieBreaker, acl.StatusRead, "The tie-breaker, and which members reach it."}, Out: TieBreaker{}},
	{Endpoint: Endpoint{"POST", PathTieBreaker, acl.ClusterRecover, "Set, replace or remove the tie-breaker. A new one is refused unless it passes the test from each member that is online."}, In: TieBreakerSettings{}, Out: OrderReply{}},
	{Endpoint: Endpoint{"POST", PathTieBreakerTest, acl.ClusterRecover, "Test the tie-breaker from each member that is online. A failure is the error `refused`."}, Out: TieBreakerTest{}},
	{Endpoint: Endpoint{"GET", PathEvents2, acl.ConfigRead, "What happens, as server-sent events, until the client goes. `status:read` is enough for all kinds but `config`."},
		Query: []Parameter{{"after", "id of the last event that was seen: begin behind it"}, {"kind", "only these kinds, with commas between them"}, {"node", "only of this node"}, {"resource", "only of this resource, or of what is in this group or clone"}},
		Out:   Event{}, Media: EventStream},
	{Endpoint: Endpoint{"GET", PathClients, acl.StatusRead, "The clients that follow events or messages, on all nodes."}, Out: []Client{}},
	{Endpoint: Endpoint{"GET", PathMessages, "", "Signs the caller on under a name, until it goes, and streams the messages to that name as events of the kind message. The first event has the kind client, and as its data the caller as /v2/clients lists it: from then on no message is missed."},
		Query: []Parameter{{"name", "of the client; needs client:name for it"}}, Out: Message{}, Media: EventStream},
	{Endpoint: Endpoint{"POST", PathMessages, "", "Sends messages to all clients of a name, on all nodes or one, and answers when each node has said how many took them."}, In: Send{}, Out: Delivery{}},
	{Endpoint: Endpoint{"GET", PathDefinition, acl.ConfigRead, "The configuration."}, Query: []Parameter{{"form", "xml as Pacemaker writes it (default), or toml"}}, Media: XML},
	{Endpoint: Endpoint{"POST", PathPlan, acl.ConfigRead, "What applying a definition would do, as `crm plan` says it. Nothing is changed."}, In: Definition{}, Out: Plan{}},
	{Endpoint: Endpoint{"POST", PathApply, acl.ConfigRead, "Make a definition the whole configuration, as `crm apply` does. The caller also needs the right to each change. It is refused if its plan has errors."},
		In: ApplyRequest{}, Out: ApplyReply{}},
	{Endpoint: Endpoint{"GET", PathExplain, acl.ConfigRead, "Why a resource is where it is, as `crm explain` says it."},
		Query: []Parameter{{"resource", "which one"}, {"node", "why it is, or is not, on this node"}, {"if", "after this change, such as `node alpha lost`; up to 20 times"}}, Out: Explanation{}},
	{Endpoint: Endpoint{"GET", PathDecisions, acl.ConfigRead, "What the node decided while it led, newest first."}, Query: []Parameter{{"most", "at most so many"}}, Out: []Decision{}},
	{Endpoint: Endpoint{"GET", PathAccess2, "", "What the caller may do, or another user."}, Query: []Parameter{{"user", "who; needs acl:read"}, {"verb", "ask about this verb"}, {"object", "and this object"}}, Out: AccessReply{}},
	{Endpoint: Endpoint{"GET", PathAgents2, acl.AgentRead, "The agents of this node."}, Query: []Parameter{{"class", "only of this class, such as ocf"}}, Out: []string{}},
	{Endpoint: Endpoint{"GET", PathMetadata2, acl.AgentRead, "Metadata of an agent."}, Query: []Parameter{{"agent", "such as ocf:heartbeat:IPaddr2"}}, Media: XML},
	{Endpoint: Endpoint{"POST", PathRun2, acl.AgentRun, "Run one operation of a resource by hand, while the cluster leaves the resource alone."}, In: RunRequest{}, Out: RunReply{}},
	{Endpoint: Endpoint{"POST", PathAlert2, acl.AgentRun, "Call the agents of an alert on this node with a test event."}, In: AlertRequest{}, Out: AlertReply{}},
	{Endpoint: Endpoint{"GET", PathAudit, acl.AuditRead, "The audit log of this node, as it was written: a JSON object on each line."}, Query: []Parameter{{"from", "number of the first record"}}, Media: Lines},
	{Endpoint: Endpoint{"GET", PathTrace, acl.ClusterTrace, "Decoded messages that come to this node from the others, without values, as server-sent events. The audit log has who looked."}, Out: Traced{}, Media: EventStream},
	{Endpoint: Endpoint{"GET", PathCertificates, acl.ACLRead, "The certificates with which clients on other machines are let in."}, Out: []Certificate{}},
	{Endpoint: Endpoint{"POST", PathCertificates, acl.ACLWrite, "Issue a certificate to a client on another machine."}, In: CertificateRequest{}, Out: CertificateReply{}},
	{Endpoint: Endpoint{"POST", PathRevoke, acl.ACLWrite, "Revoke certificates. Connections with them end at once."}, In: RevokeRequest{}, Out: ProposeReply{}},
	{Endpoint: Endpoint{"POST", PathToken2, acl.TokenIssue, "Issue a token with which one node can join."}, In: TokenRequest{}, Out: TokenReply{}},
}

// Cluster is the cluster as a whole.
type Cluster struct {
	Name        string `json:"name"`
	ID          string `json:"id"`
	Answers     string `json:"answers"`          // the node that answers
	Leader      string `json:"leader,omitempty"` // the node that decides; "" = there is none
	Quorate     bool   `json:"quorate"`
	Waits       string `json:"waits,omitempty"` // without quorum: what for
	Fencing     bool   `json:"fencing"`         // lost nodes are fenced; without that data may be used twice
	Maintenance bool   `json:"maintenance"`     // the cluster leaves everything as it is
	Level       uint32 `json:"level"`           // feature level
	Index       uint64 `json:"index"`           // of the newest change: events after it are news
	// Parameters are the cluster's options, for who may read the configuration.
	Parameters map[string]string `json:"parameters,omitempty"`
}

// Node is a node of the cluster.
type Node struct {
	Name        string            `json:"name"`
	ID          string            `json:"id,omitempty"` // its number in the configuration
	State       string            `json:"state"`        // in words, as crm status shows it
	Online      bool              `json:"online"`
	Unclean     bool              `json:"unclean,omitempty"` // its state is not known: it waits to be fenced
	Standby     bool              `json:"standby,omitempty"`
	Maintenance bool              `json:"maintenance,omitempty"`
	Attributes  map[string]string `json:"attributes,omitempty"`
	Running     []string          `json:"running,omitempty"` // resources that are active there
	Addresses   []Link            `json:"addresses,omitempty"`

	Kind     string `json:"kind,omitempty"`     // remote, guest or container; missing for a member
	Relay    string `json:"relay,omitempty"`    // the member that holds the connection to such a node
	Launcher string `json:"launcher,omitempty"` // the resource that runs a guest or a container
	Host     string `json:"host,omitempty"`     // the node on which that is active
}

// LinkState is one direction of a link.
type LinkState struct {
	From string `json:"from"`
	To   string `json:"to"`
	Link string `json:"link"`
	Up   bool   `json:"up"` // From hears To on it
	// Latency is how long a packet takes there and back, as From measures it; missing = not known.
	Latency time.Duration `json:"latency,omitempty"`
	Loss    float64       `json:"loss,omitempty"` // share of the packets that are lost, 0 to 1
	State   string        `json:"state"`          // up, degraded (it loses packets or is slow) or dead
}

// Traced is a message between nodes, in words.
type Traced struct {
	Time    time.Time `json:"time"`
	From    string    `json:"from"`
	Kind    string    `json:"kind"` // heartbeat, raft, notice
	Size    int       `json:"size"` // in bytes
	Text    string    `json:"text"`
	Dropped int       `json:"dropped,omitempty"` // so many before it are not shown: there were too many
}

// Resource is a resource, with those in it.
type Resource struct {
	ID        string     `json:"id"`
	Kind      string     `json:"kind"` // primitive, group, clone, bundle
	Agent     string     `json:"agent,omitempty"`
	Role      string     `json:"role,omitempty"` // Stopped, Started, Unpromoted, Promoted
	Nodes     []string   `json:"nodes,omitempty"`
	Managed   bool       `json:"managed"`
	Failed    bool       `json:"failed,omitempty"`
	Degraded  bool       `json:"degraded,omitempty"`
	Blocked   bool       `json:"blocked,omitempty"`
	Removed   bool       `json:"orphaned,omitempty"`
	Pending   string     `json:"pending,omitempty"` // operation that is under way
	Resources []Resource `json:"resources,omitempty"`
}

// Failure is an operation that failed.
type Failure struct {
	Resource  string `json:"resource"`
	Node      string `json:"node"`
	Operation string `json:"operation"`
	RC        int    `json:"rc"` // exit code of the agent
	Reason    string `json:"reason,omitempty"`
	Time      int64  `json:"time,omitempty"`   // seconds since 1970
	Output    string `json:"output,omitempty"` // the end of what the agent wrote, for who may read the configuration
}

// Operation is something that a node was asked to do and has not answered yet.
type Operation struct {
	Node     string    `json:"node"`
	Task     string    `json:"task"` // start, stop, monitor, stonith, ...
	Resource string    `json:"resource,omitempty"`
	Target   string    `json:"target,omitempty"` // node that is fenced
	Decision string    `json:"decision"`         // TERM.TRANSITION, as in decisions
	Since    time.Time `json:"since"`
	Reason   string    `json:"reason,omitempty"`
}

// Results are those of the newest operations.
type Results struct {
	From       uint64  `json:"from"`       // index from which on all are there; 0 = none is kept
	Operations []Event `json:"operations"` // events of the kind operation, oldest first
}

// Client is a program that follows events or messages.
type Client struct {
	Node  string    `json:"node"`
	Name  string    `json:"name,omitempty"` // that it has signed on under; "" = it only watches
	Who   string    `json:"who"`            // the user with the number: joe (uid:1000)
	PID   int32     `json:"pid"`
	Since time.Time `json:"since"`
}

// Message is a message from one client to others.
type Message struct {
	Name  string `json:"name"` // whom it is to
	Node  string `json:"node"` // where it was sent
	User  string `json:"user"` // who sent it: joe (uid:1000)
	Text  string `json:"text"`
	Index uint64 `json:"index,omitempty"` // ordered messages: their place, the same on all nodes
}

// Send sends messages.
type Send struct {
	Name    string   `json:"name"`              // to the clients of this name; the sender needs client:name for it
	Node    string   `json:"node,omitempty"`    // only those on this node; "" = on all
	Texts   []string `json:"texts"`             // at most 1,000, of 1 MiB together; they stay together and in order
	Ordered bool     `json:"ordered,omitempty"` // all clients on all nodes get all ordered messages in one order; slower, and only with quorum
	Wait    int64    `json:"wait,omitempty"`    // how long to wait for answers, in milliseconds; 0 = 5,000
}

// Delivery says what came of messages.
type Delivery struct {
	Index uint64         `json:"index,omitempty"` // of ordered ones
	Nodes []NodeDelivery `json:"nodes"`
}

// NodeDelivery says what came of messages on one node.
type NodeDelivery struct {
	Node    string `json:"node"`
	Clients int    `json:"clients"`           // that got them; 0 = nobody has the name there
	Problem string `json:"problem,omitempty"` // why some did not, or may not have
}

// Certificate lets a client on another machine in.
type Certificate struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"` // of the user whose roles it has
	Issued  time.Time `json:"issued"`
	Expires time.Time `json:"expires"`
	By      string    `json:"by"` // who had it issued
	// Renew is "soon" if it is of the authority before the present one, which the next rotation drops, and "now" if of a dropped one.
	Renew string `json:"renew,omitempty"`
}

// CertificateRequest asks for a certificate of a client on another machine.
type CertificateRequest struct {
	Name    string `json:"name"`              // of the user whose roles it is to have
	Days    int    `json:"days,omitempty"`    // how long it lasts; 0 = 365
	Request string `json:"request,omitempty"` // certificate request (PKCS #10) in PEM, for a key of ECDSA P-256 that stays where it is; "" = a new key comes with the answer
}

// CertificateReply has what the client needs.
type CertificateReply struct {
	Certificate Certificate `json:"certificate"`
	PEM         string      `json:"pem"` // the key if it is new, the certificate, and the cluster's CA; it is shown once
}

// RevokeRequest says which certificates to revoke.
type RevokeRequest struct {
	Of string `json:"of"` // id of one, or a name: all of that name
}

// ResourceOrder tells what to do with a resource.
type ResourceOrder struct {
	Resource string `json:"resource"`
	Order    string `json:"order"`              // start, stop, restart, promote, demote, move, ban, clear (takes back moves and bans), manage, unmanage, maintenance, ready, cleanup, refresh, clearstate (you have seen that it is stopped on the node)
	Node     string `json:"node,omitempty"`     // to move it to, or ban it from; restart, clear, cleanup, refresh and clearstate are for this node only
	Reason   string `json:"reason,omitempty"`   // for the record
	Lifetime int64  `json:"lifetime,omitempty"` // of a move or ban, in seconds; 0 = until it is cleared
	All      bool   `json:"all,omitempty"`      // cleanup and refresh are for all resources; resource is then empty
	Promoted bool   `json:"promoted,omitempty"` // move, ban and clear are for the promoted role alone
}

// NodeOrder tells what to do with a node.
type NodeOrder struct {
	Node   string `json:"node"`
	Order  string `json:"order"`            // standby, online, maintenance, ready, fence, clearstate (you have seen that it is off)
	Reason string `json:"reason,omitempty"` // for the record
}

// TicketOrder tells what to do with a ticket.
type TicketOrder struct {
	Ticket    string `json:"ticket"`
	Order     string `json:"order"`               // grant, revoke, standby, activate, set, delete (forgets all that was said of it)
	Attribute string `json:"attribute,omitempty"` // that set changes
	Value     string `json:"value,omitempty"`     // that set gives it; "" deletes it
}

// ErrorCode is a code of errors with what it means.
type ErrorCode struct {
	Code   string
	Status int // of HTTP
	Help   string
	Next   string // what to do, where the error itself has no hint
}

// ErrorCodes lists all codes.
var ErrorCodes = []ErrorCode{
	{CodeBad, 400, "the request is wrong: the message names the field or parameter", "correct the request; docs/reference-api.md describes it"},
	{CodeDenied, 403, "the caller may not do that", `"crm acl explain" lists what you may do`},
	{CodeNotFound, 404, "there is no such thing", "ask for the list first"},
	{CodeConflict, 409, "somebody changed the same object meanwhile", "fetch it, and make the change again"},
	{CodeState, 409, "it does not fit the present state of the node or cluster", `fix what the message names; "crm cluster status" shows the state`},
	{CodeRefused, 422, "the cluster refused the change, and nothing was changed", "correct what the message names"},
	{CodeBusy, 429, "the caller, or all users together, have too many connections or streams open", "close some"},
	{CodeInternal, 500, "a fault of the daemon", "its log has more; please report it"},
	{CodeNoQuorum, 503, "there is no leader with quorum", `look at "crm cluster status": are enough nodes up and connected?`},
	{CodeUnknown, 504, "no answer in time: the change may still take effect", "look whether it did before you repeat it"},
}
