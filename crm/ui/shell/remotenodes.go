package shell

import (
	"context"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/status"
)

// connectionText says in a line what a node is that is no member, and how the cluster reaches it.
func connectionText(n api.Node) string {
	text := "remote node"
	if n.Launcher != "" {
		text = n.Kind + " of " + n.Launcher
	}
	if n.Host != "" {
		text += " on " + n.Host
	}
	if n.Relay == "" {
		return text + ", not connected"
	}
	return text + ", connected by " + n.Relay
}

// overviewTime is how long a command about this node waits for the state of the others.
const overviewTime = 3 * time.Second

// remoteNodes returns the nodes that are no members. It returns none if the state cannot be read: the commands about this node work without it.
func (s *Shell) remoteNodes(ctx context.Context) (list []*model.Node) {
	ctx, cancel := context.WithTimeout(ctx, overviewTime)
	defer cancel()
	v, err := s.cluster().ReadBy(ctx, func(b *editor.Live, ctx context.Context, _ bool) (*editor.Snapshot, error) {
		return b.Overview(ctx, true)
	})
	if err != nil || len(v.Document.Config.RemoteNodes()) == 0 {
		return nil
	}
	c, err := v.Model()
	if err != nil {
		return nil
	}
	for _, n := range c.Nodes {
		if n.IsRemoteKind() {
			list = append(list, n)
		}
	}
	return list
}

// showRemoteNodes prints a table of such nodes, if there are any.
func (s *Shell) showRemoteNodes(list []*model.Node) {
	if len(list) == 0 {
		return
	}
	rows := [][]string{{"NODE", "KIND", "STATE", "CONNECTED BY"}}
	for _, n := range list {
		v := status.ViewNode(n)
		rows = append(rows, []string{v.Name, v.Kind, v.State, orNone(v.Relay)})
	}
	s.printf("\n")
	s.table(rows)
}
