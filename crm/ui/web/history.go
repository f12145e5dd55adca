package web

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/history"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// moment is one line of the time line.
type moment struct {
	Time     time.Time `json:"time"`
	Kind     string    `json:"kind"` // change, done, decision (not known to be done), failure, fencing, operation, incident
	Text     string    `json:"text"`
	Decision string    `json:"decision,omitempty"` // id, of which the page can show the cluster as it was
	Incident uint64    `json:"incident,omitempty"` // id
	Bad      bool      `json:"bad,omitempty"`

	place place
}

// maxMoments bounds the time line.
const maxMoments = 300

// history is the time line of the cluster, or with ?of=NAME that of a resource or node, newest first.
func (s *Server) history(r *http.Request) (any, error) {
	st, err := s.client.State(r.Context(), true)
	if err != nil {
		return nil, err
	}
	l, err := s.client.Local(r.Context())
	if err != nil {
		return nil, err
	}
	var decisions []api.Decision
	if !l.StatusOnly { // who may not see them still sees failures and fencings
		if decisions, err = s.client.AllDecisions(r.Context(), maxMoments); err != nil {
			return nil, err
		}
	}
	results, err := s.client.Results(r.Context())
	if err != nil && admin.Code(err) != api.CodeNotFound { // a daemon of an earlier release keeps none
		return nil, err
	}
	incidents, err := s.client.Incidents(r.Context())
	if err != nil && admin.Code(err) != api.CodeNotFound {
		return nil, err
	}
	return moments(st, history.Steps(decisions, &results, st.Fencing), incidents, r.URL.Query().Get("of"))
}

// moments puts together what is known of the past, of all or of one resource or node.
func moments(st *command.State, steps []history.Step, incidents []api.Incident, of string) ([]moment, error) {
	out := []moment{}
	for _, c := range st.Changes {
		text := fmt.Sprintf("%s changed %s", c.Who(), admin.Some(c.Objects))
		if c.Message != "" {
			text += " (" + c.Message + ")"
		}
		out = append(out, moment{Time: time.UnixMilli(c.Time), Kind: "change", Text: text, place: place{index: c.Index}})
	}
	for _, f := range st.Fencing {
		text := fmt.Sprintf("%s of %s by %s", f.Op, f.Target, f.By)
		if f.Confirmed() {
			text = fmt.Sprintf("%s confirmed that %s is off", cmp.Or(f.Actor, "an administrator"), f.Target)
		}
		if !f.OK {
			text += strings.TrimSuffix(" failed: "+f.Detail, ": ")
		}
		out = append(out, moment{Time: time.UnixMilli(f.Ended), Kind: "fencing", Text: text, Bad: !f.OK, place: place{index: f.Index}})
	}
	for _, step := range steps {
		d, kind := step.Decision, "done"
		if step.Unconfirmed || d.Error != "" {
			kind = "decision"
		}
		text := strings.TrimSpace(strings.Join(step.Lines, "\n") + "\n" + d.Error)
		out = append(out, moment{Time: d.Time.Local(), Kind: kind, Text: text, Decision: d.ID, Bad: d.Error != "", place: place{index: d.Index, behind: true}})
	}
	view, err := policy.Read(policy.Input{Document: command.PolicyDocument(st, ""), Now: time.Now(), Quorate: true})
	if err != nil {
		return nil, err
	}
	for _, f := range view.FailedOps {
		if f.Resource == nil || f.Op.LastRCChange == 0 {
			continue
		}
		why := agents.Result{Status: agents.Status(f.Op.Status), RC: agents.ExitCode(f.Op.RC), Reason: f.Op.ExitReason}.Describe()
		text := fmt.Sprintf("%s of %s on %s failed: %s", f.Op.Operation, f.Resource.ID, f.Node.Name, why)
		out = append(out, moment{Time: time.Unix(f.Op.LastRCChange, 0), Kind: "failure", Text: text, Bad: true, place: placeOf(f.Node.Name, f.Op)})
	}
	if of != "" {
		out = append(about(out, of), operationsOf(st, steps, of)...)
	}
	for i := range incidents {
		if in := &incidents[i]; of == "" || concerns(in, of) {
			sum := history.Summarize(in)
			out = append(out, moment{Time: sum.Began, Kind: "incident", Text: sum.Title + ". " + sum.Impact + ".", Incident: in.ID, Bad: true,
				place: place{index: in.ID}})
		}
	}
	arrange(out)
	return out[:min(len(out), maxMoments)], nil
}

// concerns reports whether a node or resource had a part in an incident.
func concerns(in *api.Incident, name string) bool {
	return slices.ContainsFunc(in.Nodes, func(n api.IncidentNode) bool { return n.Name == name }) ||
		slices.ContainsFunc(in.Outages, func(o api.Outage) bool { return o.Resource == name || o.From == name })
}

// about keeps the lines that name a resource or node.
func about(list []moment, name string) []moment {
	names := func(line string) bool {
		return slices.ContainsFunc(strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" ,()", r) }), func(word string) bool {
			return strings.TrimSuffix(word, ":") == name || strings.HasPrefix(word, name+":") // an instance of a clone
		})
	}
	out := []moment{}
	for _, m := range list {
		lines := slices.DeleteFunc(strings.Split(m.Text, "\n"), func(line string) bool { return !names(line) })
		if len(lines) > 0 {
			m.Text = strings.Join(lines, "\n")
			out = append(out, m)
		}
	}
	return out
}

// operationsOf tells of the newest successful runs of each operation of a resource, unless a step tells of them: one start is one row.
func operationsOf(st *command.State, steps []history.Step, id string) (out []moment) {
	told := map[string]bool{}
	for _, step := range steps {
		told[step.Decision.ID] = true
	}
	for i := range st.Document.Status.Nodes {
		n := &st.Document.Status.Nodes[i]
		for _, h := range n.History {
			if h.ID != id && !strings.HasPrefix(h.ID, id+":") {
				continue
			}
			for _, op := range h.Operations {
				if op.Status != int(agents.StatusDone) || op.RC != int(agents.RCOK) || op.LastRCChange == 0 {
					continue
				}
				if op.Operation == string(agents.OpMonitor) || told[placeOf(n.Name, &op).decision] {
					continue
				}
				text := fmt.Sprintf("%s on %s succeeded", op.Operation, n.Name)
				if op.ExecTime > 0 {
					text += fmt.Sprintf(" in %v", time.Duration(op.ExecTime)*time.Millisecond)
				}
				out = append(out, moment{Time: time.Unix(op.LastRCChange, 0), Kind: "operation", Text: text, place: placeOf(n.Name, &op)})
			}
		}
	}
	return out
}
