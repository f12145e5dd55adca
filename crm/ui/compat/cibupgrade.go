package compat

import (
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/xmltree"
	"github.com/quorate/quorate/crm/status"
)

// upgrade translates the older forms in a document, and gives it the schema that a cluster shows.
func (o *cibadminOptions) upgrade(root *xmltree.Element) error {
	if !olderSchema(attrOf(root, "validate-with"), status.PacemakerSchema) {
		return nil
	}
	if !o.force {
		return needsForce(exitUnsafe)
	}
	beforeThree := olderSchema(attrOf(root, "validate-with"), "pacemaker-3.0")
	before, _, err := cibxml.Read([]byte(root.String()))
	if err != nil {
		return err
	}
	after, _ := cib.Upgrade(before)
	if err := graft(root, before, after); err != nil {
		return err
	}
	if beforeThree {
		for _, op := range elementsNamed(root, "op") {
			moveOperationOptions(op)
		}
	}
	root.Set("validate-with", status.PacemakerSchema)
	// The new admin_epoch outweighs the other numbers, which begin again where Pacemaker's tool leaves them.
	raise(root, "admin_epoch", 1)
	root.Set("epoch", "2")
	root.Set("num_updates", "0")
	return nil
}

func elementsNamed(root *xmltree.Element, name string) (found []*xmltree.Element) {
	root.Each(func(e *xmltree.Element) bool {
		if e.Name == name {
			found = append(found, e)
		}
		return true
	})
	return found
}

// operationOptions had an effect among the parameters of an operation before schema 3.0.
var operationOptions = []string{"enabled", "interval-origin", "on-fail", "record-pending", "role", "start-delay", "timeout"}

// moveOperationOptions moves such options from the parameters of an operation to its meta-attributes, and what a start
// requires to those of its resource. Sets with rules stay as they are.
func moveOperationOptions(op *xmltree.Element) {
	move := func(pair, owner *xmltree.Element, setID string) {
		set := xmltree.New("meta_attributes", "id", "_2TO3_"+setID)
		if existing := same(owner, set); existing != nil {
			set = existing
		} else {
			owner.Add(set)
		}
		pair.Remove()
		set.Add(pair)
	}
	for _, set := range elementsNamed(op, "instance_attributes") {
		if set.Child("rule") != nil || len(set.Children) == 0 {
			continue
		}
		for _, pair := range slices.Clone(set.Children) {
			switch name := attrOf(pair, "name"); {
			case slices.Contains(operationOptions, name):
				move(pair, op, attrOf(op, "id")+"-meta")
			case name == "requires" && attrOf(op, "name") == "start" && op.Parent.Name == "operations":
				move(pair, op.Parent.Parent, attrOf(set, "id"))
			}
		}
		if len(set.Children) == 0 {
			set.Remove()
		}
	}
}
