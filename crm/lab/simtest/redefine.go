package simtest

import (
	"maps"
	"slices"
	"strconv"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/node"
	"github.com/quorate/quorate/crm/store/command"
)

// whereParam is the parameter that says which service the simulated agents manage, as an address, a device or a folder does.
// An agent that is given another one than at the start finds nothing there, and stops nothing.
const whereParam = "where"

// redefined are resources whose definition changes while they run, with the objects of the configuration that hold them. cp has
// a script of its own, TestRedefinedAfterDemotion.
var redefined = []heldBy{{"db1", "db1"}, {"db2", "db2"}, {"db3", "db3"}, {"ip", "site"}, {"web", "site"}, {"cd", "c-clone"}}

// heldBy names a primitive and the object of the configuration that holds it.
type heldBy struct{ id, object string }

// redefine changes the definition of a resource.
func (w *world) redefine() { w.relocate(redefined[w.rng.IntN(len(redefined))]) }

// relocate gives a resource a new value of whereParam.
func (w *world) relocate(r heldBy) {
	w.places++
	place := strconv.Itoa(w.places)
	w.tell("operator: %s is at %s now", r.id, place)
	w.operator.do("definition of "+r.id, func(s *command.State) *command.Entry {
		obj, ok := cib.FindObject(&s.Document.Config, cib.KindResource, r.object)
		if !ok {
			return nil
		}
		obj = obj.Clone()
		cib.EachResource(&cib.Configuration{Resources: []*cib.Resource{obj.Resource}}, func(x, _ *cib.Resource) {
			if x.ID == r.id {
				x.Params = []cib.AttributeSet{{ID: r.id + "-params", Pairs: []cib.NVPair{{ID: r.id + "-where", Name: whereParam, Value: place}}}}
			}
		})
		return config(s, cib.Change{Kind: cib.KindResource, ID: r.object, Object: &obj})
	}, nil)
}

// misplaced names a service that is not where the configuration says; "" = there is none.
func (w *world) misplaced(s *command.State) string {
	wanted := map[string]string{}
	cib.EachResource(&s.Document.Config, func(r, _ *cib.Resource) {
		if len(r.Params) > 0 {
			wanted[serviceOf(r.ID)] = r.Params[0].Pairs[0].Value
		}
	})
	for _, m := range w.hosts() {
		for _, name := range sortedServices(m) {
			if v := m.services[name]; v.active && v.where != wanted[name] {
				return name + " on " + m.name + " is at " + v.where
			}
		}
	}
	return ""
}

// asStarted is what the runner makes of a request, by what it remembers of the start of the resource.
func (m *machine) asStarted(req agents.Request) (agents.Request, *agents.Definition) {
	if m.w.cfg.ForgetStarts {
		return req, nil
	}
	if s, found := m.started[req.Resource]; found && agents.AsStarted(req.Operation) {
		as, otherwise := s.Apply(req)
		if otherwise {
			m.w.hit("as it was started")
			return as, &s.Definition
		}
		return as, nil
	}
	if req.Operation == agents.OpStart {
		m.started[req.Resource] = agents.NewStart(req)
	}
	return req, nil
}

// inherited is what the runner tells a new process of the node.
func (m *machine) inherited() (list []node.Found) {
	for _, name := range slices.Sorted(maps.Keys(m.started)) {
		list = append(list, node.Found{Resource: name, Agent: m.started[name].Definition.Agent})
	}
	return list
}

// ended lets the runner forget the start of what has stopped.
func (m *machine) ended(req *agents.Request, res *agents.Result) {
	if res.Ended(req) {
		delete(m.started, req.Resource)
	}
}
