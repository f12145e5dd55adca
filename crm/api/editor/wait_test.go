package editor

import (
	"context"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
)

// TestWaitIdle_Restart has the daemon crash while somebody waits: who waits goes on. Who is interrupted does not say that the
// time was over.
func TestWaitIdle_Restart(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	const idleAt = 4
	var asked atomic.Int32
	ctx, interrupt := context.WithCancel(t.Context())
	srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := asked.Add(1)
		if n == 2 || n == 3 || r.URL.Path != api.PathLocal {
			panic(http.ErrAbortHandler)
		}
		if n > idleAt {
			interrupt()
		}
		data, err := cbor.Marshal(api.Local{Quorate: true, Node: "n1", Leader: "n1", Idle: n == idleAt})
		if err != nil {
			panic(err)
		}
		w.Write(data)
	})}
	done := make(chan struct{})
	go func() { defer close(done); _ = srv.Serve(l) }()
	defer func() { srv.Close(); <-done }()
	b := &Live{Client: client.New(socket)}
	if err := b.WaitIdle(t.Context(), time.Minute); err != nil || asked.Load() != idleAt {
		t.Errorf("WaitIdle() = %v after %d questions, want none after %d", err, asked.Load(), idleAt)
	}
	if err := b.WaitIdle(ctx, time.Minute); err == nil || !strings.HasPrefix(err.Error(), "interrupted: ") {
		t.Errorf("WaitIdle() = %v, want that it was interrupted", err)
	}
}

// busyLeader serves a state as a leader that is never idle.
func busyLeader(t *testing.T, st *command.State) *Live {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		data, err := st.Encode()
		if r.URL.Path == api.PathLocal {
			data, err = cbor.Marshal(api.Local{Quorate: true, Node: "n1", Leader: "n1"})
		}
		if err != nil {
			panic(err)
		}
		w.Write(data)
	})}
	done := make(chan struct{})
	go func() { defer close(done); _ = srv.Serve(l) }()
	t.Cleanup(func() { _ = srv.Close(); <-done })
	return &Live{Client: client.New(socket)}
}

// The attempts to connect to a remote node that is down may go on for ever.
func TestWaitIdle_RemoteNodeIsDown(t *testing.T) {
	t.Parallel()
	doc, _, err := cibxml.Read([]byte(`<cib><configuration><crm_config><cluster_property_set id="o"><nvpair id="f" name="fencing-enabled" value="false"/>
</cluster_property_set></crm_config><nodes><node id="1" uname="n1"/></nodes>
<resources><primitive id="far" class="ocf" provider="pacemaker" type="remote"/></resources><constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>`))
	if err != nil {
		t.Fatal(err)
	}
	for _, absent := range []bool{true, false} {
		st := command.New()
		st.ClusterID, st.Document, st.Feature = "x", doc, command.Level4
		st.Members = []command.Member{{Name: "n1", NodeID: 1, Online: true}}
		st.Remotes = []*command.RemoteNode{{Node: command.Member{Name: "far", Key: []byte("k")}, Absent: absent}}
		st.Pending = []command.Pending{{Node: "n1", Resource: "far", Task: "start", Class: "ocf", Provider: "pacemaker", Type: "remote"}}
		limit := map[bool]time.Duration{true: time.Minute, false: 2 * partLooks * pollTime}[absent]
		if err := busyLeader(t, st).WaitIdle(t.Context(), limit); (err == nil) != absent {
			t.Errorf("the node is known to be down: %v; WaitIdle() = %v", absent, err)
		}
	}
}

// TestWaitFor waits for one resource while another one keeps the cluster busy for good.
func TestWaitFor(t *testing.T) {
	t.Parallel()
	doc, _, err := cibxml.Read([]byte(`<cib><configuration><crm_config><cluster_property_set id="o"><nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config><nodes><node id="1" uname="n1"/></nodes>
<resources><primitive id="flaps" class="ocf" provider="p" type="t"/><group id="site"><meta_attributes id="m"><nvpair id="r" name="target-role" value="Stopped"/></meta_attributes><primitive id="web" class="ocf" provider="p" type="t"/></group></resources><constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>
<lrm_resource id="web" class="ocf" provider="p" type="t"><lrm_rsc_op id="web_last_0" operation_key="web_monitor_0" operation="monitor" transition-key="1:1:7:x" transition-magic="0:7;1:1:7:x" call-id="1" rc-code="7" op-status="0" interval="0"/></lrm_resource>
</lrm_resources></lrm></node_state></status></cib>`))
	if err != nil {
		t.Fatal(err)
	}
	st := command.New()
	st.ClusterID, st.Document = "x", doc
	b := busyLeader(t, st)
	for _, id := range []string{"site", "web"} {
		if err := b.WaitFor(t.Context(), time.Minute, []string{id}); err != nil {
			t.Errorf("WaitFor(%s) = %v", id, err)
		}
	}
	if err := b.WaitFor(t.Context(), 2*partLooks*pollTime, []string{"flaps"}); err == nil {
		t.Error("WaitFor(flaps) did not wait for its start")
	}
}

func TestRelated(t *testing.T) {
	t.Parallel()
	doc, _, err := cibxml.Read([]byte(`<cib><configuration><crm_config/><nodes/><resources><primitive id="db" class="lsb" type="t"/><group id="site"><primitive id="ip" class="lsb" type="t"/><primitive id="web" class="lsb" type="t"/></group>
<primitive id="log" class="lsb" type="t"/><clone id="c"><primitive id="d" class="lsb" type="t"/></clone><bundle id="b"><podman image="i"/></bundle></resources>
<constraints><rsc_order id="o" first="db" then="site"/><rsc_colocation id="k"><resource_set id="s"><resource_ref id="site"/><resource_ref id="log"/></resource_set></rsc_colocation><rsc_location id="l" rsc="d" node="n" score="1"/></constraints></configuration><status/></cib>`))
	if err != nil {
		t.Fatal(err)
	}
	for of, want := range map[string]string{"db": "db ip web log", "ip": "db ip web log", "c": "d:1", "d": "d:1", "b": "b-podman-0"} {
		concerns := related(&doc.Config, []string{of})
		var got []string
		for _, id := range []string{"db", "ip", "web", "log", "d:1", "b-podman-0", "gone"} {
			if concerns(id) {
				got = append(got, id)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("related(%s) = %v, want %s", of, got, want)
		}
	}
}

func TestDescribeBusy(t *testing.T) {
	t.Parallel()
	members := []command.Member{{Name: "a", Online: true}, {Name: "b"}, {Name: "c"}}
	failed := []command.FencingRecord{{Target: "b", Detail: "d reboot: no answer", Index: 3}, {Target: "c", OK: true, Index: 3}}
	for _, c := range []struct {
		name  string
		state command.State
		want  string
	}{
		{"nothing", command.State{Members: members}, "the leader has more to do"},
		{"operations", command.State{Members: members, Pending: []command.Pending{{Task: "start", Resource: "web", Node: "a"}, {Task: "stonith", Target: "b", Node: "a"}}},
			"still under way: start web on a, stonith b on a"},
		{"a fencing that fails", command.State{Members: members, Fencing: failed}, "still under way: fencing of b has failed and is tried again (d reboot: no answer)"},
	} {
		if got := describeBusy(&c.state); got != c.want {
			t.Errorf("%s: describeBusy() = %q, want %q", c.name, got, c.want)
		}
	}
}
