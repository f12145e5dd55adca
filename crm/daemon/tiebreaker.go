package daemon

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/crm/daemon/tiebreaker"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/membership/tiebreak"
)

func newTieBreaker(d *instance) *tiebreaker.Service {
	return tiebreaker.New(tiebreaker.Config{Node: d.name, Runner: d.client, Log: d.loop, Logger: d.log, WatchesDisks: d.config.Watchdog.Disk != "",
		AskOthers: func(ctx context.Context, request []byte) [][]byte {
			return d.requests.askAll(ctx, peerRequest{TieBreaker: request})
		}})
}

// testTieBreaker tries a tie-breaker from all members that are online, and returns their names.
func (d *instance) testTieBreaker(ctx context.Context, settings *tiebreak.Settings) ([]string, error) {
	if err := d.loop.awaitQuorum(ctx); err != nil {
		return nil, err
	}
	nodes, err := d.tieBreaker.Test(ctx, settings)
	if err != nil {
		return nil, &server.RefusedError{Err: fmt.Errorf("the tie-breaker cannot be used: %w", err)}
	}
	return nodes, nil
}

func (b backend) TestTieBreaker(ctx context.Context, settings *tiebreak.Settings) ([]string, error) {
	d, err := b.member()
	if err != nil {
		return nil, err
	}
	return d.testTieBreaker(ctx, settings)
}
