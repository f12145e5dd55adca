package daemon

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/api/client"
	"github.com/quorate/quorate/crm/api/client/remote"
	"github.com/quorate/quorate/crm/audit"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/membership"
)

// TestLive_Remote has a client on another machine use a node. Goal: a certificate that the node issues lets in with the roles of its name, and no more
// once it is revoked; who may look at the audit log and at the messages between nodes does so from there.
func TestLive_Remote(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	m := newMachine(t)
	at := netip.AddrPortFrom(m.address, api.RemotePort).String()
	m.configure(fmt.Sprintf("api-listen = [%q]\n", at))
	d := m.runs()
	must(t, m.client().Init(ctx, api.InitRequest{Cluster: "test", Node: "alpha", Links: m.links(), Config: []byte(`<cib validate-with="pacemaker-3.9"><configuration><crm_config/><nodes/><resources/><constraints/>
<acls><acl_target id="joe"><role id="security"/></acl_target></acls></configuration><status/></cib>`)}))
	reply, err := m.client().Certify(ctx, api.CertificateRequest{Name: "joe", Days: 1})
	must(t, err)
	if !strings.Contains(reply.Certificate.By, "uid:") || reply.Certificate.Name != "joe" {
		t.Errorf("the certificate is %+v", reply.Certificate)
	}
	file := filepath.Join(t.TempDir(), "joe.pem")
	must(t, os.WriteFile(file, []byte(reply.PEM), 0o600))
	joe, err := remote.New(at, file)
	must(t, err)
	for { // it listens a moment after the cluster is there
		_, err := joe.Cluster(ctx)
		var no *client.Error
		if err == nil || errors.As(err, &no) || ctx.Err() != nil {
			break
		}
		time.Sleep(5 * time.Millisecond)
	}
	c, err := joe.Cluster(ctx)
	if err != nil || c.Name != "test" {
		t.Fatalf("Cluster() = %+v, %v\n%s", c, err, d.out)
	}
	if err := joe.Stop(ctx); err == nil || !strings.Contains(err.Error(), "joe (certificate:") {
		t.Errorf("joe stops the node: %v", err)
	}
	records := 0
	must(t, joe.Audit(ctx, 1, func(line []byte) error { records++; return nil }))
	if records < 3 {
		t.Errorf("%d records of the audit log", records)
	}
	if _, err := joe.Links(ctx); err != nil {
		t.Errorf("Links() = %v", err)
	}
	looks, stop := context.WithCancel(ctx)
	time.AfterFunc(100*time.Millisecond, stop) // one node alone gets no messages
	if err := m.client().Trace(looks, func(api.Traced) error { return nil }); looks.Err() == nil {
		t.Errorf("Trace() = %v", err)
	}
	looked := false
	from := false
	must(t, joe.Audit(ctx, 1, func(line []byte) error {
		looked = looked || bytes.Contains(line, []byte("trace-begin"))
		from = from || bytes.Contains(line, []byte(`"event":"denied"`)) && bytes.Contains(line, []byte(`"address":"127.`))
		return nil
	}))
	if !from {
		t.Error("no record says where he is whom the node refused")
	}
	if !looked {
		t.Error("a trace is not recorded")
	}
	for _, r := range []api.CertificateRequest{{Name: "root"}, {Name: "a b"}, {Name: "ann", Days: -1}, {Name: "ann", Request: "no PEM"}} {
		if _, err := m.client().Certify(ctx, r); err == nil {
			t.Errorf("a certificate for %+v", r)
		}
	}
	list, err := m.client().Certificates(ctx)
	if err != nil || len(list) != 1 || list[0].ID != reply.Certificate.ID {
		t.Errorf("Certificates() = %+v, %v", list, err)
	}
	must(t, m.client().Revoke(ctx, "joe"))
	if _, err := joe.Cluster(ctx); err == nil || !strings.Contains(err.Error(), "revoked") {
		t.Errorf("with a revoked certificate: %v", err)
	}
	m.wait(d, func(*api.Local) bool {
		list, err := m.client().Audits(ctx, audit.Query{Event: "denied", Last: 1})
		return err == nil && strings.Contains(strings.Join(list[0].Lines, ""), `"reason":"it was revoked"`)
	})
	// After the authority was replaced, while the daemon runs, certificates come with the new one, and older ones still work.
	reply, err = m.client().Certify(ctx, api.CertificateRequest{Name: "joe", Days: 1})
	must(t, err)
	must(t, os.WriteFile(file, []byte(reply.PEM), 0o600))
	before, err := remote.Dialer(at, file)
	must(t, err)
	_, err = m.client().Propose(ctx, &command.Entry{Kind: command.KindKeyRotate, KeyRotate: &command.KeyRotate{Authority: true}})
	must(t, err)
	for after := uint64(0); ; {
		s, err := m.client().Wait(ctx, after, patience)
		must(t, err)
		if after = s.Index; len(s.CAs) > 1 {
			break
		}
	}
	for {
		reply, err := m.client().Certify(ctx, api.CertificateRequest{Name: "joe", Days: 1})
		must(t, err)
		must(t, os.WriteFile(file, []byte(reply.PEM), 0o600))
		joe, err := remote.New(at, file)
		must(t, err)
		if _, err = joe.Cluster(ctx); err == nil && strings.Count(reply.PEM, "BEGIN CERTIFICATE") == 4 {
			break
		}
		if ctx.Err() != nil {
			t.Fatalf("with a certificate of the new authority: %v", err)
		}
		time.Sleep(5 * time.Millisecond) // the node takes it into use a moment later
	}
	if _, err := client.NewThrough(at, before).Cluster(ctx); err != nil {
		t.Errorf("with a certificate of the authority before: %v", err)
	}
}

// Nobody looks, and nothing is worked out; more than can be shown is counted.
func TestTrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := newTrace(func(id membership.NodeID) string { return fmt.Sprint("n", id) })
		described := 0
		describe := func() string { described++; return "text" }
		tr.came(2, "raft", 7, describe)
		if described != 0 {
			t.Error("a message was described for nobody")
		}
		messages, end, ok := tr.open()
		if !ok {
			t.Fatal("no trace can be opened")
		}
		tr.came(2, "raft", 7, describe)
		if m := <-messages; m.From != "n2" || m.Kind != "raft" || m.Size != 7 || m.Text != "text" {
			t.Errorf("traced: %+v", m)
		}
		for range 5 * maxTraced {
			tr.came(2, "raft", 7, describe)
		}
		if len(messages) > traceQueue || tr.dropped == 0 {
			t.Errorf("%d wait, %d were dropped", len(messages), tr.dropped)
		}
		end()
		for i := range maxTraces + 1 {
			if _, _, ok := tr.open(); ok != (i < maxTraces) {
				t.Errorf("trace %d is open: %v", i, ok)
			}
		}
	})
}
