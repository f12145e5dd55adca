package auditproof

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/audit/due"
	"github.com/quorate/quorate/crm/store/command"
)

// Logs is what the logs of all nodes and their copies have answered.
type Logs struct {
	Answers []audit.Answer
	// Silent has a sentence for each log that gave no answer.
	Silent []string

	state *command.State
}

// AskAll puts a query to the logs of all nodes and to their copies. It reads the state afterwards.
func AskAll(ctx context.Context, cl *client.Client, q audit.Query, state func(context.Context) (*command.State, error)) (*Logs, error) {
	ctx, cancel := context.WithTimeout(ctx, allTime)
	defer cancel()
	q.Copies = true
	list, err := cl.Audits(ctx, q)
	if err != nil {
		return nil, err
	}
	st, err := state(ctx)
	if err != nil {
		return nil, err
	}
	if q.Verify {
		list = CrossCheck(st, list)
	}
	return &Logs{Answers: list, Silent: silent(st, list), state: st}, nil
}

func silent(st *command.State, list []audit.Answer) (texts []string) {
	for i := range list {
		if list[i].Error != "" {
			texts = append(texts, fmt.Sprintf("%s: %s", WhoseLog(&list[i]), list[i].Error))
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
		texts = append(texts, text)
	}
	return texts
}

// Judge gives the result of a query with Verify. It fails if a log was changed, if neither the log of a member nor a copy
// of it was checked, or if a record is missing. The warnings name removed nodes of whose logs no copy was found.
func (l *Logs) Judge() (warnings []string, err error) {
	var bad, unchecked []string
	for i := range l.Answers {
		if l.Answers[i].Bad != "" {
			bad = append(bad, WhoseLog(&l.Answers[i]))
		}
	}
	if len(bad) > 0 {
		return nil, Damaged(fmt.Errorf("the audit logs of these nodes were changed or are damaged: %s", strings.Join(slices.Compact(bad), ", ")))
	}
	warnings = Vanished(l.state, l.Answers)
	for _, m := range l.state.Members {
		if !m.Removed && !slices.ContainsFunc(l.Answers, func(a audit.Answer) bool { return a.Label() == m.Name && a.Report != nil }) {
			unchecked = append(unchecked, m.Name)
		}
	}
	if len(unchecked) > 0 {
		return warnings, admin.Failf("unhealthy", "neither the audit log of %s nor a copy of it could be checked: run \"crm audit verify\" there",
			strings.Join(unchecked, ", "))
	}
	return warnings, Unrecorded(due.Lacking(l.state, l.Answers))
}

// Damaged adds what to do to the error about a log that was changed.
func Damaged(err error) error {
	failure := &admin.Error{Code: "log-damaged", Err: err}
	return failure.Next("keep the folders as they are, and compare them with what was sent elsewhere")
}

// Unrecorded is the error for revisions and fencings that have no record. It is nil if there are none.
func Unrecorded(missing []string) error {
	if len(missing) == 0 {
		return nil
	}
	failure := &admin.Error{Code: "unhealthy", Err: errors.New(strings.Join(missing, "\n"))}
	return failure.Next("\"crm diff REVISION\" and \"crm fence history\" show them; once they are explained, --since TIME leaves them out")
}
