package drill

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/failover"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/policy"
)

// Settled is the cluster once it has done what it has to do. Without quorum it does nothing, and nobody can say what would come of a loss.
func Settled(in policy.Input) (policy.Input, error) {
	if !in.Quorate {
		return in, admin.Failf(api.CodeNoQuorum, "there is no quorum now, so nothing can be said of further losses").
			Next(`look at "crm cluster status": are enough nodes up and connected?`)
	}
	return forecast.Settle(in)
}

// GoneWithOneNode names the services that do not come back when some node is lost.
func GoneWithOneNode(in policy.Input) (gone []string, err error) {
	rest, err := Settled(in)
	if err != nil {
		return nil, err
	}
	l := LossesOf(rest)
	if len(l.Online) < 2 {
		return nil, nil
	}
	for _, node := range slices.Concat(l.Online, l.Remote) {
		r, err := Play(rest, in.Document, Scenario{Lost: []string{node}})
		if err != nil {
			return nil, err
		}
		gone = append(gone, r.Gone...)
	}
	return gone, nil
}

// PlayOn is Play with the time that the cluster of a snapshot needs to notice and fence the lost nodes. rest is in, settled.
// The loss of the leader takes longer than that of another node.
func PlayOn(rest, in policy.Input, snap *editor.Snapshot, leader string, sc Scenario) (*Result, error) {
	if snap.State != nil {
		for _, node := range sc.Lost {
			before, err := failover.UntilRecovery(snap.State, node, cmp.Or(leader, admin.Foreseen(snap).Leader), in.Now)
			if err != nil {
				return nil, err
			}
			sc.Before = forecast.Longer(sc.Before, before)
		}
	}
	r, err := Play(rest, in.Document, sc)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", sc.Name, err)
	}
	return r, nil
}
