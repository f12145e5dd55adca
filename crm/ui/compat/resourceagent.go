package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/policy/action"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/policy/values"
	"github.com/quorate/quorate/crm/transition"
)

// agentOperations are the commands that run an agent on this node, with its operation.
var agentOperations = map[string]string{"force-start": "start", "force-stop": "stop", "force-check": "monitor", "force-promote": "promote",
	"force-demote": "demote", "validate": "validate-all"}

// validated is the resource as which an agent is validated that no resource has.
const validated = "crm_resource-validate"

// runAgent runs an operation of an agent on this node and shows what it says.
func (o *resourceOptions) runAgent(c *cluster, r *model.Resource) error {
	if c.client == nil {
		return errNeedsCluster
	}
	req := api.RunRequest{Operation: agentOperations[o.what]}
	shown := resourceAgent{class: o.class, provider: o.provider, kind: o.agent}
	if r != nil {
		if r.Kind != cib.Primitive {
			if r = onlyPrimitive(r); r == nil {
				return coded(exitUnimplemented, "%s has no agent of its own: name a primitive in it", o.id)
			}
		}
		shown = resourceAgent{id: o.id, class: r.Class, provider: r.Provider, kind: r.Type}
		req.Resource = cmp.Or(r.ConfigID, r.ID)
		if o.argument != "" {
			_ = o.pair("OCF_CHECK_LEVEL=" + o.argument) // it has a name
		}
		if len(o.options) > 0 {
			p, _, err := findResource(c.doc, req.Resource)
			if err != nil {
				return err
			}
			for _, name := range slices.Sorted(maps.Keys(o.options)) {
				if err := options.Set(c.doc, time.Now(), options.Place{Kind: options.Parameters, ID: p.ID}, name, o.options[name]); err != nil {
					return err
				}
			}
			req.Edited = cibxml.Write(c.doc, cibxml.Options{NoStatus: true})
		}
	} else {
		doc := *c.doc
		p := &cib.Resource{Kind: cib.Primitive, ID: validated, Class: o.class, Provider: o.provider, Type: o.agent}
		for _, name := range slices.Sorted(maps.Keys(o.options)) {
			cib.SetValue(&doc.Config, &p.Params, validated+"-instance_attributes", name, o.options[name])
		}
		doc.Config.Resources = append(slices.Clone(doc.Config.Resources), p)
		req.Resource, req.Edited = validated, cibxml.Write(&doc, cibxml.Options{NoStatus: true})
	}
	ctx, cancel := context.WithTimeout(context.Background(), o.timeout)
	defer cancel()
	reply, err := c.client.Run(ctx, req)
	var refused *client.Error
	if errors.As(err, &refused) {
		if refused.Reply.Hint != "" {
			err = fmt.Errorf("%w; %s", err, refused.Reply.Hint)
		}
		return coded(exitUnsafe, "%w", err)
	}
	if err != nil {
		return err
	}
	return shown.report(o, reply)
}

// validateHere has an agent of this machine check the parameters of r, or with nil those of the command line.
func (o *resourceOptions) validateHere(v *model.Cluster, r *model.Resource) error {
	agent, params := resourceAgent{class: o.class, provider: o.provider, kind: o.agent}, map[string]string{}
	if r != nil {
		if r.Kind != cib.Primitive {
			if r = onlyPrimitive(r); r == nil {
				return coded(exitUnimplemented, "%s has no agent of its own: name a primitive in it", o.id)
			}
		}
		agent = resourceAgent{id: o.id, class: r.Class, provider: r.Provider, kind: r.Type}
		maps.Copy(params, values.Params(v, r, nil))
	}
	maps.Copy(params, o.options)
	reply, err := validateHere(joined(":", agent.class, agent.provider, agent.kind), cmp.Or(o.id, validated), o.argument, params)
	if err != nil {
		return err
	}
	return agent.report(o, reply)
}

// report shows an agent's answer, whose code is that of the tool.
func (a resourceAgent) report(o *resourceOptions, reply *api.RunReply) error {
	a.show(o, reply)
	if reply.RC == 0 && reply.Complete {
		return nil
	}
	code := cmp.Or(reply.RC, exitError)
	return &stockError{code: code, text: "Error performing operation: " + exitText(code)}
}

// onlyPrimitive is what a clone is made of, if that is a primitive.
func onlyPrimitive(r *model.Resource) *model.Resource {
	if r.Kind == cib.Clone && len(r.Children) > 0 && r.Children[0].Kind == cib.Primitive {
		return r.Children[0]
	}
	return nil
}

// resourceAgent is what an answer is about.
type resourceAgent struct{ id, class, provider, kind string }

func (a resourceAgent) show(o *resourceOptions, r *api.RunReply) {
	if o.xml == nil {
		name := a.class + ":" + a.kind
		if a.provider != "" {
			name = a.class + ":" + a.provider + ":" + a.kind
		}
		about := ""
		if a.id != "" {
			about = " for " + a.id
		}
		if !r.Complete {
			o.printf("Operation %s%s (%s) could not be executed (%s)\n", o.what, about, name, joined(": ", r.Status, r.Reason))
			return
		}
		o.printf("Operation %s%s (%s) returned %d (%s)\n", o.what, about, name, r.RC, joined(": ", agents.ExitCode(r.RC).String(), r.Reason))
		if r.RC != 0 && r.Output != "" {
			o.printf("%s\n", r.Output)
		}
		return
	}
	list := []string{"action", o.what, "class", a.class, "type", a.kind}
	if a.id != "" {
		list = append(list, "rsc", a.id)
	}
	if a.provider != "" {
		list = append(list, "provider", a.provider)
	}
	o.xml.Open("resource-agent-action", list...)
	o.xml.Empty("overrides")
	execution, message := "0", "complete"
	if !r.Complete {
		execution, message = "4", r.Status
	}
	status := []string{"code", fmt.Sprint(r.RC), "message", agents.ExitCode(r.RC).String(), "execution_code", execution, "execution_message", message}
	if r.Reason != "" {
		status = append(status, "reason", r.Reason)
	}
	o.xml.Empty("agent-status", status...)
	if r.RC != 0 && r.Output != "" {
		o.xml.Open("command", "code", fmt.Sprint(r.RC))
		o.element("output", r.Output, "source", "stderr")
		o.xml.Close("command")
	}
	o.xml.Close("resource-agent-action")
}

func joined(between string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), between)
}

// digests shows the digests of a resource's parameters on a node, by which the cluster sees that they have changed.
func (o *resourceOptions) digests(c *cluster, v *model.Cluster, r *model.Resource) error {
	if r.Kind != cib.Primitive {
		return coded(exitUnimplemented, "Error performing operation: %s", exitText(exitUnimplemented))
	}
	interval, err := strconv.ParseInt(cmp.Or(o.options["CRM_meta_interval"], "0"), 10, 64)
	if err != nil || interval < 0 {
		return coded(exitUsage, "CRM_meta_interval is a number of milliseconds, not %.40q", o.options["CRM_meta_interval"])
	}
	var history []cib.HistoryOp
	for _, n := range c.doc.Status.Nodes {
		for _, h := range n.History {
			if n.Name == o.node && (h.ID == r.HistoryID || h.ID == r.ID) {
				history = h.Operations
			}
		}
	}
	task := cib.OpStart
	if at := slices.IndexFunc(history, func(e cib.HistoryOp) bool { return strings.HasSuffix(e.ID, "_last_0") }); at >= 0 {
		task = history[at].Operation
	}
	parameters := maps.Clone(o.options)
	maps.DeleteFunc(parameters, func(name, _ string) bool { return strings.HasPrefix(name, "CRM_meta_") })
	d := action.Digests(v, r, v.NodeByName(o.node), history, parameters)
	if interval > 0 { // the digest of all parameters of a recurring operation covers its timeout
		timeout := cmp.Or(o.options["CRM_meta_timeout"], action.OpMeta(v, r, task, interval).Meta["timeout"])
		all := &d[0]
		all.Params = append(slices.Clone(all.Params), transition.Attr{Name: "CRM_meta_timeout", Value: timeout})
		byName := func(a, b transition.Attr) int { return strings.Compare(a.Name, b.Name) }
		all.Hash = transition.Digest(slices.SortedFunc(slices.Values(all.Params), byName))
	}
	if o.xml == nil {
		for _, x := range d {
			o.printf("%s (%s parameters)\n", x.Hash, x.Text)
		}
		return nil
	}
	o.xml.Open("digests", "resource", o.id, "node", o.node, "task", task, "interval", fmt.Sprint(interval, "ms"))
	for _, x := range d {
		o.xml.Open("digest", "type", x.Type, "hash", x.Hash)
		var list []string
		for _, a := range x.Params {
			list = append(list, a.Name, a.Value)
		}
		o.xml.Empty("parameters", list...)
		o.xml.Close("digest")
	}
	o.xml.Close("digests")
	return nil
}

// isLevel reports whether the text is a level of OCF_CHECK_LEVEL.
func isLevel(s string) bool {
	n, err := strconv.Atoi(s)
	return err == nil && n >= 0
}

// pair takes NAME=VALUE.
func (o *resourceOptions) pair(s string) error {
	name, value, ok := strings.Cut(s, "=")
	if !ok || name == "" {
		return fmt.Errorf("%q is not NAME=VALUE", s)
	}
	if o.options == nil {
		o.options = map[string]string{}
	}
	o.options[name] = value
	return nil
}
