package shell

import "errors"

// elsewhere is a command of the field's shell that has no use here: it says what to do instead.
func elsewhere(name, why, instead string) *row {
	return &row{name: name, old: true, help: why + "; " + instead, run: func(s *Shell, c *call) error {
		return coded(codeElsewhere, errors.New(why), instead)
	}}
}

// corosyncLevel answers those who look for corosync: membership is a part of quorated.
func corosyncLevel() *level {
	const none = "there is no corosync: quorated has its own membership and encrypted links"
	l := &level{name: "corosync", help: "There is no corosync: membership, links and quorum are a part of quorated and of the configuration.\n" +
		"Addresses stand in the node objects, names and priorities of links and the timing in the section [cluster] of the TOML form.", commands: []*row{
		{name: "status", help: "show links and quorum, as \"cluster status\" does", run: (*Shell).cmdClusterStatus},
		elsewhere("log", none, "\"journalctl -u quorated\" shows the log"),
		elsewhere("reload", none, "changes of links and timing take effect at the commit"),
	}}
	for _, name := range []string{"show", "get"} {
		l.commands = append(l.commands, elsewhere(name, none, "\"crm export toml\" shows links and timing in [cluster] and [nodes]; \"crm cluster status\" shows what they are doing"))
	}
	for _, name := range []string{"edit", "set", "push", "pull", "diff"} {
		l.commands = append(l.commands, elsewhere(name, none, "change [cluster] or [nodes] in a TOML file and \"crm apply\" it: every node has it at once, nothing is copied"))
	}
	l.commands = append(l.commands,
		elsewhere("add-node", none, "\"crm cluster token create NODE\" here, then \"crm cluster join TOKEN\" on the new node"),
		elsewhere("del-node", none, "\"crm cluster remove NODE\""))
	return l
}

// replacedCluster are commands of the level cluster that have no use here.
func replacedCluster() []*row {
	return []*row{
		elsewhere("geo-init", "booth is set up by its own file", "guides/two-sites.md has the steps; without booth, \"crm site ticket grant TICKET\" moves a ticket"),
		elsewhere("geo-join", "booth is set up by its own file", "guides/two-sites.md has the steps; without booth, \"crm site ticket grant TICKET\" moves a ticket"),
		elsewhere("geo-init-arbitrator", "booth is set up by its own file", "guides/two-sites.md has the steps; without booth, \"crm site ticket grant TICKET\" moves a ticket"),
		elsewhere("crash_test", "there is no crash_test", "\"crm node fence NODE\" fences a node, \"crm cib cibstatus\" pretends failures in a shadow"),
	}
}
