package runner

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"regexp"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/audit"
)

// read answers a question from the audit log, which may be long: beside the connection, and one at a time.
func (r *Runner) read(l *link, m Message, f func() ([]byte, error)) {
	r.wg.Go(func() {
		r.reading.Lock()
		defer r.reading.Unlock()
		answer := Message{Kind: KindAnswer, Seq: m.Seq}
		var err error
		if answer.Data, err = f(); err != nil {
			answer.Error = agents.CleanLine(err.Error(), maxError)
		}
		_ = l.send(answer)
	})
}

// records answers a question about the audit log.
func (r *Runner) records(query []byte) ([]byte, error) {
	var q audit.Query
	if err := json.Unmarshal(query, &q); err != nil {
		return nil, fmt.Errorf("question about the audit log: %w", err)
	}
	answer, err := r.cfg.Audit.Ask(q)
	if err != nil {
		return nil, err
	}
	for {
		var out bytes.Buffer
		z := gzip.NewWriter(&out)
		if err := json.NewEncoder(z).Encode(answer); err != nil {
			return nil, err
		}
		if err := z.Close(); err != nil {
			return nil, err
		}
		if out.Len() <= maxRecords || len(answer.Lines) == 0 {
			return out.Bytes(), nil
		}
		answer.Halve() // records hold hashes, which do not get smaller
	}
}

// maxRecords bounds an answer so that it fits into a frame, and into a message between nodes.
const maxRecords = MaxFrame - 64<<10

// decided finds the decision, TERM.TRANSITION, in the id of a run, as agents/executor and the fencing of crm/node make it.
var decided = regexp.MustCompile(`^(?:a\.|fence:)([1-9]\d*\.\d+)\.`)

// withDecision adds to the record of a run which decision asked for it, if one did.
func withDecision(data map[string]any, run string) map[string]any {
	if m := decided.FindStringSubmatch(run); m != nil {
		data["decision"] = m[1]
	}
	return data
}
