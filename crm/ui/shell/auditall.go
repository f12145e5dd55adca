package shell

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/crm/admin/auditproof"
	"github.com/quorate/quorate/crm/audit"
)

// askAll asks the audit logs of all nodes.
func (s *Shell) askAll(ctx context.Context, q *auditQuery) (*auditproof.Logs, error) {
	cl, err := s.live()
	if err != nil {
		return nil, err
	}
	logs, err := auditproof.AskAll(ctx, cl, q.Query, s.liveState)
	return logs, explain(err)
}

// readAll gives each record that is asked for to f, from the logs of all nodes, by time.
func (s *Shell) readAll(c *call, q *auditQuery, f func(audit.Record) error) (skipped int, err error) {
	logs, err := s.askAll(c.ctx, q)
	if err != nil {
		return 0, err
	}
	var records []audit.Record
	seen := map[string]bool{} // copies have the same records
	for _, a := range logs.Answers {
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
	for _, text := range logs.Silent {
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
	logs, err := s.askAll(c.ctx, q)
	if err != nil {
		return err
	}
	list := logs.Answers
	if c.json {
		if err := s.printJSON(list); err != nil {
			return err
		}
	}
	width := 10
	for i := range list {
		width = max(width, len(auditproof.WhoseLog(&list[i]))+1)
	}
	for _, a := range list {
		switch {
		case c.json:
		case a.Bad != "":
			s.printf("%-*s CHANGED OR DAMAGED: %s\n", width, auditproof.WhoseLog(&a), a.Bad)
		case a.Report != nil:
			s.printf("%-*s %d records, %d to %d: each is as it was written\n", width, auditproof.WhoseLog(&a), a.Report.Records, a.Report.First.Seq, a.Report.Last.Seq)
		}
	}
	warnings, err := logs.Judge()
	for _, text := range slices.Concat(logs.Silent, warnings) {
		s.warn("%s", text)
	}
	return explain(err)
}
