package acl

import (
	"errors"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/cib"
)

// Permitted is a permission for elements of the configuration with what gives it.
type Permitted struct {
	cib.ACLPermission
	Rule string // such as "role web of user joe"
}

// Permissions lists those that count for id.
func (p *Policy) Permissions(id Identity) (out []Permitted) {
	if len(p.permissions(id)) == 0 {
		return nil
	}
	p.eachRole(id, func(role, to string, own *cib.ACLRole) {
		if own != nil {
			for _, x := range own.Permissions {
				out = append(out, Permitted{x, "role " + role + " of " + to})
			}
		}
	})
	return out
}

// May answers a question about a verb as a request would be answered: where no right allows it, permissions for elements may allow the change that
// the verb stands for.
func (p *Policy) May(id Identity, verb Verb, object Object) (rule string, err error) {
	rule, err = p.Authorize(id, verb, object, nil)
	if err == nil || !p.Reads(id) {
		return rule, err
	}
	denied := func(detail string) error {
		return &DeniedError{Identity: id, Verb: verb, Object: object, Detail: detail}
	}
	if verb == ConfigRead || verb == StatusRead {
		return "permissions of " + id.Name() + ", for the elements that they let him read", nil
	}
	name := ""
	if len(object) > 0 {
		name = object[0]
	}
	after := p.Document.Clone()
	if !perform(&after.Config, verb, name) {
		switch verb {
		case ConfigWrite:
			return "", denied("his permissions are for elements: ask about write with an XPath")
		case ResourceStart, ResourceStop, ResourceManage, ResourceMove, NodeStandby, NodeMaintenance, ClusterMaintenance:
			return "", denied("his permissions depend on the object: name one")
		}
		return "", err
	}
	rule, err = p.Authorize(id, ConfigWrite, nil, &Difference{Before: p.Document, After: after, Changes: cib.Diff(p.Document, after)})
	var no *DeniedError
	if errors.As(err, &no) {
		err = denied(no.Detail)
	}
	return rule, err
}

// perform makes the change by which something is done; false = there is none, or no such object.
func perform(c *cib.Configuration, verb Verb, name string) bool {
	option := func(option, value, other string) bool {
		found := false
		cib.EachResource(c, func(r, _ *cib.Resource) {
			if r.ID == name {
				found = true
				if old, _ := cib.Value(r.Meta, option); old == value {
					value = other
				}
				cib.SetValue(c, &r.Meta, r.ID+"-meta_attributes", option, value)
			}
		})
		return found
	}
	attribute := func(attribute, value, other string) bool {
		i := slices.IndexFunc(c.Nodes, func(n cib.Node) bool { return "node:"+n.Name == name })
		if i < 0 {
			return false
		}
		if old, _ := cib.Value(c.Nodes[i].Attributes, attribute); old == value {
			value = other
		}
		cib.SetValue(c, &c.Nodes[i].Attributes, "nodes-"+c.Nodes[i].ID, attribute, value)
		return true
	}
	switch verb {
	case ResourceStop:
		return option(targetRole, "Stopped", "stopped")
	case ResourceStart:
		return option(targetRole, "Started", "started")
	case ResourceManage:
		return option(isManaged, "false", "true")
	case ResourceMove:
		if name == "" || strings.Contains(name, ":") {
			return false
		}
		c.Constraints = append(c.Constraints, cib.Constraint{Kind: cib.Location, ID: "cli-prefer-" + name, Resource: name, Node: "anywhere", Score: "INFINITY"})
		return true
	case NodeStandby:
		return attribute("standby", "on", "off")
	case NodeMaintenance:
		return attribute("maintenance", "true", "false")
	case ClusterMaintenance:
		value := "true"
		for i := range c.Properties {
			if old, _ := cib.Value(c.Properties[i:i+1], "maintenance-mode"); old == value {
				value = "false"
			}
		}
		cib.SetValue(c, &c.Properties, "cib-bootstrap-options", "maintenance-mode", value)
		return true
	}
	return false
}
