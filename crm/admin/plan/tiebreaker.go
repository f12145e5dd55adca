package plan

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib/cibtoml"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership/tiebreak"
)

// DefinitionOf is all that a definition says of a snapshot.
func DefinitionOf(snap *editor.Snapshot) cibtoml.Definition {
	d := cibtoml.Definition{Document: snap.Doc}
	if snap.State != nil {
		d.TieBreaker = snap.State.TieBreaker
	}
	return d
}

// Define works out what making a definition the whole configuration would do. Its name tells its form; source and file are as for Make.
func (p *Planner) Define(ctx context.Context, base *editor.Snapshot, d cibtoml.Definition, name, source, file string) (*Plan, error) {
	if DefinesNothing(d.Document) { // it has a tie-breaker alone
		return nil, Empty(name)
	}
	made, err := p.Make(ctx, base, p.AsWritten(ctx, base, d.Document, name), source, file)
	if err == nil {
		made.wantTieBreaker(d.TieBreaker)
	}
	return made, err
}

// wantTieBreaker adds the change of the tie-breaker to a plan. With nil it stays as it is.
func (p *Plan) wantTieBreaker(want *tiebreak.Settings) {
	st := p.Base.State
	switch {
	case want == nil, st != nil && st.TieBreaker.Equal(command.SetTieBreaker(want).TieBreaker.Settings):
		return
	case st == nil:
		p.Risks = append(p.Risks, "[tie-breaker] is left out: only a running cluster has one")
		return
	case want.Kind == tiebreak.None:
		p.Changes = append(p.Changes, fmt.Sprintf("- tie-breaker %v", st.TieBreaker))
	case st.TieBreaker == nil:
		p.Changes = append(p.Changes, fmt.Sprintf("+ tie-breaker %v", want))
	default:
		p.Changes = append(p.Changes, fmt.Sprintf("~ tie-breaker %v", want))
	}
	p.TieBreaker = want
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\n%v\n%#v", p.ID, st.TieBreaker, *want))
	p.ID = hex.EncodeToString(sum[:6])
}

// Count is the number of objects that the plan changes.
func (p *Plan) Count() int {
	if p.TieBreaker != nil {
		return len(p.Edits) + 1
	}
	return len(p.Edits)
}

// Apply carries the plan out: propose gets the entry for the tie-breaker, and commit stores Edits. The tie-breaker comes first, so that
// nothing is changed if it fails its test.
func (p *Plan) Apply(propose func(*command.Entry) error, commit func() error) error {
	if p.TieBreaker != nil {
		if err := propose(command.SetTieBreaker(p.TieBreaker)); err != nil {
			return err
		}
	}
	if len(p.Edits) == 0 {
		return nil
	}
	err := commit()
	if err != nil && p.TieBreaker != nil {
		return fmt.Errorf("the tie-breaker was changed, but not the configuration: %w", err)
	}
	return err
}
