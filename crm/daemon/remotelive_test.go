package daemon

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
)

// joinRemoteNode starts a daemon, has it join as a remote node, and configures its connection.
func joinRemoteNode(t testing.TB, member *machine, name string) (*machine, *daemonProcess) {
	t.Helper()
	m := newMachine(t)
	return m, joinAsRemoteNode(t, member, m, name)
}

// joinAsRemoteNode does the same on a given machine.
func joinAsRemoteNode(t testing.TB, member, m *machine, name string) *daemonProcess {
	t.Helper()
	d := m.runs()
	token, err := member.client().Token(t.Context(), api.TokenRequest{Node: name, Remote: true})
	must(t, err)
	must(t, m.client().Join(t.Context(), api.JoinRequest{Token: token.Token, Node: name, Remote: true, Listen: m.address.String()}))
	_, err = member.client().Propose(t.Context(), addResource(&cib.Resource{Kind: cib.Primitive, ID: name, Class: "ocf", Provider: "pacemaker", Type: "remote",
		Params: []cib.AttributeSet{{ID: name + "-p", Pairs: []cib.NVPair{{ID: name + "-server", Name: "server", Value: m.address.String()}}}}}))
	must(t, err)
	return d
}

func addResource(r *cib.Resource) *command.Entry {
	c := cib.Change{Kind: cib.KindResource, ID: r.ID, Object: &cib.Object{Resource: r}}
	return &command.Entry{Kind: command.KindConfig, Config: &command.Config{Changes: []cib.Change{c}, Based: map[string]uint64{c.Key(): 0}}}
}

// foundWithoutFencing makes a cluster of one running machine.
func foundWithoutFencing(t testing.TB, m *machine) {
	t.Helper()
	must(t, m.client().Init(t.Context(), api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links(), Config: []byte(`<cib validate-with="pacemaker-3.9">
<configuration><crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes/><resources/><constraints/></configuration><status/></cib>`)}))
}

// awaitRemoteNodes waits until so many are connected.
func awaitRemoteNodes(t testing.TB, member *machine, count int) {
	t.Helper()
	offline := func(r *command.RemoteNode) bool { return !r.Node.Online }
	for after := uint64(0); ; {
		s, err := member.client().Wait(t.Context(), after, patience)
		must(t, err)
		if len(s.Remotes) == count && len(s.Pending) == 0 && !slices.ContainsFunc(s.Remotes, offline) {
			return
		}
		if s.Index == after {
			t.Fatalf("nothing happens, and not all of %d remote nodes are connected", count)
		}
		after = s.Index
	}
}

func TestLive_RemoteNodeSpeaksForItselfAlone(t *testing.T) {
	t.Parallel()
	alpha := newMachine(t)
	alpha.runs()
	foundWithoutFencing(t, alpha)
	r, _ := joinRemoteNode(t, alpha, "far")
	awaitRemoteNodes(t, alpha, 1)
	r.wait(&daemonProcess{out: &output{}}, func(l *api.Local) bool { return l.Quorate })

	must(t, r.client().SetAttribute(t.Context(), command.Attribute{Node: "far", Name: "colour", Value: "red"}))
	if err := r.client().SetAttribute(t.Context(), command.Attribute{Node: "alpha", Name: "colour", Value: "red"}); err == nil {
		t.Error("the remote node has set an attribute of a member")
	}
	if _, err := r.client().Propose(t.Context(), addResource(&cib.Resource{Kind: cib.Primitive, ID: "mine", Class: "ocf", Provider: "x", Type: "y"})); err == nil {
		t.Error("the remote node has added a resource")
	}
	if _, err := r.client().Token(t.Context(), api.TokenRequest{Node: "beta"}); err == nil {
		t.Error("the remote node has made a join token")
	}
	s, err := r.client().State(t.Context(), false)
	must(t, err)
	if !s.TransientValue("far", "colour").Set || s.TransientValue("alpha", "colour").Set || len(s.Document.Config.Resources) != 1 {
		t.Errorf("the state has %+v and %d resources", s.Document.Status.Nodes, len(s.Document.Config.Resources))
	}
}

// The answer to a stop comes when the cluster has released the node, so that the machine may be switched off then.
func TestLive_RemoteNodeStopsInOrder(t *testing.T) {
	t.Parallel()
	alpha := newMachine(t)
	alpha.runs()
	foundWithoutFencing(t, alpha)
	r, _ := joinRemoteNode(t, alpha, "far")
	awaitRemoteNodes(t, alpha, 1)
	if _, err := r.client().Leave(t.Context(), true); err == nil {
		t.Error("the remote node takes the order to stop the cluster")
	}
	_, err := r.client().Leave(t.Context(), false)
	must(t, err)
	s, err := alpha.client().State(t.Context(), false)
	must(t, err)
	if far := s.Remote("far"); !far.Vacant() {
		t.Errorf("the stop has been answered, and the cluster has %+v", far)
	}
}

// usage gives the processor time of a runner and its node process, and their private memory in bytes.
func (d *daemonProcess) usage(b *testing.B) (spent time.Duration, memory int) {
	runner := d.cmd.Process.Pid
	for _, pid := range append(childrenOf(b, runner), strconv.Itoa(runner)) {
		threads, err := os.ReadDir("/proc/" + pid + "/task")
		must(b, err)
		for _, thread := range threads {
			var ns int64
			if data, err := os.ReadFile("/proc/" + pid + "/task/" + thread.Name() + "/schedstat"); err == nil { // it may have ended
				_, err = fmt.Sscan(string(data), &ns)
				must(b, err)
			}
			spent += time.Duration(ns)
		}
		data, err := os.ReadFile("/proc/" + pid + "/status")
		must(b, err)
		kib, err := strconv.Atoi(string(regexp.MustCompile(`RssAnon:\s+(\d+)`).FindSubmatch(data)[1]))
		must(b, err)
		memory += kib << 10
	}
	return spent, memory
}

// What an idle remote node costs its own machine and the member that holds all connections, as the cluster grows.
func BenchmarkLive_RemoteNodes(b *testing.B) {
	const idle = 10 * time.Second
	alpha := newMachine(b)
	member := alpha.runs()
	foundWithoutFencing(b, alpha)
	var remotes []*daemonProcess
	usage := func(list ...*daemonProcess) (spent time.Duration, memory int) {
		for _, d := range list {
			s, m := d.usage(b)
			spent, memory = spent+s, memory+m
		}
		return spent, memory
	}
	for _, size := range []int{10, 100, 400} {
		for len(remotes) < size {
			_, d := joinRemoteNode(b, alpha, fmt.Sprintf("r%03d", len(remotes)))
			remotes = append(remotes, d)
		}
		awaitRemoteNodes(b, alpha, size)
		b.Run(strconv.Itoa(size), func(b *testing.B) {
			memberBefore, _ := usage(member)
			remotesBefore, _ := usage(remotes...)
			for b.Loop() {
				time.Sleep(idle)
			}
			memberAfter, memberMemory := usage(member)
			remotesAfter, remotesMemory := usage(remotes...)
			percent := 100 / b.Elapsed().Seconds()
			b.ReportMetric((memberAfter-memberBefore).Seconds()*percent, "member-%core")
			b.ReportMetric(float64(memberMemory)/1e6, "member-MB")
			b.ReportMetric((remotesAfter-remotesBefore).Seconds()*percent/float64(size), "%core/remote")
			b.ReportMetric(float64(remotesMemory)/1e6/float64(size), "MB/remote")
		})
	}
}
