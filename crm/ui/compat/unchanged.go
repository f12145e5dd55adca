package compat

import (
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// leavesNode reports whether an edit of a permanent attribute leaves the node as it is. Agents write the same value with
// each monitor, and for the node's own attributes that must succeed without a leader, too.
func (c *cluster) leavesNode(node, attribute string, edit func(*cib.Document) error) bool {
	if c.client == nil || (&command.Attribute{Name: attribute}).Orders() {
		return false
	}
	for _, stale := range [...]bool{true, false} { // the leader is asked only if this node has that value
		s, err := c.client.Configuration(c.ctx, client.Scope{Node: node}, stale)
		if err != nil {
			return false
		}
		doc := s.Document.Clone()
		if edit(doc) != nil || len(cib.Diff(s.Document, doc)) > 0 {
			return false
		}
	}
	return true
}
