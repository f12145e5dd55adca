package plan

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// Saved reads a plan that was saved in a file.
func Saved(name string, data []byte) (*Plan, error) {
	p := new(Plan)
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	if err := dec.Decode(p); err != nil {
		return nil, admin.Failf("no-plan", "%s is no saved plan: %w", name, err).
			Next("\"crm plan FILE -o %s\" saves one; configurations are .toml, .crm or .xml", filepath.Base(name))
	}
	if p.Format != format {
		return nil, admin.Failf("no-plan", "%s is no saved plan: its format is %q, this build knows %q", name, p.Format, format)
	}
	if len(p.Content) == 0 && p.TieBreaker != nil {
		return p, nil
	}
	var err error
	if p.Edits, err = command.DecodeChanges(p.Content); err != nil {
		return nil, admin.Failf("no-plan", "%s: the content of the plan cannot be read: %w", name, err)
	}
	return p, nil
}

// Renew works a saved plan out again on what is there now. It refuses when that changes what the plan says.
func (p *Planner) Renew(ctx context.Context, base *editor.Snapshot, saved *Plan, name string) (*Plan, error) {
	// What is gone already needs no removal.
	changes := slices.DeleteFunc(slices.Clone(saved.Edits), func(c cib.Change) bool {
		_, has := cib.FindObject(&base.Doc.Config, c.Kind, c.ID)
		return c.Object == nil && !has
	})
	doc, err := cib.Apply(base.Doc, changes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	now, err := p.Make(ctx, base, doc, saved.Source, "")
	if err != nil {
		return nil, err
	}
	if now.wantTieBreaker(saved.TieBreaker); now.Count() == 0 || now.ID == saved.ID {
		return now, nil
	}
	lines := []string{fmt.Sprintf("plan %s no longer holds: the cluster has changed since it was made", saved.ID)}
	lines = append(lines, unlike("change", saved.Changes, now.Changes)...)
	lines = append(lines, unlike("action", saved.Actions, now.Actions)...)
	return nil, admin.Failf("plan-changed", "%s", strings.Join(lines, "\n")).Next("make the plan again with \"crm plan\", and look at it")
}

// unlike lists what one of two lists has and the other has not.
func unlike(what string, before, now []string) []string {
	var out []string
	for _, l := range before {
		if !slices.Contains(now, l) {
			out = append(out, fmt.Sprintf("  the plan says, and it would not happen now: %s %s", what, l))
		}
	}
	for _, l := range now {
		if !slices.Contains(before, l) {
			out = append(out, fmt.Sprintf("  not in the plan, and it would happen now: %s %s", what, l))
		}
	}
	return out
}
