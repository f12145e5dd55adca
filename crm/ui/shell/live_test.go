package shell

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/agents/sealed"
	"github.com/quorate/quorate/crm/acl"
	"github.com/quorate/quorate/crm/admin/member"
	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/server"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/transport/keyring/tokentext"
)

// cluster is the replicated state of one node behind the real API server, without raft: entries are applied in
// the order in which they come.
type cluster struct {
	machines []api.Machine
	t        testing.TB
	socket   string

	mu         sync.Mutex // guards state, local and stopped
	state      *command.State
	seal       *sealed.Key
	local      api.Local
	stopped    bool
	stoppedAll bool
	stopReply  api.StopReply
	run        func(api.RunRequest) (api.RunReply, error) // of an operation by hand
	audits     func(audit.Query) ([]audit.Answer, error)
	dump       func(api.DumpRequest) (api.DumpReply, error)
	drill      func(api.DrillRequest) (api.DrillReply, error)
	policy     *acl.Policy
	asked      int    // how often the node was asked for its own view
	quorum     int    // at which of these questions it has quorum again
	cutOff     func() // not nil: what happens while the leader is asked, who then does not answer
}

func newCluster(t testing.TB) *cluster {
	t.Helper()
	c := &cluster{t: t, socket: filepath.Join(t.TempDir(), "api.sock"), state: command.New(),
		local: api.Local{Node: "n1", Cluster: "test", ClusterID: "x", Leader: "n1", Quorate: true, Idle: true, Voters: []string{"n1"}}}
	c.apply(&command.Entry{Kind: command.KindBootstrap, Bootstrap: &command.Bootstrap{ClusterID: "x", Name: "test", CA: []byte("ca"),
		First:  command.MemberAdd{Name: "n1", Key: []byte("key"), Links: []cib.NodeLink{{Link: "lan", Address: "10.0.0.1"}}, Feature: command.FeatureLevel},
		Config: &cib.Document{Config: cib.Configuration{Properties: []cib.AttributeSet{{ID: cib.BootstrapSet, Pairs: []cib.NVPair{{ID: "f", Name: "fencing-enabled", Value: "false"}}}}}}}})
	key, err := sealed.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	c.seal = key
	c.apply(&command.Entry{Kind: command.KindMemberUpdate, Actor: "cluster", MemberUpdate: &command.MemberUpdate{Name: "n1", Seal: key.Public()}})
	c.policy = &acl.Policy{Admins: []uint32{uint32(os.Getuid())}}
	s, err := server.New(server.Config{Policy: c.policy, Backend: fakeBackend{cluster: c}})
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("unix", c.socket)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); s.Run(ctx, l) }()
	t.Cleanup(func() { cancel(); <-done })
	return c
}

func (c *cluster) now() *command.State { c.mu.Lock(); defer c.mu.Unlock(); return c.state }

func (c *cluster) propose(e *command.Entry) (uint64, command.Outcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.Time == 0 {
		e.Time = time.Now().UnixMilli() // as the daemon does
	}
	data, err := e.Encode()
	if err != nil {
		return 0, command.Outcome{Err: err}
	}
	next, out := command.Apply(c.state, c.state.Index+1, 1, data)
	c.state = next
	return next.Index, out
}

func (c *cluster) apply(e *command.Entry) {
	c.t.Helper()
	if _, out := c.propose(e); out.Err != nil {
		c.t.Fatal(out.Err)
	}
}

func (c *cluster) crm(args ...string) (code int, out, err string) {
	var stdout, stderr bytes.Buffer
	code = Run(context.Background(), Config{In: strings.NewReader(""), Out: &stdout, Err: &stderr,
		Getenv: func(name string) string { return map[string]string{"QUORATE_SOCKET": c.socket}[name] }}, args)
	return code, stdout.String(), stderr.String()
}

func (c *cluster) must(args ...string) string {
	c.t.Helper()
	code, out, err := c.crm(args...)
	if code != 0 {
		c.t.Fatalf("crm %s: exit %d: %s", strings.Join(args, " "), code, err)
	}
	return out
}

// TestLive runs commands against a cluster and looks at what they print or change.
func TestLive(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must("configure", "primitive", "web", "ocf:test:Dummy")
	c.must("configure", "location", "l", "web", "100:", "n1")
	for _, test := range []struct{ args, want string }{
		{"configure show", "primitive web ocf:test:Dummy\nlocation l web 100: n1"},
		{"status", "Cluster: test"},
		{"status --output json", `"leader": "n1"`},
		{"status xml", "<resource id=\"web\" resource_agent=\"ocf:test:Dummy\" role=\"Stopped\""},
		{"status --output xml", "<summary>"},
		{"status full", "Full List of Resources"},
		{"status bynode", "Node n1: OFFLINE:"},
		{"status brief", "0/1\t(ocf:test:Dummy)"},
		{"configure schema", "pacemaker-3.9"},
		{"site ticket grant tA", ""},
		{"site ticket show tA", "tA granted=yes"},
		{"site ticket delete tA", ""},
		{"cluster status", "Leader:   n1"},
		{"cluster health", "Critical: test is quorate"},
		{"cluster name", "test"},
		{"cluster upgrade", "is at feature level 5, as are all its nodes"},
		{"cluster upgrade plan", "quorum would be lost"},
		{"cluster upgrade --output json", `"node": "n1"`},
		{"cluster upgrade finish", "nothing is left to do"},
		{"cluster token create n2", "TOKEN-n2"},
		{"node list", "n1(1): member"},
		{"node show n1", "link lan=10.0.0.1"},
		{"node server", "n1"},
		{"resource locate web", "resource web is NOT running"},
		{"resource constraints web", "location l web 100: n1"},
		{"revisions", "constraint l"},
		{"ra list ocf test", "Dummy"},
		{"export toml", "[primitives.web]"},
		{"export crm", "primitive web ocf:test:Dummy"},
		{"wait", ""},
		{"explain web", "+100 location constraint l"},
		{"configure show toml", "[primitives.web]"},
	} {
		if got := c.must(strings.Fields(test.args)...); !strings.Contains(got, test.want) {
			t.Errorf("crm %s: %q is missing in\n%s", test.args, test.want, got)
		}
	}
	if code, _, text := c.crm("configure", "alert", "page", "/nosuch/pager", "to", "joe"); code != 0 || !strings.Contains(text, "there is no /nosuch/pager on this node") {
		t.Errorf("alert: exit %d, %q", code, text)
	}
	c.must("-m", "because", "resource", "stop", "web")
	if got := c.must("revisions", "1"); !strings.Contains(got, "because") || !strings.Contains(got, fmt.Sprint("uid:", os.Getuid())) {
		t.Errorf("revisions:\n%s", got)
	}
	c.must("node", "status-attr", "n1", "set", "pingd", "100")
	if got := c.must("node", "status-attr", "n1", "show", "pingd"); got != "scope=status  name=pingd value=100\n" {
		t.Errorf("status-attr = %q", got)
	}
	c.must("site", "ticket", "grant", "T")
	if got := c.must("site", "ticket", "show", "T"); !strings.Contains(got, "granted=yes") {
		t.Errorf("ticket = %q", got)
	}
	c.must("cluster", "stop")
	if !c.stopped {
		t.Error("the node was not asked to stop")
	}
}

// TestLive_Refused checks what the cluster and the shell refuse, with the text and the hint.
func TestLive_Refused(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must("configure", "primitive", "web", "ocf:test:Dummy")
	for _, test := range []struct{ args, want string }{
		{"configure delete n1", "node n1"},
		{"cluster token revoke nosuch", "nosuch"},
		{"cluster init", "this node is in the cluster"},
		{"cluster upgrade node n1", "quorum would be lost"},
		{"cluster upgrade node n9", `no node is called "n9"`},
		{"cluster upgrade nosuch", "want plan, status, node or finish"},
		{"cluster join", "the token is missing"},
		{"cluster init --name x --link lan", "the form is LINK=ADDRESS"},
		{"resource cleanup nosuch", "resource not found"},
		{"node delete n9", "there are n1"},
		{"node delete n1", "n1 is the last node"},
		{"secret rm nosuch", "crm secret list"},
		{"wait --timeout never", "is no time"},
		{"configure primitive y ocf:test:Dumy", "there is no agent ocf:test:Dumy"},
		{"configure schema pacemaker-3.9", "has no schema"},
		{"site ticket show tA", "is not known"},
		{"site ticket delete tA", "is not known"},
		{"ra list nix", `"nix" is none of ocf, stonith`},
		{"ra test ocf:test:Dummy", `nor in agent-dirs of`},
		{"configure show wbe", `object wbe does not exist; did you mean "web"?`},
		{"configure set wbe.a 1", `did you mean "web"?`},
		{"node show n9", "there are n1"},
		{"resource failcount web set n1 x", `"x" is no number of failures`},
		{"resource failcount web set n1 -1", `is no number of failures`},
		{"node fence n1 --of", `"--of" is not known`},
		{"node server n9", "there are n1"},
		{"explain web n9", "the nodes are n1"},
	} {
		if code, out, err := c.crm(strings.Fields(test.args)...); code == 0 || !strings.Contains(err, test.want) || strings.Contains(err, "what the message names") {
			t.Errorf("crm %s: exit %d, %q %q; want %q", test.args, code, out, err, test.want)
		}
	}
	if code, _, err := (&cluster{socket: filepath.Join(t.TempDir(), "none")}).crm("status"); code == 0 || !strings.Contains(err, "crm cluster start") {
		t.Errorf("without a daemon: exit %d, %s", code, err)
	}
}

// TestLive_Deleted forgets the failures of a resource that is no longer in the configuration.
func TestLive_Deleted(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must("node", "status-attr", "n1", "set", "fail-count-gone#stop_0", "INFINITY")
	if got := c.must("resource", "failcount", "gone", "show", "n1"); !strings.Contains(got, "value=INFINITY") {
		t.Errorf("failcount = %q", got)
	}
	c.must("resource", "operations", "gone")
	c.must("resource", "cleanup", "gone")
	if code, out, _ := c.crm("resource", "failcount", "gone", "show", "n1"); code == 0 {
		t.Errorf("after the cleanup: %s", out)
	}
}

// TestLive_Merge has many writers change one object at a time: all changes are there in the end.
func TestLive_Merge(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	const writers = 8
	var wg sync.WaitGroup
	for i := range writers {
		wg.Go(func() {
			if code, _, err := c.crm("configure", "property", fmt.Sprintf("own-%d=%d", i, i)); code != 0 {
				t.Errorf("writer %d: %s", i, err)
			}
		})
	}
	wg.Wait()
	got := c.must("configure", "show")
	for i := range writers {
		if want := fmt.Sprintf("own-%d=%d", i, i); !strings.Contains(got, want) {
			t.Errorf("%s is missing in\n%s", want, got)
		}
	}
}

// TestLive_NoQuorum shows what the node knows, and says so.
func TestLive_NoQuorum(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.mu.Lock()
	c.local.Quorate, c.local.Leader = false, ""
	c.mu.Unlock()
	code, out, err := c.crm("status")
	if code != 0 || !strings.Contains(out, "partition WITHOUT quorum") || !strings.Contains(err, "knew last") {
		t.Errorf("status: exit %d, %s\n%s", code, out, err)
	}
}

// TestLive_QuorumLostMeanwhile has the leader lose the others while it is asked: what is shown is what the node knows after that, not before.
func TestLive_QuorumLostMeanwhile(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.cutOff = func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.local.Quorate, c.local.Leader, c.local.Waits = false, "", "waiting for n2"
	}
	code, out, err := c.crm("status")
	if code != 0 || !strings.Contains(out, "partition WITHOUT quorum") || !strings.Contains(err, "waiting for n2") {
		t.Errorf("status: exit %d, %s\n%s", code, out, err)
	}
}

// TestLive_Health names what is wrong.
func TestLive_Health(t *testing.T) {
	t.Parallel()
	c := newCluster(t).online()
	c.apply(&command.Entry{Kind: command.KindAttributes, Actor: "cluster", Attributes: []command.Attribute{{Node: "n1", Name: command.FilesAttribute, Value: "x was changed"}}})
	c.mu.Lock()
	c.local.Quorate = false
	c.local.Peers = []api.Peer{{Node: "n2", State: "lost"}, {Node: "n3", State: "reachable", Links: []api.PeerLink{{Link: "lan", Address: "10.0.0.3", State: "dead"}}}}
	c.mu.Unlock()
	code, _, err := c.crm("cluster", "health")
	for _, want := range []string{"no quorum", "node n2 is lost", "link lan to n3 (10.0.0.3) is dead", "alarm on n1: x was changed"} {
		if code == 0 || !strings.Contains(err, want) {
			t.Errorf("health: exit %d, %q; want %q", code, err, want)
		}
	}
}

const pastDocument = `<cib have-quorum="1"><configuration>
  <crm_config><cluster_property_set id="p"><nvpair id="p1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
  <nodes><node id="1" uname="old1"/><node id="2" uname="old2"/></nodes>
  <resources><primitive id="past" class="ocf" provider="pacemaker" type="Dummy"/></resources>
</configuration><status>
  <node_state id="1" uname="old1" in_ccm="true" crmd="online" join="member" expected="member"/>
  <node_state id="2" uname="old2" in_ccm="true" crmd="online" join="member" expected="member"/>
</status></cib>`

// pastDecisions, newest first.
var pastDecisions = []api.Decision{
	{ID: "4.1", Node: "n2", Term: 4, Transition: 1, Time: time.Date(2026, 1, 1, 12, 3, 0, 0, time.UTC), Quorate: true, Actions: 1, Changes: []string{"Stop past ( old1 )"}, Kept: true},
	{ID: "3.9f", Node: "n1", Term: 3, Transition: 9, Time: time.Date(2026, 1, 1, 12, 2, 0, 0, time.UTC), Error: "it failed\nsomewhere", Kept: true},
	{ID: "3.8", Node: "n1", Term: 3, Transition: 8, Time: time.Date(2026, 1, 1, 12, 1, 0, 0, time.UTC), Quorate: true, Actions: 1, Changes: []string{"Start past ( old1 )"}, Version: "v", Kept: true},
	{ID: "2.7", Node: "n1", Term: 2, Transition: 7, Time: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC), Quorate: true, Changes: []string{"Start past ( old2 )"}, Version: "v0", Kept: true},
	{ID: "2.6", Node: "n1", Term: 2, Transition: 6, Time: time.Date(2026, 1, 1, 11, 0, 0, 0, time.UTC), Quorate: true},
}

// Commands share the client's connections: closing one from two sides at once must neither race nor lose its slot (run with -race).
func TestLive_PastDecisions(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	const is = "past is wanted on old1 as Started"
	for _, tt := range []struct{ args, out, err string }{
		{"explain past --at 3.8", "Decision 3.8 of n1 at ", ""},
		{"explain past --at 3.8", is, ""},
		{"explain past --at 8", is, ""},
		{"explain past --at=2026-01-01T12:01:30Z", "Decision 3.8", ""},
		{"explain past old2 --at 3.8 --if=quorum~no", "no-quorum-policy is stop", ""},
		{"explain past --at 2.7", is, "version v0, which decided then, decided otherwise"},
		{"explain --at 3.8", "Start      past", ""},
		{"explain past --at 3.9f", "The policy failed then: it failed", ""},
		{"explain --list", "- 2.6 ", ""},
		{"explain --list --output json", `"id": "3.8"`, ""},
		{"history decisions 1", "4.1 ", ""},
		{"history decisions", "FAILED: it failed\n", ""},
		{"history decisions", " n1: 1 action: Start past ( old1 )", ""},
		{"history decisions", " n2: 1 action: Stop past ( old1 )", ""},
		{"explain past --at=2026-01-01T12:03:30Z", "Decision 4.1 of n2", ""},
		{"explain web --at 3.8", "", "resource not found: web"},
		{"explain past --at 2.6", "", "no decision 2.6"},
		{"explain past --at 77", "", "no decision with transition 77"},
		{"explain past --at 2020-01-01", "", "the oldest is 2.6"},
		{"explain past --at soon", "", "want a decision such as 5.12"},
		{"explain past --at", "", "--at needs a value"},
		{"explain past --list", "", "--list lists decisions"},
		{"explain past --at 3.8 --if nonsense", "", "want one of"},
		{"history decisions none", "", "no number"},
	} {
		args := strings.Fields(tt.args)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "~", " ")
		}
		code, out, errs := c.crm(args...)
		failed := tt.out == ""
		if (code != 0) != failed || !strings.Contains(out, tt.out) || !strings.Contains(errs, tt.err) {
			t.Errorf("crm %s: exit %d, want %q and %q in\n%s%s", tt.args, code, tt.out, tt.err, out, errs)
		}
	}
}

// TestLive_Events reads the stream of the API: what was asked for, and the id only with the last event of a state.
func TestLive_Events(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	reached := *c.state
	reached.Index = 8 // as the events say
	c.state = &reached
	cl := client.New(c.socket)
	stop := errors.New("enough")
	for _, tt := range []struct {
		filter client.EventFilter
		want   string
	}{
		{client.EventFilter{}, "first second third"},
		{client.EventFilter{Kinds: []string{api.EventNode}}, "first third"},
		{client.EventFilter{Node: "n2", After: 3}, "third"},
		{client.EventFilter{Kinds: []string{api.EventConfig, api.EventNode}, Node: "n1"}, "first"},
	} {
		var got []string
		err := cl.Events(t.Context(), tt.filter, func(e api.Event) error {
			if got = append(got, e.Text); len(got) == len(strings.Fields(tt.want)) {
				return stop
			}
			return nil
		})
		if text := strings.Join(got, " "); !errors.Is(err, stop) || text != tt.want {
			t.Errorf("%+v: %q, want %q (%v)", tt.filter, text, tt.want, err)
		}
	}
	if err := cl.Events(t.Context(), client.EventFilter{Kinds: []string{"weather"}}, nil); err == nil || !strings.Contains(err.Error(), "weather") {
		t.Errorf("a kind that there is not: %v", err)
	}
	for _, tt := range []struct{ args, want string }{
		{"history follow weather", "none of kind="},
		{"history follow kind=weather", "none of node, operation"},
		{"history follow after=x", "no index"},
		{"history follow where=here", "none of kind="},
	} {
		if code, _, err := c.crm(strings.Fields(tt.args)...); code == 0 || !strings.Contains(err, tt.want) {
			t.Errorf("crm %s: exit %d: %s", tt.args, code, err)
		}
	}
	if err := client.New(c.socket+"x").Events(t.Context(), client.EventFilter{}, nil); !errors.Is(err, client.ErrNotRunning) {
		t.Errorf("without a daemon: %v", err)
	}
}

// TestLive_Excerpt changes single objects, for which the shell does not fetch the whole configuration, where what it does
// not see matters: ids that others have, members of clones, templates, names that are not there.
func TestLive_Excerpt(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	for _, s := range []string{"rsc_template base ocf:test:Dummy", "primitive web @base", "primitive web-utilization ocf:test:Dummy",
		"primitive db ocf:test:Dummy", "clone dbs db", "location far dbs -inf: n1"} {
		c.must(append([]string{"configure"}, strings.Fields(s)...)...)
	}
	order := c.must("configure", "show")
	for _, s := range []string{"resource utilization web set cpu 2", "resource param db set p 1", "resource meta web set priority 7", "resource unmanage db",
		"node attribute N1 set rack a", "node utilization n1 set cpu 8", "node standby n1", "node attribute n1 delete standby", "resource meta web delete priority"} {
		c.must(strings.Fields(s)...)
	}
	for _, test := range []struct{ args, want string }{
		{"resource utilization web show cpu", "2\n"}, {"resource param db show p", "1\n"}, {"resource meta dbs show is-managed", "false\n"},
		{"node attribute n1 show rack", "scope=nodes  name=rack value=a\n"}, {"node utilization n1 show cpu", "scope=nodes  name=cpu value=8\n"},
	} {
		if got := c.must(strings.Fields(test.args)...); got != test.want {
			t.Errorf("crm %s = %q, want %q", test.args, got, test.want)
		}
	}
	if got := c.now().Document.Config.Resources[1].Utilization[0].ID; got != "web-utilization-0" {
		t.Errorf("the set of utilization has the id %s, want web-utilization-0, which is free", got)
	}
	for _, s := range []string{"resource utilization wep set cpu 2", "resource utilization dbs set cpu 2", "resource meta nothing set a b", "node attribute n2 set a b", "resource meta web delete priority"} {
		if code, _, err := c.crm(strings.Fields(s)...); (code == 0) != strings.HasSuffix(s, "priority") {
			t.Errorf("crm %s: exit %d, %s", s, code, err)
		}
	}
	if _, _, err := c.crm("resource", "meta", "wep", "set", "a", "b"); !strings.Contains(err, `did you mean "web"`) {
		t.Errorf("a name that is nearly right: %s", err)
	}
	before := strings.Fields(order)
	after := c.must("configure", "show")
	at := 0
	for _, w := range before { // nothing moved
		i := strings.Index(after[at:], w)
		if i < 0 {
			t.Fatalf("%q is missing or moved in\n%s\nbefore:\n%s", w, after, order)
		}
		at += i
	}
	// What is said of a change is that of the change: not that the device, which it does not see, is missing.
	c.must("-F", "configure", "primitive", "power", "stonith:fence_test")
	c.must("configure", "property", "fencing-enabled=true")
	for _, s := range []string{"resource meta web set priority 7", "resource meta web delete priority", "resource utilization web delete cpu"} {
		if code, _, err := c.crm(strings.Fields(s)...); code != 0 || err != "" {
			t.Errorf("crm %s: exit %d, %s", s, code, err)
		}
	}
}

// Waiting for the cluster in vain says what it waited for.
// Who sees the state alone gets no configuration and no reasons made from what is left of it.
func TestStatusOnly(t *testing.T) {
	t.Parallel()
	c := newCluster(t).online()
	c.must("configure", "primitive", "web", "ocf:test:Dummy", "params", "a=1")
	c.local.StatusOnly = true
	for _, s := range []string{"configure show", "export", "explain web", "simulate", "plan " + write(t, "x.crm", "primitive web ocf:test:Dummy")} {
		if code, out, err := c.crm(strings.Fields(s)...); code == 0 || !strings.Contains(err, "(config:read)") || !strings.Contains(err, "(crm help denied)") {
			t.Errorf("crm %s: exit %d, %s%s", s, code, out, err)
		}
	}
	for _, s := range []string{"status", "resource status web", "node list", "history events"} {
		c.must(strings.Fields(s)...)
	}
}

// The last node cannot leave, and hears at once how a cluster is given up.
func TestLeave_Last(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	began := time.Now()
	if code, _, err := c.crm("cluster", "leave"); code == 0 || !strings.Contains(err, "the last node") || !strings.Contains(err, "crm cluster stop") {
		t.Errorf("exit %d, %s", code, err)
	}
	if took := time.Since(began); took > member.LeaveTime/2 {
		t.Errorf("it took %v", took)
	}
}

// Who joins is in touch with the cluster when the command returns.
func TestJoin_Waits(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	if out := c.must("cluster", "join", tokentext.Encode(make([]byte, 64)), "--node", "n1", "--link", "lan=10.0.0.1"); !strings.Contains(out, "n1 has joined the cluster") {
		t.Error(out)
	}
	if !c.local.Quorate {
		t.Error("the node had no quorum yet")
	}
}

func TestWaitStartup(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must("cluster", "wait_for_startup", "60")
	for want, local := range map[string]api.Local{"in no cluster": {Node: "n1"}, "no quorum yet: waiting for n2": {Node: "n1", Cluster: "test", Waits: "waiting for n2"}} {
		c.mu.Lock()
		c.local = local
		c.mu.Unlock()
		code, _, err := c.crm("cluster", "wait_for_startup", "1")
		for try := 0; try < 20 && strings.Contains(err, "does not answer"); try++ { // a busy machine may not come to it in a second
			code, _, err = c.crm("cluster", "wait_for_startup", "1")
		}
		if code == 0 || !strings.Contains(err, want) {
			t.Errorf("exit %d, %s; want %q", code, err, want)
		}
	}
	if _, _, err := c.crm("--socket", c.socket+"x", "cluster", "wait_for_startup", "1"); !strings.Contains(err, "not running on this node") {
		t.Errorf("without a daemon: %s", err)
	}
}
