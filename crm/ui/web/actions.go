package web

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/health"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/admin/plan"
	"github.com/quorate/quorate/crm/admin/why"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/explain"
)

// action is an order of the page.
type action struct {
	Do   string `json:"do"`
	On   string `json:"on"` // resource, node or ticket
	Node string `json:"node,omitempty"`
	// Target is the kind of On. It may be missing for nodes and resources.
	Target ops.Target `json:"target,omitempty"`
	// Promoted restricts a move or a ban to the promoted role.
	Promoted bool `json:"promoted,omitempty"`
	// Lifetime is that of a move or a ban in seconds. Zero means until it is cleared.
	Lifetime uint32 `json:"lifetime,omitempty"`
	// All has cleanup and refresh mean all resources. On is then empty.
	All bool `json:"all,omitempty"`
}

// preview says how the page shows what an order would do, where trying it on a draft does not tell. %s is the name.
type preview struct {
	// whatIf is the change that stands for the order.
	whatIf string
	// words replace the list of actions.
	words string
	// interrupts says that the resource is down for a while.
	interrupts bool
	// confirm is what the person must have made sure of.
	confirm string
}

// previews are found by the target and the name of an order.
var previews = map[string]preview{
	"resource cleanup": {words: "Forgets the failures of %s; the cluster then looks on each node whether it runs, and starts it where it should."},
	"resource refresh": {words: "Forgets the history of %s; the cluster then looks on each node whether it runs."},
	"resource restart": {words: "Stops %s and what depends on it, and starts them again.", interrupts: true},
	"resource clearstate": {
		confirm: "I have seen for myself that %s does not run on that node. If it does, it runs twice, and its data may be destroyed."},
	"node fence": {whatIf: "node %s lost"},
	"node clearstate": {whatIf: "node %s offline",
		confirm: "I have seen for myself that %s is off: at the machine, its console or its power switch. If it still runs, its services run twice, and their data may be destroyed."},
}

// request is the order that an action stands for. Without a target, an order that nodes take is for a node.
func (a *action) request() ops.Request {
	r := ops.Request{Target: a.Target, Order: a.Do, Names: []string{a.On}, Node: a.Node, Promoted: a.Promoted, Message: "by the web page"}
	if name, ok := map[string]string{"hold": "maintenance", "release": "ready"}[a.Do]; ok {
		r.Target, r.Order = ops.Resource, name
	}
	if r.Target == "" {
		r.Target = ops.Resource
		if _, err := ops.Find(ops.Node, a.Do); err == nil {
			r.Target = ops.Node
		}
	}
	if a.All {
		r.Names = nil
	}
	if a.Lifetime != 0 {
		r.Until = time.Now().Add(time.Duration(a.Lifetime) * time.Second)
	}
	return r
}

func (a *action) preview() preview {
	r := a.request()
	return previews[string(r.Target)+" "+r.Order]
}

func fill(text string, a *action) string {
	return strings.ReplaceAll(text, "%s", cmp.Or(a.On, "all resources"))
}

func readAction(r *http.Request) (*action, *ops.Order, error) {
	a := new(action)
	d := json.NewDecoder(r.Body)
	d.DisallowUnknownFields()
	if err := d.Decode(a); err != nil {
		return nil, nil, err
	}
	q := a.request()
	order, err := ops.Find(q.Target, q.Order)
	if err != nil {
		return nil, nil, fmt.Errorf("there is no action %q", a.Do)
	}
	// Names become words of a what-if: nothing in them may be more than one word.
	for _, name := range []string{a.On, a.Node} {
		if strings.HasPrefix(name, "-") || strings.ContainsAny(name, " \t\r\n\"'\\") {
			return nil, nil, fmt.Errorf("%q is no name", name)
		}
	}
	if a.All && a.On != "" {
		return nil, nil, errors.New("an order is for all resources or for one")
	}
	if a.On == "" && !a.All || a.Node == "" && a.Do == "move" {
		return nil, nil, errors.New("a name is missing")
	}
	return a, order, nil
}

// planReply says what an action would do, and what it interrupts.
type planReply struct {
	Does       []string `json:"does"`
	Interrupts []string `json:"interrupts,omitempty"`
	Outages    []string `json:"outages,omitempty"`  // how long each is down
	Warnings   []string `json:"warnings,omitempty"` // which protection is lost
	Denied     string   `json:"denied,omitempty"`   // why the caller may not do it, and who may
	Vouch      string   `json:"vouch,omitempty"`    // what the caller has to have made sure of
}

func (s *Server) plan(r *http.Request) (any, error) {
	a, order, err := readAction(r)
	if err != nil {
		return nil, err
	}
	known := a.preview()
	v, err := admin.Connect(s.client).Read(r.Context())
	if err != nil {
		return nil, err
	}
	if !v.Quorate {
		return planReply{Does: []string{}, Denied: "Without quorum the cluster takes no change. Bring back the nodes that are offline, then try again."}, nil
	}
	reply := planReply{Vouch: fill(known.confirm, a), Denied: s.denied(r.Context(), v.Document, order, a.On)}
	if known.words != "" {
		reply.Does = []string{fill(known.words, a)}
		if known.interrupts {
			reply.Interrupts = []string{a.On}
		}
		return reply, nil
	}
	if v.Local.StatusOnly { // a decision without parameters and constraints would be a wrong one
		reply.Does = []string{"Your role does not show the configuration, so what follows from this cannot be worked out."}
		if a.Do == "fence" {
			reply.Interrupts = []string{"everything that runs on " + a.On}
		}
		return reply, nil
	}
	then, warnings, err := after(r.Context(), a, v)
	if err != nil {
		return nil, err
	}
	effect, err := plan.Foresee(v, then)
	if err != nil {
		return nil, err
	}
	reply.Does = policy.SummaryText(effect.Summary)
	reply.Warnings = warnings
	if order.Weakens {
		reply.Warnings = append(reply.Warnings, effect.Weakens...)
	}
	for i := range effect.Interrupted {
		x := &effect.Interrupted[i]
		if !strings.HasPrefix(x.How, "migrates") {
			reply.Interrupts = append(reply.Interrupts, x.Resource)
		}
		if x.Milliseconds >= 0 {
			reply.Outages = append(reply.Outages, plan.Describe(x))
		}
	}
	if len(reply.Does) == 0 {
		reply.Does = []string{"Nothing would start, stop or move."}
	}
	return reply, nil
}

// after returns the cluster as it would be after an action, and the warnings of the order.
func after(ctx context.Context, a *action, v *admin.View) (*admin.View, []string, error) {
	if change := a.preview().whatIf; change != "" {
		in, err := explain.WhatIf(v.Input(time.Now()), fill(change, a))
		then := *v
		then.Document = in.Document
		return &then, nil, err
	}
	draft := &admin.Draft{View: v}
	done, err := ops.Do(ctx, draft, a.request())
	if err != nil {
		return nil, nil, err
	}
	return draft.View, done.Warnings, nil
}

func (s *Server) do(r *http.Request) (any, error) {
	a, _, err := readAction(r)
	if err != nil {
		return nil, err
	}
	done, err := ops.Do(r.Context(), admin.Connect(s.client), a.request())
	if err != nil {
		return nil, err
	}
	return struct {
		Warnings []string `json:"warnings,omitempty"`
	}{done.Warnings}, nil
}

// errStatusOnly refuses what needs the configuration to who may see the state alone: what he gets of it would mislead.
var errStatusOnly = errors.New("you may see the state of the cluster, and not its configuration (config:read)")

func (s *Server) why(r *http.Request) (any, error) {
	query := r.URL.Query()
	v, err := admin.Connect(s.client).Read(r.Context())
	if err != nil {
		return nil, err
	}
	if v.Local.StatusOnly {
		return nil, errStatusOnly
	}
	q := why.Question{Resource: query.Get("resource"), Node: query.Get("node")}
	if change := query.Get("if"); change != "" {
		q.If = []string{change}
	}
	answer, err := why.Ask(v.Input(time.Now()), v.Local, q)
	if err != nil {
		return nil, err
	}
	return map[string]string{"text": strings.Join(answer.Lines(false), "\n")}, nil
}

// then shows the cluster as a decision saw it, in the form of the present view, with what was decided.
func (s *Server) then(r *http.Request) (any, error) {
	in, err := s.client.DecisionInput(r.Context(), r.URL.Query().Get("id"))
	if err != nil {
		return nil, err
	}
	doc, _, err := cibxml.Read(in.Document)
	if err != nil {
		return nil, err
	}
	d, err := policy.Decide(policy.Input{Document: doc, Now: in.Decision.Time, Quorate: in.Decision.Quorate})
	if err != nil {
		return nil, err
	}
	o, err := health.Read(&admin.View{Document: doc, Quorate: in.Decision.Quorate}, in.Decision.Time)
	if err != nil {
		return nil, err
	}
	in.Decision.Time = in.Decision.Time.Local() // as all times on the page
	return map[string]any{"status": o.Report("", o.Verdict()), "decision": in.Decision, "does": policy.SummaryText(d.Summary()), "steps": steps(d.Graph)}, nil
}
