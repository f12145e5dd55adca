package tiebreaker

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/quorate/quorate/crm/cib"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/fencing/disk"
	"github.com/quorate/quorate/membership/tiebreak"
)

// machine is the log and the runner of one node. Its paths lead elsewhere where links says so.
type machine struct {
	Log
	Runner
	state *command.State
	disks *Disks
	links map[string]string
	hangs bool
}

func (m *machine) State(context.Context, bool) (*command.State, error) { return m.state, nil }

func (m *machine) Disks(ctx context.Context, request []byte) ([]byte, error) {
	if m.hangs {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	var r diskRequest
	if err := json.Unmarshal(request, &r); err != nil {
		return nil, err
	}
	for i, path := range r.Paths {
		if other := m.links[path]; other != "" {
			r.Paths[i] = other
		}
	}
	text, err := m.disks.do(context.WithoutCancel(ctx), &r) // so that the speed of this machine does not count
	reply := diskReply{Text: text, Degraded: errors.As(err, new(tiebreak.DegradedError))}
	if err != nil {
		reply.Error = err.Error()
	}
	return json.Marshal(reply)
}

// pair makes two nodes with a tie-breaker of three disks.
func pair(t *testing.T) (alpha, beta *Service, st *command.State) {
	st = &command.State{ClusterID: "c", Feature: command.Level5, Document: &cib.Document{}, TieBreaker: &tiebreak.Settings{Kind: tiebreak.Disk},
		Members: []command.Member{{Name: "alpha", RaftID: 1, Online: true}, {Name: "beta", RaftID: 2, Online: true}}}
	for range 3 {
		path := filepath.Join(t.TempDir(), "disk")
		if err := errors.Join(os.WriteFile(path, make([]byte, 1<<20), 0o600), disk.Create(path, 5*time.Second, false)); err != nil {
			t.Fatal(err)
		}
		st.TieBreaker.Disks = append(st.TieBreaker.Disks, path)
	}
	node := func(name string) *Service {
		m := &machine{state: st, disks: NewDisks(), links: map[string]string{}}
		return New(Config{Node: name, Runner: m, Log: m, Logger: hclog.NewNullLogger(),
			AskOthers: func(ctx context.Context, request []byte) [][]byte { return [][]byte{beta.Answer(ctx, request)} }})
	}
	return node("alpha"), node("beta"), st
}

func TestTest_FindsADiskThatIsNotShared(t *testing.T) {
	alpha, beta, st := pair(t)
	if nodes, err := alpha.Test(t.Context(), st.TieBreaker); err != nil || len(nodes) != 2 {
		t.Fatalf("Test() = %v, %v", nodes, err)
	}
	request := tiebreak.Request{ID: 7, Key: tiebreak.Key{Cluster: "c", Round: 1}, Holder: "beta"}
	beta.Claim(t.Context(), st, request)
	request.Holder = "alpha"
	if got := alpha.Claim(t.Context(), st, request); got != (tiebreak.Answer{ID: 7, Holder: "beta"}) {
		t.Errorf("Claim() = %+v", got)
	}

	// As with a machine that was cloned with its disk.
	last := st.TieBreaker.Disks[2]
	data, err := os.ReadFile(last)
	if err = errors.Join(err, os.WriteFile(last+".copy", data, 0o600)); err != nil {
		t.Fatal(err)
	}
	beta.Runner.(*machine).links[last] = last + ".copy"
	if _, err := alpha.Test(t.Context(), st.TieBreaker); err == nil || !strings.Contains(err.Error(), "the same disks") {
		t.Errorf("Test() = %v", err)
	}
	st.Members[1].RaftID = 33
	if got := alpha.Claim(t.Context(), st, request); !strings.Contains(got.Error, "share a sector") {
		t.Errorf("Claim() = %+v", got)
	}
}

func TestLook_ReportsTheSecondFailure(t *testing.T) {
	alpha, _, st := pair(t)
	if _, err := alpha.Test(t.Context(), st.TieBreaker); err != nil {
		t.Fatal(err)
	}
	links, paths := alpha.Runner.(*machine).links, st.TieBreaker.Disks
	var found findings
	look := func(want string) {
		t.Helper()
		if alpha.look(t.Context(), st, &found); !strings.HasPrefix(found.tieBreaker, want) {
			t.Fatalf("the report is %q, want %s", found.tieBreaker, want)
		}
	}
	look(command.ReachOK)
	links[paths[0]] = paths[0] + ".gone"
	look(command.ReachOK)
	look(command.ReachDegraded + ": " + paths[0])
	links[paths[1]] = paths[1] + ".gone"
	look(command.ReachNone)
	clear(links)
	look(command.ReachOK)
}

func TestClaim_IsAnsweredInTime(t *testing.T) {
	alpha, _, st := pair(t)
	alpha.Runner.(*machine).hangs = true
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		got := alpha.Claim(t.Context(), st, tiebreak.Request{ID: 1, Key: tiebreak.Key{Cluster: "c"}, Holder: "alpha"})
		if took := time.Since(began); took != tiebreak.Timeout || got.ID != 1 || got.Holder != "" || !strings.Contains(got.Error, "no answer within 2s") {
			t.Errorf("Claim() = %+v after %v", got, took)
		}
	})
}
