package cib

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/rule"
)

// Moves by hand are location constraints, known by the ids that Pacemaker's tools give them.
func moveID(resource string) string      { return "cli-prefer-" + resource }
func banID(resource, node string) string { return "cli-ban-" + resource + "-on-" + node }

// IsMove reports whether the constraint was made by moving or banning its resource.
func (k *Constraint) IsMove() bool {
	return k.Kind == Location && (k.ID == moveID(k.Resource) || strings.HasPrefix(k.ID, banID(k.Resource, "")))
}

// Placement is a move or a ban by hand.
type Placement struct {
	Resource, Node string
	// Ban keeps the resource off the node; without it the resource is bound to the node.
	Ban bool
	// Promoted restricts it to the promoted role.
	Promoted bool
	// End is when it ends, as rules write times. Empty means never.
	End string
}

// Placement returns the move or ban that a constraint stands for.
func (k *Constraint) Placement() (p Placement, ok bool) {
	if !k.IsMove() {
		return p, false
	}
	p = Placement{Resource: k.Resource, Node: k.Node, Ban: k.ID != moveID(k.Resource), Promoted: k.Role == "Promoted" || k.Role == "Master"}
	for i := range k.Rules {
		for _, x := range k.Rules[i].Conditions {
			if x.Attribute != nil && x.Attribute.Attribute == "#uname" {
				p.Node = x.Attribute.Value
			}
			if x.Date != nil {
				p.End = x.Date.End
			}
		}
	}
	return p, true
}

// PlaceResource puts the constraint of a move or a ban in place of an older one, and returns its id. A move lifts the ban
// from its node.
func PlaceResource(c *Configuration, p Placement) string {
	k := Constraint{Kind: Location, ID: moveID(p.Resource), Resource: p.Resource, Role: "Started"}
	score := "INFINITY"
	if p.Ban {
		k.ID, score = banID(p.Resource, p.Node), "-INFINITY"
	}
	if p.Promoted {
		k.Role = "Promoted"
	}
	c.Constraints = slices.DeleteFunc(c.Constraints, func(x Constraint) bool { return x.ID == k.ID || x.ID == banID(p.Resource, p.Node) })
	if p.End == "" {
		k.Node, k.Score = p.Node, score
	} else {
		taken := takenIDs(c)
		id := func(part string) string {
			if p.Ban {
				return freeID(taken, k.ID+"-"+strings.TrimSuffix(part, "-end"))
			}
			return freeID(taken, "cli-prefer-"+part+"-"+p.Resource)
		}
		k.Rules = []rule.Rule{{ID: id("rule"), Score: score, BooleanOp: "and", Conditions: []rule.Condition{
			{Attribute: &rule.AttributeExpression{ID: id("expr"), Attribute: "#uname", Operation: "eq", Value: p.Node, HasValue: true, Type: "string"}},
			{Date: &rule.DateExpression{ID: id("lifetime-end"), Operation: "lt", End: p.End}},
		}}}
	}
	c.Constraints = append(c.Constraints, k)
	return k.ID
}

// Move binds a resource to a node, and lifts its ban from there.
func Move(c *Configuration, resource, node string) {
	PlaceResource(c, Placement{Resource: resource, Node: node})
}

// Ban keeps a resource off a node.
func Ban(c *Configuration, resource, node string) {
	PlaceResource(c, Placement{Resource: resource, Node: node, Ban: true})
}

// ClearMoves takes back the moves and bans of a resource.
func ClearMoves(c *Configuration, resource string) {
	c.Constraints = slices.DeleteFunc(c.Constraints, func(k Constraint) bool { return k.Resource == resource && k.IsMove() })
}
