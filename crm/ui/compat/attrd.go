package compat

import (
	"regexp"
	"strings"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// attrdOptions are the options of attrd_updater.
type attrdOptions struct {
	output
	pattern    *regexp.Regexp
	name, node string
	set        string
	all        bool
	change     command.Attribute
	delay      bool   // a dampening was given
	doubled    bool   // "-d -d TIME", as SysInfo of Pacemaker 3.0 writes it
	what       string // update, both, delay, query, delete or refresh; of several, the last counts, as with Pacemaker's tool
}

func (o *attrdOptions) options() []option {
	do := func(name string) func(string) error { return func(string) error { o.what = name; return nil } }
	value := func(name string) func(string) error {
		return func(s string) error { o.change.Value, o.what = s, name; return nil }
	}
	return []option{
		{short: 'n', long: "name", value: true, arg: "NAME", help: "the attribute", set: text(&o.name)},
		{short: 'P', long: "pattern", value: true, arg: "REGEX", help: "all attributes of the node whose names match", set: func(s string) (err error) {
			o.pattern, err = regexp.Compile(s)
			return err
		}},
		{short: 'z', long: "utilization", help: "not served: crm_attribute --utilization sets it", set: func(string) error { return errTransientUtilization }},
		waitOption,
		{short: 'U', long: "update", value: true, arg: "VALUE", help: "set the value; value++ and value+=N add to it", set: value("update")},
		{short: 'v', value: true, arg: "VALUE", help: "the same as -U", set: value("update")},
		{short: 'B', long: "update-both", value: true, arg: "VALUE", help: "set the value and, with -d, the dampening", set: value("both")},
		{short: 'Y', long: "update-delay", help: "set the dampening, with -d", set: do("delay")},
		{short: 'Q', long: "query", help: "show the value", set: do("query")},
		{short: 'D', long: "delete", help: "delete the value", set: do("delete")},
		{short: 'R', long: "refresh", help: "end the dampening of everything that waits", set: do("refresh")},
		{short: 'd', long: "delay", value: true, arg: "TIME", help: "dampening: how long changes of a new attribute wait for further ones, such as 5 (seconds) or 5s",
			set: o.setDelay},
		{short: 'N', long: "node", value: true, arg: "NODE", help: "of this node (default: where the command runs)", set: text(&o.node)},
		{short: 'A', long: "all", help: "with --query: of all nodes", set: flag(&o.all)},
		{short: 'p', long: "private", help: "a new attribute is never written to the configuration's status, so that no rule sees it", set: flag(&o.change.Private)},
		{short: 's', long: "set", value: true, arg: "ID", help: "a node has one set, and the value goes there with a warning", set: text(&o.set)},
		{short: 'S', long: "section", value: true, arg: "SECTION", help: "accepted; attributes live in the status", set: ignored},
		{short: 'l', long: "lifetime", value: true, arg: "LIFETIME", help: "accepted; the lifetime ends when the node leaves", set: ignored},
		{short: 'q', long: "quiet", help: "accepted", set: ignored},
	}
}

func (o *attrdOptions) setDelay(s string) error {
	o.delay = true
	if s == "" || strings.TrimRight(s, "ms") == "0" {
		return nil // nothing: also an agent's parameter that is not set
	}
	if s == "-d" {
		o.doubled = true
		return nil
	}
	parse := cib.ParseTimeout
	if strings.HasPrefix(s, "P") { // ISO 8601
		parse = cib.ParseInterval
	}
	ms, err := parse(s)
	o.change.DelayMS = ms
	return err
}

// attrdUpdater is attrd_updater: transient attributes of nodes.
func attrdUpdater(io IO, args []string) int {
	var o attrdOptions
	return o.serve(&frame{"attrd_updater", "show and change attributes that last until the node restarts", io}, args, o.options(), o.run)
}

func (o *attrdOptions) run(rest []string) error {
	if o.doubled && len(rest) == 1 {
		if err := o.setDelay(rest[0]); err != nil {
			return coded(exitUsage, "option '-d': %w", err)
		}
		rest = nil
	}
	switch {
	case len(rest) > 0:
		return o.noArguments(rest)
	case o.what == "":
		return coded(exitUsage, "say what to do: --update VALUE, --delete, --query or --refresh")
	case o.pattern != nil && (o.name != "" || o.what == "query" || o.what == "refresh"):
		return coded(exitUsage, "--pattern stands in place of --name, to update or delete")
	case o.name == "" && o.pattern == nil && o.what != "refresh":
		return coded(exitUsage, "no attribute: name one with --name NAME")
	case o.what == "delay" && !o.delay:
		return coded(exitUsage, "a new dampening needs --delay TIME")
	}
	switch o.what {
	case "query":
		return o.query()
	case "refresh":
		o.change.Write = true
	case "both":
		o.change.SetDelay = o.delay
	case "delay":
		o.change.SetDelay, o.change.KeepValue = true, true
	case "delete":
		o.change.Delete = true
	}
	if o.set != "" && (o.what == "update" || o.what == "both") {
		o.warn("attrd_updater: no set %s is made: the value goes into the one set of transient attributes that a node has", o.set)
	}
	names, err := o.names()
	if err != nil {
		return err
	}
	for _, o.change.Name = range names {
		if err := changeTransient(o.change, o.node); err != nil {
			return err
		}
	}
	return nil
}

// names returns the attribute that is named, or those in the status of the node that match the pattern.
func (o *attrdOptions) names() (names []string, err error) {
	if o.pattern == nil {
		return []string{o.name}, nil
	}
	c, end, err := open()
	if err != nil {
		return nil, err
	}
	defer end()
	node, err := c.attributeOwner(o.node)
	if err != nil {
		return nil, err
	}
	for i := range c.doc.Status.Nodes {
		if n := &c.doc.Status.Nodes[i]; strings.EqualFold(n.Name, node) {
			for _, p := range (&selection{pattern: o.pattern}).find(n.Attributes) {
				names = append(names, p.Name)
			}
		}
	}
	return names, nil
}

func (o *attrdOptions) query() error {
	c, end, err := openAttribute(o.name, false)
	if err != nil {
		return err
	}
	defer end()
	values, known := c.attributeValues(o.name)
	if !known {
		return coded(exitNoSuch, "Could not query value of %s: attribute does not exist", o.name)
	}
	if !o.all {
		node, err := c.attributeOwner(o.node)
		if err != nil {
			return err
		}
		one := command.AttributeValue{Node: node} // known elsewhere: here it is empty
		for _, v := range values {
			if strings.EqualFold(v.Node, node) {
				one = v
			}
		}
		values = []command.AttributeValue{one}
	}
	for _, v := range values {
		o.printf("name=\"%s\" host=\"%s\" value=\"%s\"\n", o.name, v.Node, v.Value)
		if o.xml != nil {
			o.xml.Empty("attribute", "name", o.name, "value", v.Value, "host", v.Node)
		}
	}
	return nil
}
