package systemd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/agents"
)

// fake is a systemd with one unit.
type fake struct {
	states  []unitState // one after the other; the last stays
	err     error
	result  string
	hang    bool
	ending  bool
	jobs    []string
	reloads int
	away    int // so many jobs get no answer
	procs   processes
}

func (f *fake) State(context.Context, string) (unitState, error) {
	if f.err != nil {
		return unitState{}, f.err
	}
	st := f.states[0]
	if len(f.states) > 1 {
		f.states = f.states[1:]
	}
	return st, nil
}

func (f *fake) Processes(context.Context, string) (processes, error) { return f.procs, nil }

func (f *fake) Ending(context.Context) bool { return f.ending }

func (f *fake) Job(ctx context.Context, verb, unit, mode string) (string, error) {
	f.jobs = append(f.jobs, verb+" "+unit+" "+mode)
	if f.away--; f.away >= 0 {
		return "", errAway
	}
	if f.hang {
		<-ctx.Done()
		return "", ctx.Err()
	}
	return f.result, nil
}

func (f *fake) Reload(context.Context) error { f.reloads++; return nil }
func (f *fake) Units(context.Context) ([]string, error) {
	return []string{"/lib/systemd/system/web.service", "/lib/systemd/system/a.socket", "/etc/systemd/system/web.service"}, nil
}
func (f *fake) Close() error { return nil }

func class(t *testing.T, f manager) *Agent {
	t.Helper()
	return New(Config{DropIns: t.TempDir(), dial: func(context.Context) (manager, error) { return f, nil }})
}

func request(op agents.Operation) agents.Request {
	return agents.Request{ID: "1", Resource: "web", Agent: agents.Ref{Class: agents.ClassSystemd, Type: "web"}, Operation: op, Timeout: 5 * time.Second}
}

func loaded(active string) unitState { return unitState{Load: "loaded", Active: active} }

func TestRun(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		op     agents.Operation
		fake   fake
		status agents.Status
		rc     agents.ExitCode
		reason string // part of it
	}{
		{"active", agents.OpMonitor, fake{states: []unitState{loaded("active")}}, agents.StatusDone, agents.RCOK, ""},
		{"reloading", agents.OpMonitor, fake{states: []unitState{loaded("reloading")}}, agents.StatusDone, agents.RCOK, ""},
		{"inactive", agents.OpMonitor, fake{states: []unitState{loaded("inactive")}}, agents.StatusDone, agents.RCNotRunning, ""},
		{"failed", agents.OpMonitor, fake{states: []unitState{loaded("failed")}}, agents.StatusDone, agents.RCNotRunning, "has failed"},
		{"comes up", agents.OpMonitor, fake{states: []unitState{loaded("activating"), loaded("activating"), loaded("active")}}, agents.StatusDone, agents.RCOK, ""},
		{"stays in between", agents.OpMonitor, fake{states: []unitState{loaded("activating")}}, agents.StatusTimeout, agents.RCGeneric, "timed out after 5s"},
		{"unknown state", agents.OpMonitor, fake{states: []unitState{loaded("odd")}}, agents.StatusDone, agents.RCGeneric, "unknown state"},
		{"not installed", agents.OpMonitor, fake{states: []unitState{{Load: "not-found"}}}, agents.StatusNotInstalled, agents.RCNotInstalled, "not installed"},
		{"no such unit", agents.OpStart, fake{err: errNoUnit}, agents.StatusNotInstalled, agents.RCNotInstalled, "not installed"},
		{"stop of what is not installed", agents.OpStop, fake{states: []unitState{{Load: "not-found"}}}, agents.StatusDone, agents.RCOK, ""},
		{"bus error", agents.OpMonitor, fake{err: errors.New("no reply")}, agents.StatusError, agents.RCGeneric, "no reply"},
		{"start", agents.OpStart, fake{states: []unitState{loaded("inactive"), loaded("active")}, result: "done"}, agents.StatusDone, agents.RCOK, ""},
		{"its program is missing", agents.OpStart, fake{states: []unitState{loaded("inactive"), loaded("active"), loaded("active"), loaded("failed")}, result: "done"}, agents.StatusDone, agents.RCGeneric, "its program ended"},
		{"a condition is not met", agents.OpStart, fake{states: []unitState{loaded("inactive")}, result: "done"}, agents.StatusDone, agents.RCGeneric, "condition"},
		{"runs without a file", agents.OpMonitor, fake{states: []unitState{{Load: "not-found", Active: "active"}}}, agents.StatusDone, agents.RCOK, ""},
		{"stop fails without a file", agents.OpStop, fake{states: []unitState{{Load: "not-found", Active: "active"}}, result: "failed"}, agents.StatusDone, agents.RCGeneric, "ended with"},
		{"start fails", agents.OpStart, fake{states: []unitState{loaded("inactive")}, result: "failed"}, agents.StatusDone, agents.RCGeneric, `ended with "failed"`},
		{"masked", agents.OpStart, fake{states: []unitState{{Load: "masked", Active: "inactive"}}}, agents.StatusDone, agents.RCNotInstalled, "it is masked"},
		{"start hangs", agents.OpStart, fake{states: []unitState{loaded("inactive")}, hang: true}, agents.StatusTimeout, agents.RCGeneric, "timed out"},
		{"stop", agents.OpStop, fake{states: []unitState{loaded("active")}, result: "done"}, agents.StatusDone, agents.RCOK, ""},
		{"stop of a unit with a bad file", agents.OpStop, fake{states: []unitState{{Load: "bad-setting", Active: "inactive"}}, result: "failed"}, agents.StatusDone, agents.RCOK, ""},
		{"systemd is away for a moment", agents.OpStop, fake{states: []unitState{loaded("inactive")}, away: 3, result: "done"}, agents.StatusDone, agents.RCOK, ""},
		{"systemd stays away", agents.OpMonitor, fake{err: errAway}, agents.StatusTimeout, agents.RCGeneric, "does not answer"},
		{"a process outlives the stop", agents.OpStop, fake{states: []unitState{loaded("active"), loaded("failed")}, result: "done", procs: processes{Main: 7, All: []uint32{8}}}, agents.StatusTimeout, agents.RCGeneric, "[8] still run"},
		{"children are spared", agents.OpStop, fake{states: []unitState{loaded("active"), loaded("inactive")}, result: "done", procs: processes{Main: 7, All: []uint32{8}, Spared: true}}, agents.StatusDone, agents.RCOK, ""},
		{"the main process is not", agents.OpStop, fake{states: []unitState{loaded("active"), loaded("inactive")}, result: "done", procs: processes{Main: 7, All: []uint32{7, 8}, Spared: true}}, agents.StatusTimeout, agents.RCGeneric, "[7] still run"},
		{"failed with a process left", agents.OpMonitor, fake{states: []unitState{loaded("failed")}, procs: processes{All: []uint32{8}}}, agents.StatusDone, agents.RCGeneric, "still run"},
		{"promote", agents.OpPromote, fake{states: []unitState{loaded("active")}}, agents.StatusNotSupported, agents.RCUnimplemented, "no operation promote"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				res, _ := class(t, &c.fake).Run(t.Context(), request(c.op), nil)
				if res.Status != c.status || res.RC != c.rc || !strings.Contains(res.Reason, c.reason) || res.ID != "1" {
					t.Errorf("Run() = %+v, want status %v, code %v and a reason with %q", res, c.status, c.rc, c.reason)
				}
			})
		})
	}
}

// What ran here starts elsewhere meanwhile.
func TestRun_Resetting(t *testing.T) {
	t.Parallel()
	f := &fake{states: []unitState{loaded("inactive"), loaded("active")}, result: "done"}
	a := class(t, f)
	a.cfg.Resetting = func() bool { return true }
	if res, _ := a.Run(t.Context(), request(agents.OpStart), nil); res.RC == agents.RCOK || !strings.Contains(res.Reason, "about to be reset") {
		t.Errorf("start before a reset: %+v", res)
	}
}

func TestRun_Cancelled(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	res, _ := class(t, &fake{states: []unitState{loaded("inactive")}, hang: true}).Run(ctx, request(agents.OpStart), nil)
	if res.Status != agents.StatusCancelled {
		t.Errorf("Run() = %+v, want cancelled", res)
	}
}

// The drop-in is written once, before the start, and goes with the stop.
func TestRun_DropIn(t *testing.T) {
	t.Parallel()
	f := &fake{states: []unitState{loaded("inactive"), loaded("active")}, result: "done"}
	a := class(t, f)
	file := filepath.Join(a.cfg.DropIns, "web.service.d", "zz-quorate.conf")
	for range 2 {
		a.Run(t.Context(), request(agents.OpStart), nil)
	}
	if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), "Restart=no") || f.reloads != 1 {
		t.Errorf("drop-in %q, %v, %d reloads; want it there after one reload", text, err, f.reloads)
	}
	a.Run(t.Context(), request(agents.OpStop), nil)
	if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("drop-in after the stop: %v, want it gone", err)
	}
}

// While systemd stops quorated, a unit that is to be stopped after it would be waited for until the time is up.
func TestRun_StopWhileEnding(t *testing.T) {
	t.Parallel()
	for ending, want := range map[bool]string{false: "stop web.service replace", true: "stop web.service ignore-dependencies"} {
		f := &fake{states: []unitState{loaded("active")}, result: "done", ending: ending}
		if class(t, f).Run(t.Context(), request(agents.OpStop), nil); len(f.jobs) != 1 || f.jobs[0] != want {
			t.Errorf("ending %v: jobs %q, want %q", ending, f.jobs, want)
		}
	}
}

// A unit that was running before the cluster came has to wait for it at a shutdown, too.
func TestRun_Adopts(t *testing.T) {
	t.Parallel()
	a := class(t, &fake{states: []unitState{loaded("active")}})
	a.Run(t.Context(), request(agents.OpMonitor), nil)
	text, err := os.ReadFile(filepath.Join(a.cfg.DropIns, "web.service.d", dropInName))
	if !strings.Contains(string(text), "Before=quorated.service") || strings.Contains(string(text), "Restart") {
		t.Errorf("drop-in %q, %v; want the order and nothing else", text, err)
	}
}

// A unit that systemd restarts by itself could come up again after the cluster has moved it.
func TestRun_MonitorEndsRestarts(t *testing.T) {
	t.Parallel()
	for managed, want := range map[string]bool{"": false, "true": true} {
		a := class(t, &fake{states: []unitState{loaded("active")}})
		req := request(agents.OpMonitor)
		req.Interval, req.Meta = time.Second, map[string]string{agents.MetaManaged: managed}
		a.Run(t.Context(), req, nil)
		text, err := os.ReadFile(filepath.Join(a.cfg.DropIns, "web.service.d", dropInName))
		if err != nil || strings.Contains(string(text), "Restart=no") != want {
			t.Errorf("is-managed=%q: drop-in %q, %v; want Restart=no: %v", managed, text, err, want)
		}
	}
}

func TestDropIn_NoCycle(t *testing.T) {
	t.Parallel()
	if text := stoppedByCluster(unitState{After: []string{ownUnit}}); strings.Contains(text, "Before=") {
		t.Errorf("drop-in of a unit that starts after the daemon: %q", text)
	}
}

// handle is a systemd in which web stops at once and has parts that take a second.
type handle struct {
	fake
	down map[string]time.Time
}

func (h *handle) State(_ context.Context, unit string) (unitState, error) {
	st := loaded("active")
	if at, asked := h.down[unit]; asked && time.Now().Before(at) {
		st.HasJob = true
	} else if asked {
		st.Active = "inactive"
	}
	st.Parts = []string{"web.service"} // they may be bound to each other
	if unit == "web.service" {
		st.Parts, st.Before = []string{"early.service", "late.service", ownUnit}, []string{"late.service", ownUnit}
	}
	return st, nil
}

func (h *handle) Job(_ context.Context, _, unit, mode string) (string, error) {
	h.jobs, h.down[unit] = append(h.jobs, unit), time.Now()
	if mode == "replace" {
		h.down["late.service"], h.down["early.service"] = time.Now(), time.Now().Add(time.Second)
	}
	return "done", nil
}

// The servers behind a unit that is only their handle must be down before they start elsewhere.
func TestRun_StopsParts(t *testing.T) {
	t.Parallel()
	for ending, want := range map[bool]string{false: "web.service", true: "late.service web.service early.service"} {
		synctest.Test(t, func(t *testing.T) {
			h := &handle{fake{ending: ending}, map[string]time.Time{}}
			res, _ := class(t, h).Run(t.Context(), request(agents.OpStop), nil)
			early, _ := h.State(t.Context(), "early.service")
			if got := strings.Join(h.jobs, " "); res.RC != agents.RCOK || !early.idle() || got != want {
				t.Errorf("ending %v: %+v with jobs %q and a part that is %s; want success, jobs %q and the part down", ending, res, got, early.Active, want)
			}
		})
	}
}

func TestList(t *testing.T) {
	t.Parallel()
	list, err := class(t, &fake{}).List(t.Context())
	if err != nil || len(list) != 1 || list[0].String() != "systemd:web" {
		t.Errorf("List() = %v, %v, want systemd:web once", list, err)
	}
}

func TestMetadata(t *testing.T) {
	t.Parallel()
	text, err := class(t, &fake{states: []unitState{{Load: "loaded", Description: "A <web> server"}}}).Metadata(t.Context(), agents.Ref{Class: agents.ClassSystemd, Type: "web"})
	if err != nil {
		t.Fatal(err)
	}
	meta, err := agents.ParseMetadata(text)
	if err != nil || meta.ShortDesc != "A <web> server" {
		t.Errorf("metadata = %+v, %v, want the description of the unit", meta, err)
	}
}

func TestUnitName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"web": "web.service", "web.socket": "web.socket", "getty@tty1": "getty@tty1.service", "a.b": "a.b.service"} {
		if got := unitName(name); got != want {
			t.Errorf("unitName(%q) = %q, want %q", name, got, want)
		}
	}
}
