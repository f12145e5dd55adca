package compat

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api/editor"
)

// order carries out an operator's order.
func (c *cluster) order(r ops.Request) (*ops.Result, error) {
	return c.orderUntil(context.Background(), r)
}

// orderUntil is order for as long as a context lasts. It gives errors the exit codes of the tools.
func (c *cluster) orderUntil(ctx context.Context, r ops.Request) (*ops.Result, error) {
	done, err := ops.Do(ctx, &admin.Connection{Backend: c.backend, Timeout: askTimeout}, r)
	if missing, ok := errors.AsType[*admin.NotFoundError](err); ok {
		return nil, fmt.Errorf("%s %s: %w", missing.Kind, missing.Name, errNotSet)
	}
	if _, ok := errors.AsType[*editor.BusyError](err); ok {
		return nil, &codeError{exitTimeout, err}
	}
	if refusal, ok := errors.AsType[*admin.Error](err); ok && refusal.Hint != "" {
		return nil, fmt.Errorf("%w; %s", err, refusal.Hint)
	}
	return done, err
}
