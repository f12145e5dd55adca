package compat

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/policy/model"
)

// crmadmin is crmadmin: who leads, and what nodes there are.
func crmadmin(stdio IO, args []string) int {
	f := &frame{"crmadmin", "show the leader and the nodes", stdio}
	var o output
	var what, argument string
	export, quiet := false, false
	ask := func(name string) func(string) error {
		return func(s string) error { what, argument = name, s; return nil }
	}
	rest, code, done := f.parse(args, append(o.table(),
		option{short: 'D', long: "dc_lookup", help: "the node that leads", set: ask("dc")},
		option{short: 'N', long: "nodes", optional: true, arg: "KIND", help: "all nodes, or those of a kind: cluster, guest, remote", set: ask("nodes")},
		option{short: 'S', long: "status", value: true, arg: "NODE", help: "state of a node", set: ask("status")},
		option{short: 'P', long: "pacemakerd", help: "state of the daemon of this node", set: ask("daemon")},
		option{short: 'B', long: "bash-export", help: "with -N: as shell commands", set: flag(&export)},
		option{short: 'q', long: "quiet", help: "only the name or the state", set: flag(&quiet)},
		option{short: 't', long: "timeout", value: true, arg: "TIME", help: "accepted", set: func(string) error { return nil }},
		option{short: 'i', long: "ipc-name", value: true, arg: "NAME", help: "accepted", set: func(string) error { return nil }}))
	switch {
	case done:
		return code
	case len(rest) > 0 || what == "":
		return f.fail(exitUsage, "say what to show: --dc_lookup, --nodes, --status NODE or --pacemakerd")
	}
	if err := o.begin(f, args); err != nil {
		return f.failed(err)
	}
	return o.end(runAdmin(&o, what, argument, export, quiet))
}

func runAdmin(o *output, what, argument string, export, quiet bool) error {
	c, end, err := openView()
	if err != nil {
		return err
	}
	defer end()
	if what == "nodes" {
		return adminNodes(o, c, argument, export, quiet)
	}
	l, err := c.local()
	if err != nil {
		return err
	}
	switch what {
	case "dc":
		if l.Leader == "" {
			return coded(exitNoSuch, "there is no leader")
		}
		switch {
		case o.xml != nil:
			o.xml.Empty("dc", "node_name", l.Leader)
		case quiet:
			o.printf("%s\n", l.Leader)
		default:
			o.printf("Designated Controller is: %s\n", l.Leader)
		}
	case "daemon":
		switch {
		case o.xml != nil:
			o.xml.Empty("pacemakerd", "sys_from", "quorated", "state", "running", "last_updated", localTime(time.Now().Unix()))
		case quiet:
			o.printf("running\n")
		default:
			o.printf("Status of quorated: 'Quorate is running' (last updated %s)\n", localTime(time.Now().Unix()))
		}
	default:
		n, err := findNode(c.doc, argument)
		if err != nil {
			return err
		}
		state := "S_NOT_DC"
		lost := func(p api.Peer) bool { return p.Node == n.Name && !inPartition(&p, l.Quorate) }
		switch m := c.state.Member(n.Name); {
		case m == nil || !m.Online, !l.Quorate && slices.ContainsFunc(l.Peers, lost):
			return coded(exitNoSuch, "node %s is not online", n.Name)
		case n.Name == l.Leader && (len(c.state.Pending) > 0 || l.Node == l.Leader && !l.Idle):
			state = "S_TRANSITION_ENGINE"
		case n.Name == l.Leader:
			state = "S_IDLE"
		}
		switch {
		case o.xml != nil:
			o.xml.Empty("crmd", "node_name", n.Name, "state", state, "result", "ok")
		case quiet:
			o.printf("%s\n", state)
		default:
			o.printf("Controller on %s in state %s: ok\n", n.Name, state)
		}
	}
	return nil
}

func adminNodes(o *output, c *cluster, kinds string, export, quiet bool) error {
	v, err := c.view()
	if err != nil {
		return err
	}
	if kinds == "" {
		kinds = "all"
	}
	if o.xml != nil {
		o.xml.Open("nodes")
		defer o.xml.Close("nodes")
	}
	listed := false
	for _, n := range v.Nodes {
		kind := "cluster"
		switch {
		case n.Kind == model.BundleNode:
			continue // it is not configured as a node
		case n.IsGuestKind():
			kind = "guest"
		case n.Connection != nil:
			kind = "remote"
		}
		if kinds != "all" && !slices.Contains(strings.Split(kinds, ","), kind) {
			continue
		}
		listed = true
		switch {
		case o.xml != nil:
			o.xml.Empty("node", "type", kind, "name", n.Name, "id", n.ID)
		case export:
			o.printf("export %s=%s\n", n.Name, n.ID)
		case quiet:
			o.printf("%s\n", n.Name)
		default:
			o.printf("%s node: %s (%s)\n", kind, n.Name, n.ID)
		}
	}
	if !listed && !quiet && !export {
		o.printf("No nodes configured\n")
	}
	return nil
}
