package shell

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// codedError is an error with a code and no hint of its own.
type codedError struct {
	error
	code string
}

func (f *codedError) Unwrap() error { return f.error }

// failf is fmt.Errorf with a code of codes.go.
func failf(code, format string, args ...any) error {
	return &codedError{fmt.Errorf(format, args...), code}
}

// orCode gives a code to an error of another package, unless its type says more.
func orCode(code string, err error) error {
	if err == nil || causeOf(err) != "failed" {
		return err
	}
	return &codedError{err, code}
}

// notFound says that something which was named is not there.
func notFound(format string, args ...any) error {
	return failf(api.CodeNotFound, format, args...)
}

func holds[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// causeOf returns the code of any error: the one that it was given, or else the one of its type.
func causeOf(err error) string {
	if h, ok := errors.AsType[*hinted](err); ok && h.code != "" {
		return h.code
	}
	if code := admin.Code(err); findCode(code) != nil {
		return code
	}
	if f, ok := errors.AsType[*codedError](err); ok {
		return f.code
	}
	switch {
	case holds[*usageError](err):
		return "bad-usage"
	case holds[*cibcrm.MissingError](err), errors.Is(err, verify.ErrNoAgent):
		return api.CodeNotFound
	case holds[*cibcrm.Error](err), holds[*cibxml.SyntaxError](err):
		return "bad-text"
	case errors.Is(err, agents.ErrName):
		return "bad-value"
	case errors.Is(err, verify.ErrNoMetadata):
		return "agent-failed"
	case holds[*cib.InUseError](err):
		return "in-use"
	case holds[*editor.ConflictError](err):
		return api.CodeConflict
	case holds[*command.LevelError](err):
		return api.CodeState
	case holds[*audit.BadRecord](err):
		return "log-damaged"
	case holds[*editor.BusyError](err), errors.Is(err, context.DeadlineExceeded):
		return "timed-out"
	case errors.Is(err, context.Canceled):
		return "interrupted"
	case errors.Is(err, client.ErrNotRunning):
		return "not-running"
	case holds[*fs.PathError](err), errors.Is(err, fs.ErrNotExist):
		return "bad-file"
	case holds[*editor.InvalidError](err), holds[*errorList](err):
		return "invalid"
	}
	return "failed"
}
