package ui

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

const beyond = `primitive power stonith:fence_test params pcmk_host_list="a b c r"
primitive r ocf:pacemaker:remote
primitive vm ocf:test:Dummy meta remote-node=g op monitor interval=10s
primitive far ocf:test:Dummy op monitor interval=10s
primitive inside ocf:test:Dummy op monitor interval=10s
location r-on-b r 100: b
location vm-on-c vm 100: c
location far-on-r far 100: r
location inside-on-g inside 100: g`

// newRemoteCluster has the remote node r, connected by b, and the guest g on c.
func newRemoteCluster(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t, beyond)
	c.edit(func(st *command.State) {
		st.Remotes = []*command.RemoteNode{
			{Node: command.Member{Name: "g", Key: []byte("g"), Online: true, Incarnation: 1}, Relay: "c", Launcher: "vm"},
			{Node: command.Member{Name: "r", Key: []byte("r"), Online: true, Incarnation: 1}, Relay: "b"},
		}
	})
	return c
}

// stopped stops a resource, and records what the cluster does when the node that it provides has gone in order.
func stopped(resource, node string) func(c *cluster) {
	return func(c *cluster) {
		c.must("crm resource stop " + resource)
		c.edit(func(st *command.State) {
			st.Remotes = slices.Clone(st.Remotes)
			at := slices.IndexFunc(st.Remotes, func(r *command.RemoteNode) bool { return r.Node.Name == node })
			st.Remotes[at] = &command.RemoteNode{Node: command.Member{Name: node, Key: []byte(node)}, Launcher: st.Remotes[at].Launcher}
		})
	}
}

func TestRemoteNodes_Verdict(t *testing.T) {
	const bundle = "bundle box podman image=box replicas=3\nlocation box-on-members box rule -inf: #kind ne cluster"
	for _, row := range []struct {
		name         string
		cause        func(c *cluster)
		health, says string
		simpleOK     bool
	}{
		{"none", typed(), api.Healthy, "", true},
		{"standby", typed("crm node standby r"), api.Healthy, "In standby: r", true},
		{"a guest is stopped on purpose", stopped("vm", "g"), api.Healthy, "", true},
		{"all replicas run", configured(bundle), api.Healthy, "", true},
		{"maintenance", typed("crm node maintenance r"), api.Warning, "not recovered: far", true},
		{"maintenance of a guest", typed("crm node maintenance g"), api.Warning, "not recovered: inside", true},
		{"the connection is stopped", stopped("r", "r"), api.Warning, "r is down: its connection is stopped", false},
		{"no device knows it", typed("crm resource param power set pcmk_host_list a,b,c"), api.Warning, "Nothing can fence r", false},
		{"it has not joined", configured("primitive new ocf:pacemaker:remote"), api.Warning, "crm cluster join TOKEN --remote --node new", false},
		{"a service has no other place", configured("location only far rule -inf: #uname ne r"), api.Warning, "If r is lost, no other node can run far", true},
		{"a guest has one host", configured("location only vm rule -inf: #uname ne c\nlocation pinned inside rule -inf: #uname ne g"),
			api.Warning, "If c is lost, no other node can run vm, inside", true},
		{"a replica has no place", configured(bundle + "\nlocation not-a box -inf: a"), api.Warning, "box runs 2 of its 3 replicas", true},
	} {
		t.Run(row.name, func(t *testing.T) {
			c := newRemoteCluster(t)
			row.cause(c)
			answer, _ := c.api(api.PathVerdict, nil)
			if got := decode[api.Verdict](t, answer); got.Health != row.health || !strings.Contains(answer, row.says) {
				t.Errorf("the verdict is %s, want %s with %q", answer, row.health, row.says)
			}
			if line, ok := c.run("crm status simple"); ok != row.simpleOK {
				t.Errorf("crm status simple: %s", line)
			}
			offline := row.name == "the connection is stopped" || row.name == "it has not joined"
			if text, ok := c.run("crm cluster health"); ok == offline {
				t.Errorf("crm cluster health: success = %v: %s", ok, text)
			}
		})
	}
}

func TestRemoteNodes_Commands(t *testing.T) {
	for _, row := range []struct {
		lines []string
		says  string // the last one
		entry bool   // the node has one in the configuration afterwards
	}{
		{[]string{"crm node standby R", "crm node show r"}, "state: standby\n", true},
		{[]string{"crm node standby r", "crm node online r", "crm resource locate far"}, "running on: r", true},
		{[]string{"crm node standby r reboot", "crm node show r"}, "state: standby", false},
		{[]string{"crm node attribute r set rack 7", "crm node attribute r show rack"}, "value=7", true},
		{[]string{"crm node utilization r set cpu 8", "crm node show r"}, "utilization cpu=8", true},
		{[]string{"crm node attribute r delete rack"}, "", false},
		{[]string{"crm_attribute -N r -l forever -n rack -v 7", "crm_attribute -N r -l forever -n rack -G -q"}, "7", true},
		{[]string{"crm_attribute -N r -l forever -n rack -D", "crm_attribute -N r -l forever -n rack -G -q -d none"}, "none", false},
		{[]string{"crm_standby -N r -v on", "crm_mon -1"}, "RemoteNode r: standby", true},
		{[]string{"crm node list"}, "r(r): remote", false},
		{[]string{"crm node show g"}, "guest of vm on c, connected by c", false},
		{[]string{"crm cluster status"}, "r     remote  online  b", false},
		{[]string{"crm resource failcount far show r"}, "value=0", false},
		{[]string{"crm_resource --refresh -r vm -N c"}, "Cleaned up g on c", false},
		{[]string{"crm fence history r"}, "", false},
		{[]string{"stonith_admin --list r"}, "power", false},
		{[]string{"crm explain far"}, "r is a remote node, and its connection is wanted on b", false},
		{[]string{"crm explain inside"}, "g is a guest in vm, which is wanted on c", false},
		{[]string{"crm explain r"}, "It is the connection to the remote node r", false},
		{[]string{"crm drill"}, "Lost: r", false},
		{[]string{"crm timing"}, "the other members try to reach it", false},
	} {
		t.Run(strings.Join(row.lines, "; "), func(t *testing.T) {
			c, said := newRemoteCluster(t), ""
			for _, line := range row.lines {
				said = c.must(line)
			}
			contains(t, said, row.says)
			n := c.now().Document.Config.Node("r")
			if (n != nil) != row.entry || n != nil && (n.ID != "r" || n.Type != "remote") {
				t.Errorf("the entry of the node is %+v", n)
			}
		})
	}
}

func TestRemoteNodes_Refusals(t *testing.T) {
	c := newRemoteCluster(t)
	for line, want := range map[string]string{
		"crm node standby nowhere":      "a, b, c, r, g",
		"crm node rename r s":           "cannot be renamed",
		"crm drill disk r":              "keeps no log",
		"crm drill node r --live --yes": "members only",
		"crm --force cluster remove r":  "is connected",
	} {
		if said, ok := c.run(line); ok || !strings.Contains(said, want) {
			t.Errorf("%s: success = %v, want a refusal with %q: %s", line, ok, want, said)
		}
	}
}

// Without its connection nothing would stop what a node has left running.
func TestRemoteNodes_ConnectionIsStillNeeded(t *testing.T) {
	c := newRemoteCluster(t)
	c.must("crm resource stop r")
	c.edit(func(st *command.State) {
		st.Claims = []*command.Claim{{Resource: "far", Node: "r", State: command.ClaimActive}}
	})
	if said, ok := c.run("crm configure delete r"); ok || !strings.Contains(said, "far may still run on the remote node r") {
		t.Errorf("success = %v: %s", ok, said)
	}
}

// The entry with the attributes lasts as long as the node, also through a definition that does not name it.
func TestRemoteNodes_LifeOfTheEntry(t *testing.T) {
	c := newRemoteCluster(t)
	definition, before := c.must("crm configure show"), c.now()
	c.must("crm node standby r")
	if !slices.ContainsFunc(api.Events(before, c.now()), func(e api.Event) bool { return e.Kind == api.EventMode && e.Node == "r" && e.State == "standby" }) {
		t.Errorf("no event tells of the standby: %+v", api.Events(before, c.now()))
	}
	if plan, _ := c.api(api.PathPlan, api.Definition{Form: "crm", Text: definition}); strings.Contains(plan, "node r") || strings.Contains(plan, `"far"`) {
		t.Errorf("the definition ends the standby: %s", plan)
	}
	stopped("r", "r")(c)
	c.must("crm configure delete far-on-r r-on-b")
	c.must("crm configure delete r")
	contains(t, c.must("crm status"), "crm cluster remove r")
	c.must("crm --force cluster remove r")
	if st := c.now(); st.Document.Config.Node("r") != nil || st.Remote("r") != nil {
		t.Errorf("r is still known: %s", c.must("crm configure show"))
	}
}

func TestRemoteNodes_MetricsAndPage(t *testing.T) {
	c := newRemoteCluster(t)
	configured("bundle box podman image=box replicas=6")(c)
	metrics, _ := c.web("/metrics", nil)
	contains(t, metrics, `quorate_remote_node_info{host="",kind="remote",node="r",relay="b"} 1`, `quorate_remote_node_info{host="c",kind="guest",node="g",relay="c"} 1`,
		`quorate_remote_node_unreached{node="r"} 0`, `quorate_bundle_replicas{bundle="box",state="wanted"} 6`, `quorate_bundle_replicas{bundle="box",state="running"} 5`)
	page, _ := c.web("/api/view", nil)
	contains(t, page, `"kind":"guest","relay":"c","launcher":"vm","host":"c"`, `{"node":"g","ready":true,"by":["stop of vm"]}`, `{"node":"r","ready":true,"by":["power"]}`)
}

func TestRemoteNodes_PlanAndLint(t *testing.T) {
	c := newRemoteCluster(t)
	plan, _ := c.api(api.PathPlan, api.Definition{Form: "crm", Text: c.must("crm configure show") + "\nprimitive new ocf:pacemaker:remote"})
	contains(t, plan, "new has not joined")
	c.must("crm resource param power set pcmk_host_list a,b,c")
	said, _ := c.run("crm lint")
	contains(t, said, "no fence device is for the remote node r")
	if strings.Contains(said, "r: not monitored") || strings.Contains(said, "remote node g") {
		t.Errorf("crm lint:\n%s", said)
	}
}

// The ban by which the cluster keeps a bundle with a primitive on members is nobody's constraint.
func TestRemoteNodes_NoImpliedBanIsShown(t *testing.T) {
	c := newRemoteCluster(t)
	configured("primitive boxed ocf:test:Dummy\nbundle box podman image=box network control-port=3122 primitive boxed\nlocation not-a box -inf: a")(c)
	for _, line := range []string{"crm_mon -1 --neg-locations", "cibadmin -Q"} {
		if said := c.must(line); !strings.Contains(said, "not-a") || strings.Contains(said, "on r") || strings.Contains(said, "#kind") {
			t.Errorf("%s:\n%s", line, said)
		}
	}
	contains(t, c.must("crm_simulate -sL"), "box-podman-0 allocation score on r: -INFINITY")
	contains(t, c.must("crm explain box-podman-0"), "it can run on members only")
}

// A guest is not online before it has answered.
func TestRemoteNodes_GuestThatBoots(t *testing.T) {
	c := newRemoteCluster(t)
	c.mu.Lock()
	next := *c.state
	next.Remotes = slices.Clone(next.Remotes)
	next.Remotes[0] = &command.RemoteNode{Node: command.Member{Name: "g", Key: []byte("g")}}
	ed := cib.NewEditor(next.Document)
	ed.DeleteHistory(ed.Node("c", ""), "g")
	ed.Forget(ed.Node("g", "g"))
	next.Document = ed.Document()
	next.Pending = []command.Pending{{Node: "c", Resource: "g", Task: "start", Class: "ocf", Provider: "pacemaker", Type: "remote"}}
	c.state = &next
	c.mu.Unlock()
	contains(t, c.must("crm node show g"), "remote(offline)")
	if said := c.must("crm_mon -1"); strings.Contains(said, "GuestOnline") {
		t.Errorf("crm_mon:\n%s", said)
	}
}

// Status and commands say what follows for a service that was left running behind a stopped connection.
func TestRemoteNodes_LeftRunning(t *testing.T) {
	c := newRemoteCluster(t)
	c.must("crm resource unmanage far")
	c.must("crm resource stop r")
	c.edit(func(st *command.State) {
		left := *st.Remotes[1]
		left.Node.Online, left.Relay = false, ""
		st.Remotes = []*command.RemoteNode{st.Remotes[0], &left}
		st.Claims = []*command.Claim{{Resource: "far", Node: "r", State: command.ClaimActive}}
	})
	said := c.must("crm status")
	contains(t, said, "far may still run on r, whose connection is stopped")
	contains(t, said, "that node is fenced")
	contains(t, c.must("crm resource manage far"), "r is fenced")
}

func TestRemoteNodes_PlanOfAnotherAddress(t *testing.T) {
	c := newRemoteCluster(t)
	c.edit(func(st *command.State) {
		st.Claims = []*command.Claim{{Resource: "far", Node: "r", State: command.ClaimActive}}
	})
	text := strings.Replace(c.must("crm configure show"), "ocf:pacemaker:remote", "ocf:pacemaker:remote params server=typo", 1)
	plan, _ := c.api(api.PathPlan, api.Definition{Form: "crm", Text: text})
	contains(t, plan, "r is fenced if it does not answer at its new address")
}
