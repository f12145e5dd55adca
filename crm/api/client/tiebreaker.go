package client

import (
	"context"

	"github.com/quorate/quorate/crm/api"
)

// TieBreaker returns the state of the cluster's tie-breaker.
func (c *Client) TieBreaker(ctx context.Context) (t api.TieBreaker, err error) {
	err = c.do(ctx, "GET", api.PathTieBreaker, nil, &t)
	return t, err
}

// TestTieBreaker has all members that are online try the cluster's tie-breaker.
func (c *Client) TestTieBreaker(ctx context.Context) (t api.TieBreakerTest, err error) {
	err = c.do(ctx, "POST", api.PathTieBreakerTest, struct{}{}, &t)
	return t, err
}
