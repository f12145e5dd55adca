package peer

import (
	"fmt"

	"github.com/fxamacker/cbor/v2"
)

// Kind says what a message is. The list is append-only.
type Kind uint8

// Kinds of messages.
const (
	KindClock        Kind = 1   // what the sender's clock shows
	KindAuthority    Kind = 2   // the cluster's CA with its key, for a voter
	KindHave         Kind = 3   // the sender has the CA key on its disk
	KindRenew        Kind = 4   // the sender asks for new certificates for its key
	KindCertificates Kind = 5   // the new certificates
	KindRun          Kind = 6   // the receiver is asked to run a manual operation
	KindRan          Kind = 7   // what came of it
	KindDeferred     Kind = 8   // what the leader does not begin yet
	KindMessage      Kind = 9   // messages for clients
	KindTaken        Kind = 10  // how many clients took them
	KindClients      Kind = 11  // the clients of the sender
	KindRequest      Kind = 12  // a request for something that only the receiver has, or its answer
	KindNext         Kind = 13  // the CA that the cluster will have if it agrees, for a voter
	KindNotify       Kind = 100 // a notification for an instance from a node without quorum, or its answer
	KindRemoteQuery  Kind = 210 // whether the receiver reaches a remote node, or its answer
)

var kindNames = map[Kind]string{
	KindClock: "clock", KindAuthority: "CA key for a voter", KindHave: "has the CA key", KindRenew: "asks for certificates",
	KindCertificates: "certificates", KindRun: "operation by hand", KindRan: "result of an operation by hand",
	KindDeferred: "what the leader does not begin yet", KindMessage: "messages for clients", KindTaken: "messages were taken",
	KindClients: "clients", KindNotify: "notification without quorum", KindRequest: "question or answer about decisions, links",
	KindRemoteQuery: "question or answer about a remote node",
}

// String describes the kind for a trace.
func (k Kind) String() string {
	if text, ok := kindNames[k]; ok {
		return text
	}
	return fmt.Sprintf("notice of kind %d", uint8(k))
}

// KindOf returns the kind of an encoded message; 0 = it has none.
func KindOf(payload []byte) Kind {
	var m struct {
		Kind Kind `cbor:"1,keyasint"`
	}
	_ = cbor.Unmarshal(payload, &m)
	return m.Kind
}
