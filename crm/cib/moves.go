package cib

import (
	"slices"
	"strings"
)

// Moves by hand are location constraints, known by the ids that Pacemaker's tools give them.
func moveID(resource string) string      { return "cli-prefer-" + resource }
func banID(resource, node string) string { return "cli-ban-" + resource + "-on-" + node }

// IsMove reports whether the constraint was made by moving or banning its resource.
func (k *Constraint) IsMove() bool {
	return k.Kind == Location && (k.ID == moveID(k.Resource) || strings.HasPrefix(k.ID, banID(k.Resource, "")))
}

// Move binds a resource to a node, and lifts its ban from there.
func Move(c *Configuration, resource, node string) {
	c.Constraints = slices.DeleteFunc(c.Constraints, func(k Constraint) bool { return k.ID == banID(resource, node) })
	putMove(c, Constraint{ID: moveID(resource), Resource: resource, Node: node, Score: "INFINITY"})
}

// Ban keeps a resource off a node.
func Ban(c *Configuration, resource, node string) {
	putMove(c, Constraint{ID: banID(resource, node), Resource: resource, Node: node, Score: "-INFINITY"})
}

// ClearMoves takes back the moves and bans of a resource.
func ClearMoves(c *Configuration, resource string) {
	c.Constraints = slices.DeleteFunc(c.Constraints, func(k Constraint) bool { return k.Resource == resource && k.IsMove() })
}

func putMove(c *Configuration, k Constraint) {
	k.Kind, k.Role = Location, "Started"
	c.Constraints = append(slices.DeleteFunc(c.Constraints, func(x Constraint) bool { return x.ID == k.ID }), k)
}
