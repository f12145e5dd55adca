package simtest

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/forecast"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/store/command"
)

// randomPlan has the administrator make one change, or several at once, and returns the state that has them all. The cluster is in
// maintenance meanwhile, so that it has not begun to act.
func (w *world) randomPlan() *command.State {
	w.operator.maintainCluster(true)
	w.run(w.now + 2*time.Second)
	for range 1 + w.rng.IntN(3) {
		switch w.rng.IntN(3) {
		case 0:
			w.operator.standby(w.holder(exclusives[w.rng.IntN(len(exclusives))]).name, true)
		case 1:
			r := []string{"db1", "db3", "app", "vm", "solo"}[w.rng.IntN(5)]
			w.operator.ban(r, w.holder(r).name, true)
		default:
			w.redefine()
		}
	}
	w.run(w.now + 3*time.Second)
	before := w.newestState()
	w.operator.maintainCluster(false)
	var planned *command.State
	for w.run(w.now+time.Millisecond) && planned == nil {
		if s := w.newestState(); len(w.operator.pending) == 0 && s.Index > before.Index {
			with, doc := *before, *before.Document
			doc.Config, with.Document = s.Document.Config, &doc
			planned = &with
		}
	}
	return planned
}

// Goal: every service that a plan interrupts was named, and is back within the worst time that was stated. Method: whole clusters
// carry out random plans with agents that take up to nine tenths of their timeouts; the outages are what the agents saw.
func TestForecast_AgainstTheTruth(t *testing.T) {
	compared, closest := 0, 0.0
	for seed := uint64(1); seed <= 8; seed++ {
		cfg := Config{Seed: seed, Nodes: 3 + int(seed%3), kind: fencePlain, script: func(w *world) {
			for _, c := range w.clients {
				c.stopped = true // each change of the configuration would be a new plan
			}
			stopped, longest := map[string]time.Duration{}, map[string]time.Duration{}
			w.watch(func(s *seen, took *time.Duration, _ *agents.ExitCode) {
				service, op := s.req.Resource, s.what()
				if op == "monitor" || !exclusive(service) && op != "promote" && op != "demote" {
					return
				}
				*took = max(*took, s.req.Timeout*9/10*time.Duration(min(w.rng.IntN(4), 1)))
				began, down := stopped[service]
				switch m := w.machineByName(s.node); {
				case !down && (op == "demote" || op == "stop" && m.service(service).active):
					stopped[service] = w.now
				case down && (op == "start" || op == "promote"):
					longest[service] = max(longest[service], w.now+*took-began)
				}
			})
			planned := w.randomPlan()
			if planned == nil {
				return
			}
			doc := command.PolicyDocument(planned, "")
			f, err := forecast.Of(policy.Input{Document: doc, Now: epoch.Add(w.now), Quorate: true}, doc)
			w.want(err == nil, "the forecast: %v", err)
			w.run(w.now + 2*time.Second)
			w.reach(10*time.Minute, "the plan is carried out", func() bool { return w.leader().proc.n.Leader().Idle() })
			w.scriptAgent = nil
			for service := range stopped {
				named := slices.DeleteFunc(slices.Clone(f.Outages), func(o forecast.Outage) bool {
					return o.Service != service || !exclusive(service) && !o.Demoted
				})
				w.want(len(named) > 0, "%s was interrupted, and the forecast does not name it: %+v", service, f.Outages)
				if len(named) == 0 || longest[service] == 0 {
					continue
				}
				o := named[0]
				w.want(o.To != "" && longest[service] <= o.Worst, "%s was down for %v, and the forecast is %+v", service, longest[service], o)
				compared, closest = compared+1, max(closest, float64(longest[service])/float64(o.Worst))
			}
		}}
		fail(t, simulate(t, cfg), cfg)
	}
	if compared < 20 || closest < 0.8 {
		t.Errorf("%d outages were compared, and the longest took %.0f %% of its stated worst", compared, 100*closest)
	}
}

// A plan that removes a running resource, renames it or gives it another agent comes to rest, and names the outage unless the
// cluster leaves the resource alone.
func TestForecast_Redefinitions(t *testing.T) {
	changes := map[string]func(c *cib.Configuration, at int){
		"removed":       func(c *cib.Configuration, at int) { c.Resources = slices.Delete(c.Resources, at, at+1) },
		"renamed":       func(c *cib.Configuration, at int) { c.Resources[at].ID = renamedSolo },
		"another agent": func(c *cib.Configuration, at int) { c.Resources[at].Type = "Other" },
	}
	cfg := Config{Seed: 1, Nodes: 3, kind: fencePlain, script: func(w *world) {
		interrupts := func(name string) bool {
			s := w.newestState()
			doc := s.Document.Clone()
			changes[name](&doc.Config, slices.IndexFunc(doc.Config.Resources, func(r *cib.Resource) bool { return r.ID == "solo" }))
			f, err := forecast.Of(admin.NewView(s, nil, w.leader().name).With(doc).Input(epoch.Add(w.now)), s.Document)
			w.want(err == nil, "%s: %v", name, err)
			return slices.ContainsFunc(f.Outages, func(o forecast.Outage) bool { return o.Service == "solo" })
		}
		for name := range changes {
			w.want(interrupts(name), "%s: no outage is named", name)
		}
		w.operator.unmanage("solo", true)
		w.run(w.now + 2*time.Second)
		w.want(!interrupts("renamed"), "an outage is named for the rename of an unmanaged resource")
		w.operator.unmanage("solo", false)
	}}
	fail(t, simulate(t, cfg), cfg)
}
