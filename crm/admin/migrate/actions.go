package migrate

import (
	"encoding/xml"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/model"
)

// action is something that a transition of either manager does on a node.
type action struct {
	task, resource, node string
	recurring, device    bool
}

func (a action) String() string {
	switch {
	case a.task == cib.OpFence:
		return "fence " + a.node
	case a.resource == "":
		return a.task + " " + a.node
	case a.isProbe():
		return "probe " + a.resource + " on " + a.node
	}
	return a.task + " " + a.resource + " on " + a.node
}

func (a action) isProbe() bool { return a.task == cib.OpMonitor && !a.recurring }

// harmless reports whether no service notices the action. A fence device runs nothing: its start only asks for its status.
func (a action) harmless() bool {
	return a.task == cib.OpMonitor || a.task == cib.OpCancel || a.task == cib.OpClearFailures || a.device && a.task == cib.OpStart
}

// readActions returns the actions of a transition graph as XML, without its pseudo actions.
func readActions(graph []byte) ([]action, error) {
	type element struct {
		Task      string `xml:"operation,attr"`
		Node      string `xml:"on_node,attr"`
		Primitive struct {
			ID    string `xml:"id,attr"`
			Class string `xml:"class,attr"`
		} `xml:"primitive"`
		Attributes struct {
			Interval string `xml:"CRM_meta_interval,attr"`
		} `xml:"attributes"`
	}
	var g struct {
		XMLName    xml.Name  `xml:"transition_graph"`
		Operations []element `xml:"synapse>action_set>rsc_op"`
		Events     []element `xml:"synapse>action_set>crm_event"`
	}
	if err := xml.Unmarshal(graph, &g); err != nil {
		return nil, fmt.Errorf("read a transition graph: %w", err)
	}
	var list []action
	for _, e := range slices.Concat(g.Operations, g.Events) {
		list = append(list, action{task: e.Task, resource: e.Primitive.ID, node: e.Node,
			recurring: e.Attributes.Interval != "" && e.Attributes.Interval != "0", device: e.Primitive.Class == agents.ClassFence})
	}
	return list, nil
}

// decide returns what Quorate would do, and the same in the words of a summary.
func decide(in policy.Input) (list []action, summary []string, err error) {
	d, err := policy.Decide(in)
	if err != nil {
		return nil, nil, err
	}
	for _, change := range d.Summary() {
		if r := d.Cluster.Resource(change.Resource); r == nil || !r.FenceDevice {
			summary = append(summary, strings.Join(strings.Fields(change.String()), " "))
		}
	}
	list, err = readActions(d.Graph.XML())
	return list, summary, err
}

// harmful describes the actions that a service would notice.
func harmful(list []action) (texts []string) {
	for _, a := range list {
		if !a.harmless() && a.task != cib.OpNotify {
			texts = append(texts, a.String())
		}
	}
	return texts
}

// some joins the first of many texts.
func some(texts []string) string {
	const most = 12
	if len(texts) > most {
		return fmt.Sprintf("%s, and %d more", strings.Join(texts[:most], ", "), len(texts)-most)
	}
	return strings.Join(texts, ", ")
}

// placement says which resources a document has as active, where and in which role. Fence devices run nowhere in this sense.
func placement(doc *cib.Document, now time.Time) (map[string]bool, error) {
	c, err := policy.State(policy.Input{Document: doc, Now: now, Quorate: true})
	if err != nil {
		return nil, err
	}
	places := map[string]bool{}
	for _, r := range c.All {
		if r.Kind != cib.Primitive || r.FenceDevice {
			continue
		}
		name, how := r.ID, "active"
		if !r.Unique {
			name, _, _ = strings.Cut(name, ":") // the numbers of anonymous instances mean nothing
		}
		if r.Failed && !r.FailureIgnored {
			how = "failed"
		} else if r.Role == model.RolePromoted {
			how = "promoted"
		}
		for _, n := range r.Active {
			places[name+" "+how+" on "+n.Name] = true
		}
	}
	return places, nil
}

// lacking lists what is in a and not in b.
func lacking(a, b map[string]bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(x string) bool { return b[x] })
}

// side is what one manager knows.
type side struct {
	name string
	doc  *cib.Document
}

// gate judges the manager that is to take over: by its own probes it has everything where the other one had it, and
// would change nothing. wants are its actions without maintenance, and reasons say why, if that is known.
func gate(from, to side, wants []action, reasons []string, now time.Time) error {
	if at := slices.IndexFunc(wants, action.isProbe); at >= 0 {
		return fmt.Errorf("%w: %s has still to %v", steps.ErrNotYet, to.name, wants[at])
	}
	had, err := placement(from.doc, now)
	if err != nil {
		return err
	}
	found, err := placement(to.doc, now)
	if err != nil {
		return err
	}
	var lines []string
	if list := lacking(had, found); len(list) > 0 {
		lines = append(lines, fmt.Sprintf("only %s has %s", from.name, some(list)))
	}
	if list := lacking(found, had); len(list) > 0 {
		lines = append(lines, fmt.Sprintf("only %s finds %s", to.name, some(list)))
	}
	if list := harmful(wants); len(list) > 0 {
		lines = append(lines, fmt.Sprintf("%s would %s", to.name, some(list)))
		lines = append(lines, reasons[:min(len(reasons), 12)]...)
	}
	if lines != nil {
		return fmt.Errorf("%s does not agree with %s:\n  %s", to.name, from.name, strings.Join(lines, "\n  "))
	}
	return nil
}
