package compat

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
)

// attributeOptions are the options of crm_attribute, crm_master and crm_standby.
type attributeOptions struct {
	output
	selection
	value, node, kind, lifetime, fallback            string
	promotion, update, del, query, quiet, util, dflt bool
	resource                                         string // of a promotion score
	list                                             string // the kind of options to describe
	all                                              bool
}

func (o *attributeOptions) options() []option {
	return []option{
		{short: 'n', long: "name", old: []string{"attr-name"}, value: true, arg: "NAME", help: "the attribute or cluster option; a query without one shows all", set: text(&o.name)},
		{short: 'P', long: "pattern", value: true, arg: "REGEX", help: "all whose names match: to query, or to change those that last until reboot", set: o.setPattern},
		{short: 'i', long: "id", old: []string{"attr-id"}, value: true, arg: "ID", help: "the value with this id", set: text(&o.id)},
		{short: 'p', long: "promotion", optional: true, arg: "RESOURCE", help: "the promotion score of a resource (default: OCF_RESOURCE_INSTANCE)", set: o.setPromotion},
		{short: 'r', long: "resource", value: true, arg: "RESOURCE", help: "the same as --promotion=RESOURCE", set: o.setPromotion},
		{short: 'G', long: "query", old: []string{"get-value"}, help: "show the value", set: flag(&o.query)},
		{short: 'v', long: "update", old: []string{"attr-value"}, value: true, arg: "VALUE", help: "set the value; value++ and value+=N add to it",
			set: func(s string) error { o.value, o.update = s, true; return nil }},
		{short: 'D', long: "delete", old: []string{"delete-attr"}, help: "delete the value", set: flag(&o.del)},
		{short: 'L', long: "list-options", value: true, arg: "cluster", help: "describe the cluster options", set: text(&o.list)},
		{short: 'a', long: "all", help: "with --list-options: also older names, and options that have no effect here", set: flag(&o.all)},
		{short: 'd', long: "default", value: true, arg: "VALUE", help: "what to show where there is no value",
			set: func(s string) error { o.fallback, o.dflt = s, true; return nil }},
		{short: 'q', long: "quiet", help: "show the value only", set: flag(&o.quiet)},
		{short: 'Q', help: "the same as -q", set: flag(&o.quiet)},
		{short: 'N', long: "node", old: []string{"node-uname"}, value: true, arg: "NODE", help: "of this node (default: where the command runs)", set: text(&o.node)},
		{short: 'U', long: "uname", value: true, arg: "NODE", help: "the same as --node", set: text(&o.node)},
		{short: 'l', long: "lifetime", value: true, arg: "LIFETIME", help: "reboot: until the node restarts; forever: part of the configuration",
			set: o.setLifetime},
		{short: 't', long: "type", value: true, arg: "SECTION", help: "crm_config, nodes, status, rsc_defaults or op_defaults; of this and --lifetime, the last counts",
			set: o.setType},
		{short: 's', long: "set-name", value: true, arg: "ID", help: "in the set with this id", set: text(&o.set)},
		{short: 'z', long: "utilization", help: "a utilization attribute of the node", set: flag(&o.util)},
		{long: "score", help: "accepted; value++ and value+=N always add", set: ignored},
		waitOption,
		{short: '!', long: "inhibit-policy-engine", help: "not served", set: refused("the cluster looks at every change")},
	}
}

// waitOption is --wait of crm_attribute and attrd_updater.
var waitOption = option{short: 'W', long: "wait", optional: true, arg: "UNTIL", help: "no, local or cluster: accepted; every change is waited for",
	set: func(until string) error {
		if !slices.Contains([]string{"", "no", "local", "cluster"}, until) {
			return fmt.Errorf("%q is none of no, local, cluster", until)
		}
		return nil
	}}

func (o *attributeOptions) setPromotion(resource string) error {
	o.promotion, o.resource = true, resource
	return nil
}

func (o *attributeOptions) setLifetime(lifetime string) error {
	if !slices.Contains([]string{"", "reboot", "forever"}, lifetime) {
		return fmt.Errorf("%q is none of reboot, forever", lifetime)
	}
	o.lifetime, o.kind = lifetime, ""
	return nil
}

func (o *attributeOptions) setType(kind string) error {
	if !slices.Contains([]string{"", "crm_config", "nodes", "status", "rsc_defaults", "op_defaults", "reboot", "forever"}, kind) {
		return fmt.Errorf("%q is none of crm_config, nodes, status, rsc_defaults, op_defaults", kind)
	}
	o.lifetime, o.kind = "", kind
	return nil
}

// section says where the attribute lives: status, nodes, crm_config, rsc_defaults or op_defaults.
func (o *attributeOptions) section() string {
	switch {
	case o.kind == "crm_config", o.kind == "rsc_defaults", o.kind == "op_defaults":
		return o.kind
	case o.kind == "status", o.kind == "reboot", o.lifetime == "reboot", o.promotion && o.lifetime == "" && o.kind == "":
		return "status"
	case o.kind == "" && o.node == "" && o.lifetime == "" && !o.util:
		return "crm_config"
	}
	return "nodes"
}

func crmAttribute(io IO, args []string) int {
	var o attributeOptions
	return o.serve(&frame{"crm_attribute", "show and change node attributes and cluster options", io}, args, o.options(), o.run)
}

// crmMaster is crm_attribute for the promotion score of the resource whose agent calls it.
func crmMaster(io IO, args []string) int {
	o := attributeOptions{promotion: true}
	f := &frame{"crm_master", "show and change the promotion score of the resource OCF_RESOURCE_INSTANCE", io}
	return o.serve(f, args, o.options(), o.run)
}

// crmStandby is crm_attribute for the attribute standby. Without a lifetime it sets the permanent value, deletes both,
// and shows the one that counts.
func crmStandby(io IO, args []string) int {
	o := attributeOptions{selection: selection{name: "standby"}, fallback: "off", dflt: true, kind: "nodes"}
	f := &frame{"crm_standby", "show and change whether a node is in standby", io}
	return o.serve(f, args, o.options(), func(rest []string) error {
		if o.lifetime != "" || o.kind != "nodes" || o.update {
			return o.run(rest)
		}
		if o.del {
			if err := o.run(rest); err != nil {
				return err
			}
			o.lifetime = "reboot"
			return o.run(rest)
		}
		o.dflt = false
		for _, o.lifetime = range []string{"reboot", "forever"} {
			if err := o.run(rest); !errors.Is(err, errNoValue) {
				return err
			}
		}
		o.print("status", cib.NVPair{Name: o.name, Value: o.fallback})
		return nil
	})
}

// errNoValue says that nothing matches a query.
var errNoValue = fmt.Errorf("%w", errNotSet)

func (o *attributeOptions) run(rest []string) error {
	// SAPHanaController passes two empty arguments in place of -N NODE when it sets its own promotion score.
	if err := o.noArguments(slices.DeleteFunc(rest, func(arg string) bool { return arg == "" })); err != nil {
		return err
	}
	if o.list != "" {
		return o.listOptions(o.list, o.all, "cluster")
	}
	if o.promotion {
		if o.resource = cmp.Or(o.resource, os.Getenv("OCF_RESOURCE_INSTANCE")); o.resource == "" {
			return coded(exitUsage, "-p/--promotion must be called from an OCF resource agent or with a resource ID specified")
		}
		o.name = "master-" + o.resource
	}
	section, changing := o.section(), o.update || o.del
	switch {
	case o.update && o.del || o.query && changing:
		return coded(exitUsage, "only one of --query, --update and --delete")
	case o.pattern != nil && o.name != "":
		return coded(exitUsage, "Error: --name and --pattern cannot be used at the same time")
	case o.pattern != nil && changing && section != "status" && o.f.release().transientPatterns:
		return coded(exitUsage, "Error: pattern can only be used with query, or with till-reboot update or delete")
	case o.del && o.name == "" && o.pattern == nil && o.id == "":
		return coded(exitUsage, "Error: must specify attribute name or pattern to delete")
	case o.update && o.name == "" && o.pattern == nil:
		return coded(exitUsage, "Error: must specify attribute name or pattern to update")
	}
	o.names = optionNames[section]
	err := o.work(section)
	var stock *stockError
	if errors.As(err, &stock) || libraryText(err) == "" || exitCode(err) == exitNotConnected {
		return err
	}
	return &stockError{code: exitCode(err), text: "Error performing operation: " + libraryText(err), cause: err}
}

func (o *attributeOptions) work(section string) error {
	changing := o.update || o.del
	begin := open
	if o.name != "" && (section == "status" && !o.util || section == "nodes" && changing) {
		begin = func() (*cluster, func(), error) { return openAttribute(o.name, changing) }
	}
	c, end, err := begin()
	if err != nil {
		return err
	}
	defer end()
	if section == "nodes" || section == "status" {
		if o.node, err = c.attributeOwner(o.node); err != nil {
			return err
		}
	}
	switch {
	case !changing:
		return o.show(c, section)
	case section == "status" && c.client != nil:
		return o.changeTransient(c)
	}
	var deleted []cib.NVPair
	edit := func(doc *cib.Document) (err error) {
		deleted, err = o.edit(doc, section)
		return err
	}
	switch {
	case section == "status":
		err = c.editFile(edit)
	case section == "nodes" && c.leavesNode(o.node, o.name, edit):
	default:
		var scope client.Scope
		if section == "nodes" {
			scope.Node = o.node
		}
		change := func() error { return c.changeOne(o.f.name+" "+o.name, scope, edit) }
		if err = change(); !(&command.Attribute{Value: o.value}).Adds() {
			err = repeatUnknown(err, change)
		}
	}
	return o.report(section, deleted, err)
}

// report says what came of a change.
func (o *attributeOptions) report(section string, deleted []cib.NVPair, err error) error {
	var several *ambiguousError
	var denied *deniedError
	switch {
	case errors.As(err, &several):
		o.printf("%s", several.list())
		return &stockError{code: exitMultiple, text: "Please choose from one of the matches below and supply the 'id' with --attr-id"}
	case errors.As(err, &denied) && o.update:
		o.warn("Error setting %s=%s (section=%s, set=%s): Permission denied", o.name, o.value, section, cmp.Or(o.set, "<null>"))
	case err == nil && !o.quiet:
		what := "option"
		if section == "nodes" || section == "status" {
			what = "attribute"
		}
		for _, p := range deleted {
			o.printf("Deleted %s %s: id=%s %sname=%s\n", section, what, p.ID, labelled("set", o.set), p.Name)
		}
	}
	return err
}

// changeTransient changes transient attributes of a running cluster.
func (o *attributeOptions) changeTransient(c *cluster) error {
	if o.util {
		return errTransientUtilization
	}
	if at := slices.IndexFunc(c.doc.Status.Nodes, func(n cib.NodeState) bool { return strings.EqualFold(n.Name, o.node) }); at >= 0 {
		o.node = c.doc.Status.Nodes[at].Name
	}
	names := []string{o.name}
	if o.name == "" {
		sets, _, err := o.sets(c.doc, "status")
		if err != nil {
			return err
		}
		names = nil
		for _, p := range o.find(*sets) {
			names = append(names, p.Name)
		}
	}
	for _, name := range names {
		if err := c.setTransient(command.Attribute{Node: o.node, Name: name, Value: o.value, Delete: o.del}); err != nil {
			return err
		}
	}
	return nil
}

var errTransientUtilization = coded(exitUnimplemented,
	"the utilization of a node is part of the configuration: set it with crm_attribute --utilization --lifetime forever")

// edit makes the change in a document, and returns the values that it deletes.
func (o *attributeOptions) edit(doc *cib.Document, section string) (deleted []cib.NVPair, err error) {
	if (section == "status" || section == "nodes") && o.update {
		n, err := attributeNode(doc, o.node)
		if err != nil {
			return nil, err
		}
		if section == "nodes" {
			doc.Config.Enter(n)
		} else if !slices.ContainsFunc(doc.Status.Nodes, func(s cib.NodeState) bool { return strings.EqualFold(s.Name, n.Name) }) {
			doc.Status.Nodes = append(doc.Status.Nodes, cib.NodeState{ID: n.ID, Name: n.Name})
		}
	}
	sets, setID, err := o.sets(doc, section)
	if err != nil {
		return nil, err
	}
	if o.del {
		return o.remove(doc, *sets)
	}
	_, err = o.store(doc, sets, setID, o.value, true)
	return nil, err
}

func (o *attributeOptions) show(c *cluster, section string) error {
	doc := *c.doc
	if c.state != nil && section == "crm_config" {
		status.AddOwnProperties(&doc.Config, c.state)
	}
	sets, _, err := o.sets(&doc, section)
	if err != nil {
		return err
	}
	found := slices.DeleteFunc(o.find(*sets), func(p *cib.NVPair) bool { return p.NoValue })
	if o.name != "" && slices.ContainsFunc(found, func(p *cib.NVPair) bool { return p.Name != found[0].Name }) {
		// An option is there under an older name and a newer one, which counts.
		found = slices.DeleteFunc(found, func(p *cib.NVPair) bool { return p.Name != o.names(o.name) })
	}
	if o.byName() && (len(found) <= 1 || o.f.name == "crm_standby") { // crm_attribute lists several values
		found = nil
		if value, set := options.At(&doc, time.Now()).Read(*o.owner).Lookup(o.name); set {
			found = []*cib.NVPair{{Value: value}}
		}
	}
	switch {
	case len(found) == 0 && !o.dflt:
		return fmt.Errorf("%s: %w", cmp.Or(o.name, o.id, section), errNoValue)
	case len(found) == 0:
		found = append(found, &cib.NVPair{Value: o.fallback})
	}
	for _, p := range found {
		o.print(section, cib.NVPair{Name: cmp.Or(o.name, p.Name), Value: p.Value})
	}
	return nil
}

func (o *attributeOptions) print(section string, p cib.NVPair) {
	switch {
	case o.xml != nil && o.id != "":
		o.xml.Empty("attribute", "name", p.Name, "value", p.Value, "scope", section, "id", o.id)
	case o.xml != nil:
		o.xml.Empty("attribute", "name", p.Name, "value", p.Value, "scope", section)
	case o.quiet:
		o.printf("%s\n", p.Value)
	default:
		// Two blanks without an id, as agents parse it.
		o.printf("scope=%s %sname=%s value=%s\n", section, cmp.Or(labelled("id", o.id), " "), p.Name, p.Value)
	}
}

// labelled is "name=value " for a value that is not empty.
func labelled(name, value string) string {
	if value == "" {
		return ""
	}
	return name + "=" + value + " "
}

// optionNames are the names of the options in the sections that have some with several.
var optionNames = map[string]cib.Names{"crm_config": cib.CanonicalProperty, "rsc_defaults": cib.CanonicalMeta}

// attributeNode is findNode with the words of crm_attribute.
func attributeNode(doc *cib.Document, name string) (*cib.Node, error) {
	n, err := findNode(doc, name)
	if err != nil {
		return nil, &stockError{code: exitNoSuch, text: "Could not map name=" + name + " to a UUID", cause: err}
	}
	return n, nil
}

// sets returns the sets of a section, and the id that a new one there gets.
func (o *attributeOptions) sets(doc *cib.Document, section string) (list *[]cib.AttributeSet, id string, err error) {
	o.owner = nil
	switch section {
	case "crm_config":
		o.owner = &options.Place{Kind: options.Properties}
		return &doc.Config.Properties, cib.BootstrapSet, nil
	case "rsc_defaults":
		o.owner = &options.Place{Kind: options.ResourceDefaults}
		return &doc.Config.ResourceDefaults, "rsc-options", nil
	case "op_defaults":
		o.owner = &options.Place{Kind: options.OperationDefaults}
		return &doc.Config.OpDefaults, "op-options", nil
	case "status":
		for i := range doc.Status.Nodes {
			switch n := &doc.Status.Nodes[i]; {
			case !strings.EqualFold(n.Name, o.node):
			case o.util:
				return &n.Utilization, "status-" + n.ID + "-utilization", nil
			default:
				return &n.Attributes, "status-" + n.ID, nil
			}
		}
		return new([]cib.AttributeSet), "", nil
	}
	n, err := attributeNode(doc, o.node)
	if err != nil {
		return nil, "", err
	}
	o.owner = &options.Place{Kind: options.NodeAttributes, ID: n.Name}
	if o.util {
		o.owner.Kind = options.NodeUtilization
		return &n.Utilization, "nodes-" + n.ID + "-utilization", nil
	}
	return &n.Attributes, "nodes-" + n.ID, nil
}
