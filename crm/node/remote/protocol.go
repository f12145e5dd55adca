// Package remote has the two ends of the connection to a remote node, a guest or the container of a bundle. Both are state machines
// without goroutine, clock or I/O, and the daemon and the simulation drive the same code.
//
// Node runs on the remote machine. It has an executor, and no raft and no copy of the state. Relay is the part of a member that holds
// connections: it passes on the actions that the log has for a remote node, and proposes their results.
//
// Nothing that is safe rests on there being one connection. A relay passes on only what is committed, and in the order of the log. The
// remote node takes each action once, numbers its results, and offers them to every relay until one says that they are recorded. So a
// connection can break or move at any moment, and a second one only repeats the first.
package remote

import (
	"cmp"
	"strconv"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// DefaultPort is the TCP port of a remote node, as in Pacemaker, whose configurations and firewall rules name it.
const DefaultPort = 3121

const never = membership.Instant(1<<63 - 1)

// Stream numbers the streams of one process. A stream keeps the order of its messages, and loses none unless it ends.
type Stream uint64

// ToNode is a message of a relay.
type ToNode struct {
	// HeartbeatMS comes first on a stream that is to serve as the connection. It asks for results, and for a message at that interval.
	HeartbeatMS int64 `cbor:"1,keyasint,omitempty"`
	// Actions are whole dispatches, in the order of the log.
	Actions []Action `cbor:"2,keyasint,omitempty"`
	// Recorded is the number of the newest result that the cluster has.
	Recorded int64 `cbor:"3,keyasint,omitempty"`
	// Released says that the connection was stopped, and no other member has taken it over; or that the node may end as it is, in maintenance.
	Released bool `cbor:"4,keyasint,omitempty"`
	// Fenced says that the cluster takes this process for fenced.
	Fenced bool `cbor:"5,keyasint,omitempty"`
	// Forgotten are recurring monitors that the cluster did not know of at the index AsOf. They are to end.
	Forgotten []command.RecurringKey `cbor:"6,keyasint,omitempty"`
	AsOf      uint64                 `cbor:"7,keyasint,omitempty"`
}

// Action is an operation for a remote node.
type Action struct {
	Pending command.Pending `cbor:"1,keyasint"`
	// Own names the parameters that belong to the operation, not to the resource.
	Own []string `cbor:"2,keyasint,omitempty"`
	// Sealed has the stored secrets that its parameters refer to, sealed to the runner of the remote node. The relay's daemon adds them.
	Sealed map[string][]byte `cbor:"3,keyasint,omitempty"`
}

// FromNode is a message of a remote node. An empty one is a heartbeat.
type FromNode struct {
	// Hello comes first on each stream.
	Hello *Hello `cbor:"1,keyasint,omitempty"`
	// Results are in the order of their numbers, and on each stream they begin with the oldest that is not known to be recorded.
	Results []command.Result `cbor:"2,keyasint,omitempty"`
	// Leaving says that the node was asked to stop.
	Leaving bool `cbor:"3,keyasint,omitempty"`
}

// Hello says which process answers.
type Hello struct {
	Incarnation uint64 `cbor:"1,keyasint"`
	Boot        string `cbor:"2,keyasint,omitempty"`
}

// Target says where a remote node is to be found.
type Target struct {
	Node string `cbor:"1,keyasint"`
	// Host is a name or an address. It and Port do not count for a container, which has a socket on the machine of its relay.
	Host      string `cbor:"2,keyasint,omitempty"`
	Port      string `cbor:"3,keyasint,omitempty"`
	Container bool   `cbor:"4,keyasint,omitempty"`
}

// targetOf takes the address of a node from the parameters of its connection.
func targetOf(node string, params map[string]string) Target {
	return Target{Node: node, Host: cmp.Or(params["server"], params["addr"], node), Port: cmp.Or(params["port"], strconv.Itoa(DefaultPort))}
}

// Command is one thing that a relay wants done with a stream. Exactly one of Dial, Send and Close is set.
type Command struct {
	Stream Stream
	Dial   *Target
	Send   *ToNode
	// Close ends the stream after what was sent before.
	Close bool
}

// Query asks another member whether it reaches a remote node, or answers that.
type Query struct {
	Number   uint64 `cbor:"1,keyasint"`
	Target   Target `cbor:"2,keyasint"`
	Answered bool   `cbor:"3,keyasint,omitempty"`
	Reached  bool   `cbor:"4,keyasint,omitempty"`
}
