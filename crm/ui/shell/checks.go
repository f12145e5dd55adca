package shell

import (
	"cmp"
	"fmt"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/verify"
)

func (s *Shell) cmdDefaultTimeouts(c *call) error {
	if err := c.want(1, -1); err != nil {
		return err
	}
	return s.edit(c.ctx, func(w *workArea) error {
		for _, id := range c.args {
			r, _, ok := cibcrm.Find(&w.doc.Config, id)
			if !ok || r.Kind != cib.Primitive && r.Kind != cib.Template {
				return notFound("there is no primitive %s", id)
			}
			whole := cmp.Or(options.At(w.doc, time.Now()).Resource(id), r)
			meta, err := s.metadata(c.ctx, agentRef(whole))
			if err != nil {
				return fmt.Errorf("%s: %w", id, err)
			}
			for _, a := range meta.Actions {
				if a.Timeout <= 0 {
					continue
				}
				if err := options.OwnOperations(w.doc, r, a.Name); err != nil {
					return failf("wrong-state", "%w, whose timeouts would change too", err)
				}
				setTimeout(r, a.Name, fmt.Sprintf("%ds", int(a.Timeout.Round(time.Second)/time.Second)))
			}
		}
		// Ids of new operations are made as for statements.
		w.restart()
		w.ed.Complete()
		return nil
	})
}

func agentRef(r *cib.Resource) string {
	if r.Provider != "" {
		return r.Class + ":" + r.Provider + ":" + r.Type
	}
	return r.Class + ":" + r.Type
}

// setTimeout sets the timeout of the operations of that name; start and stop are added where they are missing.
func setTimeout(r *cib.Resource, name, timeout string) {
	found := false
	for i := range r.Operations.List {
		o := &r.Operations.List[i]
		if o.Name != name {
			continue
		}
		found = true
		set := false
		for j := range o.Extra {
			if o.Extra[j].Name == "timeout" {
				o.Extra[j].Value, set = timeout, true
			}
		}
		if !set {
			o.Extra = append(o.Extra, cib.Attr{Name: "timeout", Value: timeout})
		}
	}
	if !found && (name == "start" || name == "stop") {
		o := cib.Operation{Name: name, Interval: "0", Extra: []cib.Attr{{Name: "timeout", Value: timeout}}}
		o.SetLayout([]byte{cib.PartAttribute, cib.PartInterval})
		r.Operations.List = append(r.Operations.List, o)
	}
}

func (s *Shell) cmdValidateAll(c *call) error {
	if err := c.want(1, 1); err != nil {
		return err
	}
	w, err := s.open(c.ctx)
	if err != nil {
		return err
	}
	r, _, ok := cibcrm.Find(&w.doc.Config, c.args[0])
	if !ok || r.Kind != cib.Primitive {
		return notFound("there is no primitive %s", c.args[0])
	}
	if err := s.report(verify.Resource(w.doc, r, s.metadataOf(c.ctx))); err != nil {
		return err
	}
	s.info("the parameters of %s fit what its agent says of itself", r.ID)
	return nil
}
