package daemon

import (
	"context"
	"time"

	"github.com/quorate/quorate/crm/daemon/peer"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/node/controller"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport"
)

// notifyNotice carries the notifications of a node without quorum, and their answers.
type notifyNotice struct {
	Kind   peer.Kind             `cbor:"1,keyasint"`
	Notice controller.PeerNotice `cbor:"2,keyasint"`
}

// relayNotifications connects the node to the other members for them.
func (d *instance) relayNotifications() {
	d.loop.onPeerNotice = func(n node.PeerNotice) {
		if err := d.peers.Notify(n.To, &notifyNotice{peer.KindNotify, n.Notice}); err != nil {
			d.log.Debug("notification for a member", "peer", int(n.To), "error", err)
		}
	}
	peer.Handle(d.peers, transport.MaxClient, func(_ context.Context, from membership.NodeID, m *notifyNotice) {
		d.loop.post(func() { d.loop.n.PeerNotice(d.loop.now(), time.Now(), from, m.Notice) })
	}, peer.KindNotify)
}
