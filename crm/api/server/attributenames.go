package server

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

var xmlName = regexp.MustCompile(`^[A-Za-z_[:^ascii:]][-.:\w[:^ascii:]]*$`)

// checkAttributeNames refuses a new attribute whose name XML cannot have. It would be missing in the CIB, by which permissions
// judge a change, so that anybody with any permission could add it. One that is stored already does not hold up other changes.
func checkAttributeNames(st *command.State, changes []cib.Change) error {
	for _, c := range changes {
		unwritable := unwritableAttributes(reflect.ValueOf(c.Object))
		if len(unwritable) == 0 {
			continue
		}
		old, _ := cib.FindObject(&st.Document.Config, c.Kind, c.ID)
		stored := unwritableAttributes(reflect.ValueOf(old))
		for _, a := range unwritable {
			if !slices.Contains(stored, a) {
				return fmt.Errorf("%s: %q cannot be the name of an attribute", c.Key(), a.Name)
			}
		}
	}
	return nil
}

// unwritableAttributes finds such attributes in any part of an object.
func unwritableAttributes(v reflect.Value) (found []cib.Attr) {
	switch v.Kind() {
	case reflect.Pointer:
		return unwritableAttributes(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			found = append(found, unwritableAttributes(v.Index(i))...)
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[cib.Attr]() {
			if name := v.FieldByName("Name").String(); !xmlName.MatchString(name) {
				found = append(found, cib.Attr{Name: name, Value: v.FieldByName("Value").String()})
			}
			return found
		}
		for i := range v.NumField() {
			found = append(found, unwritableAttributes(v.Field(i))...)
		}
	default:
	}
	return found
}
