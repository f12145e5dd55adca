package compat

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/quorate/quorate/crm/admin/ops"
)

// crmFailcount is crm_failcount: how often a resource failed.
func crmFailcount(stdio IO, args []string) int {
	f := &frame{"crm_failcount", "show and delete fail counts", stdio}
	var what, resource, operation, interval, node string
	quiet := false
	do := func(name string) func(string) error { return func(string) error { what = name; return nil } }
	rest, code, done := f.parse(args, []option{
		{short: 'G', long: "query", old: []string{"get-value"}, help: "show the fail count", set: do("query")},
		{short: 'D', long: "delete", old: []string{"delete-attr"}, help: "forget the failures", set: do("delete")},
		{short: 'v', long: "update", old: []string{"attr-value"}, value: true, arg: "0", help: "the same as --delete", set: func(s string) error {
			if s != "0" {
				return errors.New("a fail count can only be set to 0")
			}
			return do("delete")(s)
		}},
		{short: 'l', long: "lifetime", value: true, arg: "LIFETIME", help: "accepted; fail counts last until the node restarts", set: ignored},
		{short: 'i', long: "attr-id", value: true, arg: "ID", help: "accepted", set: ignored},
		{short: 'r', long: "resource", old: []string{"resource-id"}, value: true, arg: "ID", help: "the resource", set: text(&resource)},
		{short: 'n', long: "operation", value: true, arg: "NAME", help: "only of this operation", set: text(&operation)},
		{short: 'I', long: "interval", value: true, arg: "TIME", help: "of the operation", set: text(&interval)},
		{short: 'N', long: "node", value: true, arg: "NODE", help: "on this node (default: this one)", set: text(&node)},
		{short: 'U', long: "uname", value: true, arg: "NODE", help: "the same as --node", set: text(&node)},
		{short: 'q', long: "quiet", help: "show the value only", set: flag(&quiet)},
		{short: 'Q', help: "the same as -q", set: flag(&quiet)},
	})
	switch {
	case done:
		return code
	case len(rest) > 0:
		return f.fail(exitUsage, "unexpected argument %q; see crm_failcount --help", rest[0])
	case resource == "" || what == "":
		return f.fail(exitUsage, "name the resource with --resource ID and say --query or --delete")
	}
	ms, err := parseInterval(interval)
	if err != nil {
		return f.fail(exitUsage, "option '--interval': %v", err)
	}
	c, end, err := open()
	if err != nil {
		return f.failed(err)
	}
	defer end()
	if node, err = c.node(node); err != nil {
		return f.failed(err)
	}
	if what == "delete" {
		if _, _, err := findResource(c.doc, resource); err != nil {
			return f.failed(err)
		}
		if c.client == nil {
			fmt.Fprintf(stdio.Err, "Dry run: skipping clean-up of %s on %s due to CIB_file\n", resource, node)
			return exitOK
		}
		if _, err := c.order(ops.Request{Target: ops.Resource, Order: "cleanup", Names: []string{resource}, Node: node, Operation: operation, IntervalMS: ms}); err != nil {
			return f.failed(err)
		}
		fmt.Fprintf(stdio.Out, "Cleaned up %s on %s\n", resource, node)
		return exitOK
	}
	name := "fail-count-" + resource
	if operation != "" {
		operation += "_" + strconv.FormatInt(ms, 10)
		name += "#" + operation
	}
	count := ops.FailCount(c.doc, node, []string{resource}, operation)
	if quiet {
		fmt.Fprintln(stdio.Out, count)
	} else {
		fmt.Fprintf(stdio.Out, "scope=status  name=%s value=%s\n", name, count)
	}
	return exitOK
}
