package options

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/cib"
)

// OwnOperations prepares a change of the operations of one name of a primitive. It gives the primitive copies of those
// that it has from its template, since an operation of its own hides them. It fails if they are shared by an id-ref.
func OwnOperations(doc *cib.Document, r *cib.Resource, name string) error {
	lent := func(id string) bool { return id != "" && len(cib.References(&doc.Config, id)) > 0 }
	whole := At(doc, time.Time{}).Resource(r.ID)
	if whole == nil {
		return fmt.Errorf("%s is not in the configuration", r.ID)
	}
	if r.Operations.IDRef != "" || lent(r.Operations.ID) {
		return fmt.Errorf("%s shares its operations with another resource by an id-ref", r.ID)
	}
	own := len(r.Operations.List)
	for i, op := range whole.Operations.List {
		switch {
		case op.Name != name:
		case i >= own:
			copied := cib.Operation{ID: cib.FreeID(&doc.Config, r.ID+"-"+op.ID), Name: op.Name, Interval: op.Interval,
				Extra: slices.Clone(op.Extra), Params: references(op.Params), Meta: references(op.Meta)}
			r.Operations.List = append(r.Operations.List, copied)
		case r.Operations.List[i].IDRef != "" || lent(op.ID) ||
			slices.ContainsFunc(r.Operations.List[i].Params, func(s cib.AttributeSet) bool { return lent(s.ID) }):
			return fmt.Errorf("%s shares its operation %s with another resource by an id-ref", r.ID, op.ID)
		}
	}
	return nil
}

// references returns sets that stand for the given ones.
func references(sets []cib.AttributeSet) (list []cib.AttributeSet) {
	for _, s := range sets {
		if s.ID == "" {
			list = append(list, s.Clone())
		} else {
			list = append(list, cib.AttributeSet{IDRef: s.ID})
		}
	}
	return list
}

// DropCopies takes back OwnOperations for each name of which all copies are unchanged.
func DropCopies(doc *cib.Document, r *cib.Resource) {
	template := At(doc, time.Time{}).Resource(r.Template)
	if template == nil {
		return
	}
	changed := map[string]bool{}
	for _, own := range r.Operations.List {
		changed[own.Name] = changed[own.Name] || !slices.ContainsFunc(template.Operations.List, func(op cib.Operation) bool {
			return own.ID == r.ID+"-"+op.ID && own.Interval == op.Interval && slices.Equal(own.Extra, op.Extra) &&
				len(own.Params) == len(op.Params) && len(own.Meta) == len(op.Meta)
		})
	}
	r.Operations.List = slices.DeleteFunc(r.Operations.List, func(own cib.Operation) bool { return !changed[own.Name] })
}
