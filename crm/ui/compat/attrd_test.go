package compat

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/quorate/quorate/crm/api"
	"github.com/quorate/quorate/crm/store/command"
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
		} else if node := e.Attributes[0].Node; node != "n1" && node != "host" {
			w.WriteHeader(http.StatusUnprocessableEntity)
			json.NewEncoder(w).Encode(api.Error{Code: api.CodeRefused, Message: "no such node"})
		}
	})
	srv := &http.Server{Handler: mux}
	go srv.Serve(l)
	t.Cleanup(func() { srv.Close() })
	return got
}

// A daemon of the first release does not fill in its own node.
func TestAttrd_OldDaemon(t *testing.T) {
	got := proposals(t)
	t.Setenv("OCF_RESKEY_CRM_meta_on_node", "")
	if code, _, errs := runTool(t, "attrd_updater -n a -U 1"); code != 0 || len(got) != 1 {
		t.Errorf("exit %d, %q, %d proposals; want one that names the node", code, errs, len(got))
	}
}

func TestAttrd_SaysThatItMakesNoSet(t *testing.T) {
	got := proposals(t)
	if code, _, errs := runTool(t, "attrd_updater -n a -U 1 --set own"); code != 0 || len(got) != 1 || !strings.Contains(errs, "no set own is made") {
		t.Errorf("exit %d, %q, %d proposals; want one and a warning", code, errs, len(got))
	}
}

// Decisions read the attributes of such a resource on the host, so an agent that names no node has to write them there.
func TestAttrd_ContainerAttributeTarget(t *testing.T) {
	got := proposals(t)
	t.Setenv("OCF_RESKEY_CRM_meta_physical_host", "host")
	for _, c := range []struct{ target, args, want string }{{"host", "", "host"}, {"host", " -N n1", "n1"}, {"", "", "n1"}} {
		t.Setenv("OCF_RESKEY_CRM_meta_container_attribute_target", c.target)
		if code, _, errs := runTool(t, "attrd_updater -n a -U 1"+c.args); code != 0 {
			t.Fatalf("%+v: exit %d, %q", c, code, errs)
		}
		if node := (<-got).Attributes[0].Node; node != c.want {
			t.Errorf("%+v: the attribute is one of %q", c, node)
		}
	}
}

// An agent must not fail because the leader did. What adds to a value cannot be sent again.
func TestAttrd_LeaderLost(t *testing.T) {
	for args, want := range map[string]struct{ sent, code int }{
		"-U 1": {2, 0}, "--update=1": {2, 0}, "-D": {2, 0}, "-U value++": {1, exitTimeout}, "--update=value+=2": {1, exitTimeout}, "-U 1 -N n9": {2, exitTimeout},
	} {
		got := proposals(t)
		if code, _, errs := runTool(t, "attrd_updater -n lost "+args); code != want.code || len(got) != want.sent {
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
