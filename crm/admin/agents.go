package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibtoml"
	"github.com/quorate/quorate/crm/verify"
)

// Agents tells what agents there are and what they say of themselves, and remembers it.
type Agents struct {
	// Text returns the metadata of an agent (CLASS:[PROVIDER:]TYPE) as XML. Its errors are those of verify.Metadata.
	Text func(ctx context.Context, agent string) ([]byte, error)
	// List returns the agents of a class.
	List func(ctx context.Context, class string) ([]string, error)

	known map[string]described
	// providers has those of OCF agents by type. It is nil until they are needed.
	providers map[string][]string
}

type described struct {
	meta *agents.Metadata
	err  error
}

// AgentSource is a node that is asked about its agents: a *client.Client, or the daemon itself.
type AgentSource interface {
	Metadata(ctx context.Context, agent string) ([]byte, error)
	Agents(ctx context.Context, class string) ([]string, error)
}

// AgentsOf returns the agents of a node.
func AgentsOf(node AgentSource) *Agents {
	return &Agents{List: node.Agents, Text: func(ctx context.Context, name string) ([]byte, error) {
		ref, err := agents.ParseRef(name)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", verify.ErrNoAgent, err)
		}
		text, err := node.Metadata(ctx, name)
		if err == nil {
			return text, nil
		}
		// The daemon may not be able to ask the agent; or there is none, while there are others of its class.
		if list, e := node.Agents(ctx, ref.Class); e == nil && len(list) > 0 && !slices.Contains(list, name) {
			return nil, verify.ErrNoAgent
		}
		return nil, fmt.Errorf("%w: %s", verify.ErrNoMetadata, err.Error())
	}}
}

// Metadata returns what an agent says of itself.
func (a *Agents) Metadata(ctx context.Context, name string) (*agents.Metadata, error) {
	if d, ok := a.known[name]; ok {
		return d.meta, d.err
	}
	var meta *agents.Metadata
	text, err := a.Text(ctx, name)
	switch {
	case err == nil:
		meta, err = agents.ParseMetadata(text)
	case errors.Is(err, verify.ErrNoAgent):
		err = &verify.NoAgentError{Near: a.Nearest(ctx, name)}
	}
	if a.known == nil {
		a.known = map[string]described{}
	}
	a.known[name] = described{meta, err}
	return meta, err
}

// In is Metadata in a context, as verify takes it.
func (a *Agents) In(ctx context.Context) verify.Metadata {
	return func(agent string) (*agents.Metadata, error) { return a.Metadata(ctx, agent) }
}

// Nearest returns the agent of that type of another provider or class, such as a fence agent that was named without one, else the one whose type
// is most like that of name, of the same provider if there is one; "" = none.
func (a *Agents) Nearest(ctx context.Context, name string) string {
	class, _, _ := strings.Cut(name, ":")
	list, err := a.List(ctx, class)
	if err != nil {
		return ""
	}
	end := strings.LastIndex(name, ":") + 1
	for _, other := range []string{class, agents.ClassFence, agents.ClassSystemd, agents.ClassLSB} {
		all, _ := a.List(ctx, other)
		if at := slices.IndexFunc(all, func(x string) bool { return strings.HasSuffix(x, ":"+name[end:]) }); at >= 0 {
			return all[at]
		}
	}
	for _, prefix := range []string{name[:end], class + ":"} {
		var types []string
		full := make(map[string]string)
		for _, x := range list {
			if strings.HasPrefix(x, prefix) {
				t := x[strings.LastIndex(x, ":")+1:]
				types, full[t] = append(types, t), x
			}
		}
		if near := cib.Nearest(name[end:], types); near != "" {
			return full[near]
		}
	}
	return ""
}

// pacemakersOwn are the agents that only Pacemaker's package has. A configuration may be written where it is not installed.
var pacemakersOwn = []string{"HealthCPU", "HealthIOWait", "HealthSMART", "attribute", "controld", "ifspeed", "o2cb", "ping", "remote"}

// Provider returns the provider that has an OCF agent: heartbeat before pacemaker before others, as in the field's shell.
// What is installed nowhere is taken for heartbeat's, unless its name says otherwise.
func (a *Agents) Provider(ctx context.Context, agent string) string {
	if a.providers == nil {
		list, _ := a.List(ctx, "ocf") // without one, the check of the agent says what is wrong
		a.providers = make(map[string][]string)
		for _, x := range list {
			if p := strings.Split(x, ":"); len(p) == 3 {
				a.providers[p[2]] = append(a.providers[p[2]], p[1])
			}
		}
	}
	has := a.providers[agent]
	for _, p := range []string{"heartbeat", "pacemaker"} {
		if slices.Contains(has, p) {
			return p
		}
	}
	switch {
	case len(has) > 0:
		return slices.Min(has)
	case slices.Contains(pacemakersOwn, agent):
		return "pacemaker"
	}
	return "heartbeat"
}

// TOMLOptions make parameters that agents' metadata marks private secrets, besides those whose names say so.
func (a *Agents) TOMLOptions(ctx context.Context) cibtoml.Options {
	return cibtoml.Options{Secret: func(r *cib.Resource, parameter string) bool {
		if cib.SecretName(parameter) {
			return true
		}
		agent := verify.AgentName(r)
		if agent == "" {
			return false
		}
		meta, err := a.Metadata(ctx, agent)
		return err == nil && verify.Private(meta, parameter)
	}}
}

// Known returns the metadata of the agents that were asked so far.
func (a *Agents) Known() (list []*agents.Metadata) {
	for _, d := range a.known {
		if d.meta != nil {
			list = append(list, d.meta)
		}
	}
	return list
}
