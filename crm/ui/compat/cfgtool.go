package compat

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
)

// cfgTool is corosync-cfgtool: the links of this node, and to whom they lead.
func cfgTool(stdio IO, args []string) int {
	f := &frame{"corosync-cfgtool", "show the links of this node", stdio}
	status, refused := false, ""
	refuse := func(what string) func(string) error { return func(string) error { refused = what; return nil } }
	rest, code, done := f.parse(args, []option{
		{short: 's', help: "the state of the links", set: flag(&status)},
		{short: 'R', help: "not served: changes of the configuration take effect by themselves", set: refuse("there is nothing to reload: changes take effect at the commit")},
		{short: 'H', help: "not served: \"crm cluster stop\" does it", set: refuse("\"crm cluster stop\" stops this node in order")},
		{short: 'k', value: true, arg: "NODE", help: "not served: \"crm node fence\" does it", set: refuse("\"crm node fence NODE\" has the cluster fence a node")},
	})
	switch {
	case done:
		return code
	case refused != "":
		return f.fail(exitError, "%s", refused)
	case len(rest) > 0:
		return f.fail(exitError, "unexpected argument %q", rest[0])
	case !status:
		return f.fail(exitError, "say what to show: -s")
	}
	c, l, end, err := openNode()
	if err != nil {
		return f.failed(err)
	}
	defer end()
	ids := map[string]uint16{}
	for _, m := range c.state.Members {
		if !m.Removed {
			ids[m.Name] = m.NodeID
		}
	}
	var own []cib.NodeLink
	if n, err := findNode(c.doc, l.Node); err == nil {
		own = n.Links
	}
	fmt.Fprint(stdio.Out, linkText(l, own, ids))
	return exitOK
}

// linkText lists the links of the node that l tells of; own are its addresses, ids the numbers of the members.
func linkText(l *api.Local, own []cib.NodeLink, ids map[string]uint16) string {
	names := make([]string, 0, len(ids))
	for name := range ids {
		names = append(names, name)
	}
	slices.SortFunc(names, func(a, b string) int { return int(ids[a]) - int(ids[b]) })
	var b strings.Builder
	fmt.Fprintf(&b, "Local node ID %d, transport quorate\n", ids[l.Node])
	for i, link := range own {
		fmt.Fprintf(&b, "LINK ID %d udp\n\taddr\t= %s\n\tstatus:\n", i, link.Address)
		for _, name := range names {
			state := "disconnected"
			if name == l.Node {
				state = "localhost"
			}
			for _, p := range l.Peers {
				if p.Node == name && slices.ContainsFunc(p.Links, func(x api.PeerLink) bool { return x.Link == link.Link && (x.State == "up" || x.State == "degraded") }) {
					state = "connected"
				}
			}
			fmt.Fprintf(&b, "\t\tnodeid: %10d:\t%s\n", ids[name], state)
		}
	}
	return b.String()
}
