package cib

import "slices"

// Purposes of links.
const (
	LinkCluster   = "cluster"   // heartbeats and the log; the same as none
	LinkHeartbeat = "heartbeat" // heartbeats; the log only while it has no better way, as a node that is heard and cannot be written to would be fenced
	LinkAPI       = "api"       // clients on other machines, and nothing between nodes
	LinkFencing   = "fencing"   // the way to fence devices; nothing listens on it
)

// maxLinkPriority bounds the priority of a link in both directions.
const maxLinkPriority = 1000

// Link returns the settings of a link; one that is not described has the defaults.
func (c *ClusterSettings) Link(name string) LinkSettings {
	if at := slices.IndexFunc(c.Links, func(l LinkSettings) bool { return l.Name == name }); at >= 0 {
		return c.Links[at]
	}
	return LinkSettings{Name: name}
}

// Joins reports whether nodes talk to each other on the link.
func (l LinkSettings) Joins() bool {
	return !l.Disabled && l.Purpose != LinkAPI && l.Purpose != LinkFencing
}

// Rank orders links that are equally healthy: the log takes the highest.
func (l LinkSettings) Rank() int {
	if l.Purpose == LinkHeartbeat {
		return l.Priority - 2*maxLinkPriority - 1
	}
	return l.Priority
}

// Joining returns those addresses of a node at which other nodes talk to it.
func (c *ClusterSettings) Joining(n *Node) []NodeLink {
	if len(c.Links) == 0 {
		return n.Links
	}
	return slices.DeleteFunc(slices.Clone(n.Links), func(l NodeLink) bool { return !c.Link(l.Link).Joins() })
}
