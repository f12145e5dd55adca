package compat

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/policy/model"
	"github.com/quorate/quorate/crm/store/command"
)

// resourceOptions are the options of crm_resource.
type resourceOptions struct {
	output
	what                                string // the command; "" = list
	argument                            string // of the command
	id, node, kind, value, set, nvpair  string
	operation, interval, lifetime       string
	meta, util, force, quiet, recursive bool
	promoted, expired, all              bool
	ownElement                          bool // a value is an attribute of the resource's own XML element
	file                                string
	timeout                             time.Duration
	hasValue                            bool

	class, provider, agent string            // an agent to validate, instead of a resource
	options                map[string]string // parameters for it, or other ones than configured
}

// resourceWait is how long --wait and --restart wait unless --timeout says otherwise.
const resourceWait = time.Hour

func (o *resourceOptions) commands() []option {
	do := func(name string) func(string) error {
		return func(s string) error { o.what, o.argument = name, s; return nil }
	}
	property := func(name string) func(string) error {
		return func(s string) error { o.ownElement, o.quiet = true, true; return do(name)(s) }
	}
	return []option{
		{short: 'L', long: "list", help: "all resources with their state", set: do("list")},
		{short: 'l', long: "list-raw", help: "ids of all primitives and instances", set: do("list-raw")},
		{short: 'O', long: "list-operations", help: "recorded operations that are active", set: do("operations")},
		{short: 'o', long: "list-all-operations", help: "all recorded operations", set: do("all-operations")},
		{long: "list-standards", help: "classes of agents", set: do("standards")},
		{long: "list-ocf-providers", help: "providers of OCF agents", set: do("providers")},
		{long: "list-agents", value: true, arg: "CLASS[:PROVIDER]", help: "agents of a class", set: do("agents")},
		{long: "list-ocf-alternatives", value: true, arg: "TYPE", help: "providers that have an OCF agent of this type", set: do("alternatives")},
		{long: "show-metadata", value: true, arg: "CLASS:PROVIDER:TYPE", help: "metadata of an agent", set: do("metadata")},
		{short: 'q', long: "query-xml", help: "the resource as XML, with its template", set: do("query")},
		{short: 'w', long: "query-xml-raw", help: "the resource as XML, as configured", set: do("query-raw")},
		{short: 'g', long: "get-parameter", value: true, arg: "NAME", help: "one parameter; with -m a meta-attribute, with -z utilization", set: do("get")},
		{short: 'G', long: "get-property", value: true, arg: "NAME", help: "the same as --get-parameter with --element", set: property("get")},
		{short: 'S', long: "set-property", value: true, arg: "NAME", help: "the same as --set-parameter with --element", set: property("set")},
		{long: "list-options", value: true, arg: "KIND", help: "describe the options of all resources: fencing or primitive", set: do("options")},
		{short: 'W', long: "locate", help: "where the resource runs", set: do("locate")},
		{short: 'a', long: "constraints", help: "the constraints that touch the resource", set: do("constraints")},
		{short: 'A', long: "stack", help: "the same as --constraints --recursive", set: func(string) error { o.what, o.recursive = "constraints", true; return nil }},
		{short: 'Y', long: "why", help: "whether resources run, and what keeps them from it; \"crm explain\" says more", set: do("why")},
		{short: 'C', long: "cleanup", help: "forget failures and look again", set: do("cleanup")},
		{short: 'P', help: "the same as --refresh", set: do("refresh")},
		{short: 'R', long: "refresh", old: []string{"reprobe"}, help: "forget the whole history and look again", set: do("refresh")},
		{short: 'p', long: "set-parameter", value: true, arg: "NAME", help: "set a parameter to the value of -v", set: do("set")},
		{short: 'd', long: "delete-parameter", value: true, arg: "NAME", help: "delete a parameter", set: do("delete-parameter")},
		{short: 'M', long: "move", old: []string{"migrate"}, help: "move the resource, with -N to that node, else away", set: do("move")},
		{short: 'B', long: "ban", help: "keep the resource off a node", set: do("ban")},
		{short: 'U', long: "clear", old: []string{"un-move", "un-migrate"}, help: "take back what --move and --ban did", set: do("clear")},
		{short: 'D', long: "delete", help: "delete the resource, whose kind is given with -t", set: do("delete")},
		{long: "restart", help: "stop the resource, wait, and start it", set: do("restart")},
		{long: "wait", help: "wait until the cluster has nothing more to do", set: do("wait")},
		{short: 'F', long: "fail", help: "have the resource count as failed on the node of -N, so that it is recovered", set: do("fail")},
		{long: "validate", optional: true, arg: "LEVEL", help: "have the agent check the parameters of the resource, or those of --class, --agent and --option", set: do("validate")},
		{long: "digests", help: "digests by which the cluster sees that parameters have changed; NAME=VALUE ... are tried instead of those configured", set: do("digests")},
		{long: "force-start", help: "start the resource here by hand, while the cluster leaves it alone", set: do("force-start")},
		{long: "force-stop", help: "the same with stop", set: do("force-stop")},
		{long: "force-promote", help: "the same with promote", set: do("force-promote")},
		{long: "force-demote", help: "the same with demote", set: do("force-demote")},
		{long: "force-check", optional: true, arg: "LEVEL", help: "ask the agent here in which state the resource is", set: do("force-check")},
	}
}

func (o *resourceOptions) modifiers() []option {
	return []option{
		{short: 'r', long: "resource", value: true, arg: "ID", help: "the resource", set: text(&o.id)},
		{short: 'N', long: "node", value: true, arg: "NODE", help: "the node", set: text(&o.node)},
		{short: 'H', long: "host-uname", value: true, arg: "NODE", help: "the same as --node", set: text(&o.node)},
		{short: 't', long: "resource-type", value: true, arg: "KIND", help: "primitive, group, clone, bundle or template (with -D)", set: text(&o.kind)},
		{short: 'v', long: "parameter-value", value: true, arg: "VALUE", help: "value for -p", set: func(s string) error { o.value, o.hasValue = s, true; return nil }},
		{short: 'm', long: "meta", help: "a meta-attribute", set: flag(&o.meta)},
		{short: 'z', long: "utilization", help: "a utilization attribute", set: flag(&o.util)},
		{long: "element", help: "an attribute of the resource's element: class, provider, type, template, description", set: flag(&o.ownElement)},
		{long: "all", help: "with --list-options: also older names, and options that have no effect here", set: flag(&o.all)},
		{short: 'x', long: "xml-file", value: true, arg: "FILE", help: "work on this file, as with CIB_file", set: text(&o.file)},
		{short: 's', long: "set-name", value: true, arg: "ID", help: "in the set with this id", set: text(&o.set)},
		{short: 'i', long: "nvpair", value: true, arg: "ID", help: "the value with this id", set: text(&o.nvpair)},
		{short: 'n', long: "operation", value: true, arg: "NAME", help: "only this operation (with -C)", set: text(&o.operation)},
		{short: 'I', long: "interval", value: true, arg: "TIME", help: "of the operation", set: text(&o.interval)},
		{short: 'u', long: "lifetime", value: true, arg: "DURATION", help: "of the constraint that --move and --ban make, such as PT1H", set: text(&o.lifetime)},
		{short: 'e', long: "expired", help: "with --clear: only what has expired", set: flag(&o.expired)},
		{long: "promoted", help: "only the promoted role (with -B, -M, -U)", set: flag(&o.promoted)},
		{long: "master", help: "the same as --promoted", set: flag(&o.promoted)},
		{long: "recursive", help: "follow colocations (with -a, and with -p for a meta-attribute)", set: flag(&o.recursive)},
		{short: 'T', long: "timeout", value: true, arg: "TIME", help: "how long --wait, --restart and --force-... wait", set: func(s string) error {
			ms, err := cib.ParseTimeout(s)
			o.timeout = time.Duration(ms) * time.Millisecond
			return err
		}},
		{long: "class", value: true, arg: "CLASS", help: "of the agent to validate", set: text(&o.class)},
		{long: "provider", value: true, arg: "PROVIDER", help: "of the agent to validate", set: text(&o.provider)},
		{long: "agent", value: true, arg: "TYPE", help: "the agent to validate", set: text(&o.agent)},
		{long: "option", value: true, arg: "NAME=VALUE", help: "a parameter to validate the agent with", set: o.pair},
		{short: 'f', long: "force", help: "leave checks out", set: flag(&o.force)},
		{short: 'Q', long: "quiet", help: "values only", set: flag(&o.quiet)},
	}
}

// needsResource are the commands that work on one resource.
var needsResource = map[string]bool{"query": true, "query-raw": true, "get": true, "locate": true, "constraints": true, "set": true,
	"delete-parameter": true, "move": true, "ban": true, "clear": true, "delete": true, "restart": true, "digests": true, "fail": true}

// crmResource is crm_resource.
func crmResource(io IO, args []string) int {
	f := &frame{"crm_resource", "show, change, move and clean up resources", io}
	o := &resourceOptions{timeout: resourceWait}
	return o.serve(f, args, append(o.commands(), o.modifiers()...), func(rest []string) error {
		if err := o.check(rest); err != nil {
			return err
		}
		if o.file != "" {
			defer withFile(o.file)()
		}
		err := o.run()
		var stock *stockError
		if code := exitCode(err); !errors.As(err, &stock) && slices.Contains([]int{exitNoPermission, exitConfig, exitExists, exitMultiple}, code) {
			return &stockError{code: code, text: "Error performing operation: " + exitText(code), cause: err}
		}
		return err
	})
}

// failedOperation is an error of crm_resource with its reason in the first line.
func failedOperation(code int, format string, a ...any) error {
	return &stockError{code: code, text: fmt.Sprintf(format, a...) + "\nError performing operation: " + exitText(code)}
}

// check refuses options that do not go together, and takes the arguments of those that have some.
func (o *resourceOptions) check(rest []string) error {
	runsAgent := agentOperations[o.what] != ""
	switch {
	case len(rest) > 0 && o.what != "digests" && o.what != "validate":
		lines := "non-option ARGV-elements:\n"
		for i, word := range rest {
			lines += fmt.Sprintf("[%d of %d] %s\n", i+1, len(rest), word)
		}
		return coded(exitUsage, "%s", lines)
	case o.expired && o.what != "clear":
		return coded(exitUsage, "--expired requires --clear or -U")
	case o.id == "" && (needsResource[o.what] && !o.expired || runsAgent && (o.what != "validate" || o.agent == "")):
		return coded(exitUsage, "Must supply a resource id with -r")
	case o.argument != "" && runsAgent && !isLevel(o.argument):
		return coded(exitUsage, "Invalid check level setting: %s", o.argument)
	case (o.what == "digests" || o.what == "fail") && o.node == "":
		return coded(exitUsage, "Must supply a node name with -N")
	case o.what == "set" && !o.hasValue:
		return coded(exitUsage, "You need to supply a value with the -v option")
	case o.meta && o.util:
		return coded(exitUsage, "only one of --meta and --utilization")
	}
	for _, s := range rest {
		if err := o.pair(s); err != nil {
			return &codeError{exitUsage, err}
		}
	}
	return nil
}

// run carries the command out.
func (o *resourceOptions) run() error {
	switch o.what {
	case "standards", "providers", "agents", "alternatives":
		return o.agents()
	case "metadata":
		return o.showMetadata(o.argument)
	case "options":
		return o.listOptions(o.argument, o.all, "fencing", "primitive")
	}
	c, end, err := openView()
	if o.what == "validate" && o.id == "" && exitCode(err) == exitNotConnected {
		return o.validateHere(nil, nil)
	}
	if err != nil {
		return err
	}
	defer end()
	if o.what == "wait" {
		return c.waitIdle(o.timeout)
	}
	v, err := c.view()
	if err != nil {
		return err
	}
	var r *model.Resource
	if o.id != "" && o.what != "delete" && (o.what != "" && o.what != "list") {
		if r, err = mustResource(v, o.id); err != nil {
			return failedOperation(exitNoSuch, "Resource '%s' not found", o.id)
		}
	}
	if o.node != "" {
		n := v.NodeByName(o.node)
		if n == nil {
			n = v.NodeByID(o.node)
		}
		if n == nil {
			return failedOperation(exitNoSuch, "Node '%s' not found", o.node)
		}
		o.node = n.Name
	}
	switch o.what {
	case "set", "delete-parameter":
		return o.setParameter(c, v, r)
	case "move", "ban":
		return o.place(c, r)
	case "clear":
		if r == nil {
			return o.clearExpired(c, v)
		}
		return o.clear(c, r)
	case "delete":
		return o.delete(c)
	case "cleanup", "refresh":
		return o.cleanup(c, v, r)
	case "restart":
		return o.restart(c, r)
	case "digests":
		return o.digests(c, v, r)
	case "fail":
		if r.Kind != cib.Primitive {
			return coded(exitUsage, "We can only process primitive resources, not '%s'", o.id)
		}
		if there := historyResource(v, o.id, v.NodeByName(o.node)); there != nil {
			r = there // of instances the one on that node
		}
		return c.propose(&command.Entry{Kind: command.KindFail, Fail: &command.Fail{Resource: cmp.Or(r.HistoryID, r.ID), Node: o.node}})
	}
	if o.what == "validate" && c.client == nil {
		return o.validateHere(v, r)
	}
	if agentOperations[o.what] != "" {
		return o.runAgent(c, r)
	}
	return o.show(c, v, r)
}

// top is the resource that a command on a member means: the group, clone or bundle that it is in.
func (o *resourceOptions) top(r *model.Resource) *model.Resource {
	if o.force {
		return r
	}
	return r.Top(true)
}

// findResource returns the configured resource, its parent and an error that says that there is none.
func findResource(doc *cib.Document, id string) (r, parent *cib.Resource, err error) {
	base := cib.WithoutInstance(id)
	cib.EachResource(&doc.Config, func(x, p *cib.Resource) {
		if x.ID == id || r == nil && x.ID == base {
			r, parent = x, p
		}
	})
	if r == nil {
		return nil, nil, coded(exitNoSuch, "Resource '%s' not found", id)
	}
	return r, parent, nil
}

func (o *resourceOptions) message() string {
	return strings.TrimSpace(fmt.Sprintf("crm_resource --%s %s", o.what, o.id))
}
