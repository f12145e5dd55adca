package daemon

import (
	"fmt"

	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
	"github.com/quorate/quorate/transport/stream"
)

// checkHello says why a peer that shows itself as a member cannot take part in the log: another raft id than the cluster has for
// it, or a version that is too old. Such a peer gets no connection, and is told the reason.
func (n *network) checkHello(h stream.Hello) error {
	if want := n.raftOf(h.Node); want != 0 && want != h.RaftID {
		return fmt.Errorf("it takes part in the log under raft id %d, but %s has raft id %d: its state folder is of another time; empty it and let the node join again", h.RaftID, h.Name, want)
	}
	l := n.d.loop
	l.mu.Lock()
	s := l.state
	l.mu.Unlock()
	if runs := max(h.Feature, command.Level1); s.ClusterID != "" && runs < s.Feature {
		return fmt.Errorf("its version knows feature level %d, and the cluster is at %d: install the newer version again", runs, s.Feature)
	}
	if err := checkFIPSPeer(h); err != nil {
		return err
	}
	return n.checkBoot(h)
}

// why gives the newest reason for which there is no connection with a member; "" = none is known. The caller holds mu.
func (n *network) why(id membership.NodeID) string {
	for _, m := range n.layout.members {
		if m.Node != id {
			continue
		}
		for addr, r := range n.refused {
			if r.fresh() && addressOf(m.Links, addr) {
				return r.text
			}
		}
	}
	return ""
}
