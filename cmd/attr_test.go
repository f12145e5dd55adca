package cmd

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/crm/api"
)

// TestAttr_AsCrm has both programs that can be attrd_updater say the same, and send a change once also when its answer is left to crm.
func TestAttr_AsCrm(t *testing.T) {
	bin := t.TempDir()
	if out, err := exec.Command("go", "build", "-o", bin, "./crm", "./quorate-attr").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	socket := filepath.Join(bin, "api.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	var sent atomic.Int32
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+api.PathPropose, func(w http.ResponseWriter, r *http.Request) {
		sent.Add(1)
		if data, _ := io.ReadAll(r.Body); strings.Contains(string(data), "n9") {
			w.WriteHeader(http.StatusUnprocessableEntity)
			json.NewEncoder(w).Encode(api.Error{Code: api.CodeRefused, Message: "no such node"})
		}
	})
	srv := &http.Server{Handler: mux}
	go srv.Serve(l)
	defer srv.Close()

	type result struct {
		code int
		out  string
		sent int32
	}
	run := func(program, args string) result {
		cmd := exec.Cmd{Path: filepath.Join(bin, program), Args: strings.Fields("attrd_updater " + args), Env: []string{"QUORATE_SOCKET=" + socket}}
		out, _ := cmd.CombinedOutput()
		return result{cmd.ProcessState.ExitCode(), string(out), sent.Swap(0)}
	}
	for args, changes := range map[string]int32{"-n a -U 1": 1, "-n a -U value++ -N n9": 1, "--name=a --update=1 --node=n1": 1, "--help": 0, "--nonsense": 0, "": 0} {
		if got, want := run("quorate-attr", args), run("crm", args); got != want || got.sent != changes {
			t.Errorf("%s: %+v, want %+v with %d sent", args, got, want, changes)
		}
	}
	if err := os.Remove(filepath.Join(bin, "crm")); err != nil {
		t.Fatal(err)
	}
	if got := run("quorate-attr", "-n a -U 1"); got != (result{sent: 1}) {
		t.Errorf("a usual change needs crm: %+v", got)
	}
	if got := run("quorate-attr", "-Q -n a"); got.code != 1 || !strings.Contains(got.out, "/crm: no such file") {
		t.Errorf("without crm: %+v", got)
	}
}
