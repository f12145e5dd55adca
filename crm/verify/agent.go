package verify

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
)

// answer is what Metadata said of an agent.
type answer struct {
	meta *agents.Metadata
	err  error
}

// agentChecker checks primitives and templates against the metadata of their agents.
type agentChecker struct {
	doc       *cib.Document
	templates map[string]*cib.Resource
	metadata  Metadata
	asked     map[string]answer
	peers     map[string][]*cib.Resource // primitives by agent
	twins     map[[3]string]bool         // two primitives and what they share: reported
	secrets   *cib.Secrets
	problems  []cib.Problem
	// bundled are the primitives of bundles, and remoteNodes says that there are remote nodes or guests. Those have agents of their own.
	bundled     map[*cib.Resource]bool
	remoteNodes bool
	// old has the resources before the change, and misfits is how grave a new value of the wrong type is.
	old     map[string]*cib.Resource
	misfits cib.Severity
}

// Agents returns what metadata says against the primitives and templates that after changes or adds.
func Agents(before, after *cib.Document, metadata Metadata) []cib.Problem {
	return changedAgents(before, after, metadata, cib.Error)
}

func changedAgents(before, after *cib.Document, metadata Metadata, misfits cib.Severity) []cib.Problem {
	old := make(map[string]*cib.Resource)
	cib.EachResource(&before.Config, func(r, _ *cib.Resource) { old[r.ID] = r })
	k := newAgentChecker(after, metadata)
	k.old, k.misfits = old, misfits
	cib.EachResource(&after.Config, func(r, _ *cib.Resource) {
		runs := r.Kind == cib.Primitive || r.Kind == cib.Template
		x, y := cib.Object{Resource: old[r.ID]}, cib.Object{Resource: r}
		switch {
		case !runs && len(r.Params) == 0, x.Resource != nil && x.Equal(&y):
		case runs:
			k.resource(r)
		default:
			k.private(r)
		}
	})
	return k.problems
}

func newAgentChecker(doc *cib.Document, metadata Metadata) *agentChecker {
	k := &agentChecker{doc: doc, misfits: cib.Error, templates: templatesOf(doc), metadata: metadata, asked: make(map[string]answer), peers: make(map[string][]*cib.Resource), twins: make(map[[3]string]bool)}
	k.secrets = cib.NewSecrets(&doc.Config, Marked(func(agent string) (*agents.Metadata, error) { a := k.ask(agent); return a.meta, a.err }))
	k.bundled = map[*cib.Resource]bool{}
	k.remoteNodes = slices.ContainsFunc(doc.Config.RemoteNodes(), func(n cib.RemoteNode) bool { return !n.Container })
	cib.EachResource(&doc.Config, func(r, parent *cib.Resource) {
		if parent != nil && parent.Kind == cib.Bundle {
			k.bundled[r] = true
		}
		if r.Kind == cib.Primitive && r.Type != "" {
			k.peers[AgentName(r)] = append(k.peers[AgentName(r)], r)
		}
	})
	return k
}

// Resource returns what metadata says against one primitive or template of a document, whether it changed or not.
func Resource(doc *cib.Document, r *cib.Resource, metadata Metadata) []cib.Problem {
	k := newAgentChecker(doc, metadata)
	k.resource(r)
	return k.problems
}

func (k *agentChecker) add(s cib.Severity, pos cib.Pos, r *cib.Resource, hint, format string, args ...any) {
	k.problems = append(k.problems, problem(s, pos, fmt.Sprintf("%s %s", r.Kind, r.ID), hint, format, args...))
}

func (k *agentChecker) ask(agent string) answer {
	a, ok := k.asked[agent]
	if !ok {
		a.meta, a.err = k.metadata(agent)
		k.asked[agent] = a
	}
	return a
}

func (k *agentChecker) resource(r *cib.Resource) {
	pattern, template := r, k.templates[r.Template]
	if template != nil {
		pattern = template
	}
	agent := AgentName(pattern)
	if agent == "" {
		return // cib.Check says so
	}
	if class, unit, _ := strings.Cut(agent, ":"); (class == agents.ClassSystemd || class == agents.ClassService) && strings.HasSuffix(strings.TrimSuffix(unit, ".service"), "@") {
		k.add(cib.Error, r.Pos, r, fmt.Sprintf("name an instance of the template: %sNAME", strings.TrimSuffix(agent, ".service")), "%s is a template of units, which cannot be started", agent)
		return
	}
	a := k.ask(agent)
	k.private(r)
	k.watched(r)
	switch {
	case errors.Is(a.err, ErrNoAgent):
		class, _, _ := strings.Cut(agent, ":")
		hint := fmt.Sprintf("\"crm ra list %s\" lists those of this node", class)
		other := new(NoAgentError)
		misspelt := errors.As(a.err, &other) && other.Near != ""
		if misspelt {
			hint = fmt.Sprintf("did you mean %s? %s", other.Near, hint)
		}
		switch {
		case k.bundled[r]:
			k.add(cib.Warning, r.Pos, r, "the image of its bundle must have it", "this node has no agent %s, so the parameters are not checked", agent)
		case k.remoteNodes && class != agents.ClassFence && !misspelt:
			k.add(cib.Warning, r.Pos, r, "that is right if it is to run on remote nodes or guests only",
				"this node has no agent %s, so the parameters are not checked", agent)
		default:
			k.add(cib.Error, r.Pos, r, hint, "there is no agent %s", agent)
		}
	case a.err != nil && !errors.Is(a.err, ErrNoMetadata):
		k.add(cib.Warning, r.Pos, r, "", "the parameters are not checked: %v", a.err)
	}
	if a.meta == nil || a.err != nil {
		return
	}
	k.parameters(r, pattern, a.meta, agent)
	k.types(r, a.meta)
	k.operations(r, a.meta, agent)
	k.timeouts(r, a.meta)
	k.unique(r, a.meta, agent)
	k.unfencing(r, pattern, a.meta)
}

// unfencing says what comes with devices that take something away from a node, such as its way to a disk, and give it back when the node
// has joined anew. The cluster knows it by the agent's metadata; a simulation of the file alone does not.
func (k *agentChecker) unfencing(r, pattern *cib.Resource, meta *agents.Metadata) {
	on, _ := meta.Action(agents.OpOn)
	if r.Kind != cib.Primitive || pattern.Class != "stonith" || !on.Automatic {
		return
	}
	if _, said := options.At(k.doc, time.Time{}).Meta(r.ID).Get("provides"); !said {
		k.add(cib.Warning, r.Pos, r, "say so in the configuration: meta provides=unfencing",
			"its agent unfences: services start on a node only after %s has given it access", r.ID)
	}
}

func (k *agentChecker) parameters(r, pattern *cib.Resource, meta *agents.Metadata, agent string) {
	given := make(map[string]bool)
	known := make([]string, 0, len(meta.Parameters))
	byName := make(map[string]*agents.Parameter, len(meta.Parameters))
	for i := range meta.Parameters {
		p := &meta.Parameters[i]
		known = append(known, p.Name)
		byName[p.Name] = p
	}
	referenced := false // a block or value stands elsewhere: what is given is not known here
	collect := func(list []cib.AttributeSet, own bool) {
		for i := range list {
			referenced = referenced || list[i].IDRef != ""
			for _, p := range list[i].Pairs {
				if p.IDRef != "" && p.Name == "" {
					referenced = true
					continue
				}
				given[p.Name] = true
				if !own || byName[p.Name] != nil || strings.HasPrefix(p.Name, "CRM_meta_") ||
					pattern.Class == "stonith" && (cib.FencingOption(p.Name) != nil || strings.HasPrefix(p.Name, "pcmk_")) {
					continue
				}
				hint := ""
				if near := cib.Nearest(p.Name, known); near != "" {
					hint = fmt.Sprintf("did you mean %q?", near)
				}
				k.add(cib.Error, p.Pos, r, hint, "agent %s has no parameter %q", agent, p.Name)
			}
		}
	}
	collect(r.Params, true)
	if pattern != r {
		collect(pattern.Params, false)
	}
	if r.Kind != cib.Primitive || referenced || pattern.Class == "systemd" || pattern.Class == "lsb" {
		return
	}
	for i := range meta.Parameters {
		p := &meta.Parameters[i]
		if !p.Required || p.Deprecated || p.Default != "" || supplied(pattern.Class, p.Name) {
			continue // of an old name and a new one, agents call both required
		}
		if !slices.ContainsFunc(meta.Parameters, func(o agents.Parameter) bool { return given[o.Name] && same(p, &o) }) {
			k.add(cib.Error, r.Pos, r, "", "agent %s needs the parameter %s", agent, p.Name)
		}
	}
}

// same reports whether two parameters are one, or an old and a new name of one. Fence agents say it with the new name,
// resource agents with the old one.
func same(p, o *agents.Parameter) bool {
	return p.Name == o.Name || slices.Contains(p.ReplacedBy, o.Name) || slices.Contains(o.ReplacedBy, p.Name)
}

// supplied names parameters that the cluster gives fence agents itself.
func supplied(class, name string) bool {
	return class == "stonith" && (name == "action" || name == "plug" || name == "port" || name == "nodename")
}

// commonOperations are those that the cluster asks agents for; many agents name only the ones that they have timeouts for.
var commonOperations = []string{"demote", "meta-data", "migrate_from", "migrate_to", "monitor", "notify", "promote", "reload", "reload-agent", "start", "status", "stop", "validate-all"}

// watched names resources whose monitors are all for the first look: most often an interval was forgotten.
func (k *agentChecker) watched(r *cib.Resource) {
	monitors := false
	for i := range r.Operations.List {
		o := &r.Operations.List[i]
		if o.Name != "monitor" {
			continue
		}
		if ms, err := cib.ParseInterval(o.Interval); o.IDRef != "" || err != nil || ms > 0 {
			return
		}
		monitors = true
	}
	if monitors {
		k.add(cib.Warning, r.Pos, r, "write \"op monitor interval=10s\"", "its monitor has no interval and is not repeated: its failure would not be noticed")
	}
}

// operations names operations that neither the cluster nor the agent knows: they are slips, and never run.
func (k *agentChecker) operations(r *cib.Resource, meta *agents.Metadata, agent string) {
	for i := range r.Operations.List {
		o := &r.Operations.List[i]
		k.misspelt(r, o, meta)
		if o.Name == "" || slices.Contains(commonOperations, o.Name) || slices.ContainsFunc(meta.Actions, func(a agents.ActionInfo) bool { return a.Name == o.Name }) {
			continue
		}
		hint := ""
		if near := cib.Nearest(o.Name, commonOperations); near != "" {
			hint = fmt.Sprintf("did you mean %q?", near)
		}
		k.add(cib.Warning, o.Pos, r, hint, "agent %s has no operation %q", agent, o.Name)
	}
}

// misspelt names what is nearly an option of operations: what is none goes to the agent as a parameter.
func (k *agentChecker) misspelt(r *cib.Resource, o *cib.Operation, meta *agents.Metadata) {
	for i := range o.Params {
		for _, p := range o.Params[i].Pairs {
			if slices.ContainsFunc(meta.Parameters, func(a agents.Parameter) bool { return a.Name == p.Name }) {
				continue
			}
			if near := cib.Nearest(p.Name, operationOptions); near != "" {
				k.add(cib.Warning, p.Pos, r, fmt.Sprintf("did you mean %q?", near), "%s has no effect on the operation %s", p.Name, o.Name)
			}
		}
	}
}

var operationOptions = func() (names []string) {
	for _, o := range cib.OperationOptions() {
		names = append(names, o.Name)
	}
	return names
}()

// timeouts names timeouts shorter than what the agent advises.
func (k *agentChecker) timeouts(r *cib.Resource, meta *agents.Metadata) {
	for i := range r.Operations.List {
		o := &r.Operations.List[i]
		for _, attr := range o.Extra {
			have, err := cib.ParseTimeout(attr.Value)
			if attr.Name != "timeout" || err != nil {
				continue
			}
			for j := range meta.Actions {
				if a := &meta.Actions[j]; a.Name == o.Name {
					if a.Timeout.Milliseconds() > have {
						k.add(cib.Warning, o.Pos, r, "", "the timeout %s of %s is shorter than the %s that the agent advises", attr.Value, o.Name, a.Timeout)
					}
					break
				}
			}
		}
	}
}

// unique names other primitives of the same agent that have the same values where the agent says that no two may.
func (k *agentChecker) unique(r *cib.Resource, meta *agents.Metadata, agent string) {
	if r.Kind != cib.Primitive || len(r.Params) != 1 || r.Type == "" {
		return // nothing given, or by rules
	}
	groups := make(map[string][]string)
	var order []string
	for i := range meta.Parameters {
		p := &meta.Parameters[i]
		group := p.UniqueGroup
		if group == "" && p.Unique {
			group = "parameter " + p.Name
		}
		if group == "" {
			continue
		}
		if groups[group] == nil {
			order = append(order, group)
		}
		groups[group] = append(groups[group], p.Name)
	}
	values := func(r *cib.Resource, names []string) string {
		var out []string
		for _, n := range names {
			if v, ok := cib.Value(r.Params, n); ok {
				out = append(out, n+"="+v)
			}
		}
		return strings.Join(out, " ")
	}
	for _, group := range order {
		mine := values(r, groups[group])
		if mine == "" {
			continue
		}
		for _, o := range k.peers[agent] {
			if o.ID != r.ID && len(o.Params) == 1 && values(o, groups[group]) == mine && !k.twins[[3]string{o.ID, r.ID, group}] {
				k.twins[[3]string{r.ID, o.ID, group}] = true
				k.add(cib.Error, r.Pos, r, "", "primitive %s has the same %s, which agent %s allows only once", o.ID, mine, r.Type)
			}
		}
	}
}
