package plan

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/cibtoml"
	"github.com/quorate/quorate/crm/cib/cibxml"
)

// HasExtension reports how a file is called. Other systems write it in capitals.
func HasExtension(name, extension string) bool {
	return strings.EqualFold(filepath.Ext(name), extension)
}

// DefinesNothing reports whether a document has no object.
func DefinesNothing(doc *cib.Document) bool { return len(cib.Diff(&cib.Document{}, doc)) == 0 }

// Placed writes a problem with its place in a file, as FILE:LINE:COLUMN; without one where the file is "".
func Placed(file string, p cib.Problem) string {
	pos := p.Pos
	p.Pos = cib.Pos{}
	if file == "" || pos.Line == 0 {
		return p.String()
	}
	return fmt.Sprintf("%s:%d:%d: %s", file, pos.Line, max(pos.Column, 1), p.String())
}

// problemList makes an error of problems in a file.
func problemList(code, file string, problems []cib.Problem) error {
	var errs []error
	for _, p := range problems {
		errs = append(errs, errors.New(Placed(file, p)))
	}
	return &admin.Error{Code: code, Err: admin.Join(errs...)}
}

// Read reads a configuration in any of its forms: XML when it begins with "<", crm statements when its name ends in .crm,
// and else TOML. The text is UTF-8.
func (p *Planner) Read(ctx context.Context, name string, text []byte) (d cibtoml.Definition, warnings []string, err error) {
	switch {
	case bytes.HasPrefix(bytes.TrimSpace(text), []byte("<")):
		var problems []cib.Problem
		d.Document, problems, err = cibxml.Read(text)
		for _, x := range problems {
			warnings = append(warnings, name+": "+x.String())
		}
	case HasExtension(name, ".crm"):
		d.Document, err = p.statements(ctx, string(text))
	default:
		d, err = cibtoml.ReadDefinition(text, p.Agents.TOMLOptions(ctx))
	}
	if list, ok := errors.AsType[cibtoml.Errors](err); ok {
		var errs []error
		for _, x := range list {
			line := Placed(name, x)
			if x.Pos.Line == 0 {
				line = name + ": " + line
			}
			errs = append(errs, errors.New(line))
		}
		return d, nil, &admin.Error{Code: "invalid", Err: admin.Join(errs...)}
	}
	if err != nil {
		return d, nil, admin.Failf("bad-text", "%s: %w", name, err)
	}
	if DefinesNothing(d.Document) && d.TieBreaker == nil { // whoever wrote it hardly meant to delete everything
		return d, warnings, Empty(name)
	}
	return d, warnings, nil
}

// Empty is the error about a text that defines nothing.
func Empty(name string) error {
	if name == "-" {
		name = "the standard input"
	}
	return admin.Failf("nothing-given", "%s defines nothing: nothing was changed", name).
		Next("who wants to delete everything says so: \"crm configure erase\"").
		NextByAPI(`send the whole configuration as "text"`)
}

// statements reads a configuration in the language of "crm configure".
func (p *Planner) statements(ctx context.Context, text string) (*cib.Document, error) {
	list, errs := cibcrm.Parse(text)
	if len(errs) > 0 {
		return nil, admin.Join(errs...)
	}
	doc := &cib.Document{}
	ed := cibcrm.NewEditor(&doc.Config)
	ed.Provider = func(agent string) string { return p.Agents.Provider(ctx, agent) }
	cibcrm.Order(list)
	for _, st := range list {
		if err := ed.Apply(st, cibcrm.Update); err != nil {
			return nil, err
		}
	}
	return doc, nil
}

// Text works out what applying one text would do. Its name tells the form, and stands before the places of problems.
func (p *Planner) Text(ctx context.Context, base *editor.Snapshot, name string, text []byte) (*Plan, error) {
	text, err := cib.DecodeText(text)
	if err != nil {
		return nil, admin.Failf("bad-text", "%s: %w", name, err)
	}
	d, warnings, err := p.Read(ctx, name, text)
	if err != nil {
		return nil, err
	}
	made, err := p.Define(ctx, base, d, name, name, name)
	if err != nil {
		return nil, err
	}
	made.Risks = append(made.Risks, warnings...)
	return made, nil
}
