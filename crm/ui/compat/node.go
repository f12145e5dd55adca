package compat

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
)

// nodeOptions are the options of crm_node.
type nodeOptions struct {
	output
	what     byte // the letter of the command; of several the last counts
	argument string
	force    bool
}

// crmNode is crm_node: names, numbers and quorum.
func crmNode(io IO, args []string) int {
	var o nodeOptions
	ask := func(c byte) func(string) error {
		return func(v string) error { o.what, o.argument = c, v; return nil }
	}
	return o.serve(&frame{"crm_node", "names and ids of nodes, and quorum", io}, args, []option{
		{short: 'n', long: "name", help: "name of this node", set: ask('n')},
		{short: 'i', long: "cluster-id", help: "id of this node", set: ask('i')},
		{short: 'l', long: "list", help: "all nodes: id, name, and member or lost", set: ask('l')},
		{short: 'p', long: "partition", help: "names of the nodes that this one reaches, and its own", set: ask('p')},
		{short: 'q', long: "quorum", help: "1 with quorum, else 0", set: ask('q')},
		{short: 'N', long: "name-for-id", value: true, arg: "ID", help: "name of the node with this id", set: ask('N')},
		{short: 'R', long: "remove", value: true, arg: "NAME", help: "remove a node from the cluster for good, as \"crm cluster remove\"; needs --force", set: ask('R')},
		{short: 'f', long: "force", help: "do what cannot be taken back", set: flag(&o.force)},
		{short: 'Q', long: "quiet", help: "accepted", set: ignored},
		{short: 'C', long: "corosync", help: "accepted", set: ignored},
	}, o.run)
}

func (o *nodeOptions) run(rest []string) error {
	switch {
	case len(rest) > 0:
		return o.noArguments(rest)
	case o.what == 0:
		return coded(exitUsage, "say what to show; see crm_node --help")
	case o.what == 'R' && !o.force:
		return needsForce(exitUsage)
	}
	if o.what == 'n' && o.xml == nil {
		if name := ownName(); name != "" {
			o.printf("%s\n", name)
			return nil
		}
	}
	c, end, err := open()
	if err != nil {
		return err
	}
	defer end()
	if o.what == 'R' {
		return c.propose(&command.Entry{Kind: command.KindMemberRemove, MemberRemove: &command.MemberRemove{Name: o.argument}})
	}
	l, err := c.local()
	if err != nil {
		return err
	}
	members := slices.DeleteFunc(slices.Clone(c.state.Members), func(m command.Member) bool { return m.Removed })
	switch o.what {
	case 'q':
		o.printf("%d\n", map[bool]int{true: 1}[l.Quorate])
		if o.xml != nil {
			o.xml.Empty("cluster-info", "quorum", strconv.FormatBool(l.Quorate))
		}
		return nil
	case 'l', 'p':
		o.listNodes(members, l)
		return nil
	}
	if l.Relay != "" && o.what != 'N' {
		return o.remoteNode(l.Node)
	}
	for _, m := range members {
		id := strconv.Itoa(int(m.NodeID))
		switch {
		case o.what == 'N' && id != o.argument || o.what != 'N' && m.Name != l.Node:
			continue
		case o.xml != nil:
			o.xml.Empty("node-info", "nodeid", id, "uname", m.Name)
		case o.what == 'i':
			o.printf("%s\n", id)
		default:
			o.printf("%s\n", m.Name)
		}
		return nil
	}
	return coded(exitNoHost, "Node is not known to cluster")
}

// ownName is the name of this node, which a remote node knows without its cluster; "" = it cannot be had.
func ownName() string {
	c, end, err := openBy(func(*cluster) error { return nil })
	if err != nil {
		return ""
	}
	defer end()
	name, _ := c.node("") // the caller finds the reason
	return name
}

// remoteNode answers for a node whose id is its name.
func (o *nodeOptions) remoteNode(name string) error {
	if o.xml != nil {
		o.xml.Empty("node-info", "nodeid", "0", "uname", name)
	} else {
		o.printf("%s\n", name)
	}
	return nil
}

// listNodes lists all members, or those of this node's partition.
func (o *nodeOptions) listNodes(members []command.Member, l *api.Local) {
	reached := map[string]bool{cmp.Or(l.Relay, l.Node): true}
	for _, p := range l.Peers {
		reached[p.Node] = inPartition(&p, l.Quorate)
	}
	if o.xml != nil {
		o.xml.Open("nodes")
		defer o.xml.Close("nodes")
	}
	var names []string
	for _, m := range members {
		state := map[bool]string{true: "member", false: "lost"}[reached[m.Name]]
		switch {
		case o.what == 'p' && !reached[m.Name]:
		case o.xml != nil:
			o.xml.Empty("node", "id", strconv.Itoa(int(m.NodeID)), "name", m.Name, "state", state)
		case o.what == 'p':
			names = append(names, m.Name)
		default:
			o.printf("%d %s %s\n", m.NodeID, m.Name, state)
		}
	}
	if o.what == 'p' {
		o.printf("%s\n", strings.Join(names, " "))
	}
}

// inPartition reports whether this node reaches a peer. Of one without links it knows only what the leader says.
func inPartition(p *api.Peer, quorate bool) bool {
	return (p.State == "reachable" || p.State == "suspect" || p.State == "leaving") && (quorate || len(p.Links) > 0)
}
