package shell

import (
	"context"

	"github.com/quorate/quorate/crm/admin/auditproof"
	"github.com/quorate/quorate/crm/audit"
)

// contradicted asks the keepers of this node's log whether it still continues their copies.
func (s *Shell) contradicted(ctx context.Context) error {
	cl, err := s.live()
	if err != nil {
		return nil // auditHead says so
	}
	ctx, cancel := context.WithTimeout(ctx, apiTime)
	defer cancel()
	return auditproof.Contradicted(ctx, cl)
}

// compareFolder holds a folder against what the cluster has of the same node, and says what came of it.
func (s *Shell) compareFolder(ctx context.Context, q *auditQuery, rep *audit.Report) (string, error) {
	cl, err := s.live()
	if err != nil {
		return auditproof.Unproved + err.Error(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, allTime)
	defer cancel()
	return auditproof.CompareFolder(ctx, cl, q.dir, q.Until, rep)
}
