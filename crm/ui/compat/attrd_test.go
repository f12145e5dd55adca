package compat

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
	"github.com/quorate/quorate/crm/ui/compat/early"
)

// proposals is the daemon of node n1 as the first release has it, and returns what is proposed to it.
func proposals(t *testing.T) chan command.Entry {
	root := t.TempDir()
	for name, value := range map[string]string{"QUORATE_ROOT": root, "QUORATE_SOCKET": "", "QUORATE_HOST": "", "CIB_file": "", "CIB_shadow": "", "OCF_RESKEY_CRM_meta_on_node": "n1"} {
		t.Setenv(name, value)
	}
	if err := os.Mkdir(filepath.Join(root, "run"), 0o700); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("unix", filepath.Join(root, "run", "api.sock"))
	if err != nil {
		t.Fatal(err)
	}
	got, mux := make(chan command.Entry, 8), http.NewServeMux()
	mux.HandleFunc(api.PathLocal, func(w http.ResponseWriter, _ *http.Request) { cbor.NewEncoder(w).Encode(api.Local{Node: "n1"}) })
	mux.HandleFunc("POST "+api.PathPropose, func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.Header.Get("Content-Type"), api.CBOR) {
			w.WriteHeader(http.StatusBadRequest)
			json.NewEncoder(w).Encode(api.Error{Code: api.CodeBad, Message: "it is no JSON"})
			return
		}
		var e command.Entry
		if data, _ := io.ReadAll(r.Body); cbor.Unmarshal(data, &e) != nil || r.URL.Query().Get("unless") != "same" {
			t.Errorf("%v: %x", r.URL, data)
		}
		if got <- e; e.Attributes[0].Name == "lost" && len(got) == 1 {
			w.WriteHeader(http.StatusGatewayTimeout)
			json.NewEncoder(w).Encode(api.Error{Code: api.CodeUnknown, Message: "may still take effect"})
		} else if e.Attributes[0].Name == "silent" {
			<-r.Context().Done()
		} else if e.Attributes[0].Node != "n1" {
			w.WriteHeader(http.StatusUnprocessableEntity)
			json.NewEncoder(w).Encode(api.Error{Code: api.CodeRefused, Message: "no such node"})
		}
	})
	srv := &http.Server{Handler: mux}
	go srv.Serve(l)
	t.Cleanup(func() { srv.Close() })
	return got
}

// asProcess runs attrd_updater as its process does.
func asProcess(t *testing.T, args string) (sentEarly bool, code int, errs string) {
	asked, done := early.Update(words(args), os.Getenv)
	if !done {
		early.Asked = asked
		code, _, errs = runTool(t, "attrd_updater "+args)
		early.Asked = 0
	}
	return done || asked != 0, code, errs
}

func TestEarly_AsTheTool(t *testing.T) {
	got := proposals(t)
	taken := func() (list []command.Entry) {
		for len(got) > 0 {
			list = append(list, <-got)
		}
		return list
	}
	for args, usual := range map[string]bool{
		"-n a -U 1": true, "--name a --node n1 --update value++": true, "-q -p -n ä -v -5 -d 5s": true, "-n a -B 1 -d 0": true, "-n a -B 1 -U 2 -N auto": true,
		"-n a --update-both 1 --delay 65535 --private": true, "-n a -U value++ -N n9": true, "-n a -U " + strings.Repeat("x", 255): true,
		"-n a -U " + strings.Repeat("x", 256): false, "-n a -U 1 -d 5ms": false, "-n a -U 1 -d 5 -d 0": false, "-n a -U 1 -d -1": false,
		"-n a -U 1 -d 99999": true, "-n a -U 1 -d 100000": false, "-n a -U 1 -d 05": false, "-n a -U 1 -d s": false,
		"-n a -B 1": false, "-n a -U 1 -D": false, "-n a -U": false, "-U 1": false, "-n a": false, "-n a -U 1 more": false,
	} {
		wantCode, _, wantErrs := runTool(t, "attrd_updater "+args)
		want := taken()
		sent, code, errs := asProcess(t, args)
		if list := taken(); sent != usual || code != wantCode || errs != wantErrs || !reflect.DeepEqual(list, want) {
			t.Errorf("%s: early %v, exit %d, %q, %+v; want %v, %d, %q, %+v", args, sent, code, errs, list, usual, wantCode, wantErrs, want)
		}
	}
}

func TestEarly_OldDaemon(t *testing.T) {
	got := proposals(t)
	t.Setenv("OCF_RESKEY_CRM_meta_on_node", "")
	if sent, code, errs := asProcess(t, "-n a -U 1"); !sent || code != 0 || len(got) != 1 {
		t.Errorf("early %v, exit %d, %q, %d proposals; want one that names the node, and none that each node would refuse with a warning", sent, code, errs, len(got))
	}
}

func TestEarly_Elsewhere(t *testing.T) {
	proposals(t)
	for _, name := range []string{"CIB_file", "CIB_shadow", "QUORATE_HOST", "QUORATE_SOCKET"} {
		t.Setenv(name, filepath.Join(t.TempDir(), "none"))
		if asked, done := early.Update(words("-n a -U 1"), os.Getenv); asked != 0 || done {
			t.Errorf("with %s the change went to the daemon of this node", name)
		}
		t.Setenv(name, "")
	}
}

// An agent must not fail because the leader did. What adds to a value cannot be sent again.
func TestAttrd_LeaderLost(t *testing.T) {
	for args, want := range map[string]struct{ sent, code int }{
		"-U 1": {2, 0}, "--update=1": {2, 0}, "-D": {2, 0}, "-U value++": {1, exitTimeout}, "--update=value+=2": {1, exitTimeout}, "-U 1 -N n9": {2, exitTimeout},
	} {
		got := proposals(t)
		if _, code, errs := asProcess(t, "-n lost "+args); code != want.code || len(got) != want.sent {
			t.Errorf("%s: exit %d, %q, %d sent; want %+v", args, code, errs, len(got), want)
		}
	}
}

// A daemon that stands still finds the change when it goes on.
func TestAttrd_NoAnswer(t *testing.T) {
	proposals(t)
	defer func(was time.Duration) { askTimeout = was }(askTimeout)
	askTimeout = 50 * time.Millisecond
	if code, _, errs := runTool(t, "attrd_updater -n silent -U value++"); code != exitTimeout || !strings.Contains(errs, "may still take effect") {
		t.Errorf("exit %d, %q", code, errs)
	}
}

func TestAttrd_OtherEncoding(t *testing.T) {
	got := proposals(t)
	for args, want := range map[string]string{"-n \xe4 -U 1": `the name "\xe4" is not UTF-8`, "-n a -U \xe4": `the value "\xe4" is not UTF-8`} {
		if code, _, errs := runTool(t, "attrd_updater "+args); code != exitError || !strings.Contains(errs, want) || len(got) > 0 {
			t.Errorf("%q: exit %d, %q, %d sent; want %q", args, code, errs, len(got), want)
		}
	}
}
