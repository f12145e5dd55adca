package runner

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/agents"
	"github.com/quorate/quorate/agents/ocf"
	"github.com/quorate/quorate/agents/subprocess"
)

// address is an agent that touches only what its parameters name, as those of addresses, mounts and servers do.
const address = `#!/bin/sh
s="$OCF_RESKEY_dir/$OCF_RESKEY_addr"
case "$1" in
start) [ -n "$OCF_RESKEY_pw" ] || exit 6; : >"$s";;
stop) rm -f "$s"; echo "$OCF_RESKEY_pw $OCF_RESKEY_CRM_meta_clone_max $OCF_RESKEY_how" >"$OCF_RESKEY_dir/stopped";;
reload-agent) mv "$OCF_RESKEY_dir"/10.* "$s";;
monitor) [ -e "$s" ] || exit 7;;
esac
`

// lab is a machine with a runner on it.
type lab struct {
	t       *testing.T
	dir     string
	boot    string
	earlier func() ([]string, error)
	r       *Runner
	n       int
}

func newLab(t *testing.T) *lab {
	l := &lab{t: t, dir: t.TempDir(), boot: "1"}
	for _, d := range []string{"agents/p", "up", "secrets"} {
		if err := os.MkdirAll(filepath.Join(l.dir, d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	l.write("agents/p/Address", address, 0o755)
	l.write("agents/p/Other", address, 0o755)
	l.write("secrets/pw", "first", 0o600)
	l.restart()
	return l
}

func (l *lab) path(name string) string { return filepath.Join(l.dir, name) }

func (l *lab) write(name, text string, mode os.FileMode) {
	l.t.Helper()
	// A child that another test forks meanwhile would hold the file open, and it could not be run ("text file busy").
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := errors.Join(os.WriteFile(l.path(name), []byte(text), mode), os.Chmod(l.path(name), mode)); err != nil {
		l.t.Fatal(err)
	}
}

// restart replaces the runner by a new one.
func (l *lab) restart() {
	l.t.Helper()
	owner := subprocess.CurrentOwner()
	d, err := subprocess.NewDirectory(l.path("agents"), owner, &subprocess.Pins{File: l.path("agents.sha256"), Owner: owner})
	launcher, err2 := subprocess.New(subprocess.Config{Cgroup: "none"})
	if err := errors.Join(err, err2); err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { launcher.Close() })
	class, err := ocf.New(ocf.Config{Launcher: launcher, Directories: []*subprocess.Directory{d}})
	secrets, err2 := NewSecrets(SecretsConfig{Directories: []string{l.path("secrets")}})
	started, err3 := OpenStarted(StartedConfig{Dir: l.path("run"), Files: l.path("copies"), Boot: l.boot, Earlier: l.earlier})
	if err := errors.Join(err, err2, err3); err != nil {
		l.t.Fatal(err)
	}
	l.r = newRunner(l.t, Config{Classes: map[string]agents.Agent{"ocf": class}, Secrets: secrets, Started: started, Audit: &log{},
		Dumps: &DumpsConfig{Directory: must(subprocess.NewDirectory(l.path("backup.d"), owner, nil)), Recipients: l.path("recipients"), Launcher: launcher}})
}

// ask runs an operation as a node process would have it run, by the configuration of now.
func (l *lab) ask(op agents.Operation, params map[string]string, change ...func(*agents.Request)) agents.Result {
	l.t.Helper()
	l.n++
	all := map[string]string{"dir": l.path("up"), "pw": "ref:file:" + l.path("secrets/pw")}
	maps.Copy(all, params)
	req := agents.Request{ID: "x", Resource: "db:0", Agent: agents.Ref{Class: "ocf", Provider: "p", Type: "Address"}, Operation: op, Timeout: time.Minute, Params: all,
		Digest: "digest of " + all["addr"]}
	for _, f := range change {
		f(&req)
	}
	return l.r.run(context.Background(), req)
}

func (l *lab) want(what string, res agents.Result, rc agents.ExitCode, up ...string) {
	l.t.Helper()
	if res.Status != agents.StatusDone || res.RC != rc {
		l.t.Errorf("%s: %s, want %v", what, res.Describe(), rc)
	}
	entries, err := os.ReadDir(l.path("up"))
	if err != nil {
		l.t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		if e.Name() != "stopped" {
			names = append(names, e.Name())
		}
	}
	if !slices.Equal(names, up) {
		l.t.Errorf("%s: active is %v, want %v", what, names, up)
	}
}

func (l *lab) stopped() string {
	text, err := os.ReadFile(l.path("up/stopped"))
	if err != nil {
		l.t.Error(err)
	}
	return strings.TrimSpace(string(text))
}

func addr(a string) map[string]string { return map[string]string{"addr": a} }

// What was started is stopped, whatever became of its definition, its secrets and its agent.
func TestStarted_StopEndsWhatWasStarted(t *testing.T) {
	t.Parallel()
	other := func(q *agents.Request) { q.Agent.Type = "Other" }
	for name, tt := range map[string]struct {
		change func(l *lab)
		stop   func(l *lab) agents.Result
		with   string // what the agent was given for it
	}{
		"parameter": {func(*lab) {}, func(l *lab) agents.Result { return l.ask("stop", addr("10.2")) }, "first 2"},
		"deleted": {func(*lab) {}, func(l *lab) agents.Result {
			return l.ask("stop", nil, func(q *agents.Request) { q.Params, q.Meta = nil, nil })
		}, "first 2"},
		"agent type":       {func(*lab) {}, func(l *lab) agents.Result { return l.ask("stop", addr("10.2"), other) }, "first 2"},
		"own parameter":    {func(*lab) {}, func(l *lab) agents.Result { return l.ask("stop", map[string]string{"how": "fast"}, own("how")) }, "first 2 fast"},
		"new secret":       {func(l *lab) { l.write("secrets/pw", "second", 0o600) }, stop, "second 2"},
		"open secret":      {func(l *lab) { l.write("secrets/pw", "second", 0o644) }, stop, "first 2"},
		"no secret":        {func(l *lab) { os.Remove(l.path("secrets/pw")) }, stop, "first 2"},
		"no agent":         {func(l *lab) { os.RemoveAll(l.path("agents/p")) }, stop, "first 2"},
		"agent by anybody": {func(l *lab) { l.write("agents/p/Address", "#!/bin/sh\nexit 0\n", 0o777) }, stop, "first 2"},
		"runner":           {func(l *lab) { l.restart() }, func(l *lab) agents.Result { return l.ask("stop", addr("10.2")) }, "first 2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLab(t)
			l.want("start", l.ask("start", addr("10.1"), func(q *agents.Request) { q.Meta = map[string]string{"clone_max": "2", "timeout": "1"} }), 0, "10.1")
			tt.change(l)
			l.want("monitor", l.ask("monitor", addr("10.1"), func(q *agents.Request) { q.Interval = time.Second }), 0, "10.1")
			l.want("stop", tt.stop(l), 0)
			if got := l.stopped(); got != tt.with {
				t.Errorf("the stop ran with %q, want %q", got, tt.with)
			}
			if entries, err := os.ReadDir(l.path("run")); err != nil || len(entries) != 2 { // bootFile and inactiveFile
				t.Errorf("records after the stop: %v, %v", entries, err)
			}
		})
	}
}

func stop(l *lab) agents.Result { return l.ask("stop", addr("10.2")) }

func own(names ...string) func(*agents.Request) {
	return func(q *agents.Request) { q.Own = names }
}

// Only a start or a reload brings a new definition, and a probe tells by which one the resource runs.
func TestStarted_Definition(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.want("start", l.ask("start", addr("10.1")), 0, "10.1")
	res := l.ask("monitor", addr("10.2"))
	l.want("probe after a change", res, 0, "10.1")
	if res.Ran == nil || res.Ran.Digest != "digest of 10.1" || res.Ran.Agent.Type != "Address" {
		t.Errorf("Ran = %+v, want the definition of the start", res.Ran)
	}
	if res := l.ask("monitor", addr("10.1")); res.Ran != nil {
		t.Errorf("Ran = %+v for what was asked for", res.Ran)
	}
	l.want("reload", l.ask("reload-agent", addr("10.3")), 0, "10.3")
	l.want("stop after a reload", l.ask("stop", addr("10.4")), 0)

	// It died, and somebody started what the configuration says now.
	l.want("start", l.ask("start", addr("10.1")), 0, "10.1")
	l.want("stop", l.ask("stop", addr("10.1")), 0)
	l.want("start", l.ask("start", addr("10.1")), 0, "10.1")
	os.Rename(l.path("up/10.1"), l.path("up/10.2"))
	l.want("probe", l.ask("monitor", addr("10.2")), 0, "10.2")
	// What was found active is stopped as it was found.
	l.want("stop", l.ask("stop", addr("10.5")), 0)
}

// Where the agent cannot be asked, only a record since the boot can say that a resource does not run.
func TestStarted_Unable(t *testing.T) {
	t.Parallel()
	probe := func(l *lab) (agents.Status, agents.ExitCode) {
		res := l.ask("monitor", addr("10.1"))
		return res.Status, res.RC
	}
	not := func(what string, s agents.Status, rc agents.ExitCode) {
		if s != agents.StatusNotInstalled || rc != agents.RCNotInstalled {
			t.Errorf("%s: %v %v, want that it cannot run there and does not", what, s, rc)
		}
	}
	unknown := func(what string, s agents.Status, rc agents.ExitCode) {
		if s != agents.StatusNoSecrets {
			t.Errorf("%s: %v %v, want that it is not known", what, s, rc)
		}
	}
	for what, change := range map[string]func(l *lab){
		"no secret":        func(l *lab) { os.Remove(l.path("secrets/pw")) },
		"agent by anybody": func(l *lab) { os.Chmod(l.path("agents/p/Address"), 0o777) },
		"no agent":         func(l *lab) { os.Remove(l.path("agents/p/Address")) },
	} {
		unprobed := unknown // somebody else may have started it
		if what == "no agent" {
			unprobed = not
		}
		l := newLab(t)
		change(l)
		s, rc := probe(l)
		unprobed(what+", never seen", s, rc)

		l = newLab(t)
		l.want(what+": first probe", l.ask("monitor", addr("10.1")), 7)
		change(l)
		l.restart()
		s, rc = probe(l)
		not(what, s, rc)
		if res := l.ask("start", addr("10.1")); res.Status == agents.StatusDone {
			t.Errorf("%s: start: %s", what, res.Describe())
		}
		l.want(what+": stop", l.ask("stop", addr("10.1")), 0)

		// The records of this boot are lost, and the audit log says what there was.
		l.earlier = func() ([]string, error) { return []string{"db:0"}, nil }
		os.RemoveAll(l.path("run"))
		l.restart()
		s, rc = probe(l)
		unknown(what+", records lost", s, rc)
		l.restart()
		s, rc = probe(l)
		unknown(what+", runner restarted", s, rc)

		l.earlier = func() ([]string, error) { return nil, errors.New("no log") }
		os.RemoveAll(l.path("run"))
		l.restart()
		s, rc = probe(l)
		unknown(what+", no log", s, rc)

		l.boot = "2"
		l.restart()
		s, rc = probe(l)
		unprobed(what+", after a boot", s, rc)
	}
}

// Records hold secrets: nobody else reads them, and what they cannot be written to starts nothing.
func TestStarted_Files(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.want("start", l.ask("start", addr("10.1")), 0, "10.1")
	for _, name := range []string{"run", "run/db:0", "copies"} {
		if info, err := os.Stat(l.path(name)); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
	l.write("run/db:0", "\xff torn", 0o600)
	l.restart()
	os.Remove(l.path("secrets/pw"))
	if res := l.ask("monitor", addr("10.1")); res.Status != agents.StatusNoSecrets {
		t.Errorf("probe with a damaged record: %s", res.Describe())
	}
	l = newLab(t)
	os.RemoveAll(l.path("run"))
	if res := l.ask("start", addr("10.1")); res.Status != agents.StatusError || !strings.Contains(res.Reason, "written down") {
		t.Errorf("start without a place for the record: %s", res.Describe())
	}
	os.Mkdir(l.path("run"), 0o755)
	if _, err := OpenStarted(StartedConfig{Dir: l.path("run"), Files: l.path("copies"), Boot: "1"}); err == nil {
		t.Error("OpenStarted() takes a folder that others can read")
	}
}

// An agent that refuses to stop a promoted instance, as ocf:pacemaker:Stateful does, gets a demotion first.
func TestStopAll_Demotes(t *testing.T) {
	l := newLab(t)
	l.write("agents/p/Address", `#!/bin/sh
s="$OCF_RESKEY_dir/$OCF_RESKEY_addr"
case "$1" in
start) echo promoted >"$s";;
demote) : >"$s";;
stop) [ ! -s "$s" ] || exit 8; rm -f "$s";;
monitor) [ -e "$s" ] || exit 7; [ ! -s "$s" ] || exit 8;;
esac
`, 0o755)
	promotable := func(r *agents.Request) { r.Meta = map[string]string{"promoted_max": "1"} }
	l.want("start", l.ask(agents.OpStart, map[string]string{"addr": "db"}, promotable), agents.RCOK, "db")
	if err := l.r.StopAll(context.Background(), time.Minute); err != nil {
		t.Error(err)
	}
	l.want("a probe", l.ask(agents.OpMonitor, map[string]string{"addr": "db"}), agents.RCNotRunning)
}

// All that was started is stopped without a cluster, the newest first, and what cannot be is named.
func TestStopAll(t *testing.T) {
	l := newLab(t)
	for _, name := range []string{"ip", "db", "web"} {
		of := func(r *agents.Request) { r.Resource = name }
		l.want("start "+name, l.ask(agents.OpStart, map[string]string{"addr": name}, of), agents.RCOK, slices.Sorted(maps.Keys(started3[name]))...)
		at := time.Unix(int64(1000+len(started3[name])), 0)
		if err := os.Chtimes(filepath.Join(l.dir, "run", name), at, at); err != nil {
			t.Fatal(err)
		}
	}
	if got := l.r.cfg.Started.active(); !slices.Equal(got, []string{"web", "db", "ip"}) {
		t.Errorf("order %q", got)
	}
	if err := l.r.StopAll(context.Background(), time.Minute); err != nil {
		t.Error(err)
	}
	if got := l.r.cfg.Started.active(); len(got) != 0 {
		t.Errorf("%q still run", got)
	}
	l.want("a probe", l.ask(agents.OpMonitor, map[string]string{"addr": "ip"}), agents.RCNotRunning)
	l.boot, l.earlier = "2", func() ([]string, error) { return []string{"old"}, nil }
	if err := os.Remove(l.path("copies/.boot")); err != nil {
		t.Fatal(err)
	}
	l.restart()
	if err := l.r.StopAll(context.Background(), time.Minute); err == nil || !strings.HasPrefix(err.Error(), "old: ") {
		t.Errorf("StopAll() = %v, want that old may run", err)
	}
}

// started3 has what is up after each start.
var started3 = map[string]map[string]bool{"ip": {"ip": true}, "db": {"ip": true, "db": true}, "web": {"ip": true, "db": true, "web": true}}

// A new process of the node is told what may be active, also by a new runner, until it has stopped.
func TestStarted_Recorded(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.ask("start", addr("10.1"))
	l.restart()
	list := l.r.cfg.Started.recorded()
	if len(list) != 1 || list[0].Agent.Type != "Address" {
		t.Errorf("recorded() after a start = %v, want the one", list)
	}
	l.ask("stop", addr("10.1"))
	if list := l.r.cfg.Started.recorded(); len(list) != 0 {
		t.Errorf("recorded() after the stop = %v, want none", list)
	}
}

// An agent that is not as it was pinned runs nothing new. What it had started is looked after, and stopped, with the copy from then.
func TestStarted_Pinned(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	sum := sha256.Sum256([]byte(address))
	l.write("agents.sha256", hex.EncodeToString(sum[:])+"  "+l.path("agents/p/Address")+"\n", 0o644)
	one := map[string]string{"addr": "10.0.0.1"}
	l.want("start", l.ask(agents.OpStart, one), 0, "10.0.0.1")
	l.write("agents/p/Address", address+"# changed\n", 0o755)
	l.want("monitor", l.ask(agents.OpMonitor, one), 0, "10.0.0.1")
	l.want("stop", l.ask(agents.OpStop, one), 0)
	if res := l.ask(agents.OpStart, one); res.Status == agents.StatusDone || !strings.Contains(res.Reason, "it was changed") {
		t.Errorf("start of the changed agent: %s", res.Describe())
	}
	res := l.ask(agents.OpStart, one, func(r *agents.Request) { r.Agent.Type = "Other" })
	if res.Status == agents.StatusDone || !strings.Contains(res.Reason, "does not name it") {
		t.Errorf("start of an agent that is not listed: %s", res.Describe())
	}
}

// A secret that is another one behind its reference is told once it stays; what cannot be read, or is always another value, is not.
func TestStale(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	now := time.Unix(1e9, 0)
	look := func(want int) []Stale {
		t.Helper()
		now = now.Add(5 * time.Second)
		list := l.r.stale(t.Context(), now)
		if len(list) != want {
			t.Errorf("stale = %+v, want %d", list, want)
		}
		return list
	}
	one := map[string]string{"addr": "10.0.0.1"}
	look(0)
	l.want("start", l.ask(agents.OpStart, one), 0, "10.0.0.1")
	look(0)
	look(0)
	l.write("secrets/pw", "second", 0o600)
	look(0) // it may be written just now
	list := look(1)
	if len(list) == 1 && (list[0].Resource != "db:0" || !slices.Equal(list[0].Parameters, []string{"pw"}) || strings.Contains(string(list[0].Value), "second")) {
		t.Errorf("stale = %+v", list)
	}
	if again := look(1); len(list)+len(again) == 2 && string(again[0].Value) != string(list[0].Value) {
		t.Error("the same value looks like another one")
	}
	l.write("secrets/pw", "second", 0o644) // refused
	look(0)
	l.write("secrets/pw", "second", 0o600)
	look(0)
	look(1)
	l.want("stop", l.ask(agents.OpStop, one), 0)
	l.want("start", l.ask(agents.OpStart, one), 0, "10.0.0.1")
	look(0)
	look(0)
}

// A helper is asked now and then; one that gives another value each time restarts nothing.
func TestStale_Helpers(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.write("helper", "#!/bin/sh\necho >>\"$0.asked\"; [ ! -e \"$0.value\" ] || exec cat \"$0.value\"; exec wc -l <\"$0.asked\"\n", 0o755)
	var err error
	launcher := l.r.cfg.Dumps.Launcher
	if l.r.cfg.Secrets, err = NewSecrets(SecretsConfig{Launcher: launcher, Exec: map[string][]string{"pw": {l.path("helper")}}}); err != nil {
		t.Fatal(err)
	}
	l.want("start", l.ask(agents.OpStart, map[string]string{"addr": "10.0.0.1", "pw": "ref:exec:pw"}), 0, "10.0.0.1")
	now := time.Unix(1e9, 0)
	look := func(after time.Duration, want int) {
		t.Helper()
		now = now.Add(after)
		if list := l.r.stale(t.Context(), now); len(list) != want {
			t.Errorf("stale = %+v, want %d", list, want)
		}
	}
	const period = 7 * time.Second
	l.r.cfg.SecretRefresh = period
	for range 3 {
		look(period, 0)
		look(time.Second, 0)
	}
	if asked, err := os.ReadFile(l.path("helper.asked")); err != nil || len(asked) != 5 {
		t.Errorf("the helper was asked %d times, want 5: %v", len(asked), err)
	}
	l.write("helper.value", "steady", 0o644)
	look(period, 0)
	look(time.Second, 0)
	look(period, 1)
	look(time.Second, 1)
	// A rotation is confirmed at the next look, not a whole period later.
	l.write("helper.value", "rotated", 0o644)
	look(period, 0)
	look(time.Second, 1)
}
