package daemon

import (
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/crm/base/logcode"
)

// codedLogger ends each warning and error with the code that "crm help" explains.
type codedLogger struct{ hclog.Logger }

func (l codedLogger) Warn(text string, fields ...any) { l.Logger.Warn(text, withCode(text, fields)...) }
func (l codedLogger) Error(text string, fields ...any) {
	l.Logger.Error(text, withCode(text, fields)...)
}
func (l codedLogger) Named(name string) hclog.Logger  { return codedLogger{l.Logger.Named(name)} }
func (l codedLogger) With(fields ...any) hclog.Logger { return codedLogger{l.Logger.With(fields...)} }

func withCode(text string, fields []any) []any {
	if code := logcode.Of(text); code != "" {
		return append(slices.Clip(fields), "code", code)
	}
	return fields
}
