// Package plan works out what a change of the configuration would do, before it is made: the difference, the actions,
// which services are down for how long, and the risks. "crm plan" and "crm apply", the API and the page use it.
package plan

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/agentstate"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
	"github.com/quorate/quorate/membership/tiebreak"
)

// Plan is what a change of the configuration would do. As JSON it is what "crm plan -o" saves.
type Plan struct {
	Format string `json:"format"`
	api.Plan
	// Source says in words what was planned.
	Source string    `json:"source"`
	Made   time.Time `json:"made"`
	// Content is Edits, as command.EncodeChanges writes them.
	Content []byte `json:"content"`
	// TieBreaker is the one that the cluster is to get; nil = it stays as it is.
	TieBreaker *tiebreak.Settings `json:"tie_breaker,omitempty"`

	// Edits are the changes to be committed on Base.
	Base  *editor.Snapshot `json:"-"`
	Edits []cib.Change     `json:"-"`

	// removal is the first of Risks, where much is removed.
	removal string
}

// format marks a file as a saved plan.
const format = "quorate-plan-1"

// Planner makes plans.
type Planner struct {
	Agents *admin.Agents
	// Stored is editor.Live.Stored: a password that is written as it is stored is no change. It is nil for a file, where
	// no password is sealed.
	Stored func(ctx context.Context, base *editor.Snapshot, changes []cib.Change) []cib.Change
}

// Make works out what changing base to doc would do. file is the name of the text that doc was read from, for the places
// of problems; it is empty if there is none.
func (p *Planner) Make(ctx context.Context, base *editor.Snapshot, doc *cib.Document, source, file string) (*Plan, error) {
	if p.Stored != nil {
		if same, err := cib.Apply(base.Doc, p.Stored(ctx, base, cib.Diff(base.Doc, doc))); err == nil {
			doc = same
		}
	}
	var kept []string
	if base.State != nil {
		doc, kept = agentstate.Keep(base.Doc, doc)
	}
	out := &Plan{Format: format, Source: source, Made: time.Now().UTC().Truncate(time.Second), Base: base, Edits: cib.Diff(base.Doc, doc)}
	out.Plan = api.Plan{Changes: []string{}, Actions: []string{}, Interrupted: []api.Interruption{}, Risks: []string{}, Standing: []string{}}
	if len(out.Edits) == 0 {
		out.Risks = append(out.Risks, kept...)
		return out, nil
	}
	out.Changes = cib.Describe(base.Doc, out.Edits)
	bad := editor.Errors(base.Doc, doc)
	if base.State != nil {
		bad = append(bad, verify.Unsupported(base.Doc, doc)...)
	}
	if len(bad) > 0 {
		return nil, problemList("invalid", file, bad)
	}
	before := admin.Foreseen(base)
	effect, err := Foresee(before, before.With(doc))
	if err != nil {
		return nil, err
	}
	out.Actions = append(out.Actions, policy.SummaryText(effect.Summary)...)
	out.Interrupted = append(out.Interrupted, effect.Interrupted...)
	if out.removal = removal(CountResources(base.Doc), CountResources(doc)); out.removal != "" {
		out.Risks = append(out.Risks, out.removal)
	}
	fresh, standing := newRisks(base, doc, effect.Summary)
	out.Risks, out.Standing = append(out.Risks, fresh...), append(out.Standing, standing...)
	p.problems(ctx, out, doc, file)
	out.Risks = append(out.Risks, slices.Concat(effect.Weakens, kept)...)
	if out.Content, err = command.EncodeChanges(out.Edits); err != nil {
		return nil, err
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\n--\n%s\n--\n%s", strings.Join(out.Changes, "\n"), strings.Join(out.Actions, "\n"), out.Content))
	out.ID = hex.EncodeToString(sum[:6])
	return out, nil
}

// problems enters what is wrong with a configuration into its plan: what is new, what stands already, and the errors for
// which "crm configure" would refuse it.
func (p *Planner) problems(ctx context.Context, out *Plan, doc *cib.Document, file string) {
	base := out.Base.Doc
	before := make(map[string]bool)
	for _, x := range verify.Problems(verify.Input{Now: time.Now(), After: base}) {
		before[Placed("", x)] = true
	}
	for _, x := range verify.Problems(verify.Input{Now: time.Now(), After: doc}) {
		if text := Placed("", x); before[text] {
			out.Standing = append(out.Standing, text)
		} else {
			out.Risks = append(out.Risks, Placed(file, x))
		}
	}
	ofAgents := verify.Agents(base, doc, p.Agents.In(ctx))
	for _, x := range ofAgents {
		if p.Stored == nil || !strings.HasSuffix(x.Text, verify.StandsOpen) { // a cluster seals it
			out.Risks = append(out.Risks, Placed(file, x))
		}
	}
	for _, x := range append(verify.Problems(verify.Input{Now: time.Now(), Before: base, After: doc}), ofAgents...) {
		if x.Severity == cib.Error {
			out.Errors = append(out.Errors, Placed(file, x))
		}
	}
}

// Check refuses to apply a plan that is not the one with the id seen, if that is given, or that has errors and is not forced.
func (p *Plan) Check(seen string, force bool) error {
	if seen != "" && seen != p.ID {
		return admin.Failf("plan-changed", "plan %s no longer holds: the cluster or the file has changed, and the plan is %s now", seen, p.ID).
			Next("look at it again with \"crm plan\"").NextByAPI("POST %s makes the present plan", api.PathPlan)
	}
	if force || len(p.Errors) == 0 {
		return nil
	}
	var errs []error
	for _, text := range p.Errors {
		errs = append(errs, errors.New(text))
	}
	return &admin.Error{Code: "invalid", Err: admin.Join(errs...), Hint: "nothing was changed: correct it, or force it with \"crm -F\"",
		APIHint: `nothing was changed: correct it, or send "force": true`}
}
