package acl

import (
	"slices"
	"strings"
)

// Verb is something that a request asks to do. The set is closed: see Verbs.
type Verb string

// Verbs of requests.
const (
	StatusRead         Verb = "status:read"    // state of nodes, resources, links; no parameters of resources
	ConfigRead         Verb = "config:read"    // the configuration, with parameters
	ConfigWrite        Verb = "config:write"   // change of the configuration
	ResourceStart      Verb = "resource:start" // by target-role, as the next one
	ResourceStop       Verb = "resource:stop"
	ResourceMove       Verb = "resource:move"
	ResourceManage     Verb = "resource:manage"
	NodeStandby        Verb = "node:standby"
	NodeMaintenance    Verb = "node:maintenance"
	ClusterMaintenance Verb = "cluster:maintenance"
	NodeAttribute      Verb = "node:attribute" // transient node attributes
	HistoryForget      Verb = "history:forget" // cleanup and refresh
	FenceRequest       Verb = "fence:request"  // have a node fenced
	FenceConfirm       Verb = "fence:confirm"  // confirm that a node is down
	TicketWrite        Verb = "ticket:write"
	MemberRemove       Verb = "member:remove"
	MemberStop         Verb = "member:stop" // stop the daemon of this node in order
	TokenIssue         Verb = "token:issue"
	TokenRevoke        Verb = "token:revoke"
	KeyRotate          Verb = "key:rotate"      // have the cluster make new keys
	SecretWrite        Verb = "secret:write"    // store and remove secrets that parameters refer to
	SecretRefer        Verb = "secret:refer"    // have a parameter refer to a secret
	ClusterFeature     Verb = "cluster:feature" // raise the feature level
	ClusterRecover     Verb = "cluster:recover" // go on without a majority
	ClusterInit        Verb = "cluster:init"    // make or join a cluster on a node that has none
	AgentRead          Verb = "agent:read"      // metadata and lists of agents
	AgentConfigure     Verb = "agent:configure" // write resources and alerts that an agent runs for, as root
	AgentRun           Verb = "agent:run"       // run an operation of a resource by hand
	AuditRead          Verb = "audit:read"
	ClusterTrace       Verb = "cluster:trace" // messages between nodes
	ClientName         Verb = "client:name"   // sign on under a name, and send messages to those who have it
	ACLRead            Verb = "acl:read"
	ACLWrite           Verb = "acl:write"
)

// VerbInfo is all that is to be said of a verb.
type VerbInfo struct {
	Verb Verb
	Help string // behind "may not"
	On   string // what a right can be limited to; "" = it is for the whole cluster
	// Roles are the shipped roles that have it, separated by blanks. What no role has is for root.
	Roles string
}

// Verbs lists every verb. One without a row here is refused to everybody.
var Verbs = []VerbInfo{
	{StatusRead, "see the state of nodes, resources and links", "", "monitor reader operator fencer admin security auditor"},
	{ConfigRead, "see the configuration", "", "reader operator admin security auditor"},
	{ConfigWrite, "change the configuration", "resources, and KIND:ID of other objects", "admin"},
	{ResourceStart, "start a resource", "resources", "operator admin"},
	{ResourceStop, "stop a resource", "resources", "operator admin"},
	{ResourceMove, "move a resource", "resources", "operator admin"},
	{ResourceManage, "change whether the cluster manages a resource", "resources", "operator admin"},
	{NodeStandby, "put a node in or out of standby", "node:NAME", "operator admin"},
	{NodeMaintenance, "put a node in or out of maintenance", "node:NAME", "operator admin"},
	{ClusterMaintenance, "put the cluster in or out of maintenance", "", "operator admin"},
	{NodeAttribute, "set transient node attributes", "node:NAME", "admin"},
	{HistoryForget, "forget failures and operation history", "resources", "operator admin"},
	{FenceRequest, "have a node fenced", "node:NAME", "fencer admin"},
	{FenceConfirm, "confirm that a node is down", "node:NAME", "fencer admin"},
	{TicketWrite, "grant, revoke and change tickets", "ticket:ID", "admin"},
	{MemberRemove, "remove a node from the cluster", "node:NAME", "admin"},
	{MemberStop, "stop the cluster on this node", "node:NAME", "admin"},
	{TokenIssue, "issue a join token", "", "security"},
	{TokenRevoke, "revoke a join token", "", "security"},
	{KeyRotate, "have the cluster make new keys and certificates", "", "security"},
	{SecretWrite, "store and remove secrets", "secret:NAME", "admin"},
	{SecretRefer, "have a parameter refer to a secret", "KIND:NAME as behind ref:", "admin"},
	{ClusterFeature, "raise the feature level", "", "admin"},
	{ClusterRecover, "have the cluster continue without a majority", "", "admin"},
	{ClusterInit, "make or join a cluster", "", ""},
	{AgentRead, "read agents' metadata", "", "reader admin auditor"},
	{AgentConfigure, "configure what an agent does", "agents, such as ocf:heartbeat:*, and template:ID, alert:PATH, backup:PROGRAM, container:ENGINE, container-options:ENGINE, mount:PATH", "admin"},
	{AgentRun, "run an agent by hand", "resources", "admin"},
	{AuditRead, "read the audit log", "", "security auditor"},
	{ClusterTrace, "see the messages between nodes", "", "admin"},
	{ClientName, "use the name of a client", "name:NAME, or name:NAME@UNIT for a systemd service alone", ""},
	{ACLRead, "see what others may do", "", "admin security auditor"},
	{ACLWrite, "change who may do what", "", "security"},
}

func infoOf(verb Verb) *VerbInfo {
	if i := slices.IndexFunc(Verbs, func(v VerbInfo) bool { return v.Verb == verb }); i >= 0 {
		return &Verbs[i]
	}
	return nil
}

// RoleHelp says what each shipped role is for.
var RoleHelp = map[string]string{
	"monitor":  "sees what runs where, without parameters",
	"reader":   "sees status and configuration, as members of read-group do",
	"operator": "starts, stops, moves and cleans up resources; standby and maintenance",
	"fencer":   "has nodes fenced, and confirms that they are down",
	"admin":    "everything but roles and tokens; whoever configures agents that run as root is root",
	"security": "roles, join tokens, the audit log; no resources, but who gives roles can give himself any",
	"auditor":  "reads the audit log, the configuration and who may do what; changes nothing",
}

// Help says what a verb is to do; "" = there is none.
func Help(verb Verb) string {
	if v := infoOf(verb); v != nil {
		return v.Help
	}
	return ""
}

// IsVerb reports whether there is such a verb.
func IsVerb(verb Verb) bool { return infoOf(verb) != nil }

// shownFor says what a right of a role lets see besides: who may do something to objects must see them, and who changes the configuration works on it.
func shownFor(verb Verb) []Verb {
	switch verb {
	case ConfigWrite, ResourceStart, ResourceStop, ResourceMove, ResourceManage, NodeStandby, NodeMaintenance, ClusterMaintenance:
		return []Verb{StatusRead, ConfigRead}
	case NodeAttribute, HistoryForget, FenceRequest, FenceConfirm, TicketWrite, MemberRemove, MemberStop, AgentRun:
		return []Verb{StatusRead}
	}
	return nil
}

// Allows reports whether the pattern of a right matches any verb.
func Allows(pattern string) bool {
	return slices.ContainsFunc(Verbs, func(v VerbInfo) bool { return match(pattern, string(v.Verb)) })
}

// shipped appends what a shipped role may do.
func shipped(role, on, to string, list []Grant) []Grant {
	for i := range Verbs {
		v := &Verbs[i]
		if !slices.Contains(strings.Fields(v.Roles), role) {
			continue
		}
		g := Grant{Verb: v.Verb, On: on, Role: role, To: to}
		if v.On == "" {
			if on != "" && v.Verb != StatusRead && v.Verb != ConfigRead {
				continue // a role for some objects says nothing of the whole cluster, but who has it must see what he does
			}
			g.On = ""
		}
		list = append(list, g)
	}
	return list
}
