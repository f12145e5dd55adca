package auditproof

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/audit/due"
)

// localTime bounds the questions about this node's log, and allTime those to all nodes, which may have long logs to read.
const (
	localTime = 30 * time.Second
	allTime   = 2 * time.Minute
)

// Folder is an audit log on this machine.
type Folder struct {
	Dir string
	// Elsewhere says that it may be a copy, or the log of another node. Until is then when it was copied, if that is known.
	Elsewhere bool
	Until     time.Time
	// Pruned allows that its oldest files were removed.
	Pruned bool
	// Since leaves out the revisions and fencings before that time.
	Since time.Time
}

// Proof is what the check of a folder has found.
type Proof struct {
	audit.Report
	// Compared says how far the log was compared with what the cluster knows of it.
	Compared string
	// Unrecorded has a sentence for each revision and fencing that has no record.
	Unrecorded []string
}

// Verify checks a folder in itself and, if connect succeeds, against the cluster. A log that was changed is an
// *audit.BadRecord; the proof then covers the records before that one.
func Verify(ctx context.Context, connect func() (*client.Client, error), f Folder) (p Proof, err error) {
	cl, unreachable := connect()
	expect := audit.Expect{Pruned: f.Pruned, Since: f.Since}
	if !f.Elsewhere {
		why := unreachable
		if why == nil {
			p.Compared, why = addExpectations(ctx, cl, &expect)
		}
		if why != nil {
			p.Compared = "Not compared with the cluster: " + why.Error()
		}
	}
	p.Report, err = audit.Verify(f.Dir, expect)
	for _, x := range p.Missing {
		p.Unrecorded = append(p.Unrecorded, "there is no record of "+x.String())
	}
	switch {
	case err != nil:
	case p.Records == 0:
		err = &audit.BadRecord{Seq: 1, Reason: "missing: there is no record at all"}
	case f.Elsewhere && unreachable != nil:
		p.Compared = unproved + unreachable.Error()
	case f.Elsewhere:
		p.Compared, err = compareFolder(ctx, cl, f.Dir, f.Until, &p.Report)
	case unreachable == nil:
		err = contradicted(ctx, cl)
	}
	return p, err
}

// addExpectations adds what the cluster knows of this node's log, and names the newest record of that.
func addExpectations(ctx context.Context, cl *client.Client, expect *audit.Expect) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, localTime)
	defer cancel()
	l, err := cl.Local(ctx)
	if err != nil {
		return "", err
	}
	st, err := cl.State(ctx, false)
	if err != nil {
		return "", err
	}
	// What another node may have recorded is for the check of all logs to find.
	expect.Due = slices.DeleteFunc(due.Of(st, l.Node, expect.Since), func(x audit.Due) bool { return x.Anywhere && len(st.Members) > 1 })
	head, ok := st.AuditHeads[l.Node]
	if !ok {
		return "", fmt.Errorf("it knows no record of %s yet", l.Node)
	}
	expect.Heads = append(expect.Heads, audit.Head{Seq: head.Seq, Hash: head.Hash})
	list, _ := cl.Audits(ctx, audit.Query{Node: l.Node, Newest: true}) // without an answer the head alone tells
	if len(list) == 1 && list[0].Newest != nil {
		expect.Written = *list[0].Newest
	}
	return fmt.Sprintf("Record %d is the one that the cluster knows.", head.Seq), nil
}
