package compat

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/crm/api"
)

// quorumTool is corosync-quorumtool: who votes, and whether that is enough. It exits with 2 without quorum.
func quorumTool(stdio IO, args []string) int {
	f := &frame{"corosync-quorumtool", "show the votes and whether there is quorum", stdio}
	list, address, hex, refused, order := false, false, false, "", ""
	device, expected := false, ""
	refuse := func(what string) func(string) error { return func(string) error { refused = what; return nil } }
	rest, code, done := f.parse(args, []option{
		{short: 's', help: "the state of quorum (default)", set: func(string) error { list = false; return nil }},
		{short: 'l', help: "the nodes only", set: flag(&list)},
		{short: 'i', help: "addresses instead of names", set: flag(&address)},
		{short: 'p', help: "for programs: with the column Qdevice, which they expect", set: flag(&device)},
		{short: 'H', help: "ids in hexadecimal", set: flag(&hex)},
		{short: 'o', value: true, arg: "ORDER", help: "a, i: by id (default), n: by name", set: text(&order)},
		{short: 'v', value: true, arg: "VOTES", help: "not served: each voter has one vote", set: refuse("each voter has one vote: the setting \"voter\" of a node takes it away")},
		{short: 'e', value: true, arg: "VOTES", help: "refused unless it is the number of voters, which the cluster counts itself", set: text(&expected)},
	})
	switch {
	case done:
		return code
	case refused != "":
		return f.fail(exitError, "%s", refused)
	case len(rest) > 0:
		return f.fail(exitError, "unexpected argument %q", rest[0])
	case order != "" && order != "a" && order != "i" && order != "n":
		return f.fail(exitError, "order %q is none of a, i, n", order)
	}
	c, l, end, err := openNode()
	if exitCode(err) == exitNotConnected {
		fmt.Fprintln(stdio.Err, "Cannot initialize CMAP service") // pcs takes these words, and no others, for a node that is stopped
		return exitNotConnected
	}
	if err != nil {
		return f.failed(err)
	}
	defer end()
	q := votesOf(c, l)
	if expected == strconv.Itoa(q.expected) {
		return exitOK
	}
	if expected != "" {
		return f.fail(exitError, "the cluster counts its voters itself; when most are lost for good, \"crm cluster recover\" continues without them")
	}
	q.device = device
	if order == "n" {
		slices.SortStableFunc(q.members, func(a, b voteMember) int { return strings.Compare(a.name, b.name) })
	}
	if !list && l.Waits != "" {
		// pcs shows nothing else without quorum. It also reads both outputs as one, and takes all that follows the table for nodes.
		fmt.Fprintf(stdio.Err, "%s: %s\n", f.name, l.Waits)
	}
	if !list {
		fmt.Fprint(stdio.Out, q.text(time.Now(), hex))
	}
	fmt.Fprint(stdio.Out, q.table(address, hex))
	if !list && !l.Quorate {
		return exitInvalid
	}
	return exitOK
}

// voteMember is a member that is there.
type voteMember struct {
	id            uint16
	votes         int
	name, address string
	local         bool
}

// votes is what corosync-quorumtool shows.
type votes struct {
	self     uint16
	term     uint64
	expected int
	quorate  bool
	members  []voteMember
	device   bool // the table has a column for the quorum device, of which none is registered (NR)
}

func votesOf(c *cluster, l *api.Local) votes {
	q := votes{term: l.Term, expected: len(l.Voters), quorate: l.Quorate}
	here := map[string]bool{l.Node: true}
	for _, p := range l.Peers {
		here[p.Node] = p.State == "reachable" || p.State == "suspect"
	}
	for _, m := range c.state.Members {
		if m.Removed || !here[m.Name] {
			continue
		}
		v := voteMember{id: m.NodeID, name: m.Name, local: m.Name == l.Node}
		if slices.Contains(l.Voters, m.Name) {
			v.votes = 1
		}
		if v.local {
			q.self = m.NodeID
		}
		if n, err := findNode(c.doc, m.Name); err == nil && len(n.Links) > 0 {
			v.address = n.Links[0].Address
		}
		q.members = append(q.members, v)
	}
	slices.SortFunc(q.members, func(a, b voteMember) int { return cmp.Compare(a.id, b.id) })
	return q
}

func (q votes) text(now time.Time, hex bool) string {
	total := 0
	for _, m := range q.members {
		total += m.votes
	}
	needed, flags := q.expected/2+1, ""
	quorate, blocked := "No", "Activity blocked"
	if q.quorate {
		quorate, blocked, flags = "Yes", " ", "Quorate "
	}
	if q.expected == 2 {
		// Either voter can continue alone, but only if it has been together with the other one since it started.
		needed, flags = 1, "2Node "+flags+"WaitForAll "
	}
	number := "%d"
	if hex {
		number = "0x%08x"
	}
	var b strings.Builder
	title := func(s string) { fmt.Fprintf(&b, "%s\n%s\n", s, strings.Repeat("-", len(s))) }
	line := func(name, value string) { fmt.Fprintf(&b, "%-17s %s\n", name+":", value) }
	title("Quorum information")
	line("Date", now.Format("Mon Jan _2 15:04:05 2006"))
	line("Quorum provider", "corosync_votequorum")
	line("Nodes", fmt.Sprint(len(q.members)))
	line("Node ID", fmt.Sprintf(number, q.self))
	line("Ring ID", fmt.Sprintf("%d.%x", min(q.self, q.first()), q.term))
	line("Quorate", quorate)
	b.WriteByte('\n')
	title("Votequorum information")
	line("Expected votes", fmt.Sprint(q.expected))
	line("Highest expected", fmt.Sprint(q.expected))
	line("Total votes", fmt.Sprint(total))
	line("Quorum", fmt.Sprintf("%d %s", needed, blocked))
	line("Flags", flags)
	b.WriteByte('\n')
	return b.String()
}

// first is the lowest id of those that are there.
func (q votes) first() uint16 {
	if len(q.members) == 0 {
		return q.self
	}
	return slices.MinFunc(q.members, func(a, b voteMember) int { return cmp.Compare(a.id, b.id) }).id
}

func (q votes) table(address, hex bool) string {
	var b strings.Builder
	head, cell := "", ""
	if q.device {
		head, cell = "   Qdevice ", "        NR "
	}
	fmt.Fprintf(&b, "Membership information\n----------------------\n%10s %10s %s\n", "Nodeid", "Votes", head+"Name")
	for _, m := range q.members {
		id, name := fmt.Sprint(m.id), m.name
		if hex {
			id = fmt.Sprintf("0x%08x", m.id)
		}
		if address && m.address != "" {
			name = m.address
		}
		if m.local {
			name += " (local)"
		}
		fmt.Fprintf(&b, "%10s %10d %s\n", id, m.votes, cell+name)
	}
	return b.String()
}

// openNode is openView with what this node tells of itself, for tools that need a running cluster.
func openNode() (*cluster, *api.Local, func(), error) {
	c, end, err := openView()
	if err != nil {
		return nil, nil, nil, err
	}
	if c.client == nil {
		end()
		return nil, nil, nil, errNeedsCluster
	}
	l, err := c.client.Local(c.ctx)
	if err != nil {
		end()
		return nil, nil, nil, err
	}
	return c, l, end, nil
}
