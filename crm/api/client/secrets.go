package client

import (
	"context"

	"github.com/quorate/quorate/crm/api"
)

// CheckSecrets has all nodes that can be reached try the references of the configuration. That may take a minute.
func (c *Client) CheckSecrets(ctx context.Context) ([]api.SecretCheck, error) {
	var list []api.SecretCheck
	err := c.do(ctx, "GET", api.PathSecrets, nil, &list)
	return list, err
}
