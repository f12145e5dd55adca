package client

import (
	"strings"

	"github.com/quorate/quorate/crm/api"
)

// Prompt makes the client one for agents' tools, which must not wait for a leader, and returns it. Where no leader
// answers promptly, reads give the node's own state, the node accepts writes to its own attributes, and other changes
// fail. Call it before the client is used. Daemons of earlier releases answer as they do to any client.
func (c *Client) Prompt() *Client {
	c.prompt = true
	return c
}

// prompted returns a path with what Prompt adds to it.
func (c *Client) prompted(path string) string {
	route, query, _ := strings.Cut(path, "?")
	if !c.prompt || route != api.PathState && route != api.PathCIB && route != api.PathPropose {
		return path
	}
	return route + "?" + strings.TrimPrefix(query+"&prompt=1", "&")
}
