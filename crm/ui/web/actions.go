package web

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/explain"
	"github.com/quorate/quorate/crm/ui/shell"
)

// crm runs a crm command in this process and returns what it printed. What it says of an error becomes the error.
func (s *Server) crm(ctx context.Context, env map[string]string, args ...string) (string, error) {
	var out, errs bytes.Buffer
	code := shell.Run(ctx, shell.Config{In: strings.NewReader(""), Out: &out, Err: &errs, Client: s.client, Getenv: func(name string) string {
		if v, ok := env[name]; ok {
			return v
		}
		switch name {
		case "HOME", "USER", "PATH", "TZ":
			return os.Getenv(name)
		}
		return ""
	}}, args)
	if code != 0 {
		return out.String(), &failure{strings.TrimSpace(errs.String() + out.String())}
	}
	return out.String(), nil
}

// scratch writes a file for a crm command.
func scratch(name string, data []byte) (file string, remove func(), err error) {
	dir, err := os.MkdirTemp("", "quorate-web-")
	if err != nil {
		return "", nil, err
	}
	file, remove = filepath.Join(dir, name), func() { os.RemoveAll(dir) }
	if err := os.WriteFile(file, data, 0o600); err != nil {
		remove()
		return "", nil, err
	}
	return file, remove, nil
}

// action is an order of the page.
type action struct {
	Do   string `json:"do"`
	On   string `json:"on"` // resource, node or ticket
	Node string `json:"node,omitempty"`
	// Target is the kind of On. It may be missing for nodes and resources.
	Target ops.Target `json:"target,omitempty"`
	// Lifetime is that of a move or a ban in seconds. Zero means until it is cleared.
	Lifetime uint32 `json:"lifetime,omitempty"`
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

var previews = map[string]preview{
	"cleanup": {words: "Forgets the failures of %s; the cluster then looks on each node whether it runs, and starts it where it should."},
	"refresh": {words: "Forgets the history of %s; the cluster then looks on each node whether it runs."},
	"restart": {words: "Stops %s and what depends on it, and starts them again.", interrupts: true},
	"fence":   {whatIf: "node %s lost"},
	"clearstate": {whatIf: "node %s offline",
		confirm: "I have seen for myself that %s is off: at the machine, its console or its power switch. If it still runs, its services run twice, and their data may be destroyed."},
}

// request is the order that an action stands for. Without a target, an order that nodes take is for a node.
func (a *action) request() ops.Request {
	r := ops.Request{Target: a.Target, Order: a.Do, Names: []string{a.On}, Node: a.Node, Message: "by the web page"}
	if name, ok := map[string]string{"hold": "maintenance", "release": "ready"}[a.Do]; ok {
		r.Target, r.Order = ops.Resource, name
	}
	if r.Target == "" {
		r.Target = ops.Resource
		if _, err := ops.Find(ops.Node, a.Do); err == nil {
			r.Target = ops.Node
		}
	}
	if a.Lifetime > 0 {
		r.Until = time.Now().Add(time.Duration(a.Lifetime) * time.Second)
	}
	return r
}

func fill(text string, a *action) string { return strings.ReplaceAll(text, "%s", a.On) }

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
	if a.On == "" || a.Node == "" && a.Do == "move" {
		return nil, nil, errors.New("a name is missing")
	}
	return a, order, nil
}

// planReply says what an action would do, and what it interrupts.
type planReply struct {
	Does       []string `json:"does"`
	Interrupts []string `json:"interrupts,omitempty"`
	Denied     string   `json:"denied,omitempty"` // why the caller may not do it, and who may
	Vouch      string   `json:"vouch,omitempty"`  // what the caller has to have made sure of
}

func (s *Server) plan(r *http.Request) (any, error) {
	a, order, err := readAction(r)
	if err != nil {
		return nil, err
	}
	known := previews[order.Name]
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
	in, err := after(r.Context(), a, v)
	if err != nil {
		return nil, err
	}
	d, err := policy.Decide(in)
	if err != nil {
		return nil, err
	}
	changes := d.Summary()
	reply.Does = policy.SummaryText(changes)
	for _, c := range changes {
		if c.Resource != "" && slices.Contains([]string{"Stop", "Move", "Restart", "Recover", "Demote", "Re-promote"}, c.Verb) {
			reply.Interrupts = append(reply.Interrupts, c.Resource)
		}
	}
	if len(reply.Does) == 0 {
		reply.Does = []string{"Nothing would start, stop or move."}
	}
	return reply, nil
}

// after returns what the cluster would decide on after an action.
func after(ctx context.Context, a *action, v *admin.View) (policy.Input, error) {
	if change := previews[a.Do].whatIf; change != "" {
		return explain.WhatIf(v.Input(time.Now()), fill(change, a))
	}
	draft := &admin.Draft{View: v}
	_, err := ops.Do(ctx, draft, a.request())
	return draft.View.Input(time.Now()), err
}

func (s *Server) do(r *http.Request) (any, error) {
	a, _, err := readAction(r)
	if err != nil {
		return nil, err
	}
	_, err = ops.Do(r.Context(), admin.Connect(s.client), a.request())
	return struct{}{}, err
}

func (s *Server) why(r *http.Request) (any, error) {
	q := r.URL.Query()
	for _, name := range []string{q.Get("resource"), q.Get("node")} {
		if strings.HasPrefix(name, "-") {
			return nil, fmt.Errorf("%q is no name", name)
		}
	}
	args := []string{"explain", q.Get("resource")}
	if node := q.Get("node"); node != "" {
		args = append(args, node)
	}
	if change := q.Get("if"); change != "" {
		args = append(args, "--if", change)
	}
	text, err := s.crm(r.Context(), nil, args...)
	return map[string]string{"text": text}, err
}

// then shows the cluster as a decision saw it, in the form of the present view, with what was decided.
func (s *Server) then(r *http.Request) (any, error) {
	in, err := s.client.DecisionInput(r.Context(), r.URL.Query().Get("id"))
	if err != nil {
		return nil, err
	}
	file, remove, err := scratch("cib.xml", in.Document)
	if err != nil {
		return nil, err
	}
	defer remove()
	text, err := s.crm(r.Context(), map[string]string{"CIB_file": file}, "status", "--output", "json")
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
	in.Decision.Time = in.Decision.Time.Local() // as all times on the page
	return map[string]any{"status": json.RawMessage(text), "decision": in.Decision, "does": policy.SummaryText(d.Summary()), "steps": steps(d.Graph)}, nil
}
