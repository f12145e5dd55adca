package migrate

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin/migrate/corosync"
	"github.com/quorate/quorate/crm/admin/migrate/steps"
	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/cib/cibxml"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/transition"
)

const testConf = `totem {
  cluster_name: shop
}
nodelist {
  node {
    ring0_addr: 192.0.2.1
    nodeid: 7
  }
  node {
    ring0_addr: 192.0.2.2
    nodeid: 5
  }
}
quorum {
  two_node: 1
}
`

var testCIB = `<cib validate-with="pacemaker-3.7" epoch="40" num_updates="3" admin_epoch="0" have-quorum="1" dc-uuid="7" execution-date="1790000000">
<configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="p" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="5" uname="beta"/><node id="7" uname="alpha"/></nodes>
<resources>
<primitive id="db" class="ocf" provider="heartbeat" type="Dummy">
<instance_attributes id="db-p"><nvpair id="db-w" name="passwd" value="lrm://"/></instance_attributes></primitive>
</resources><constraints/></configuration>
<status>
<node_state id="7" uname="alpha" in_ccm="true" crmd="online" join="member" expected="member">
<transient_attributes id="7"><instance_attributes id="s7"><nvpair id="a1" name="pingd" value="100"/><nvpair id="a2" name="#feature-set" value="3.16.2"/>
<nvpair id="a3" name="#health-disk" value="green"/><nvpair id="a4" name="shutdown" value="0"/></instance_attributes></transient_attributes>
<lrm id="7"><lrm_resources><lrm_resource id="db" class="ocf" provider="heartbeat" type="Dummy">
<lrm_rsc_op id="db_last_0" operation="start" call-id="2" rc-code="0" op-status="0" interval="0" transition-key="1:1:0:x"
 op-digest="` + transition.Digest([]transition.Attr{{Name: "passwd", Value: "lrm://"}}) + `"/>
</lrm_resource></lrm_resources></lrm></node_state>
<node_state id="5" uname="beta" in_ccm="true" crmd="online" join="member" expected="member">
<lrm id="5"><lrm_resources><lrm_resource id="db" class="ocf" provider="heartbeat" type="Dummy">
<lrm_rsc_op id="db_last_0" operation="monitor" call-id="1" rc-code="7" op-status="0" interval="0" transition-key="1:1:7:x"/>
</lrm_resource></lrm_resources></lrm></node_state>
<tickets><ticket_state id="site" granted="true"/></tickets>
</status></cib>`

var testTime = time.Unix(1790000000, 0)

// parse reads the two files after replacements, given as pairs.
func parse(t *testing.T, replacements ...string) (*corosync.Config, *cib.Document) {
	t.Helper()
	r := strings.NewReplacer(replacements...)
	conf, err := corosync.Parse([]byte(r.Replace(testConf)))
	if err != nil {
		t.Fatal(err)
	}
	doc, _, err := cibxml.Read([]byte(r.Replace(testCIB)))
	if err != nil {
		t.Fatal(err)
	}
	return conf, doc
}

func wantError(t *testing.T, what string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s = %v, want an error with %q", what, err, want)
	}
}

func TestInspectFiles_Blocks(t *testing.T) {
	t.Parallel()
	resource := func(xml string) []string { return []string{"</resources>", xml + "</resources>"} }
	property := func(name, value string) []string {
		return []string{`<nvpair id="p"`, `<nvpair id="q" name="` + name + `" value="` + value + `"/><nvpair id="p"`}
	}
	for want, replacements := range map[string][]string{
		"":                            resource(`<primitive id="r" class="stonith" type="external/ec2"/>`),
		"model: a quorum device":      {"two_node: 1", "two_node: 1\ndevice {\nmodel: net\n}"},
		"it has no nodelist":          {"nodelist", "other"},
		"beta has 2 votes":            {"nodeid: 5", "nodeid: 5\nquorum_votes: 2"},
		"beta has other rings":        {"nodeid: 5", "nodeid: 5\nring1_addr: 192.0.2.9"},
		"keep the id 3221225986":      {"nodeid: 5", "", `id="5"`, `id="3221225986"`},
		"no node 192.0.2.2":           {"nodeid: 5", "nodeid: 6"},
		"gamma: it is in the CIB":     {"</nodes>", `<node id="9" uname="gamma"/></nodes>`},
		"beta: it is not online":      {`"beta" in_ccm="true" crmd="online"`, `"beta" in_ccm="false" crmd="offline"`},
		"it has failed":               {`rc-code="0"`, `rc-code="1"`},
		"start is under way":          {`call-id="2" rc-code="0" op-status="0"`, `call-id="-1" rc-code="193" op-status="-1"`},
		"no longer configured":        {`<primitive id="db"`, `<primitive id="other"`},
		"for a reference to a secret": {"lrm://", "ref:env:X"},
		"is in maintenance":           property("maintenance-mode", "yes"),
		"DRBD is in sync":             {"<constraints/>", `<constraints><rsc_location id="drbd-fence-by-handler-r0" rsc="db" node="beta" score="-INFINITY"/></constraints>`},
		"DLM":                         resource(`<primitive id="r" class="ocf" provider="heartbeat" type="lvmlockd"/>`),
		"it has 2 disks":              resource(sbdDevice("external/sbd", "sbd_device", "/dev/a;/dev/b")),
		"a compiled plugin":           resource(`<primitive id="r" class="stonith" type="apcmaster"/>`),
		"the state of unfencing":      resource(`<primitive id="r" class="stonith" type="fence_scsi"/>`),
		"would leave it out":          resource(`<primitive id="r" class="nagios" type="check_tcp"/>`),
	} {
		conf, doc := parse(t, replacements...)
		wantError(t, "inspectFiles()", inspectFiles(conf, doc, testTime).Err(), want)
	}
}

func TestFirstDocument(t *testing.T) {
	t.Parallel()
	conf, doc := parse(t, "shop", "shop\ntoken: 30000\ninterface {\nmcastport: 5412\n}")
	got := firstDocument(conf, membersOf(conf, doc)).Config
	want := cib.Configuration{Nodes: []cib.Node{{ID: "7", Name: "alpha"}, {ID: "5", Name: "beta"}}, Cluster: cib.ClusterSettings{
		Timing: cib.TimingSettings{DeadAfter: "30000ms", QuorumTimeout: "90000ms"}, Ports: cib.PortSettings{Datagram: 5425}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("firstDocument() = %+v, want %+v", got, want)
	}
}

func TestAttributeChanges(t *testing.T) {
	t.Parallel()
	_, theirs := parse(t)
	_, own := parse(t, "pingd", "gone", "green", "red", "3.16.2", "other")
	want := []command.Attribute{{Node: "alpha", Name: "#health-disk", Value: "green"}, {Node: "alpha", Name: "gone", Delete: true},
		{Node: "alpha", Name: "pingd", Value: "100"}}
	if got := attributeChanges(own, theirs); !reflect.DeepEqual(got, want) {
		t.Errorf("attributeChanges() = %+v, want %+v", got, want)
	}
}

func TestJudge(t *testing.T) {
	t.Parallel()
	_, theirs := parse(t)
	for want, replacements := range map[string][]string{
		"":                                     nil,
		"only Pacemaker has db active":         {`operation="start"`, `operation="stop"`},
		"only Quorate finds db active on beta": {`rc-code="7"`, `rc-code="0"`},
		"only Quorate finds db failed":         {`rc-code="0"`, `rc-code="1"`},
		"Move db ( alpha -> beta )":            {"<constraints/>", `<constraints><rsc_location id="l" rsc="db" node="beta" score="9"/></constraints>`},
		"not yet: Quorate has still to probe":  {"</resources>", `<primitive id="new" class="lsb" type="x"/></resources>`},
	} {
		_, own := parse(t, replacements...)
		st := &command.State{Document: own, Takeover: &command.Takeover{Phase: command.PhaseFreezing},
			Members: []command.Member{{Name: "beta", NodeID: 5, Online: true}, {Name: "alpha", NodeID: 7, Online: true}}}
		wantError(t, "judge()", judge(st, theirs, "alpha", testTime), want)
		if want == "" {
			st.Claims = []*command.Claim{{Resource: "db", Node: "beta", State: command.ClaimUnprobed}}
			wantError(t, "judge()", judge(st, theirs, "alpha", testTime), "beta cannot probe db")
		}
	}
}

func TestAtRest(t *testing.T) {
	t.Parallel()
	for want, replacements := range map[string][]string{
		"":                  nil,
		"stop db on alpha":  {`rc-code="0"`, `rc-code="1"`},
		"start db on alpha": {`operation="start"`, `operation="stop"`},
	} {
		_, own := parse(t, replacements...)
		st := &command.State{Document: own, Members: []command.Member{{Name: "beta", NodeID: 5, Online: true}, {Name: "alpha", NodeID: 7, Online: true}}}
		wantError(t, "atRest()", atRest(st, "alpha", testTime), want)
		st.Pending = []command.Pending{{Key: "db_start_0", Task: "start", Node: "beta"}}
		wantError(t, "atRest()", atRest(st, "alpha", testTime), "db_start_0 is under way on beta")
	}
}

func TestInspectFiles_FencingRace(t *testing.T) {
	t.Parallel()
	for agent, want := range map[string]bool{"fence_ipmilan": true, "fence_sbd": false} {
		conf, doc := parse(t, `value="false"`, `value="true"`, "</resources>", `<primitive id="r" class="stonith" type="`+agent+`"/></resources>`)
		if got := strings.Contains(fmt.Sprint(inspectFiles(conf, doc, testTime)), "take turns to fence"); got != want {
			t.Errorf("%s: a warning = %v, want %v", agent, got, want)
		}
	}
}

func TestExport_Secrets(t *testing.T) {
	t.Parallel()
	for value, c := range map[string]struct{ want, blocks string }{
		"lrm://":              {"lrm://", ""},
		"ref:store:db.passwd": {"word", ""},
		"ref:store:other":     {"ref:store:other", "not stored"},
		"ref:vault:db":        {"ref:vault:db", "of the kind vault"},
	} {
		_, doc := parse(t, "lrm://", value)
		doc, _ = cib.Import(doc)
		doc, _, err := cibxml.Export(doc, cibxml.Release2)
		if err != nil {
			t.Fatal(err)
		}
		var f Findings
		f.resolveStored(doc, func(name string) (string, error) {
			if name != "db.passwd" {
				return "", errors.New("not stored")
			}
			return "word", nil
		})
		wantError(t, value, f.Err(), c.blocks)
		if got, _ := cib.Value(doc.Config.Resources[0].Params, "passwd"); got != c.want || len(doc.Status.Tickets) != 1 || doc.Status.Nodes != nil {
			t.Errorf("%s is exported as %q with the status %+v, want %q and the ticket alone", value, got, doc.Status, c.want)
		}
	}
}

func TestHistory_Compare(t *testing.T) {
	t.Parallel()
	stopped := strings.Replace(testCIB, `operation="start"`, `operation="stop"`, 1)
	h := &History{}
	for _, c := range []struct {
		input  string
		theirs []action
	}{
		{testCIB, nil},
		{stopped, []action{{task: "start", resource: "db", node: "alpha"}}},
		{stopped, []action{{task: "start", resource: "db", node: "beta"}}},
		{"BZh damaged", nil},
	} {
		h.skip("input", h.compare(t.Context(), "input", []byte(c.input), func(context.Context, []byte) ([]action, error) { return c.theirs, nil }))
	}
	want := []Difference{{Input: "input", Time: testTime.UTC(), OnlyPacemaker: []string{"start db on beta"}, OnlyQuorate: []string{"start db on alpha"},
		Why: []string{"Start db ( alpha )"}}}
	if h.Same != 2 || h.Idle != 1 || len(h.Skipped) != 1 || !reflect.DeepEqual(h.Differences, want) {
		t.Errorf("history = %+v", h)
	}
}

func TestInspectReport(t *testing.T) {
	t.Parallel()
	// The file from the disk has no status, and the node that was offline has an older CIB.
	files := [][2]string{{"r/alpha/corosync.conf", testConf}, {"r/alpha/cib.xml.live", testCIB}, {"r/gamma/cib.xml", ""},
		{"r/alpha/cib.xml", testCIB[:strings.Index(testCIB, "<status>")] + "</cib>"},
		{"r/beta/cib.xml", strings.NewReplacer(`epoch="40"`, `epoch="39"`, `"online"`, `"offline"`).Replace(testCIB)}}
	dir := t.TempDir()
	var packed bytes.Buffer
	zip := gzip.NewWriter(&packed)
	archive := tar.NewWriter(zip)
	for _, f := range files {
		name := filepath.Join(dir, f[0])
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(f[1]), 0o600),
			archive.WriteHeader(&tar.Header{Name: f[0], Size: int64(len(f[1]))}))
		if _, other := io.WriteString(archive, f[1]); err != nil || other != nil {
			t.Fatal(err, other)
		}
	}
	if err := errors.Join(archive.Close(), zip.Close(), os.WriteFile(dir+"/r.tar.gz", packed.Bytes(), 0o600),
		os.WriteFile(dir+"/cut.tar.gz", packed.Bytes()[:packed.Len()/2], 0o600)); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"r": "", "r.tar.gz": "", "r/beta": "has no corosync.conf", "cut.tar.gz": "unexpected EOF",
		"r/alpha/cib.xml": "expected a folder"} {
		f, _, err := InspectReport(t.Context(), filepath.Join(dir, name), false)
		wantError(t, name, errors.Join(err, f.Err()), want)
	}
}

// A session that holds no lock must change nothing.
func TestServe_WithoutLock(t *testing.T) {
	t.Parallel()
	err := Serve(t.Context(), strings.NewReader(`{} {"Request":{"Op":"unknown"}}`), io.Discard, false)
	wantError(t, "Serve()", err, "takes no such message")
}

// A machine that loses its power closes no connection.
func TestSession_SilentNode(t *testing.T) {
	t.Parallel()
	silent, _ := io.Pipe()
	n := &otherNode{newWire(silent, io.Discard, time.Millisecond), func() { _ = silent.Close() }}
	defer n.close()
	if _, err := n.call(t.Context(), &request{Op: opObserve}); !errors.Is(err, errLost) {
		t.Errorf("call() = %v, want %v", err, errLost)
	}
}

func TestStatus_Manager(t *testing.T) {
	t.Parallel()
	_, doc := parse(t)
	for _, c := range []struct {
		phase     command.Phase
		quorum    bool
		pacemaker *steps.Pacemaker
		want      string
	}{
		{"", false, &steps.Pacemaker{}, ByPacemaker},
		{"", false, &steps.Pacemaker{Maintenance: true}, ByNobody},
		{command.PhaseRehearsing, true, &steps.Pacemaker{}, ByPacemaker},
		{command.PhaseDetaching, true, nil, ByNobody},
		{command.PhaseManaging, true, &steps.Pacemaker{Maintenance: true}, ByQuorate},
		{command.PhaseManaging, true, &steps.Pacemaker{}, ByBoth},
		{command.PhaseManaging, false, nil, ByUnknown},
	} {
		w := &world{live: &liveCIB{doc: doc}, View: steps.View{Quorum: c.quorum, Pacemaker: c.pacemaker, Nodes: []steps.Node{{Name: "alpha", Phase: c.phase}}}}
		if c.quorum {
			w.Phase = c.phase
		}
		if got := statusOf(w, "alpha").Manager; got != c.want {
			t.Errorf("%+v: the manager is %s", c, got)
		}
	}
}
