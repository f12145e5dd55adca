package client

import (
	"context"

	"github.com/quorate/quorate/crm/api"
)

// Machines asks all nodes that can be reached about their machines; with files also for their settings, which is for root.
func (c *Client) Machines(ctx context.Context, files bool) ([]api.Machine, error) {
	path := api.PathMachines
	if files {
		path += "?files=1"
	}
	var list []api.Machine
	err := c.do(ctx, "GET", path, nil, &list)
	return list, err
}
