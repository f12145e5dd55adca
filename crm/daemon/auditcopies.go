package daemon

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/daemon/auditcopy"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// copyRoom is the free disk below which no audit log is copied: the raft log needs it more.
const copyRoom = 2 * lowDisk

// newAuditCopies connects the replication of audit logs to this node's runner, disk and peers.
func newAuditCopies(d *instance) *auditcopy.Replicator {
	dir := filepath.Join(d.paths.nodeDir(), "audit-copies")
	return auditcopy.New(auditcopy.Config{
		Node: d.name, Source: d.client, Peers: d.requests, Log: d.log, State: d.loop.State, Contradicted: d.auditContradicted,
		Kept: &audit.Copies{Dir: dir, MaxSize: d.config.Audit.size, MaxAge: d.config.Audit.age},
		HasRoom: func() bool {
			free, err := freeSpace(d.paths.nodeDir())
			return err == nil && free >= copyRoom
		},
	})
}

// auditContradicted records and reports that the audit log of a member does not continue what it sent before.
func (d *instance) auditContradicted(s *command.State, member membership.NodeID, reason string) error {
	name := nameOf(s, nil, uint16(member))
	d.note(audit.EventLost, map[string]any{"name": name, "node_id": int(member), "reason": reason})
	return d.paths.keepChanged([]string{fmt.Sprintf("the audit log of %s was changed or cut: %s", name, reason)})
}

// noteLast writes a record and has it copied at once, for a node that is about to leave: else nobody could tell who
// stopped it while it is off. A disk or a keeper that hangs holds it up for a second at most.
func (d *instance) noteLast(ctx context.Context, event string, data map[string]any) {
	ctx, cancel := context.WithTimeout(ctx, 2*audit.Patience)
	defer cancel()
	if _, err := d.client.Audit(ctx, event, data, true); err != nil {
		d.log.Warn("audit log", "event", event, "error", err)
	}
	d.copies.Flush(ctx)
}

// OfferRecords implements auditcopy.Peers.
func (p *peerRequests) OfferRecords(ctx context.Context, to membership.NodeID, o *auditcopy.Offer) []byte {
	return p.askOnce(ctx, to, peerRequest{Copy: o})
}

// AskCopies implements auditcopy.Peers.
func (p *peerRequests) AskCopies(ctx context.Context, question []byte) [][]byte {
	return p.askAll(ctx, peerRequest{Copies: question})
}
