package audit

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// maxAnswer bounds the records of an answer in bytes; the newest are kept.
const maxAnswer = 8 << 20

// Query asks a log, here or on another node.
type Query struct {
	Node     string    `json:"node,omitempty"`     // whose log it is, for the answer
	Event    string    `json:"event,omitempty"`    // "" = all
	Resource string    `json:"resource,omitempty"` // records about it, and of what may have stopped or moved it
	Kin      []string  `json:"kin,omitempty"`      // what is in Resource, and what that is in: these count as it does
	Since    time.Time `json:"since,omitzero"`
	Until    time.Time `json:"until,omitzero"`
	Last     int       `json:"last,omitempty"` // at most so many, the newest; 0 = as many as fit
	// Verify checks the whole chain instead of listing records. Known is the newest record that the cluster knows; Seq 0 = none.
	Verify bool `json:"verify,omitempty"`
	Known  Head `json:"known,omitzero"`
	// Due is what the log must have records of, by the replicated state. The node whose log it is fills it in.
	Due []Due `json:"due,omitempty"`
	// Newest asks for the newest record that was written and nothing else. With Node only that node is asked, and with Copies
	// its keepers say whether its log has contradicted them.
	Newest bool `json:"newest,omitempty"`
	// Records asks for those with these numbers and nothing else; the log is not checked.
	Records []uint64 `json:"records,omitempty"`
	// Copies asks for what other nodes keep of the logs, too.
	Copies bool `json:"copies,omitempty"`
}

// Answer is what a log says.
type Answer struct {
	Node  string   `json:"node"`            // by its name in the cluster
	Lines []string `json:"lines,omitempty"` // records as they were written, oldest first
	Left  int      `json:"left,omitempty"`  // older ones that match and are left out
	// Report says what is whole. Bad is the first thing that is not, also beside Lines.
	Report *Report `json:"report,omitempty"`
	Bad    string  `json:"bad,omitempty"`
	Error  string  `json:"error,omitempty"` // why there is no answer
	// Newest is the record that the process which writes the log wrote last, whatever the files say.
	Newest *Head `json:"newest,omitempty"`
	// Keeper is the node that answers from its copy of the log; "" = the node itself does.
	Keeper string `json:"keeper,omitempty"`
	// Former is the id that the node had, if it was removed and its name was given to another one; else 0.
	Former uint16 `json:"former,omitempty"`
}

// Label is the name of the node, with its id behind it where that tells it from a later one.
func (a *Answer) Label() string {
	if a.Former != 0 {
		return fmt.Sprintf("%s#%d", a.Node, a.Former)
	}
	return a.Node
}

// Halve leaves out the older half of the records, for an answer that is too large.
func (a *Answer) Halve() {
	half := (len(a.Lines) + 1) / 2
	a.Lines, a.Left = a.Lines[half:], a.Left+half
}

// Matches reports whether a record is asked for.
func (q *Query) Matches(r *Record) bool {
	return (q.Event == "" || r.Event == q.Event) && !r.Time.Before(q.Since) && (q.Until.IsZero() || !r.Time.After(q.Until)) &&
		(q.Resource == "" || q.concerns(r))
}

// AllResources stands among those that a change affects if it may be any.
const AllResources = "*"

// concerns reports whether a record is about the resource, or tells of something that bears on it.
func (q *Query) concerns(r *Record) bool {
	switch r.Event {
	case "stop", "recover", "drill", "fence-start": // they take services from a node
		return true
	}
	is := func(id string) bool {
		base, _, _ := strings.Cut(id, ":") // an instance counts as its primitive
		return id == q.Resource || base == q.Resource || slices.Contains(q.Kin, base)
	}
	among := func(field string, f func(string) bool) bool {
		list, _ := r.Data[field].([]any)
		return slices.ContainsFunc(list, func(x any) bool { text, _ := x.(string); return f(text) })
	}
	return is(r.Text("resource")) || is(r.Text("object")) || among("affects", func(id string) bool { return id == AllResources || is(id) }) ||
		among("objects", func(text string) bool { _, id, _ := strings.Cut(text, " "); return is(id) })
}

// Ask answers a query from the log in a folder.
func Ask(dir string, q Query) (*Answer, error) { return ask(dir, q, Expect{}) }

func ask(dir string, q Query, expect Expect) (*Answer, error) {
	out := &Answer{Node: q.Node}
	if len(q.Records) > 0 {
		return out, pick(dir, q.Records[:min(len(q.Records), maxPicked)], out)
	}
	if q.Known.Seq > 0 {
		expect.Heads = []Head{q.Known}
	}
	expect.Due, expect.Since = q.Due, q.Since
	size := 0
	list := func(r Record) error {
		if q.Verify || !q.Matches(&r) {
			return nil
		}
		out.Lines = append(out.Lines, string(r.Line))
		size += len(r.Line)
		for q.Last > 0 && len(out.Lines) > q.Last || size > maxAnswer {
			size -= len(out.Lines[0])
			out.Lines = out.Lines[1:]
			out.Left++
		}
		return nil
	}
	report, err := verify(dir, expect, list)
	var bad *BadRecord
	if errors.As(err, &bad) {
		out.Bad, err = bad.Error(), nil
	}
	if out.Report = &report; !q.Verify && bad != nil { // the check has ended there
		out.Lines, out.Left, size = nil, 0, 0
		_, err = Read(dir, list)
	}
	return out, err
}

// maxPicked bounds the records that are asked for by number.
const maxPicked = 8

// pick puts the records with these numbers into an answer.
func pick(dir string, numbers []uint64, out *Answer) (err error) {
	for _, seq := range numbers {
		err = errors.Join(err, eachLink(dir, seq, func(l link, line []byte) bool {
			if l.seq == seq {
				out.Lines = append(out.Lines, string(line))
			}
			return false
		}))
	}
	return err
}

// Ask answers a query. Files that lack what was written to them, as they were cut or replaced, are not taken for whole.
func (l *Log) Ask(q Query) (*Answer, error) {
	l.writing.Lock()
	written := Head{l.cfg.Node, l.seq, l.prev}
	l.writing.Unlock()
	if q.Newest {
		return &Answer{Node: q.Node, Newest: &written}, nil
	}
	return ask(l.cfg.Dir, q, Expect{Written: written})
}
