package shell

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/plan"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/verify"
)

// attributeOwner is what has attributes that one command sets, shows and deletes.
type attributeOwner struct {
	name  string
	scope client.Scope
	// find returns the place of the attributes. With enter it adds a remote node that has no entry yet.
	find func(doc *cib.Document, enter bool) (options.Place, error)
	show func(name, value string) // nil = the bare value
}

// attributeCommand carries out set, show or delete of one attribute.
func (s *Shell) attributeCommand(c *call, o *attributeOwner, args []string) error {
	action, name := args[0], ""
	if len(args) > 1 {
		name = args[1]
	}
	switch {
	case action == "set" && len(args) == 3, (action == "show" || action == "delete") && len(args) == 2:
	case action == "set" || action == "show" || action == "delete":
		return c.usage("%s needs %s", action, map[string]string{"set": "a name and a value", "show": "a name", "delete": "a name"}[action])
	default:
		return c.usage("%q is none of set, show, delete", action)
	}
	if action == "show" {
		snap, err := s.load(c.ctx)
		if err != nil {
			return err
		}
		place, err := o.find(snap.Doc, false)
		if err != nil {
			return err
		}
		v, ok := admin.Foreseen(snap).Options(place).Lookup(name)
		if !ok {
			return notFound("%s has no %s", o.name, name)
		}
		if o.show != nil {
			o.show(name, v)
		} else {
			s.printExact(v)
		}
		return nil
	}
	var warnings []string
	level := "resource"
	if o.scope.Node != "" {
		level = "node"
	}
	edit := func(doc *cib.Document) error {
		before := doc.Clone()
		place, err := o.find(doc, action == "set")
		if err != nil || action == "delete" && o.scope.Node != "" && doc.Config.Node(place.ID) == nil {
			return err // a remote node without an entry has nothing to delete
		}
		if action == "delete" {
			err = admin.Overridden(options.Delete(doc, time.Now(), place, name))
		} else {
			err = admin.SetOption(doc, place, name, args[2])
		}
		if err != nil {
			return err
		}
		var refused error
		warnings, refused = s.resourceProblems(c.ctx, before, doc, o.scope.Resource)
		if action == "set" {
			if caveat := options.Caveat(doc, place, name, args[2]); caveat != "" {
				warnings = append(warnings, caveat)
			}
		}
		if refused != nil && (s.opts.force || action == "delete") {
			warnings, refused = append(warnings, refused.Error()), nil
		}
		return refused
	}
	if c.cmd.name != "param" || strings.HasPrefix(name, "pcmk_") { // other parameters are the agent's alone
		s.warnOfEdit(c.ctx, edit)
	}
	err := s.changeOne(c.ctx, o.scope, fmt.Sprintf("crm %s %s %s %s %s", level, c.cmd.name, o.name, action, name), edit)
	if err != nil {
		return err
	}
	for _, w := range warnings {
		s.warn("%s", w)
	}
	return nil
}

// resourceProblems is what "configure primitive" would say against a change of one resource: warnings, and the errors that
// it would be refused for.
func (s *Shell) resourceProblems(ctx context.Context, before, after *cib.Document, id string) (warnings []string, refused error) {
	was, _, had := cibcrm.Find(&before.Config, id)
	now, _, has := cibcrm.Find(&after.Config, id)
	if !had || !has {
		return nil, nil
	}
	found := verify.Problems(verify.Input{Now: time.Now(), Before: before, After: after})
	known := make(map[string]bool)
	for _, p := range verify.Resource(before, was, s.metadataOf(ctx)) {
		known[p.String()] = true
	}
	if len(found) > 0 { // errors that were there, or that an excerpt of the configuration seems to have, are not those of the change
		for _, p := range verify.Problems(verify.Input{Now: time.Now(), Before: before, After: before}) {
			known[p.String()] = true
		}
	}
	errs := &errorList{}
	for _, p := range append(found, s.willSeal(verify.Resource(after, now, s.metadataOf(ctx)))...) {
		switch {
		case known[p.String()]:
		case p.Severity == cib.Error:
			errs.errs = append(errs.errs, errors.New(plan.Placed("", p)))
		default:
			warnings = append(warnings, plan.Placed("", p))
		}
	}
	if len(errs.errs) == 0 {
		return warnings, nil
	}
	return warnings, hint(errs, "\"crm -F\" does it all the same")
}
