package cmd

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/crm/api"
)

// updater runs attrd_updater beside a daemon that refuses changes for the node n9, and takes all others.
type updater struct {
	socket string
	bodies chan string
}

// outcome is what came of one call.
type outcome struct {
	code      int
	out, sent string
}

func newUpdater(t *testing.T) updater {
	u := updater{filepath.Join(t.TempDir(), "api.sock"), make(chan string, 8)}
	l, err := net.Listen("unix", u.socket)
	if err != nil {
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+api.PathPropose, func(w http.ResponseWriter, r *http.Request) {
		data, _ := io.ReadAll(r.Body)
		if u.bodies <- string(data); strings.Contains(string(data), "n9") {
			w.WriteHeader(http.StatusUnprocessableEntity)
			json.NewEncoder(w).Encode(api.Error{Code: api.CodeRefused, Message: "no such node"})
		}
	})
	srv := &http.Server{Handler: mux}
	go srv.Serve(l)
	t.Cleanup(func() { srv.Close() })
	return u
}

func (u updater) run(program string, args []string, env ...string) outcome {
	cmd := exec.Cmd{Path: program, Args: args, Env: append([]string{"QUORATE_SOCKET=" + u.socket}, env...)}
	out, _ := cmd.CombinedOutput()
	o := outcome{code: cmd.ProcessState.ExitCode(), out: string(out)}
	for len(u.bodies) > 0 {
		o.sent += fmt.Sprintf("%q\n", <-u.bodies)
	}
	return o
}

// buildCrm builds crm with these flags for the linker.
func buildCrm(t *testing.T, flags string) string {
	program := filepath.Join(t.TempDir(), "attrd_updater")
	cmd := exec.Command("go", "build", "-ldflags", "-s -w "+flags, "-o", program, "./crm")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}

// TestAttr has the crm of "make build", which does the usual work of attrd_updater before the runtime starts, do the same as one
// with the runtime's entry point. Whatever needs the runtime there ends the process with a signal.
func TestAttr(t *testing.T) {
	flags, err := exec.Command("make", "-C", "..", "-s", "--no-print-directory", "--eval", "entry: ; $(info $(ENTRY))", "entry").Output()
	if err != nil {
		t.Fatalf("ask the Makefile for the entry point: %v", err)
	}
	entry := strings.TrimSpace(string(flags))
	if entry == "" {
		t.Skip("crm has no entry point of its own for this processor and version of Go")
	}
	u, early, plain := newUpdater(t), buildCrm(t, entry), buildCrm(t, "")
	call := func(args string) []string { return strings.Fields("attrd_updater " + args) }
	same := func(args []string, env ...string) outcome {
		t.Helper()
		got, want := u.run(early, args, env...), u.run(plain, args, env...)
		if got != want {
			t.Errorf("%.80q %.80q: %+v, want %+v", args, env, got, want)
		}
		return got
	}

	t.Run("without the runtime", func(t *testing.T) {
		const trace = "GODEBUG=inittrace=1" // a runtime that starts says so
		long := strings.Repeat("x", 255)
		for _, args := range []string{"-n a -U 1", "-q -p --name a --update-both 1 --delay 5s -N n1", "-n " + long + " -U " + long + " -N " + long} {
			if got := u.run(early, call(args), trace); got.code != 0 || got.out != "" || got.sent == "" {
				t.Errorf("%s: %+v", args, got)
			}
		}
		if got := u.run(plain, call("-n a -U 1"), trace); got.out == "" {
			t.Error("the runtime starts without a word")
		}
	})
	t.Run("a change is sent once", func(t *testing.T) {
		for args, changes := range map[string]int{"-n a -U value++ -N n9": 1, "--name=a --update=1 --node=n1": 1, strings.Repeat("-q ", 20) + "-n a -U 1": 1, "--help": 0, "--nonsense": 0, "": 0} {
			if got := same(call(args)); strings.Count(got.sent, "\n") != changes {
				t.Errorf("%s: %+v, want %d sent", args, got, changes)
			}
		}
	})
	t.Run("names and environments", func(t *testing.T) {
		for _, name := range []string{"/usr/sbin/attrd_updater", "attrd_updater/", "crm", "", "/"} {
			same([]string{name, "-n", "a", "-U", "1"})
		}
		none := filepath.Join(filepath.Dir(u.socket), "none")
		for _, env := range [][]string{
			{"OCF_RESKEY_CRM_meta_on_node=n2"}, {"OCF_RESKEY_CRM_meta_on_node_uuid=2", "OCF_RESKEY_CRM_meta_on_node", "=", "CIB_file="},
			{"CIB_file=" + none}, {"QUORATE_SOCKET=" + none}, {"QUORATE_SOCKET=" + none + strings.Repeat("x", 200)}, {"QUORATE_SOCKET=", "QUORATE_ROOT=" + none},
		} {
			same(call("-n a -U 1"), env...)
		}
	})
	t.Run("closed standard streams", func(t *testing.T) {
		got := u.run("/bin/sh", []string{"sh", "-c", `"$0" -n a -U value++ -N n9 <&- >&-`, early})
		if want := u.run(plain, call("-n a -U value++ -N n9")); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	})
	t.Run("random calls", func(t *testing.T) {
		options := strings.Fields("-n -U -v -B -N -d --delay -q -p")
		values := []string{"", "1", "a", "ä\xff", "-5", "0", "007", "5s", "s", "99999", "100000", "4294967297", "auto", "n9", strings.Repeat("y", 256)}
		r := rand.New(rand.NewPCG(1, 2))
		for range 150 {
			args := call("-n a -U 1")
			for range r.IntN(4) {
				args = slices.Insert(args, 1+2*r.IntN(len(args)/2+1), options[r.IntN(len(options))], values[r.IntN(len(values))])
			}
			same(args[:len(args)-r.IntN(8)/7])
		}
	})
}
