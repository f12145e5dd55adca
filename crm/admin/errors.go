package admin

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

// Error is a refusal with its cause and what to do next.
type Error struct {
	// Code names the cause: one of docs/reference-errors.md.
	Code string
	Err  error
	// Hint says what to do next. It is empty where the code says enough.
	Hint string
	// APIHint replaces Hint in answers of the API, where that names a command or an option of crm.
	APIHint string
}

// Error implements error.
func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the error itself.
func (e *Error) Unwrap() error { return e.Err }

// Failf is fmt.Errorf with a code.
func Failf(code, format string, args ...any) *Error {
	return &Error{Code: code, Err: fmt.Errorf(format, args...)}
}

// Next adds what to do next.
func (e *Error) Next(format string, args ...any) *Error {
	return &Error{Code: e.Code, Err: e.Err, Hint: fmt.Sprintf(format, args...)}
}

// NextByAPI adds what a program does next.
func (e *Error) NextByAPI(format string, args ...any) *Error {
	out := *e
	out.APIHint = fmt.Sprintf(format, args...)
	return &out
}

// ErrNeedsCluster says that a file will not do.
var ErrNeedsCluster error = Failf("needs-cluster", "this needs a running cluster, and CIB_file is set")

// NotFoundError says that a name means nothing in the cluster.
type NotFoundError struct {
	// Kind is "resource", "node" or "ticket".
	Kind, Name string
	// Known are the names that there are. The message uses them, so it is for who may see them all.
	Known []string
}

// Error implements error.
func (e *NotFoundError) Error() string {
	switch e.Kind {
	case "node":
		return fmt.Sprintf("node %s is not in the cluster; there are %s", e.Name, strings.Join(e.Known, ", "))
	case "ticket":
		return fmt.Sprintf("ticket %s is not known here", e.Name)
	}
	text := e.Kind + " not found: " + e.Name
	if near := cib.Nearest(e.Name, e.Known); near != "" {
		text += fmt.Sprintf("; did you mean %q?", near)
	}
	return text
}

// Code returns the code of an error of these packages or of the daemon. It is empty for others.
func Code(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	if e, ok := errors.AsType[*client.Error](err); ok {
		return e.Reply.Code
	}
	if _, ok := errors.AsType[*NotFoundError](err); ok {
		return api.CodeNotFound
	}
	if _, ok := errors.AsType[*acl.DeniedError](err); ok {
		return api.CodeDenied
	}
	return ""
}

// List is several errors, each worth a line of its own.
type List struct{ Errors []error }

// Error implements error.
func (l *List) Error() string {
	texts := make([]string, len(l.Errors))
	for i, err := range l.Errors {
		texts[i] = err.Error()
	}
	return strings.Join(texts, "; ")
}

// Unwrap returns the errors.
func (l *List) Unwrap() []error { return l.Errors }

// Join returns one List of the errors that are not nil, or nil if there is none.
func Join(errs ...error) error {
	all := &List{}
	for _, err := range errs {
		if list, ok := errors.AsType[*List](err); ok {
			all.Errors = append(all.Errors, list.Errors...)
		} else if err != nil {
			all.Errors = append(all.Errors, err)
		}
	}
	if len(all.Errors) == 0 {
		return nil
	}
	return all
}

// Overridden gives an *options.OverriddenError its code and a hint. It returns other errors as they are.
func Overridden(err error) error {
	e, ok := errors.AsType[*options.OverriddenError](err)
	if !ok {
		return err
	}
	refusal := &Error{Code: "overridden", Err: fmt.Errorf("nothing was changed: %w", err)}
	if e.By.Set == nil {
		return refusal
	}
	return refusal.Next("change that set with \"crm configure edit\"").NextByAPI("apply a definition in which that set is changed")
}

// SetOption is options.Set at the present time.
func SetOption(doc *cib.Document, p options.Place, name, value string) error {
	return Overridden(options.Set(doc, time.Now(), p, name, value))
}
