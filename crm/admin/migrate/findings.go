// Package migrate moves a running cluster from Pacemaker to Quorate and back, without an operation on its services.
//
// Package steps decides what is done next. This package looks at the world for it and carries the steps out: the
// coordinator (move.go) is the crm that the administrator has started on a node. It works on Quorate through the API
// and on Pacemaker through Pacemaker's own tools, and has a crm on each other node, reached by ssh, for what has to be
// done there (host.go). Each of these holds a lock while the coordinator lives, so that two moves never overlap.
// When the locks end during a handover, a guard on each node (guard.go) becomes the coordinator that ends it.
package migrate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/cib"
)

// Kinds of findings, the most important first.
const (
	Blocks     = "blocks"
	Unchecked  = "unchecked" // a report does not show it
	Differs    = "differs"
	Translated = "translated"
	Kept       = "kept"
	Unneeded   = "unneeded" // a setting that stays behind without an effect
)

// Kinds lists the kinds of findings in the order in which they are shown.
var Kinds = []string{Blocks, Unchecked, Differs, Translated, Kept, Unneeded}

// Finding is one thing that an inspection has to say.
type Finding struct {
	Kind string `json:"kind"`
	// Subject is what it is about, such as "node alpha" or "corosync.conf, line 12".
	Subject string `json:"subject"`
	Text    string `json:"text"`
	// Remedy says what to do about it, and may be empty.
	Remedy string `json:"remedy,omitempty"`
}

// String returns the finding in one line.
func (f Finding) String() string {
	return strings.TrimSuffix(f.Subject+": "+f.Text+"; "+f.Remedy, "; ")
}

// Findings is the result of an inspection.
type Findings []Finding

func (f *Findings) add(kind, subject, remedy, format string, args ...any) {
	x := Finding{Kind: kind, Subject: subject, Text: fmt.Sprintf(format, args...), Remedy: remedy}
	*f = append(*f, x)
}

// problem adds what the model of the configuration has found. An error blocks.
func (f *Findings) problem(kind string, p cib.Problem) {
	if p.Severity == cib.Error {
		kind = Blocks
	}
	f.add(kind, p.Where, p.Hint, "%s", p.Text)
}

// Of returns the findings of one kind, each once.
func (f Findings) Of(kind string) Findings {
	seen := map[Finding]bool{}
	return slices.DeleteFunc(slices.Clone(f), func(x Finding) bool {
		repeated := seen[x]
		seen[x] = true
		return x.Kind != kind || repeated
	})
}

// Err names all that blocks; nil = nothing does.
func (f Findings) Err() error {
	var lines []string
	for _, x := range f.Of(Blocks) {
		lines = append(lines, "  "+x.String())
	}
	if lines == nil {
		return nil
	}
	return admin.Failf("not-movable", "the cluster cannot be moved as it is:\n%s", strings.Join(lines, "\n"))
}
