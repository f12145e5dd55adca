package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib"
)

// storeReference begins the value of a parameter that refers to a stored secret.
const storeReference = cib.ReferencePrefix + "store:"

// inSets reports whether a parameter refers to a stored secret.
func inSets(sets []cib.AttributeSet, secret string) bool {
	return slices.ContainsFunc(sets, func(s cib.AttributeSet) bool {
		return slices.ContainsFunc(s.Pairs, func(p cib.NVPair) bool { return p.Value == storeReference+secret })
	})
}

// refersTo reports whether a parameter of r itself, or of its operations, refers to a stored secret.
func refersTo(r *cib.Resource, secret string) bool {
	return inSets(r.Params, secret) || slices.ContainsFunc(r.Operations.List, func(o cib.Operation) bool { return inSets(o.Params, secret) })
}

// alertRefersTo does so for an alert.
func alertRefersTo(a *cib.Alert, secret string) bool {
	return inSets(a.Params, secret) || slices.ContainsFunc(a.Recipients, func(r cib.AlertRecipient) bool { return inSets(r.Params, secret) })
}

// alertObject is how an alert is named where others are resources, and in rights.
func alertObject(id string) string { return cib.KindAlert + ":" + id }

// referring names the resources and alerts of a document that refer to a stored secret.
func referring(doc *cib.Document, secret string) map[string]bool {
	out := map[string]bool{}
	for i := range doc.Config.Alerts {
		if a := &doc.Config.Alerts[i]; alertRefersTo(a, secret) {
			out[alertObject(a.ID)] = true
		}
	}
	cib.EachResource(&doc.Config, func(r, _ *cib.Resource) {
		if refersTo(r, secret) {
			out[r.ID] = true
		}
	})
	return out
}

// checkSecrets refuses secrets that come with a change for nothing that it changes.
func checkSecrets(c *Config, after *cib.Document) error {
	for i := range c.Secrets {
		if name := c.Secrets[i].Name; len(changedUsers(c, after, name)) == 0 {
			return fmt.Errorf("secret %s comes with a change of what does not refer to it", name)
		}
	}
	return nil
}

// changedUsers are the resources and alerts within changed objects that refer to a secret.
func changedUsers(c *Config, after *cib.Document, secret string) (out []string) {
	for i := range c.Changes {
		if o := c.Changes[i].Object; o == nil || o.Resource == nil && o.Alert == nil {
			continue
		}
		if o, ok := cib.FindObject(&after.Config, c.Changes[i].Kind, c.Changes[i].ID); o.Alert != nil {
			if alertRefersTo(o.Alert, secret) {
				out = append(out, alertObject(o.Alert.ID))
			}
		} else if ok {
			cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{o.Resource}}, func(r, _ *cib.Resource) {
				if refersTo(r, secret) {
					out = append(out, r.ID)
				}
			})
		}
	}
	return out
}

// ownSecrets are the secrets that come with a change and that nothing else refers to.
func (s secretPart) ownSecrets(c *Config, after *cib.Document) map[string]bool {
	if len(c.Secrets) == 0 {
		return nil
	}
	out := map[string]bool{}
	for i := range c.Secrets {
		name := c.Secrets[i].Name
		out[name] = len(changedUsers(c, after, name)) == len(referring(after, name))
	}
	return out
}

// authorizeSecrets asks whether who makes a change may set the secrets that come with it: those of others need the right to write
// secrets. A reference that is new is judged with the change itself; one that stays needs the right to write its resource.
func (s secretPart) authorizeSecrets(p *acl.Policy, id acl.Identity, c *Config, after *cib.Document) error {
	secrets := s.ownSecrets(c, after)
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		if !secrets[name] || !p.Literal && s.concernsOthers(c, after, name) {
			if _, err := p.Authorize(id, acl.SecretWrite, acl.Object{"secret:" + name}, nil); err != nil {
				return err
			}
			continue
		}
		before := referring(s.Document, name)
		for _, user := range changedUsers(c, after, name) {
			if !before[user] {
				continue
			}
			object := acl.Object{user}
			if !strings.HasPrefix(user, cib.KindAlert+":") {
				object = acl.Within(after, user)
			}
			if _, err := p.Authorize(id, acl.ConfigWrite, object, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// concernsOthers reports whether a secret that comes with a change replaces one that is not of the changed resources alone:
// others get it by a reference or a template, or it was stored for a use that is still to come.
func (s secretPart) concernsOthers(c *Config, after *cib.Document, secret string) bool {
	if !slices.ContainsFunc(s.Secrets, func(x Secret) bool { return x.Name == secret }) {
		return false
	}
	own := changedUsers(c, after, secret)
	resolved := cib.Resolve(after)
	users := referring(resolved, secret)
	others := false
	cib.EachResource(&resolved.Config, func(r, _ *cib.Resource) {
		others = others || (users[r.ID] || users[r.Template]) && !slices.Contains(own, r.ID)
	})
	// What is left of a removed resource is named after it, and serves the next one of that name.
	leftOver := slices.ContainsFunc(own, func(user string) bool {
		return strings.HasPrefix(secret, strings.TrimPrefix(user, cib.KindAlert+":")+".")
	})
	return others || len(referring(s.Document, secret)) == 0 && !leftOver
}

// outdated stands in place of a digest of parameters that are the same to look at, and have another value behind a reference.
const outdated = "a secret has changed"

// secretChanged has everything that runs with a secret reloaded or restarted once: what the history remembers of its parameters does
// not hold any more.
func (n secretPart) secretChanged(secret string, out *Outcome) {
	users := map[string][]string{} // names of the parameters, by resource
	patterns := map[string]*cib.Resource{}
	cib.EachResource(&n.Document.Config, func(r, _ *cib.Resource) {
		if r.Kind == cib.Template {
			patterns[r.ID] = r
		}
	})
	cib.EachResource(&n.Document.Config, func(r, parent *cib.Resource) {
		names := parametersWith(&n.Document.Config, r, secret)
		if t := patterns[r.Template]; t != nil {
			names = append(names, parametersWith(&n.Document.Config, t, secret)...)
		}
		if parent != nil {
			names = append(names, users[parent.ID]...)
		}
		if len(names) > 0 {
			users[r.ID] = names
		}
	})
	if len(users) == 0 {
		return
	}
	of := func(id string) []string {
		return users[cib.WithoutInstance(id)]
	}
	n.Pending = slices.Clone(n.Pending)
	for i := range n.Pending {
		if p := &n.Pending[i]; p.Resource != "" && len(of(p.Resource)) > 0 {
			p.OldSecret = true
		}
	}
	doc := *n.Document
	doc.Status.Nodes = slices.Clone(doc.Status.Nodes)
	for i := range doc.Status.Nodes {
		st := &doc.Status.Nodes[i]
		if !slices.ContainsFunc(st.History, func(h cib.ResourceHistory) bool { return len(of(h.ID)) > 0 }) {
			continue
		}
		st.History = slices.Clone(st.History)
		for j := range st.History {
			h := &st.History[j]
			if names := of(h.ID); len(names) > 0 {
				h.Operations = slices.Clone(h.Operations)
				for k := range h.Operations {
					outdate(&h.Operations[k], names)
				}
			}
		}
	}
	n.Document = &doc
	out.DecisionNeeded = true
}

// Stale says that resources run on a node with secrets that are others now behind the same references, as the node itself has found.
type Stale struct {
	Node      string          `cbor:"1,keyasint"`
	Resources []StaleResource `cbor:"2,keyasint"`
}

// StaleResource is one of them, with the parameters that have another value.
type StaleResource struct {
	Resource   string   `cbor:"1,keyasint"` // the instance
	Parameters []string `cbor:"2,keyasint"`
}

// stale has resources reloaded or restarted once on a node. An operation under way is not touched: should it have the old secret, the node finds out.
func (n secretPart) stale(in *Stale, out *Outcome) error {
	at := slices.IndexFunc(n.Document.Status.Nodes, func(st cib.NodeState) bool { return st.Name == in.Node })
	if at < 0 {
		return fmt.Errorf("nothing runs on %q", in.Node)
	}
	doc := *n.Document
	doc.Status.Nodes = slices.Clone(doc.Status.Nodes)
	st := &doc.Status.Nodes[at]
	st.History = slices.Clone(st.History)
	for i := range st.History {
		h := &st.History[i]
		found := slices.IndexFunc(in.Resources, func(r StaleResource) bool { return r.Resource == h.ID })
		if found < 0 {
			continue
		}
		h.Operations = slices.Clone(h.Operations)
		for k := range h.Operations {
			outdate(&h.Operations[k], in.Resources[found].Parameters)
		}
	}
	n.Document = &doc
	out.DecisionNeeded = true
	return nil
}

// outdate makes the parameters of a recorded operation others than those of today. names are the parameters that changed; nil = not
// known. Which of them the agent cannot reload is in the record.
func outdate(op *cib.HistoryOp, names []string) {
	if op.OpDigest == "" {
		return
	}
	op.OpDigest = outdated
	force := strings.Fields(op.ForceRestart)
	if op.RestartDigest != "" && (names == nil || slices.ContainsFunc(names, func(name string) bool { return slices.Contains(force, name) })) {
		op.RestartDigest = outdated
	}
}

// parametersWith names the parameters of a resource that refer to a secret, in sets that stand elsewhere, too.
func parametersWith(c *cib.Configuration, r *cib.Resource, secret string) (names []string) {
	look := func(sets []cib.AttributeSet) {
		for _, s := range sets {
			if s.IDRef != "" {
				cib.EachResource(c, func(other, _ *cib.Resource) {
					for _, o := range other.Params {
						if o.ID == s.IDRef {
							s = o
						}
					}
				})
			}
			for _, p := range s.Pairs {
				if p.Value == storeReference+secret {
					names = append(names, p.Name)
				}
			}
		}
	}
	look(r.Params)
	for i := range r.Operations.List {
		look(r.Operations.List[i].Params)
	}
	return names
}
