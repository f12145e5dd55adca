package audit

// Severity is that of syslog.
type Severity int

// Severities of events.
const (
	Critical Severity = 2
	Error    Severity = 3
	Warning  Severity = 4
	Notice   Severity = 5
	Info     Severity = 6
)

// Category is the sort of thing that an event tells of, by the names of the Elastic Common Schema.
type Category string

// Categories of events.
const (
	Access        Category = "iam"
	Login         Category = "authentication"
	Configuration Category = "configuration"
	Process       Category = "process"
	Host          Category = "host"
)

// Event is a kind of records. Its number and its name stay for good, so that rules elsewhere can rely on them.
type Event struct {
	ID       int
	Name     string
	Severity Severity
	Category Category
	Help     string
}

// Events has a row for each kind of records. docs/reference-events.md is made from it.
var Events = []Event{
	{1, EventCheckpoint, Info, Host, "a signature over all records before it"},
	{2, EventRecovered, Notice, Host, "a record that a crash had cut off was marked"},
	{3, EventDamaged, Critical, Host, "the end of the log was damaged in a way that no crash explains"},
	{4, EventPruned, Notice, Host, "old records were removed, as `[audit]` has it"},
	{5, EventLost, Critical, Host, "this log, or that of the node named, lacks a record that the cluster knows: it was changed or cut"},
	{6, EventDropped, Error, Host, "so many records could not be written, as the disk was full or hung"},
	{10, "daemon-start", Notice, Process, "`quorated` was started"},
	{11, "daemon-stop", Notice, Process, "`quorated` has ended in order"},
	{12, "stop", Notice, Process, "somebody stopped the cluster on this node"},
	{20, "cluster-made", Notice, Configuration, "a cluster was made on this node"},
	{21, "cluster-joined", Notice, Configuration, "this node has joined a cluster"},
	{22, "node-joined", Notice, Access, "another node was let into the cluster, with which token and from where"},
	{23, "join-refused", Warning, Login, "a node was not let into the cluster"},
	{24, "token-issued", Notice, Access, "somebody made a join token"},
	{25, "recover", Critical, Configuration, "somebody had the cluster continue without a majority"},
	{26, "connection-refused", Warning, Login, "this remote node has refused a connection whose key is not that of a member"},
	{30, "change", Notice, Configuration, "somebody changed something: objects, before and after, and why; or was refused, with the reason"},
	{31, "denied", Warning, Login, "somebody asked for what no role of his allows"},
	{32, "trace-begin", Notice, Access, "somebody looks at the messages between the nodes"},
	{33, "trace-end", Notice, Access, "and has ended that"},
	{34, "change-intent", Info, Configuration, "somebody is about to change something; on the disk before it takes effect"},
	{35, "login", Info, Login, "somebody uses the cluster: one record an hour for each user, login user and address"},
	{40, "agent-run", Info, Process, "an agent was run: operation, program, result"},
	{41, "agent-interrupted", Warning, Process, "a run whose end nobody saw, as the daemon was killed"},
	{42, "agent-metadata", Info, Process, "an agent was asked what it can do"},
	{43, "hand-run", Notice, Process, "somebody ran an operation of a resource by hand"},
	{44, "agent-backup", Notice, Process, "the data of a resource were taken for a backup: who asked, program, size"},
	{45, "drill", Warning, Host, "somebody had this node lose links or its disk for a drill: who, which, for how long"},
	{50, "fence-start", Warning, Host, "a fence agent begins to fence a node; on the disk before it does"},
	{51, "fence-run", Notice, Host, "a fence agent was run: target, operation, result"},
	{52, "fence-end", Warning, Host, "a fencing by this node is in the cluster's history, also one by waiting for a watchdog: target, devices, result"},
	{60, "key-received", Notice, Access, "this node got the key of the cluster's authority"},
	{61, "key-dropped", Notice, Access, "this node deleted that key"},
	{62, "certificate-issued", Info, Access, "this node issued certificates to a member"},
	{63, "certificate-renewed", Info, Access, "this node has new certificates"},
	{65, "authority-made", Notice, Access, "this node made a new authority, which the cluster may choose"},
	{64, "runner-secret-shared", Notice, Access, "a stored secret was sealed to the key of another node, or to the node process for the tie-breaker"},
	{70, "file-changed", Critical, Host, "a program, agent, unit, key or configuration file was changed, and by no upgrade"},
	{71, "files-upgraded", Notice, Host, "such files are as a package or an installation has them now"},
	{72, "anomaly", Error, Host, "a rule has found a series: bad signatures, unknown sources, refusals, fencings, a node or resource that flaps, or dropped records"},
}

// EventOf returns the row of a kind; one that is not known has the number 0.
func EventOf(name string) Event {
	for i := range Events {
		if Events[i].Name == name {
			return Events[i]
		}
	}
	return Event{Name: name, Severity: Notice, Category: Host}
}
