package server

import (
	"context"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
)

// Backend is the node behind the server. All methods may be called by many goroutines.
type Backend interface {
	// State returns the newest state; linear asks the leader first, so that no acknowledged write is missing.
	State(ctx context.Context, linear bool) (*command.State, error)
	// View is State for a Prompt request. It shows the attribute writes that the node has accepted without the log.
	View(ctx context.Context, c Confirmation) (*command.State, error)
	// Wait returns the state once its index is above after.
	Wait(ctx context.Context, after uint64) (*command.State, error)
	// Propose returns once the entry was applied on this node. For a Prompt request it fails as soon as no leader
	// answers, or returns index 0 for a write that the node has accepted without the log.
	Propose(ctx context.Context, e *command.Entry) (index uint64, out command.Outcome, err error)
	// CIB returns the document as Pacemaker's XML.
	CIB(ctx context.Context, linear bool) ([]byte, error)
	Local() api.Local
	Node() string // its name alone, which costs nothing
	Token(ctx context.Context, r api.TokenRequest, actor string) (api.TokenReply, error)
	// Stop has this node, or with all every member that is online, leave in order. It returns when this node has left.
	Stop(ctx context.Context, actor string, all bool) (api.StopReply, error)
	Recover(ctx context.Context, r api.RecoverRequest, actor string) (api.RecoverReply, error)
	// Run runs an operation by hand and returns when it has ended, or why it was not run.
	Run(ctx context.Context, r api.RunRequest, actor string) (api.RunReply, error)
	// Dump returns the next piece of the data of a resource.
	Dump(ctx context.Context, r api.DumpRequest, actor string) (api.DumpReply, error)
	// Drill has nodes lose links for a time.
	Drill(ctx context.Context, r api.DrillRequest, actor string) (api.DrillReply, error)
	// Alert calls the agents of an alert with a test event.
	Alert(ctx context.Context, r api.AlertRequest) (api.AlertReply, error)
	Figures() api.Figures
	Init(ctx context.Context, r api.InitRequest) error
	Join(ctx context.Context, r api.JoinRequest) error
	Metadata(ctx context.Context, agent string) ([]byte, error)
	Agents(ctx context.Context, class string) ([]string, error)
	// Decisions lists what the node decided, newest first, at most most (0 = all); Input returns one with its document.
	Decisions(ctx context.Context, most int) ([]api.Decision, error)
	// Secrets has all nodes try the references of the configuration.
	Secrets(ctx context.Context) ([]api.SecretCheck, error)
	// TestTieBreaker tries a tie-breaker from all members that are online, and names them. Propose does that too before it sets one.
	TestTieBreaker(ctx context.Context, settings *tiebreak.Settings) ([]string, error)
	// Builds says what the programs of the nodes are made of.
	Builds(ctx context.Context) ([]api.Build, error)
	// Machines says what the nodes know of their machines, with files also their settings.
	Machines(ctx context.Context, files bool) ([]api.Machine, error)
	// Incidents returns those that the nodes have recorded, newest first.
	Incidents(ctx context.Context) ([]api.Incident, error)
	// Audits asks the audit logs of all nodes.
	Audits(ctx context.Context, q audit.Query) ([]audit.Answer, error)
	// AllDecisions lists also what others decided.
	AllDecisions(ctx context.Context, most int) ([]api.Decision, error)
	// Events waits for events behind a cursor and returns them with the cursor to go on from.
	Events(ctx context.Context, after Cursor) ([]EncodedEvent, Cursor, error)
	Input(ctx context.Context, id string) (*api.DecisionInput, error)
	// Clients are those of all nodes. SignOn adds one to them until the returned function is called; it gets the messages to its name,
	// ordered ones from behind index on.
	Clients() []api.Client
	SignOn(c api.Client, index uint64) (<-chan api.Message, func())
	// Send hands messages to the clients of a name; propose brings ordered ones into the log.
	Send(ctx context.Context, o *api.Send, user string, propose func(*command.Message) (uint64, error)) (*api.Delivery, error)
	// Trace shows messages of other nodes until the returned function is called.
	Trace(ctx context.Context, actor string) (<-chan api.Traced, func(), error)
	// Records returns records of this node's audit log as they were written, from a number on; none = there are no more.
	Records(ctx context.Context, from uint64) ([]byte, error)
	// Latencies says how long a packet takes on the links of all nodes that can be asked.
	Latencies(ctx context.Context) []api.LinkState
	// Certify signs a certificate for a client on another machine. It lets in once the cluster has it on its list.
	Certify(r api.CertificateRequest) (pem string, a command.Access, err error)
}
