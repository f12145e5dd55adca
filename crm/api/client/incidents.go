package client

import (
	"context"

	"github.com/quorate/quorate/crm/api"
)

// Incidents returns the incidents that the nodes have recorded, newest first.
func (c *Client) Incidents(ctx context.Context) ([]api.Incident, error) {
	return ask2[[]api.Incident](ctx, c, "GET", api.PathIncidents, nil)
}
