package daemon

import (
	"reflect"

	"github.com/quorate/quorate/crm/api/server"
)

// forwarding completes own: each function that it lacks calls that of the backend which current gives at the time. The server lives as long
// as the process, an instance only while the node is in a cluster. Without one the results are zero, and the error is that of current.
func forwarding(current func() (*server.Backend, error), own server.Backend) server.Backend {
	all := reflect.ValueOf(&own).Elem()
	for i := range all.NumField() {
		f := all.Field(i)
		if f.Kind() != reflect.Func || !f.IsNil() {
			continue
		}
		f.Set(reflect.MakeFunc(f.Type(), func(args []reflect.Value) (results []reflect.Value) {
			b, err := current()
			if err == nil {
				return reflect.ValueOf(b).Elem().Field(i).Call(args)
			}
			for t := range f.Type().Outs() {
				if t == reflect.TypeFor[error]() {
					results = append(results, reflect.ValueOf(err))
				} else {
					results = append(results, reflect.Zero(t))
				}
			}
			return results
		}))
	}
	return own
}
