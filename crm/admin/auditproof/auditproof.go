// Package auditproof holds audit logs, their copies on other nodes, and what the cluster has seen of them against each
// other. Each log and each copy is checked where it lies, by crm/audit; this is what only shows in the comparison.
package auditproof

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
)

// unproved begins what is said of a folder that could not be compared.
const unproved = "Not compared with the cluster, so records may be missing at its end: "

// CrossCheck marks what the answers of a check of all logs lack together.
func CrossCheck(st *command.State, list []audit.Answer) []audit.Answer {
	for _, m := range st.Members {
		if m.Removed {
			continue
		}
		var longest *audit.Answer
		for i := range list {
			if a := &list[i]; a.Label() == m.Name && a.Report != nil && (longest == nil || a.Keeper == "" || longest.Keeper != "" && a.Report.Last.Seq > longest.Report.Last.Seq) {
				longest = a
			}
		}
		if known := st.AuditHeads[m.Name].Seq; longest != nil && longest.Keeper != "" && longest.Bad == "" && longest.Report.Last.Seq < known {
			longest.Bad = fmt.Sprintf("record %d: missing: the cluster has seen record %d of this log, and no copy has it", longest.Report.Last.Seq+1, known)
		}
		// A keeper's own log tells of a contradiction when the copy that showed it is gone.
		for _, keeper := range list {
			if keeper.Keeper == "" && keeper.Report != nil && keeper.Report.Lost[m.NodeID] != "" &&
				!slices.ContainsFunc(list, func(a audit.Answer) bool { return a.Label() == m.Name && a.Keeper == keeper.Node && a.Bad != "" }) {
				list = append(list, audit.Answer{Node: m.Name, Keeper: keeper.Node, Bad: keeper.Report.Lost[m.NodeID]})
			}
		}
	}
	return list
}

// Vanished says of which removed nodes there is no copy. That fails no check: it may have been pruned, or its keepers may be gone, too.
func Vanished(st *command.State, list []audit.Answer) (texts []string) {
	for _, m := range st.Members {
		if m.Removed && !slices.ContainsFunc(list, func(a audit.Answer) bool {
			return a.Former == m.NodeID || a.Label() == m.Name && st.Member(m.Name) == nil
		}) {
			texts = append(texts, fmt.Sprintf("no node that answered has a copy of the log of %s, which was removed", m.Name))
		}
	}
	return texts
}

// contradicted asks the keepers of this node's log whether it still continues their copies.
func contradicted(ctx context.Context, cl *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, localTime)
	defer cancel()
	l, err := cl.Local(ctx)
	if err != nil {
		return nil
	}
	list, _ := cl.Audits(ctx, audit.Query{Node: l.Node, Newest: true, Copies: true}) // without an answer the log stands for itself
	for _, a := range list {
		if a.Bad != "" {
			return &audit.BadRecord{Reason: fmt.Sprintf("%s keeps a copy: %s", a.Keeper, a.Bad)}
		}
	}
	return nil
}

// compareFolder holds a folder that is whole in itself against the log and the copies that the cluster has of the same node, and says what came of it.
// until is when the folder was copied; it is zero if that is not known.
func compareFolder(ctx context.Context, cl *client.Client, dir string, until time.Time, rep *audit.Report) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, allTime)
	defer cancel()
	st, err := cl.State(ctx, false)
	if err != nil {
		return unproved + err.Error(), nil
	}
	list, _ := cl.Audits(ctx, audit.Query{Records: []uint64{rep.First.Seq, rep.Last.Seq, rep.Last.Seq + 1}, Copies: true}) // else the heads tell
	node := ""
	for _, a := range list {
		has := map[uint64]audit.Record{}
		for _, line := range a.Lines {
			r, _ := audit.Parse([]byte(line)) // what is no record has the number 0, which nobody asks for
			has[r.Seq] = r
		}
		first, last, next := has[rep.First.Seq], has[rep.Last.Seq], has[rep.Last.Seq+1]
		switch {
		case first.Hash() != rep.First.Hash && last.Hash() != rep.Last.Hash:
			continue
		case last.Seq > 0 && last.Hash() != rep.Last.Hash:
			return "", &audit.BadRecord{Seq: last.Seq, Reason: WhoseLog(&a) + " has another record with this number"}
		case next.Seq > 0 && (until.IsZero() || !next.Time.After(until)):
			return "", &audit.BadRecord{Seq: next.Seq, Reason: fmt.Sprintf("missing: %s has it, of %s; if the folder was copied before that, say when with --until", WhoseLog(&a), next.Time.Local().Format(time.DateTime))}
		}
		node = a.Label()
	}
	for name, head := range st.AuditHeads {
		if hash, _ := audit.HashOf(dir, head.Seq); hash != "" && hash == head.Hash {
			return fmt.Sprintf("It is the log of %s: record %d is the one that the cluster knows.", name, head.Seq), nil
		}
	}
	head := st.AuditHeads[cmp.Or(node, rep.Last.Node)] // of a log that the cluster does not know, its number is 0
	switch {
	case head.Seq >= rep.First.Seq && head.Seq <= rep.Last.Seq:
		return "", &audit.BadRecord{Seq: head.Seq, Reason: "the cluster has seen another record with this number"}
	case head.Seq > rep.Last.Seq && until.IsZero():
		return "", &audit.BadRecord{Seq: rep.Last.Seq + 1, Reason: fmt.Sprintf("missing: the cluster has seen record %d of this log; if the folder was copied before that, say when with --until", head.Seq)}
	case node != "":
		return fmt.Sprintf("It is the log of %s, as far as the cluster has it.", node), nil
	}
	return unproved + "it knows no record of this log.", nil
}

// WhoseLog names the log or the copy that an answer is about.
func WhoseLog(a *audit.Answer) string {
	if a.Keeper != "" {
		return fmt.Sprintf("%s (copy on %s)", a.Label(), a.Keeper)
	}
	return a.Node
}
