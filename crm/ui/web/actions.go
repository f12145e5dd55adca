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

	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/policy"
	"github.com/quorate/quorate/crm/policy/explain"
	"github.com/quorate/quorate/crm/store/command"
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

// action is something that the page offers to do.
type action struct {
	Do   string `json:"do"`
	On   string `json:"on"` // resource or node
	Node string `json:"node,omitempty"`
}

// actions has, for each, how to foresee it (a what-if, or words; with neither the command is tried on a copy), the command,
// and the right that it needs. %s is On, %n Node.
var actions = map[string]struct {
	change, words string
	command       []string
	verb          acl.Verb
	vouch         string // what the person has to have made sure of; "" = nothing
}{
	"start":   {"", "", []string{"resource", "start", "%s"}, acl.ResourceStart, ""},
	"stop":    {"", "", []string{"resource", "stop", "%s"}, acl.ResourceStop, ""},
	"move":    {"", "", []string{"resource", "move", "%s", "%n"}, acl.ResourceMove, ""},
	"clear":   {"", "", []string{"resource", "clear", "%s"}, acl.ResourceMove, ""},
	"hold":    {"", "", []string{"resource", "maintenance", "%s", "on"}, acl.ResourceManage, ""},
	"release": {"", "", []string{"resource", "maintenance", "%s", "off"}, acl.ResourceManage, ""},
	"manage":  {"", "", []string{"resource", "manage", "%s"}, acl.ResourceManage, ""},
	"cleanup": {"", "Forgets the failures of %s; the cluster then looks on each node whether it runs, and starts it where it should.",
		[]string{"resource", "cleanup", "%s"}, acl.HistoryForget, ""},
	"standby":     {"", "", []string{"node", "standby", "%s"}, acl.NodeStandby, ""},
	"online":      {"node %s online", "", []string{"node", "online", "%s"}, acl.NodeStandby, ""},
	"maintenance": {"", "", []string{"node", "maintenance", "%s"}, acl.NodeMaintenance, ""},
	"ready":       {"", "", []string{"node", "ready", "%s"}, acl.NodeMaintenance, ""},
	"fence":       {"node %s lost", "", []string{"node", "fence", "%s", "--nowait"}, acl.FenceRequest, ""},
	"clearstate": {"node %s offline", "", []string{"node", "clearstate", "%s"}, acl.FenceConfirm,
		"I have seen for myself that %s is off: at the machine, its console or its power switch. If it still runs, its services run twice, and their data may be destroyed."},
}

func fill(text string, a *action) string {
	return strings.NewReplacer("%s", a.On, "%n", a.Node).Replace(text)
}

func readAction(r *http.Request) (*action, error) {
	a := new(action)
	d := json.NewDecoder(r.Body)
	d.DisallowUnknownFields()
	if err := d.Decode(a); err != nil {
		return nil, err
	}
	known, ok := actions[a.Do]
	if !ok {
		return nil, fmt.Errorf("there is no action %q", a.Do)
	}
	// Names become words of a command: nothing in them may be a switch or more than one word.
	for _, name := range []string{a.On, a.Node} {
		if strings.HasPrefix(name, "-") || strings.ContainsAny(name, " \t\r\n\"'\\") {
			return nil, fmt.Errorf("%q is no name", name)
		}
	}
	if a.On == "" || a.Node == "" && slices.Contains(known.command, "%n") {
		return nil, errors.New("a name is missing")
	}
	return a, nil
}

// planReply says what an action would do, and what it interrupts.
type planReply struct {
	Does       []string `json:"does"`
	Interrupts []string `json:"interrupts,omitempty"`
	Denied     string   `json:"denied,omitempty"` // why the caller may not do it, and who may
	Vouch      string   `json:"vouch,omitempty"`  // what the caller has to have made sure of
}

func (s *Server) plan(r *http.Request) (any, error) {
	a, err := readAction(r)
	if err != nil {
		return nil, err
	}
	known := actions[a.Do]
	l, err := s.client.Local(r.Context())
	if err != nil {
		return nil, err
	}
	if !l.Quorate || l.Leader == "" { // nobody would answer for long
		return planReply{Does: []string{}, Denied: "Without quorum the cluster takes no change. Bring back the nodes that are away, then try again."}, nil
	}
	st, err := s.client.State(r.Context(), false)
	if err != nil {
		return nil, err
	}
	reply := planReply{Vouch: fill(known.vouch, a), Denied: s.denied(r.Context(), st.Document, known.verb, a.On)}
	if known.words != "" {
		reply.Does = []string{fill(known.words, a)}
		return reply, nil
	}
	if l.StatusOnly { // a decision without parameters and constraints would be a wrong one
		reply.Does = []string{"Your role does not show the configuration, so what follows from this cannot be worked out."}
		if a.Do == "fence" {
			reply.Interrupts = []string{"everything that runs on " + a.On}
		}
		return reply, nil
	}
	in, err := s.after(r.Context(), a, policy.Input{Document: command.PolicyDocument(st, l.Leader), Now: time.Now().UTC(), Quorate: true})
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
func (s *Server) after(ctx context.Context, a *action, in policy.Input) (policy.Input, error) {
	if change := actions[a.Do].change; change != "" {
		return explain.WhatIf(in, fill(change, a))
	}
	file, remove, err := scratch("cib.xml", cibxml.Write(in.Document, cibxml.Options{}))
	if err != nil {
		return in, err
	}
	defer remove()
	if _, err := s.crm(ctx, map[string]string{"CIB_file": file}, a.command()...); err != nil {
		return in, err
	}
	data, err := os.ReadFile(file)
	if err == nil {
		in.Document, _, err = cibxml.Read(data)
	}
	return in, err
}

// command is the action as arguments of crm.
func (a *action) command() []string {
	args := []string{"-y", "-m", "by the web page"}
	for _, word := range actions[a.Do].command {
		args = append(args, fill(word, a))
	}
	return args
}

func (s *Server) do(r *http.Request) (any, error) {
	a, err := readAction(r)
	if err != nil {
		return nil, err
	}
	text, err := s.crm(r.Context(), nil, a.command()...)
	return map[string]string{"text": text}, err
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
