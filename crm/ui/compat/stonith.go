package compat

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/options"
	"github.com/quorate/quorate/crm/status"
	"github.com/quorate/quorate/crm/store/command"
)

// stonithOptions are the options of stonith_admin.
type stonithOptions struct {
	output
	what, argument, agent string
	timeout, tolerance    time.Duration
	quiet, cleanup        bool
	index                 string
	levelDevices          []string
	params                []cib.NVPair
}

// fenceTime is how long stonith_admin waits for a fencing unless --timeout says otherwise.
const fenceTime = 120 * time.Second

// stonithAdmin is stonith_admin: fencing and its history.
func stonithAdmin(stdio IO, args []string) int {
	f := &frame{"stonith_admin", "fence nodes, show devices and what was fenced", stdio}
	o := &stonithOptions{timeout: fenceTime}
	do := func(name string) func(string) error {
		return func(s string) error { o.what, o.argument = name, s; return nil }
	}
	seconds := func(p *time.Duration) func(string) error {
		return func(s string) error {
			if s == "0" { // asks for the default
				return nil
			}
			ms, err := cib.ParseTimeout(s)
			*p = time.Duration(ms) * time.Millisecond
			return err
		}
	}
	noHTML := refused("there is no HTML here; crm_mon --output-as=html --fence-history has it")
	rest, code, done := f.parse(args, append([]option{
		{short: 'B', long: "reboot", value: true, arg: "NODE", help: "have the cluster reboot a node, and wait for it", set: do("reboot")},
		{short: 'F', long: "fence", value: true, arg: "NODE", help: "the same, but switch it off", set: do("off")},
		{short: 'U', long: "unfence", value: true, arg: "NODE", help: "give a node back what its devices took from it, and wait; when it joins, the cluster does it itself", set: do("unfence")},
		{short: 'C', long: "confirm", value: true, arg: "NODE", help: "confirm that a node is down", set: do("confirm")},
		{short: 'l', long: "list", value: true, arg: "NODE", help: "devices that can fence a node", set: do("list")},
		{short: 'L', long: "list-registered", help: "all devices", set: do("devices")},
		{short: 'I', long: "list-installed", help: "installed fence agents", set: do("installed")},
		{short: 's', long: "list-targets", value: true, arg: "DEVICE", help: "nodes that a device can fence, as configured", set: do("targets")},
		{short: 'M', long: "metadata", help: "metadata of the agent that -a names", set: do("metadata")},
		{short: 'Q', long: "query", value: true, arg: "DEVICE", help: "whether a device is active", set: do("query")},
		{short: 'H', long: "history", value: true, arg: "NODE", help: "the last fencing that succeeded; * is all nodes; with --verbose all, also failed and pending ones", set: do("history")},
		{short: 'h', long: "last", value: true, arg: "NODE", help: "when a node was fenced last", set: do("last")},
		{short: 'R', long: "register", value: true, arg: "DEVICE", help: "configure a fence device with the agent of -a and the parameters of -o", set: do("register")},
		{short: 'D', long: "deregister", value: true, arg: "DEVICE", help: "delete a fence device from the configuration", set: do("deregister")},
		{short: 'o', long: "option", value: true, arg: "NAME=VALUE", help: "a parameter of the device (with -R)", set: func(s string) error {
			name, value, ok := strings.Cut(s, "=")
			if !ok || name == "" {
				return fmt.Errorf("%q is not NAME=VALUE", s)
			}
			o.params = append(o.params, cib.NVPair{Name: name, Value: value})
			return nil
		}},
		{short: 'e', long: "env-option", value: true, arg: "NAME", help: "a parameter whose value is in the environment variable of that name (with -R)", set: func(s string) error {
			value, found := os.LookupEnv("OCF_RESKEY_" + s)
			if !found {
				value, found = os.LookupEnv(s)
			}
			if !found {
				return fmt.Errorf("there is no environment variable %s", s)
			}
			o.params = append(o.params, cib.NVPair{Name: s, Value: value})
			return nil
		}},
		{short: 'a', long: "agent", value: true, arg: "AGENT", help: "the agent", set: text(&o.agent)},
		{short: 't', long: "timeout", value: true, arg: "TIME", help: "how long to wait; default 120 seconds", set: seconds(&o.timeout)},
		{long: "tolerance", value: true, arg: "TIME", help: "do nothing when the node was fenced less than this ago", set: seconds(&o.tolerance)},
		{short: 'T', long: "tag", value: true, arg: "TAG", help: "accepted", set: ignored},
		{short: 'y', long: "delay", value: true, arg: "TIME", help: "accepted; delays are the devices'", set: ignored},
		{short: 'b', long: "broadcast", help: "accepted; the history is the cluster's", set: ignored},
		{short: 'q', long: "quiet", help: "less words", set: flag(&o.quiet)},
		{short: 'K', long: "validate", help: "have the agent of -a check the parameters of -o", set: do("validate")},
		{short: 'r', long: "register-level", value: true, arg: "TARGET", set: do("register-level"),
			help: "configure the fencing level of -i with the devices of -v, for a NODE, @PATTERN or NAME=VALUE"},
		{short: 'd', long: "deregister-level", value: true, arg: "TARGET", help: "delete the fencing level of -i from the configuration", set: do("deregister-level")},
		{short: 'v', long: "device", value: true, arg: "DEVICE", help: "a device of the level; may be given again", set: list(&o.levelDevices)},
		{short: 'i', long: "index", value: true, arg: "1-9", help: "the level", set: text(&o.index)},
		{long: "html-cgi", help: "not served", set: noHTML},
		{long: "html-stylesheet", value: true, arg: "URI", help: "not served", set: noHTML},
		{long: "html-title", value: true, arg: "TITLE", help: "not served", set: noHTML},
		{short: 'n', long: "as-node-id", help: "accepted; a node is found by its name or its id", set: ignored},
		{short: 'c', long: "cleanup", help: "with --history: leave out from now on what is over; \"crm fence history\" keeps it", set: flag(&o.cleanup)},
	}, o.table()...))
	switch {
	case done:
		return code
	case len(rest) > 0:
		return f.fail(exitUsage, "unexpected argument %q; see stonith_admin --help", rest[0])
	case o.what == "":
		return f.fail(exitUsage, "say what to do; see stonith_admin --help")
	case (o.what == "metadata" || o.what == "register" || o.what == "validate") && o.agent == "":
		return f.fail(exitUsage, "name the agent with --agent AGENT")
	}
	if err := o.begin(f, args); err != nil {
		return f.failed(err)
	}
	return o.end(o.run())
}

func (o *stonithOptions) run() error {
	switch {
	case o.cleanup && o.what != "history":
		return coded(exitUsage, "--cleanup goes with --history")
	case o.what == "metadata":
		return o.showMetadata("stonith:" + o.agent)
	case o.what == "installed":
		return o.installed()
	case o.what == "validate":
		return o.validate()
	}
	look := openView
	if o.what == "reboot" || o.what == "off" || o.what == "unfence" || o.what == "confirm" {
		look = open // who acts needs the newest state
	}
	c, end, err := look()
	if err != nil {
		return err
	}
	defer end()
	switch o.what {
	case "reboot", "off":
		return o.fence(c)
	case "unfence":
		return o.unfence(c)
	case "confirm":
		n, err := findNode(c.doc, o.argument)
		if err != nil {
			return err
		}
		return confirmOff(c, n.Name)
	case "history":
		return o.history(c)
	case "register-level", "deregister-level":
		return o.changeLevel(c)
	case "last":
		return o.last(c)
	case "register", "deregister":
		return o.register(c)
	}
	return o.devices(c)
}

// last says when a node was fenced last.
func (o *stonithOptions) last(c *cluster) error {
	n, err := findNode(c.doc, o.argument)
	if err != nil {
		return err
	}
	events, err := c.fencings()
	if err != nil {
		return err
	}
	for _, e := range events {
		if e.State != status.FencingDone || !strings.EqualFold(e.Target, n.Name) {
			continue
		}
		if o.xml != nil {
			o.xml.Empty("last-fenced", "target", n.Name, "when", localTime(e.Completed.Unix()))
		}
		o.printf("Node %s last fenced at: %s\n", n.Name, localTime(e.Completed.Unix()))
		return nil
	}
	if o.xml != nil {
		o.xml.Empty("last-fenced", "target", n.Name)
	}
	o.printf("Node %s has never been fenced\n", n.Name)
	return nil
}

// register changes the devices of the configuration: there are no others.
func (o *stonithOptions) register(c *cluster) error {
	return c.change("stonith_admin --"+o.what+" "+o.argument, func(doc *cib.Document) error {
		at := slices.IndexFunc(doc.Config.Resources, func(r *cib.Resource) bool { return r.ID == o.argument })
		if at >= 0 && (doc.Config.Resources[at].Kind != cib.Primitive || doc.Config.Resources[at].Class != "stonith") {
			return coded(exitExists, "%s is a resource, but no fence device", o.argument)
		}
		if o.what == "deregister" {
			if at < 0 {
				return coded(exitNoSuch, "device %s: %w", o.argument, errNotSet)
			}
			doc.Config.Resources = slices.Delete(doc.Config.Resources, at, at+1)
			return nil
		}
		r := &cib.Resource{Kind: cib.Primitive, ID: o.argument, Class: "stonith", Type: o.agent}
		for _, p := range o.params {
			cib.SetValue(&doc.Config, &r.Params, r.ID+"-instance_attributes", p.Name, p.Value)
		}
		if at < 0 {
			doc.Config.Resources = append(doc.Config.Resources, r)
		} else {
			doc.Config.Resources[at] = r
		}
		return nil
	})
}

// fenceTargets are the nodes that a device can fence as its parameters say; all says that they do not say it.
func fenceTargets(parameters *options.Table) (names []string, all bool) {
	split := func(s string) []string {
		return strings.FieldsFunc(s, func(c rune) bool { return strings.ContainsRune(" ,;\t\n", c) })
	}
	names = split(parameters.Text("pcmk_host_list"))
	for _, pair := range split(parameters.Text("pcmk_host_map")) {
		name, _, _ := strings.Cut(pair, ":")
		names = append(names, name)
	}
	return names, len(names) == 0
}

// devicesFor lists the devices that can fence a node, as configured; without a node, all.
func devicesFor(doc *cib.Document, node string) (found []string) {
	reader := options.At(doc, time.Now())
	for _, r := range reader.FenceDevices() {
		targets, all := fenceTargets(reader.Parameters(r.ID, nil))
		if node == "" || all || slices.ContainsFunc(targets, func(t string) bool { return strings.EqualFold(t, node) }) {
			found = append(found, r.ID)
		}
	}
	return found
}

// devices lists devices, those that can fence a node, or the nodes that one can fence.
func (o *stonithOptions) devices(c *cluster) error {
	switch o.what {
	case "targets", "query":
		reader := options.At(c.doc, time.Now())
		one := reader.Resource(o.argument)
		if one == nil || one.Kind != cib.Primitive || one.Class != "stonith" {
			return coded(exitNoSuch, "device %s: %w", o.argument, errNotSet)
		}
		if o.what == "targets" {
			targets, all := fenceTargets(reader.Parameters(one.ID, nil))
			if all {
				return coded(exitUnsatisfied, "%s has no pcmk_host_list: which nodes it can fence is asked when one is to be fenced", one.ID)
			}
			o.list("Fence Targets", "target", targets)
			return nil
		}
		v, err := c.view()
		if err != nil {
			return err
		}
		r, err := mustResource(v, one.ID)
		if err != nil {
			return err
		}
		if len(r.Active) == 0 {
			return coded(exitError, "device %s is not active", one.ID)
		}
		return nil
	}
	if o.what == "list" {
		if _, err := findNode(c.doc, o.argument); err != nil {
			return err
		}
	}
	found := devicesFor(c.doc, o.argument) // without an argument with -L
	o.list("fence devices", "device", found)
	if o.xml == nil && !o.quiet {
		word := "devices"
		if len(found) == 1 {
			word = "device"
		}
		o.printf("%d fence %s found\n", len(found), word)
	}
	return nil
}

// unfence asks the cluster for the unfencing of a node and waits until it is recorded. What has not come to be by then is not wanted any more.
func (o *stonithOptions) unfence(c *cluster) error {
	if c.client == nil {
		return errNeedsCluster
	}
	n, err := findNode(c.doc, o.argument)
	if err != nil {
		return err
	}
	if m := c.state.Node(n.Name); m == nil || !m.Online {
		return coded(exitUnsatisfied, "%s is not there: it is unfenced when it joins", n.Name)
	}
	if len(devicesFor(c.doc, n.Name)) == 0 {
		return coded(exitNoSuch, "no fence device is configured for %s", n.Name)
	}
	ask := command.Attribute{Node: n.Name, Name: command.UnfenceAttribute, Value: strconv.FormatUint(c.state.Index, 10)}
	if err := c.proposeAttribute(ask); err != nil {
		return err
	}
	err = c.waitUnfencing(n.Name, time.Now().Add(o.timeout))
	ask.Value, ask.Delete = "", true
	return errors.Join(err, c.proposeAttribute(ask))
}

// fence asks the cluster for the fencing of a node and waits until it is recorded.
func (o *stonithOptions) fence(c *cluster) error {
	if c.client == nil {
		return errNeedsCluster
	}
	n, err := findNode(c.doc, o.argument)
	if err != nil {
		return err
	}
	if guest := c.doc.Config.RemoteNode(n.Name); guest != nil && guest.Launcher != "" && c.state.Remote(n.Name).Vacant() {
		return coded(exitUnsatisfied, "%s is not connected: stop %s to switch it off", n.Name, guest.Launcher)
	}
	since := time.Now()
	if last := lastFencing(c.state, n.Name); last != nil && last.OK && since.Sub(time.UnixMilli(last.Ended)) < o.tolerance {
		return nil
	}
	known := int64(0)
	if last := lastFencing(c.state, n.Name); last != nil {
		known = last.Ended
	}
	// The policy fences a node that has this attribute, in the way that it names.
	ask := command.Attribute{Node: n.Name, Name: "terminate", Value: o.what}
	if err := c.proposeAttribute(ask); err != nil {
		return err
	}
	err = c.waitFencing(n.Name, known, since.Add(o.timeout), false)
	if err == nil || c.state.TransientValue(n.Name, ask.Name).Set { // then somebody else wants it, too
		return err
	}
	// The caller hears that it has failed, so the node must not be switched off when the device is repaired.
	ask.Value, ask.Delete = "", true
	if left := c.proposeAttribute(ask); left != nil {
		return fmt.Errorf("%w; the cluster keeps trying until \"crm node status-attr %s delete terminate\"", err, n.Name)
	}
	if exitCode(err) != exitError {
		return err
	}
	return c.waitFencing(n.Name, known, since.Add(o.timeout), true)
}

func (c *cluster) proposeAttribute(a command.Attribute) error {
	return c.propose(&command.Entry{Kind: command.KindAttributes, Attributes: []command.Attribute{a}})
}

func lastFencing(s *command.State, node string) *command.FencingRecord {
	for i := range slices.Backward(s.Fencing) {
		if s.Fencing[i].Target == node && !s.Fencing[i].Late {
			return &s.Fencing[i]
		}
	}
	return nil
}

// confirmOff tells the cluster that a node is off. That takes a quorum, which one of two nodes does not have.
func confirmOff(c *cluster, node string) error {
	err := c.propose(&command.Entry{Kind: command.KindConfirmDown, ConfirmDown: &command.ConfirmDown{Node: node}})
	if err == nil || c.client == nil || strings.Contains(err.Error(), "crm cluster recover") {
		return err
	}
	if l, unknown := c.local(); unknown == nil && !l.Quorate {
		return fmt.Errorf("%w; without quorum, confirm it by \"crm cluster recover %s\"", err, node)
	}
	return err
}
