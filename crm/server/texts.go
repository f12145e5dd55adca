package server

import (
	"fmt"
	"reflect"

	"github.com/quorate/quorate/crm/api"
)

// textLimits has the longest text in bytes by the name of its field, in whatever request that stands.
var textLimits = map[string]int{
	"Message": api.MaxReason, "Reason": api.MaxReason,

	"Attribute": api.MaxName, "Cluster": api.MaxName, "Dead": api.MaxName, "ID": api.MaxName, "Links": api.MaxName,
	"Name": api.MaxName, "Node": api.MaxName, "Nodes": api.MaxName, "Of": api.MaxName, "Operation": api.MaxName,
	"Order": api.MaxName, "Program": api.MaxName, "Resource": api.MaxName, "Ticket": api.MaxName, "To": api.MaxName,
}

// checkTexts refuses a request that has a text past its limit. A text in a field that textLimits does not name may have
// so many bytes.
func checkTexts(request any, others int) error {
	var walk func(v reflect.Value, field string) error
	walk = func(v reflect.Value, field string) (err error) {
		switch v.Kind() {
		case reflect.String:
			most, named := textLimits[field]
			if !named {
				most = others
			}
			if v.Len() > most {
				err = &badRequest{fmt.Errorf("%s: a text of %d bytes, at most %d", field, v.Len(), most)}
			}
		case reflect.Pointer:
			if !v.IsNil() {
				err = walk(v.Elem(), field)
			}
		case reflect.Slice:
			for i := 0; err == nil && v.Type().Elem().Kind() != reflect.Uint8 && i < v.Len(); i++ {
				err = walk(v.Index(i), field)
			}
		case reflect.Struct:
			for i := 0; err == nil && i < v.NumField(); i++ {
				if f := v.Field(i); !f.IsZero() {
					err = walk(f, v.Type().Field(i).Name)
				}
			}
		default:
		}
		return err
	}
	return walk(reflect.ValueOf(request), "")
}
