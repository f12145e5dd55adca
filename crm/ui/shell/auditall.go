package shell

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin/auditproof"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/audit/due"
)

// allTime bounds the question to all nodes: each may have a long log to read.
const allTime = 2 * time.Minute

// askAll asks the audit logs of all nodes, and names the members that did not answer.
func (s *Shell) askAll(ctx context.Context, q *auditQuery) (list []audit.Answer, silent []string, err error) {
	cl, err := s.live()
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, allTime)
	defer cancel()
	q.Copies = true
	if list, err = cl.Audits(ctx, q.Query); err != nil {
		return nil, nil, explain(err)
	}
	st, err := s.liveState(ctx)
	if err != nil {
		return nil, nil, err
	}
	if q.Verify {
		list = auditproof.CrossCheck(st, list)
	}
	for i := range list {
		if list[i].Error != "" {
			silent = append(silent, fmt.Sprintf("%s: %s", auditproof.WhoseLog(&list[i]), list[i].Error))
		}
	}
	for i := range st.Members {
		m := &st.Members[i]
		if m.Removed || slices.ContainsFunc(list, func(a audit.Answer) bool { return a.Node == m.Name && a.Keeper == "" }) {
			continue
		}
		text := m.Name + " did not answer"
		if slices.ContainsFunc(list, func(a audit.Answer) bool { return a.Label() == m.Name && a.Error == "" }) {
			text += ": its records come from copies on other nodes"
		}
		if head, known := st.AuditHeads[m.Name]; known {
			text += fmt.Sprintf("; the cluster knows its log up to record %d", head.Seq)
		}
		silent = append(silent, text)
	}
	return list, silent, nil
}

// readAll gives each record that is asked for to f, from the logs of all nodes, by time.
func (s *Shell) readAll(c *call, q *auditQuery, f func(audit.Record) error) (skipped int, err error) {
	list, silent, err := s.askAll(c.ctx, q)
	if err != nil {
		return 0, err
	}
	var records []audit.Record
	seen := map[string]bool{} // copies have the same records
	for _, a := range list {
		for _, line := range a.Lines {
			if seen[line] {
				continue
			}
			seen[line] = true
			r, err := audit.Parse([]byte(line))
			if err != nil {
				skipped++
				continue
			}
			r.Node = a.Label()
			records = append(records, r)
		}
		if a.Bad != "" {
			s.warn("the log of %s was changed or is damaged, so records may be false, or missing where no copy has them: %s", auditproof.WhoseLog(&a), a.Bad)
		}
		if a.Left > 0 && q.Last == 0 {
			s.warn("%s has %d older records that match: narrow the question with --since, --event or --resource", auditproof.WhoseLog(&a), a.Left)
		}
	}
	for _, text := range silent {
		s.warn("%s", text)
	}
	slices.SortStableFunc(records, func(a, b audit.Record) int { return a.Time.Compare(b.Time) })
	for _, r := range records {
		if err := f(r); err != nil {
			return skipped, err
		}
	}
	return skipped, nil
}

// line writes a record as one line, with its node where there are several.
func (q *auditQuery) line(r *audit.Record) string {
	if q.all {
		return fmt.Sprintf("%-10s %s", r.Node, recordLine(r))
	}
	return recordLine(r)
}

// verifyAll has each node check its log, against what the cluster knows of it.
func (s *Shell) verifyAll(c *call, q *auditQuery) error {
	q.Verify = true
	list, silent, err := s.askAll(c.ctx, q)
	if err != nil {
		return err
	}
	if c.json {
		if err := s.printJSON(list); err != nil {
			return err
		}
	}
	var bad []string
	width := 10
	for i := range list {
		width = max(width, len(auditproof.WhoseLog(&list[i]))+1)
	}
	for _, a := range list {
		switch {
		case a.Bad != "":
			bad = append(bad, auditproof.WhoseLog(&a))
			if !c.json {
				s.printf("%-*s CHANGED OR DAMAGED: %s\n", width, auditproof.WhoseLog(&a), a.Bad)
			}
		case a.Report != nil && !c.json:
			s.printf("%-*s %d records, %d to %d: each is as it was written\n", width, auditproof.WhoseLog(&a), a.Report.Records, a.Report.First.Seq, a.Report.Last.Seq)
		}
	}
	for _, text := range silent {
		s.warn("%s", text)
	}
	if bad = slices.Compact(bad); len(bad) > 0 {
		return hint(fmt.Errorf("the audit logs of these nodes were changed or are damaged: %s", strings.Join(bad, ", ")), "keep the folders as they are, and compare them with what was sent elsewhere")
	}
	st, err := s.liveState(c.ctx)
	if err != nil {
		return err
	}
	for _, text := range auditproof.Vanished(st, list) {
		s.warn("%s", text)
	}
	var unchecked []string
	for _, m := range st.Members {
		if !m.Removed && !slices.ContainsFunc(list, func(a audit.Answer) bool { return a.Label() == m.Name && a.Report != nil }) {
			unchecked = append(unchecked, m.Name)
		}
	}
	if len(unchecked) > 0 {
		return failf("unhealthy", "neither the audit log of %s nor a copy of it could be checked: run \"crm audit verify\" there", strings.Join(unchecked, ", "))
	}
	return unrecorded(due.Lacking(st, list))
}
