// Command apitest walks the nodes and links of a cluster and then prints what happens, until it is ended: links and nodes that die and
// come back, and what the cluster does with its resources. It needs a role that may see the status, and the environment of crm
// (QUORATE_SOCKET, QUORATE_ROOT) where the daemon is not the installed one.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := session(ctx, client.New(client.Socket(os.Getenv)), os.Stdout); err != nil && !errors.Is(err, context.Canceled) {
		fmt.Fprintln(os.Stderr, "apitest:", err)
		os.Exit(1)
	}
}

func session(ctx context.Context, c *client.Client, out io.Writer) error {
	now, err := c.Cluster(ctx)
	if err != nil {
		return err
	}
	if err := walk(ctx, c, out); err != nil {
		return err
	}
	dead := map[string]bool{}
	// From before the walk on, so that nothing lies between.
	return c.Follow(ctx, client.EventFilter{After: now.Index}, func(e api.Event) error {
		if _, err := fmt.Fprintf(out, "%s: %s\n%s", e.Kind, e.Text, status(e, dead)); err != nil || e.Kind != api.EventReset {
			return err
		}
		return walk(ctx, c, out) // what was missed shows in how things are
	})
}

// status is a line in the words of the Linux-HA heartbeat API, if the event calls for one: a dead node is up once it is heard, and active once
// the cluster counts on it.
func status(e api.Event, dead map[string]bool) string {
	node, word := e.Node, ""
	switch {
	case e.Kind == api.EventNode && e.State == "offline":
		word = "dead"
	case e.Kind == api.EventLink && e.State == "up" && dead[e.Target]:
		node, word = e.Target, "up"
	case e.Kind == api.EventNode && e.State == "online":
		word = "active"
	default:
		return ""
	}
	dead[node] = word == "dead"
	return fmt.Sprintf("status: node %s is %s\n", node, word)
}

func walk(ctx context.Context, c *client.Client, out io.Writer) error {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		fmt.Fprintf(out, "node %s is %s\n", n.Name, n.State)
	}
	links, err := c.Links(ctx)
	if err != nil {
		return err
	}
	for _, l := range links {
		fmt.Fprintf(out, "link %s from %s to %s is %s\n", l.Link, l.From, l.To, map[bool]string{true: "up", false: "dead"}[l.Up])
	}
	return nil
}
