package editor

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/verify"
)

// Typed is a password or key that was typed into a parameter of a resource or an alert, and is sealed now.
type Typed struct{ Resource, Parameter, Secret string }

// openValue is a parameter with a password or key that was typed as it is.
type openValue struct {
	Typed
	value *string
}

// typed finds the passwords and keys that changes bring, in copies of the changed objects. What stood in the open before stays: it is
// for "crm secret adopt", since whatever uses it is restarted.
func (b *Live) typed(ctx context.Context, base *cib.Document, changes []cib.Change) ([]cib.Change, []openValue) {
	secrets := cib.NewSecrets(&base.Config, verify.Marked(func(agent string) (*agents.Metadata, error) { return b.describe(ctx, agent), nil }), changes...)
	var found []openValue
	out := slices.Clone(changes)
	for i := range out {
		if out[i].Object == nil || out[i].Object.Resource == nil && out[i].Object.Alert == nil {
			continue
		}
		was, _ := cib.FindObject(&base.Config, out[i].Kind, out[i].ID)
		object := out[i].Object.Clone()
		if list := parameters(secrets.New(&object, &was)); len(list) > 0 {
			found, out[i].Object = append(found, list...), &object
		}
	}
	return out, found
}

// parameters returns those of the settings in which a reference can stand.
func parameters(list []cib.Setting) (found []openValue) {
	for _, x := range list {
		if x.Parameter {
			found = append(found, openValue{Typed{Resource: x.Owner, Parameter: x.Name}, x.Value})
		}
	}
	return found
}

// describe returns the metadata of an agent; nil = it cannot be asked.
func (b *Live) describe(ctx context.Context, agent string) *agents.Metadata {
	meta, asked := b.agents[agent]
	if !asked {
		if b.Metadata != nil {
			meta, _ = b.Metadata(ctx, agent)
		} else if text, err := b.Client.Metadata(ctx, agent); err == nil {
			meta, _ = agents.ParseMetadata(text)
		}
		if b.agents == nil {
			b.agents = map[string]*agents.Metadata{}
		}
		b.agents[agent] = meta
	}
	return meta
}

// named gives each value the name of its secret: that of the parameter, with a number where another parameter uses it.
func named(found []openValue, after *cib.Document) {
	taken := map[string]string{} // values by name
	referred := cib.SecretReferences(&after.Config)
	for i := range found {
		x := &found[i]
		wanted := SecretName(x.Resource, x.Parameter)
		for n := 1; ; n++ {
			if x.Secret = wanted; n > 1 {
				x.Secret = fmt.Sprintf("%s-%d", wanted, n)
			}
			if other, used := taken[x.Secret]; (!used || other == *x.value) && !slices.Contains(referred, cib.ReferencePrefix+"store:"+x.Secret) {
				break
			}
		}
		taken[x.Secret] = *x.value
	}
}

// Stored has references in place of the passwords and keys that changes bring and that are stored with this very value. Only who may see
// passwords is told which these are.
func (b *Live) Stored(ctx context.Context, base *Snapshot, changes []cib.Change) []cib.Change {
	out, found := b.typed(ctx, base.Doc, changes)
	if len(found) == 0 {
		return changes
	}
	if l, err := b.Client.Local(ctx); err == nil && !l.Quorate {
		return changes // the question would wait for a leader, which may wait for this very password
	}
	stored, err := b.Client.Secrets(ctx)
	if err != nil {
		return changes // they are sealed again, which changes nothing
	}
	return withStored(base, stored, changes, out, found)
}

// StoredIn is Live.Stored for who has the whole state.
func StoredIn(ctx context.Context, st *command.State, changes []cib.Change, metadata func(context.Context, string) (*agents.Metadata, error)) []cib.Change {
	out, found := (&Live{Metadata: metadata}).typed(ctx, st.Document, changes)
	if len(found) == 0 {
		return changes
	}
	return withStored(&Snapshot{Doc: st.Document, State: st}, st.Secrets, changes, out, found)
}

// withStored puts references in place of the values that were found in out, a copy of changes, and are stored.
func withStored(base *Snapshot, stored []command.Secret, changes, out []cib.Change, found []openValue) []cib.Change {
	after, err := cib.Apply(base.Doc, out)
	if err != nil {
		return changes
	}
	named(found, after)
	for i := range found {
		x := &found[i]
		at := slices.IndexFunc(stored, func(s command.Secret) bool { return s.Name == x.Secret })
		if at >= 0 && len(stored[at].Check) > 0 && bytes.Equal(stored[at].Check, secretCheck(base.State.ClusterID, x.Secret, []byte(*x.value))) {
			*x.value = cib.ReferencePrefix + "store:" + x.Secret
		}
	}
	return slices.DeleteFunc(out, func(c cib.Change) bool {
		was, had := cib.FindObject(&base.Doc.Config, c.Kind, c.ID)
		return had && c.Place == cib.PlaceKeep && c.Object != nil && (c.Object.Resource != nil || c.Object.Alert != nil) && was.Equal(c.Object)
	})
}

// seal has references in place of the passwords and keys that changes bring, and returns these sealed to the nodes.
func (b *Live) seal(ctx context.Context, base *Snapshot, changes []cib.Change) ([]cib.Change, []command.Secret, []Typed, error) {
	out, found := b.typed(ctx, base.Doc, b.Stored(ctx, base, changes))
	if len(found) == 0 {
		return out, nil, nil, nil
	}
	st, err := b.Client.State(ctx, true)
	if err != nil {
		return nil, nil, nil, err
	}
	if st, err = AwaitKeys(ctx, b.Client, st, nil); err != nil {
		return nil, nil, nil, err
	}
	list, told, err := sealFound(st, out, found)
	if err != nil {
		return nil, nil, nil, err
	}
	return out, list, told, nil
}

// SealChanges has references in place of the passwords and keys that changes bring in the open, and returns these sealed to the members of a state, for who takes changes
// of programs that do not seal them. metadata are those of an agent; nil = they cannot be had.
func SealChanges(ctx context.Context, st *command.State, changes []cib.Change, metadata func(ctx context.Context, agent string) (*agents.Metadata, error)) ([]cib.Change, []command.Secret, error) {
	if !slices.ContainsFunc(changes, func(c cib.Change) bool { return c.Object != nil && (c.Object.Resource != nil || c.Object.Alert != nil) }) {
		return changes, nil, nil
	}
	out, found := (&Live{Metadata: metadata}).typed(ctx, st.Document, changes)
	if len(found) == 0 {
		return changes, nil, nil
	}
	list, _, err := sealFound(st, out, found)
	return out, list, err
}

// sealFound seals values that stand in the open in changes, and puts references in their place.
func sealFound(st *command.State, out []cib.Change, found []openValue) (list []command.Secret, told []Typed, err error) {
	after, err := cib.Apply(st.Document, out)
	if err != nil {
		after = st.Document // whoever takes the change says what is wrong
	}
	named(found, after)
	for i := range found {
		x := &found[i]
		if !slices.ContainsFunc(list, func(s command.Secret) bool { return s.Name == x.Secret }) {
			set, err := SealSecret(st, x.Secret, nil, []byte(*x.value))
			if err != nil {
				return nil, nil, fmt.Errorf("%s of %s is a password or key, which is stored sealed: %w", x.Parameter, x.Resource, err)
			}
			list, told = append(list, *set), append(told, x.Typed)
		}
		*x.value = cib.ReferencePrefix + "store:" + x.Secret
	}
	return list, told, nil
}

// Adopt returns the document of a state with references in place of the passwords and keys among its parameters, and these sealed to the members.
func Adopt(st *command.State, private cib.Private) (*cib.Document, []command.Secret, []Typed, error) {
	doc := st.Document.Clone()
	list, told, err := sealFound(st, nil, parameters(cib.OpenSecrets(&doc.Config, private)))
	return doc, list, told, err
}
