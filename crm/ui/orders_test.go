package ui

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin"
	"github.com/quorate/quorate/crm/admin/ops"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/editor"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibcrm"
	"github.com/quorate/quorate/crm/simulate"
	"github.com/quorate/quorate/crm/store/command"
)

const ordered = `property fencing-enabled=false
primitive web ocf:test:Dummy meta resource-stickiness=100
primitive p ocf:test:Dummy
clone pc p
primitive g1 ocf:test:Dummy
primitive g2 ocf:test:Dummy
group g g1 g2
primitive u ocf:test:Dummy
clone uc u meta globally-unique=true clone-max=2 clone-node-max=2
location web-on-a web 10: a
location g-on-a g 10: a
location uc-on-c uc inf: c
location uc-not-a uc -inf: a
location uc-not-b uc -inf: b`

// order is what the API and the page are asked.
type order struct {
	target       ops.Target
	do, on, node string
	seconds      int
	all          bool
	promoted     bool
}

// orderCase is one order in the words of each front end, and what must come of it.
type orderCase struct {
	name    string
	prepare func(c *cluster)
	// shell and tool are command lines. An empty one says that the front end has no words for the order.
	shell, tool string
	order       order

	refused bool
	// warns is part of what the shell, the API and the page say. The tools print what Pacemaker's print.
	warns string
	// weakens is part of what the shell and the API say of lost protection. The page says that in its plan.
	weakens string
	// announces is part of what the shell and the API say of the places of resources. The page says that in its plan.
	announces string
	// promoted is where pc is promoted afterwards, if that matters.
	promoted string
	// done are the starts and stops that follow, sorted.
	done string
	// has and lacks are parts of the configuration and the tickets afterwards; same says that those are as before.
	has, lacks []string
	same       bool
}

func typed(lines ...string) func(c *cluster) {
	return func(c *cluster) {
		for _, line := range lines {
			c.must(line)
		}
	}
}

func failedInstances(c *cluster) {
	c.inject(simulate.Injection{Operations: []string{"u:0_start_0@c=1", "u:1_start_0@c=1"}})
}

// promotedOnA makes pc promotable. It is promoted on a, b can be promoted, and c cannot.
var promotedOnA = typed("crm node status-attr a set master-p 10", "crm node status-attr b set master-p 5", "crm resource meta pc set promotable true")

// standbyByFailure has a failure of x put the node c in standby.
func standbyByFailure(c *cluster) {
	configured("primitive x ocf:test:Dummy op monitor interval=10s on-fail=standby\nlocation x-on-c x 100: c")(c)
	c.inject(simulate.Injection{Operations: []string{"x_monitor_10000@c=7"}})
}

var orderCases = []orderCase{
	{name: "stop", shell: "crm resource stop web", tool: "crm_resource -r web -m -p target-role -v Stopped",
		order: order{do: "stop", on: "web"}, done: "stop web a"},
	{name: "start of a cloned primitive", prepare: typed("crm resource stop p"),
		shell: "crm resource start p", tool: "crm_resource -r p -m -p target-role -v Started", order: order{do: "start", on: "p"},
		done: "start p a, start p b, start p c", lacks: []string{"Stopped"}},
	{name: "stop of a group with a member that was started by name", prepare: typed("crm resource start g1"),
		shell: "crm resource stop g", order: order{do: "stop", on: "g"}, done: "stop g1 a, stop g2 a"},
	{name: "stop of nothing", shell: "crm resource stop wbe", tool: "crm_resource -r wbe -m -p target-role -v Stopped",
		order: order{do: "stop", on: "wbe"}, refused: true, same: true},
	{name: "move lifts a ban", prepare: typed("crm resource ban web b"), shell: "crm resource move web b", tool: "crm_resource -M -r web -N b",
		order: order{do: "move", on: "web", node: "b"}, done: "start web b, stop web a", announces: "web moves from a to b", lacks: []string{"cli-ban"}},
	{name: "move to no node", shell: "crm resource move web d", tool: "crm_resource -M -r web -N d",
		order: order{do: "move", on: "web", node: "d"}, refused: true, same: true},
	{name: "a second timed ban", prepare: typed("crm resource ban web b --for 1h"),
		shell: "crm resource ban web c --for 1h", tool: "crm_resource -B -r web -N c -u PT1H",
		order: order{do: "ban", on: "web", node: "c", seconds: 3600}, has: []string{"cli-ban-web-on-b", "cli-ban-web-on-c"},
		weakens: "no other node can run web"},
	{name: "clear for another node than that of a timed move", prepare: typed("crm resource move web a --for 1h", "crm resource ban web b --for 1h"),
		shell: "crm resource clear web b", tool: "crm_resource -U -r web -N b",
		order: order{do: "clear", on: "web", node: "b"}, has: []string{"cli-prefer-web"}, lacks: []string{"cli-ban"}},
	{name: "clear", prepare: typed("crm resource move web a", "crm resource ban web b", "crm resource ban g b"),
		shell: "crm resource clear web", tool: "crm_resource -U -r web",
		order: order{do: "clear", on: "web"}, has: []string{"cli-ban-g"}, lacks: []string{"cli-prefer", "cli-ban-web"}},
	{name: "restart of a group with a member that was started by name", prepare: typed("crm resource start g1"),
		shell: "crm resource restart g", tool: "crm_resource --restart -r g",
		order: order{do: "restart", on: "g"}, done: "start g1 a, start g2 a, stop g1 a, stop g2 a", same: true},
	{name: "restart leaves a stopped member stopped", prepare: typed("crm resource stop g2"),
		shell: "crm resource restart g", tool: "crm_resource --restart -r g",
		order: order{do: "restart", on: "g"}, done: "start g1 a, stop g1 a", same: true},
	{name: "restart moves nothing", prepare: typed("crm resource move web b", "crm resource clear web"),
		shell: "crm resource restart web", tool: "crm_resource --restart -r web",
		order: order{do: "restart", on: "web"}, done: "start web b, stop web b", same: true},
	{name: "restart of a cloned primitive", prepare: typed("crm resource meta p set target-role Started"),
		shell: "crm resource restart p", tool: "crm_resource --restart -r p", order: order{do: "restart", on: "p"},
		done: "start p a, start p b, start p c, stop p a, stop p b, stop p c", same: true},
	{name: "restart of a clone on one node", shell: "crm resource restart pc --node b", tool: "crm_resource --restart -r pc -N b",
		order: order{do: "restart", on: "pc", node: "b"}, done: "start p b, stop p b", same: true},
	{name: "restart of what runs nowhere", prepare: typed("crm resource ban web a", "crm resource ban web b", "crm resource ban web c"),
		shell: "crm resource restart web", tool: "crm_resource --restart -r web", order: order{do: "restart", on: "web"}, refused: true, same: true},
	{name: "clear for no node", shell: "crm resource clear web d", tool: "crm_resource -U -r web -N d",
		order: order{do: "clear", on: "web", node: "d"}, refused: true, same: true},
	{name: "restart of what is unmanaged", prepare: typed("crm resource unmanage web"),
		shell: "crm resource restart web", tool: "crm_resource --restart -r web", order: order{do: "restart", on: "web"}, refused: true, same: true},
	{name: "restart that does not come back", prepare: func(c *cluster) { c.fail("u:0_start_0@c=1") },
		shell: "crm resource restart uc", tool: "crm_resource --restart -r uc", order: order{do: "restart", on: "uc"}, refused: true, same: true},
	{name: "cleanup of a unique clone", prepare: failedInstances, shell: "crm resource cleanup uc", tool: "crm_resource -C -r uc", order: order{do: "cleanup", on: "uc"}, done: "start u:0 c, start u:1 c"},
	{name: "cleanup of everything", prepare: failedInstances, shell: "crm resource cleanup", tool: "crm_resource -C",
		order: order{do: "cleanup", all: true}, done: "start u:0 c, start u:1 c"},
	{name: "cleanup of an instance", prepare: failedInstances, shell: "crm resource cleanup u:1", tool: "crm_resource -C -f -r u:1",
		order: order{do: "cleanup", on: "u:1"}, done: "start u:1 c"},
	{name: "stop of everything", shell: "crm resource stop", order: order{do: "stop", all: true}, refused: true, same: true},
	{name: "stop of an instance", shell: "crm resource stop p:0", order: order{do: "stop", on: "p:0"},
		refused: true, warns: "names one instance", same: true},
	{name: "restart of an instance", shell: "crm resource restart p:0", tool: "crm_resource --restart -r p:0", order: order{do: "restart", on: "p:0"},
		refused: true, warns: "names one instance", same: true},
	{name: "ban of an instance", shell: "crm resource ban p:0 a", tool: "crm_resource -B -r p:0 -N a", order: order{do: "ban", on: "p:0", node: "a"},
		refused: true, warns: "names one instance", same: true},
	{name: "clear of an instance", prepare: typed("crm resource ban p b"), shell: "crm resource clear p:0", tool: "crm_resource -U -r p:0",
		order: order{do: "clear", on: "p:0"}, refused: true, warns: "names one instance", same: true},
	{name: "move to where it runs", shell: "crm resource move web a", tool: "crm_resource --move --force -r web -N a",
		order: order{do: "move", on: "web", node: "a"}, warns: "web runs on a already", has: []string{"cli-prefer-web"}},
	{name: "start in a stopped group", prepare: typed("crm resource stop g"), shell: "crm resource start g2", tool: "crm_resource -r g2 -m -p target-role -v Started",
		order: order{do: "start", on: "g2"}, warns: "g1 comes before it in the group g and is stopped; start g"},
	{name: "start of the first in a stopped group", prepare: typed("crm resource stop g"), shell: "crm resource start g1",
		tool: "crm_resource -r g1 -m -p target-role -v Started", order: order{do: "start", on: "g1"}, done: "start g1 a"},
	{name: "stop in an unmanaged group", prepare: typed("crm resource unmanage g"), shell: "crm resource stop g2",
		order: order{do: "stop", on: "g2"}, warns: "g2 does not stop yet: g is unmanaged"},
	{name: "stop in maintenance mode", prepare: typed("crm maintenance on"), shell: "crm resource stop web",
		order: order{do: "stop", on: "web"}, warns: "web does not stop yet: the cluster is in maintenance mode"},
	{name: "stop on a node in maintenance", prepare: typed("crm node maintenance a"), shell: "crm resource stop g",
		order: order{do: "stop", on: "g"}, warns: "g does not stop yet: it runs on a, which is in maintenance"},
	{name: "stop of a group with an unmanaged member", prepare: typed("crm resource unmanage g2"), shell: "crm resource stop g",
		order: order{do: "stop", on: "g"}, warns: "g does not stop yet: g2 is unmanaged"},
	{name: "start while all are to stop", prepare: typed("crm configure property stop-all-resources=true"), shell: "crm resource start web",
		order: order{do: "start", on: "web"}, warns: "stop-all-resources"},
	{name: "start of what is banned everywhere", prepare: typed("crm resource stop uc", "crm resource ban uc c"), shell: "crm resource start uc",
		order: order{do: "start", on: "uc"}, warns: "uc does not start yet: constraints"},
	{name: "move of a clone to a node that has an instance", shell: "crm resource move pc b",
		order: order{do: "move", on: "pc", node: "b"}, warns: "pc runs on b already"},
	{name: "move of a promotable clone", prepare: promotedOnA, shell: "crm resource move pc b", tool: "crm_resource -M -r pc -N b",
		order: order{do: "move", on: "pc", node: "b"}, announces: "the promoted role of pc moves from a to b", promoted: "b"},
	{name: "move of a promotable clone to a node without a score", prepare: promotedOnA, shell: "crm resource move pc c",
		order: order{do: "move", on: "pc", node: "c"}, warns: "stays promoted on a", promoted: "a"},
	{name: "move of a promotable clone without a node", prepare: promotedOnA, shell: "crm resource move pc force", tool: "crm_resource -M -f -r pc",
		order: order{do: "ban", on: "pc", node: "a"}, announces: "pc stops on a", weakens: "If b is lost", promoted: "b", done: "stop p a"},
	{name: "move of the promoted role", prepare: promotedOnA, shell: "crm resource move pc b --promoted", tool: "crm_resource -M -r pc -N b --promoted",
		order: order{do: "move", on: "pc", node: "b", promoted: true}, announces: "the promoted role of pc moves from a to b", promoted: "b", has: []string{"role=Promoted"}},
	{name: "move of the promoted role to where it is", prepare: promotedOnA, shell: "crm resource move pc a --promoted",
		order: order{do: "move", on: "pc", node: "a", promoted: true}, warns: "nothing moves", promoted: "a"},
	{name: "ban of the promoted role", prepare: promotedOnA, shell: "crm resource ban pc --promoted", tool: "crm_resource -B -r pc --promoted",
		order: order{do: "ban", on: "pc", node: "a", promoted: true}, announces: "the promoted role of pc moves from a to b", weakens: "If b is lost", promoted: "b"},
	{name: "ban of the promoted role from its last place", prepare: func(c *cluster) { promotedOnA(c); c.must("crm resource ban pc b --promoted") },
		shell: "crm resource ban pc a --promoted", order: order{do: "ban", on: "pc", node: "a", promoted: true},
		announces: "pc is demoted on a, and no other node is promoted", weakens: "can run nowhere"},
	{name: "clear of the promoted role", prepare: func(c *cluster) {
		promotedOnA(c)
		typed("crm resource ban pc c", "crm resource ban pc a --promoted")(c)
	},
		shell: "crm resource clear pc --promoted", tool: "crm_resource -U -r pc --promoted", order: order{do: "clear", on: "pc", promoted: true},
		announces: "moves from b to a", promoted: "a", has: []string{"cli-ban-pc-on-c"}},
	{name: "ban of a role that there is not", shell: "crm resource ban web a --promoted",
		order: order{do: "ban", on: "web", node: "a", promoted: true}, refused: true, warns: "not promotable", same: true},
	{name: "move that takes another along", prepare: configured("colocation together inf: g web"), shell: "crm resource move web b",
		order: order{do: "move", on: "web", node: "b"}, announces: "g moves from a to b",
		done: "start g1 b, start g2 b, start web b, stop g1 a, stop g2 a, stop web a"},
	{name: "ban of what is unmanaged", prepare: typed("crm resource unmanage web"), shell: "crm resource ban web a",
		order: order{do: "ban", on: "web", node: "a"}, warns: "web does not leave a yet: web is unmanaged"},
	{name: "move whose lifetime is over", shell: "crm resource move web b PT0S",
		order: order{do: "move", on: "web", node: "b", seconds: -1}, refused: true, warns: "lifetime", same: true},
	{name: "online after a failure with on-fail=standby", prepare: standbyByFailure, shell: "crm node online c",
		order: order{target: ops.Node, do: "online", on: "c"}, refused: true, warns: "c stays in standby, because x has failed"},
	{name: "grant of a ticket in standby", prepare: typed("crm site ticket standby t"), shell: "crm site ticket grant t",
		order: order{target: ops.Ticket, do: "grant", on: "t"}, warns: "is in standby, so nothing starts"},
	{name: "move to a node in standby", prepare: typed("crm node standby b"), shell: "crm resource move web b", tool: "crm_resource -M -r web -N b",
		order: order{do: "move", on: "web", node: "b"}, warns: "web does not move to b yet: that node is in standby"},
	{name: "move of what is unmanaged", prepare: typed("crm resource unmanage g"), shell: "crm resource move g b",
		order: order{do: "move", on: "g", node: "b"}, warns: "g does not move to b yet: g1 is unmanaged"},
	{name: "move of a member to where its group is banned", prepare: typed("crm resource ban g b"), shell: "crm resource move g1 b",
		order: order{do: "move", on: "g1", node: "b"}, warns: "g1 does not move to b yet: other constraints"},
	{name: "move of what is stopped", prepare: typed("crm resource stop g"), shell: "crm resource move g b",
		order: order{do: "move", on: "g", node: "b"}, has: []string{"cli-prefer-g"}},
	{name: "clear of a group whose member was moved", prepare: typed("crm resource move g1 b"), shell: "crm resource clear g", tool: "crm_resource -U -r g",
		order: order{do: "clear", on: "g"}, warns: "the move of g1 to b is still in force: clear g1", same: true},
	{name: "clear of the child of a banned clone", prepare: typed("crm resource ban pc b"), shell: "crm resource clear p",
		order: order{do: "clear", on: "p"}, warns: "the ban of pc from b is still in force: clear pc", same: true},
	{name: "restart of a clone on a node keeps the ban of the promoted role",
		prepare: typed("crm resource meta pc set promotable true", "crm_resource -B -r pc -N b --promoted"),
		shell:   "crm resource restart pc --node b", tool: "crm_resource --restart -r pc -N b", order: order{do: "restart", on: "pc", node: "b"},
		done: "start p b, stop p b", same: true},
	{name: "start of a group leaves no empty set", prepare: typed("crm resource stop g1"), shell: "crm resource start g",
		order: order{do: "start", on: "g"}, done: "start g1 a, start g2 a", lacks: []string{"meta primitive"}},
	{name: "unmanage", shell: "crm resource unmanage p", tool: "crm_resource -r p -m -p is-managed -v false",
		order: order{do: "unmanage", on: "p"}, has: []string{"clone pc p meta is-managed=false"}, weakens: "not recovered: p"},
	{name: "standby", shell: "crm node standby b", tool: "crm_standby -N b -v on",
		order: order{target: ops.Node, do: "standby", on: "b"}, done: "stop p b", has: []string{"standby=on"}},
	{name: "online", prepare: typed("crm node standby b"), shell: "crm node online b", tool: "crm_standby -N b -v off",
		order: order{target: ops.Node, do: "online", on: "b"}, done: "start p b"},
	{name: "online after a standby until the reboot", prepare: typed("crm node standby b reboot"), shell: "crm node online B",
		order: order{target: ops.Node, do: "online", on: "B"}, done: "start p b"},
	{name: "grant", prepare: configured("rsc_ticket web-here t: web"), done: "start web a", shell: "crm site ticket grant t", tool: "crm_ticket -t t -g -f",
		order: order{target: ops.Ticket, do: "grant", on: "t"}, has: []string{"ticket t granted=true standby= ."}},
	{name: "standby of a ticket", prepare: typed("crm site ticket grant t"), shell: "crm site ticket standby t", tool: "crm_ticket -t t -s",
		order: order{target: ops.Ticket, do: "standby", on: "t"}, warns: "no constraint uses",
		has: []string{"ticket t granted=true standby=true ."}},
	{name: "revoke", prepare: typed("crm site ticket grant t"), shell: "crm site ticket revoke t", tool: "crm_ticket -t t -r -f",
		order: order{target: ops.Ticket, do: "revoke", on: "t"}, warns: "no constraint uses", has: []string{"ticket t granted=false"}},
	{name: "grant of a misspelt ticket", prepare: configured("rsc_ticket web-here T: web"), shell: "crm site ticket grant t", tool: "crm_ticket -t t -g -f",
		order: order{target: ops.Ticket, do: "grant", on: "t"}, warns: "constraints use T"},
	{name: "delete of no ticket", shell: "crm site ticket delete t", tool: "crm_ticket -t t -C",
		order: order{target: ops.Ticket, do: "delete", on: "t"}, refused: true, same: true},
}

// stored is the configuration and the tickets, with single blanks between words.
func (c *cluster) stored() string {
	doc := c.now().Document
	text := strings.ReplaceAll(cibcrm.Print(&doc.Config, cibcrm.PrintOptions{}), "\\\n", "")
	for _, t := range doc.Status.Tickets {
		text += " ticket " + t.ID + " granted=" + t.Granted + " standby=" + t.Standby + " ."
	}
	return strings.Join(strings.Fields(text), " ")
}

// frontEnds returns, by its name, how each front end gives the order.
func (row *orderCase) frontEnds() map[string]func(c *cluster) (string, bool) {
	o := row.order
	ways := map[string]func(c *cluster) (string, bool){
		"api": func(c *cluster) (string, bool) {
			switch o.target {
			case ops.Node:
				return c.api(api.PathNodeOrder, api.NodeOrder{Node: o.on, Order: o.do})
			case ops.Ticket:
				return c.api(api.PathTicketOrder, api.TicketOrder{Ticket: o.on, Order: o.do})
			default:
				return c.api(api.PathResourceDo, api.ResourceOrder{Resource: o.on, Order: o.do, Node: o.node, Lifetime: int64(o.seconds), All: o.all, Promoted: o.promoted})
			}
		},
		"page": func(c *cluster) (string, bool) {
			return c.web("/api/do", map[string]any{"target": o.target, "do": o.do, "on": o.on, "node": o.node, "lifetime": o.seconds, "all": o.all, "promoted": o.promoted})
		},
	}
	for name, line := range map[string]string{"shell": row.shell, "tool": row.tool} {
		if line != "" {
			ways[name] = func(c *cluster) (string, bool) { return c.run(line) }
		}
	}
	return ways
}

// An order has the same result, whichever front end it comes through.
func TestOrders_EachFrontEnd(t *testing.T) {
	for _, row := range orderCases {
		for name, give := range row.frontEnds() {
			t.Run(row.name+"/"+name, func(t *testing.T) {
				c := newCluster(t, ordered)
				if row.prepare != nil {
					row.prepare(c)
				}
				before, from := c.stored(), len(c.done)
				said, ok := give(c)
				if ok == row.refused {
					t.Fatalf("success = %v: %s", ok, said)
				}
				if name != "tool" && (!strings.Contains(said, row.warns) || row.warns+row.weakens == "" && strings.Contains(said, `"warnings"`)) {
					t.Errorf("it says %s, want the warning %q", said, row.warns)
				}
				if (name == "api" || name == "shell") && !strings.Contains(said, row.weakens) {
					t.Errorf("it says %s, want the warning %q", said, row.weakens)
				}
				if (name == "api" || name == "shell") && !strings.Contains(said, row.announces) {
					t.Errorf("it says %s, want %q", said, row.announces)
				}
				if row.promoted != "" {
					if where := c.must("crm resource locate pc"); !strings.Contains(where, row.promoted+" Promoted") {
						t.Errorf("%s, want it promoted on %s", where, row.promoted)
					}
				}
				if name == "api" && strings.Contains(said, "crm ") {
					t.Errorf("a program is told to run a command: %s", said)
				}
				after := c.stored()
				if done := strings.Join(slices.Sorted(slices.Values(c.done[from:])), ", "); done != row.done && !row.refused {
					t.Errorf("done: %s, want %s", done, row.done)
				}
				if row.same && after != before {
					t.Errorf("the configuration is\n%s, and was\n%s", after, before)
				}
				for _, part := range slices.Concat(row.has, row.lacks) {
					if want := slices.Contains(row.has, part); strings.Contains(after, part) != want {
						t.Errorf("has %q = %v: %s", part, !want, after)
					}
				}
			})
		}
	}
}

// Two things are otherwise in the tools than in the other front ends, because Pacemaker's tools do them so.
func TestOrders_ToolsFollowPacemaker(t *testing.T) {
	c := newCluster(t, ordered)
	if said, ok := c.run("crm_resource -M -r web -N a"); ok || strings.Contains(c.stored(), "cli-prefer") {
		t.Errorf("a move to where it runs is taken without --force: %s", said)
	}
	c.must("crm node standby b reboot")
	c.done = nil
	c.must("crm_standby -N b -v off")
	if len(c.done) > 0 {
		t.Errorf("the permanent value has ended a standby until the reboot: %v", c.done)
	}
	c.must("crm_standby -N b -l reboot -v off")
	if !slices.Equal(c.done, []string{"start p b"}) {
		t.Errorf("done: %v", c.done)
	}
}

func TestTickets_API(t *testing.T) {
	c := newCluster(t, ordered+"\nrsc_ticket web-here north: web")
	c.must("crm site ticket grant south")
	answer, _ := c.api(api.PathTickets, nil)
	list := decode[[]api.Ticket](t, answer)
	if len(list) != 2 || list[0].Granted || !slices.Equal(list[0].Constraints, []string{"web-here"}) ||
		list[1].Name != "south" || !list[1].Granted || list[1].LastGranted == 0 {
		t.Errorf("tickets: %s", answer)
	}
}

// A ticket's XML must not get a second id, and a misspelt "true" must not revoke it.
func TestTickets_BadAttributes(t *testing.T) {
	c := newCluster(t, ordered)
	for name, value := range map[string]string{"id": "u", "granted": "ture", "standby": "maybe"} {
		if said, ok := c.api(api.PathTicketOrder, api.TicketOrder{Ticket: "t", Order: "set", Attribute: name, Value: value}); ok {
			t.Errorf("the API sets %s: %s", name, said)
		}
		if said, ok := c.run("crm_ticket -f -t t -S " + name + " -v " + value); ok {
			t.Errorf("the tool sets %s: %s", name, said)
		}
	}
}

// oneLook is a node that ends a wait when that goes on after it has read the state.
type oneLook struct {
	*client.Client
	read bool
	end  func()
}

func (o *oneLook) State(ctx context.Context, stale bool) (*command.State, error) {
	o.read = true
	return o.Client.State(ctx, stale)
}

func (o *oneLook) Local(ctx context.Context) (*api.Local, error) {
	if o.read {
		o.end()
	}
	return o.Client.Local(ctx)
}

// A resource whose stop has failed runs until its node is fenced. A wait for it lasts as long, and one for another does not.
func TestWaitFor_Fencing(t *testing.T) {
	c := newCluster(t, `primitive power stonith:fence_test params pcmk_host_list="a b c"
primitive web ocf:test:Dummy
primitive other ocf:test:Dummy
location web-on-a web 10: a
location other-on-b other 10: b`)
	c.edit(func(*command.State) { c.stuck, c.local.Idle = true, false })
	c.must("crm resource stop web")
	c.inject(simulate.Injection{Operations: []string{"web_stop_0@a=1"}})
	for id, wantDone := range map[string]bool{"web": false, "other": true} {
		ctx, end := context.WithCancel(t.Context())
		err := editor.WaitFor(ctx, &oneLook{Client: client.New(c.socket), end: end}, time.Hour, []string{id})
		end()
		if (err == nil) != wantDone {
			t.Errorf("the wait for %s ends with %v", id, err)
		}
	}
}

// The page does not take the confirmation that a resource is stopped for the one that a node is off.
func TestPage_ClearstateOfResource(t *testing.T) {
	c := newCluster(t, ordered)
	said, _ := c.web("/api/plan", map[string]any{"target": "resource", "do": "clearstate", "on": "b", "node": "a"})
	if strings.Contains(said, "b is off") || !strings.Contains(said, "error") {
		t.Errorf("the plan is %s", said)
	}
}

// A restart that is interrupted while it waits for the stop leaves the configuration as it was. Until then the verdict names it.
func TestRestart_Interrupted(t *testing.T) {
	c := newCluster(t, ordered)
	c.edit(func(*command.State) { c.stuck, c.local.Idle = true, false })
	before := c.now().Document
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	ended := make(chan error, 1)
	go func() {
		_, err := ops.Do(ctx, admin.Connect(client.New(c.socket)), ops.Request{Target: ops.Resource, Order: "restart", Names: []string{"g"}})
		ended <- err
	}()
	for len(ended) == 0 && !strings.Contains(c.must("crm status"), "Stopped for a restart: g") {
		time.Sleep(10 * time.Millisecond)
	}
	if said, ok := c.run("crm resource restart g"); ok || !strings.Contains(said, "being restarted already") {
		t.Errorf("a second restart: %s", said)
	}
	interrupt()
	if err := <-ended; admin.Code(err) != "interrupted" {
		t.Errorf("it ends with %v", err)
	}
	if left := cib.Diff(before, c.now().Document); len(left) > 0 {
		t.Errorf("left are %v", cib.Describe(before, left))
	}
}

// A restart does not take back a ban that the cluster has yet to carry out.
func TestRestart_AfterBan(t *testing.T) {
	c := newCluster(t, ordered)
	c.edit(func(*command.State) { c.stuck = true })
	c.must("crm resource ban web a")
	c.mu.Lock()
	c.stuck = false // the next change lets the cluster act
	c.mu.Unlock()
	c.must("crm resource restart web")
	if !strings.Contains(c.stored(), "cli-ban-web-on-a") || slices.Contains(c.done, "start web a") {
		t.Errorf("done: %v, with %s", c.done, c.stored())
	}
}

// The API takes each order by itself. The shell and the reference have to name it.
func TestOrders_EachIsOffered(t *testing.T) {
	reference, err := os.ReadFile("../../docs/reference-api.md")
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{t: t}
	for _, o := range ops.Orders {
		_, section, _ := strings.Cut(strings.ToLower(string(reference)), "### "+string(o.Target)+"order")
		if section, _, _ = strings.Cut(section, "###"); !strings.Contains(section, " "+o.Name) {
			t.Errorf("the reference lacks the %s order %s: name it in crm/api/protocol.go, and run go test ./crm/api -run Reference -rewrite", o.Target, o.Name)
		}
		if o.Target == ops.Ticket || o.Target == ops.Resource && o.Name == "ready" {
			continue // these are words of "site ticket" and "resource maintenance"
		}
		if said, ok := c.run("crm " + string(o.Target) + " " + o.Name + " --help"); !ok {
			t.Errorf("the shell lacks the %s order %s: %s", o.Target, o.Name, said)
		}
	}
}
