// Package peertest makes endpoints of package peer for tests, with a function in the place of the network.
package peertest

import (
	"context"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
)

// New returns an endpoint that hands all that it sends to send.
func New(send func(to membership.NodeID, payload []byte) error) *peer.Endpoint {
	return peer.New(peer.Config{Streams: streams(send), Log: hclog.NewNullLogger(), Spawn: func(f func()) { go f() }})
}

type streams func(to membership.NodeID, payload []byte) error

func (s streams) Send(to membership.NodeID, _ transport.Class, payload []byte) error {
	return s(to, payload)
}

func (s streams) SendWait(_ context.Context, to membership.NodeID, _ transport.Class, payload []byte) error {
	return s(to, payload)
}
