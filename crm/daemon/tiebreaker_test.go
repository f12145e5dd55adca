package daemon

import (
	"context"
	"io"
	"log"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/crm/admin/member"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing/disk"
	"github.com/quorate/quorate/membership/tiebreak"
	"github.com/quorate/quorate/membership/tiebreak/arbiter"
)

// Two real daemons take disks and then an arbiter as their tie-breaker, report who reaches it, and keep no secret that is not needed.
func TestLive_TieBreaker(t *testing.T) {
	t.Parallel()
	c := newHandCluster(t)
	cl := c.a.client()
	add := func(settings tiebreak.Settings, secret []byte) (err error) {
		// A loaded machine may miss the time of a claim.
		for again := true; again && c.ctx.Err() == nil; again = err != nil && strings.Contains(err.Error(), "answer") {
			_, err = member.AddTieBreaker(c.ctx, cl, settings, secret)
		}
		return err
	}
	reported := func(reach string) *command.State {
		t.Helper()
		st, err := cl.State(c.ctx, false)
		is := func(node string) bool {
			got, _, _ := strings.Cut(st.Reported(node, command.TieBreakerAttribute), ":")
			return got == reach
		}
		for err == nil && !(is("alpha") && is("beta")) {
			st, err = cl.Wait(c.ctx, st.Index, patience)
		}
		must(t, err)
		return st
	}
	path := filepath.Join(t.TempDir(), "disk")
	must(t, os.WriteFile(path, make([]byte, 1<<20), 0o600))
	onDisk := tiebreak.Settings{Kind: tiebreak.Disk, Disks: []string{path}}
	if err := add(onDisk, nil); err == nil || !strings.Contains(err.Error(), "on alpha and beta") || !strings.Contains(err.Error(), "fence_disk create") {
		t.Fatalf("a disk that is not initialised: %v", err)
	}
	must(t, disk.Create(path, 5*time.Second, false))
	must(t, add(onDisk, nil))
	reported(command.ReachOK)

	folder := arbiter.Folder(t.TempDir())
	server, err := arbiter.Open(folder, log.New(io.Discard, "", 0))
	must(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	ctx, stop := context.WithCancel(c.ctx)
	done := make(chan error, 1)
	go func() { done <- server.Serve(ctx, l) }()
	defer func() {
		stop()
		must(t, <-done)
	}()
	token, err := folder.Admit("test")
	must(t, err)
	third := tiebreak.Settings{Kind: tiebreak.Arbiter, Address: l.Addr().String()}
	if err := add(third, []byte("wrong")); err == nil || !strings.Contains(err.Error(), "not a whole token") {
		t.Fatalf("a wrong token: %v", err)
	}
	if st := reported(command.ReachOK); !st.TieBreaker.Equal(&onDisk) || len(st.Secrets) != 0 {
		t.Fatalf("a refused tie-breaker has left %v and the secrets %v", st.TieBreaker, st.Secrets)
	}
	must(t, add(third, []byte(token)))
	if view, err := cl.TieBreaker(c.ctx); err != nil || view.Kind != "arbiter" || len(view.Nodes) != 2 {
		t.Errorf("TieBreaker() = %+v, %v", view, err)
	}
	must(t, folder.Revoke("test"))
	if _, err := cl.TestTieBreaker(c.ctx); err == nil {
		t.Error("a revoked token passes the test")
	}
	must(t, member.RemoveTieBreaker(c.ctx, cl))
	if st := reported(""); st.TieBreaker != nil || len(st.Secrets) != 0 || strings.Contains(c.da.out.String(), token) {
		t.Errorf("after the removal there are %v and the secrets %v, or the log has the token", st.TieBreaker, st.Secrets)
	}
}
