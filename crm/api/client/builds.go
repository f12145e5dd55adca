package client

import (
	"context"

	"github.com/quorate/quorate/crm/api"
)

// Builds asks all nodes that can be reached what their programs are made of.
func (c *Client) Builds(ctx context.Context) ([]api.Build, error) {
	var list []api.Build
	err := c.do(ctx, "GET", api.PathBuilds, nil, &list)
	return list, err
}
