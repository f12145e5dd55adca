package runner

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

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

const (
	// maxTail is how many bytes of its output the record of a failed run has.
	maxTail = 400
	// minValue is the length from which the value of a parameter is looked for in them.
	minValue = 4
)

// withOutput adds to the record of a run the version that metadata states, or the end of what an agent wrote that failed. Secrets are masked in that
// already. Other values are here: a password from before they were sealed looks like any of them, and records leave the machine.
func withOutput(data map[string]any, req *agents.Request, res *agents.Result) {
	well := res.Status == agents.StatusDone && slices.Contains([]agents.ExitCode{agents.RCOK, agents.RCNotRunning, agents.RCRunningPromoted}, res.RC)
	switch text := strings.TrimSpace(res.Output); {
	case well && req.Operation == agents.OpMetadata:
		if m, err := agents.ParseMetadata([]byte(text)); err == nil && m.Version != "" {
			data["version"] = agents.CleanLine(m.Version, agents.MaxReason)
		}
	case !well && text != "":
		var pairs []string // the longest first, since one may begin with another
		for _, value := range slices.SortedFunc(maps.Values(req.Params), func(a, b string) int { return cmp.Compare(len(b), len(a)) }) {
			if len(value) >= minValue {
				pairs = append(pairs, value, "(value)")
			}
		}
		text = strings.NewReplacer(pairs...).Replace(text)
		data["output_tail"] = agents.CleanLine(strings.ToValidUTF8(text[max(0, len(text)-maxTail):], ""), maxTail)
	}
}
