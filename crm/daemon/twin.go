package daemon

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/transport/stream"
)

// checkBoot refuses a machine that shows the identity of a member while that member is heard with another boot id.
func (n *network) checkBoot(h stream.Hello) error {
	l := n.d.loop
	answer := make(chan error, 1)
	if !l.post(func() { answer <- l.n.CheckBoot(l.now(), h.Node, h.Boot) }) {
		return stream.ErrStopped
	}
	select {
	case <-l.quit:
		return stream.ErrStopped
	case err := <-answer:
		switch {
		case errors.Is(err, node.ErrTwin):
			return &stream.RefusedError{Refusal: stream.RefusedTwin, Text: err.Error()}
		case err != nil:
			return &stream.RefusedError{Refusal: stream.RefusedBusy, Text: err.Error()}
		}
		return nil
	}
}

// endIfTwin ends this process for good when a member refuses it as a copy. While it sends from the address of the original,
// the members' packets go to the wrong machine. A process that the cluster has admitted may run resources, and stays.
func (n *network) endIfTwin(err error) {
	var refused *stream.RefusedError
	if !errors.As(err, &refused) || !refused.ByPeer || refused.Refusal != stream.RefusedTwin {
		return
	}
	l := n.d.loop
	l.post(func() {
		if !l.n.Admitted() {
			l.fail(&ConfigError{fmt.Errorf("another machine runs as %s: %w", n.d.name, node.ErrTwin)})
		}
	})
}
